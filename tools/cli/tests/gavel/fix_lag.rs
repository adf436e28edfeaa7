//! FIX Logons at a new primary whose shadow is far behind.

use crate::fix_firm::Firm;
use crate::rule::{connect, leader};
use crate::venue::{CONFIG, GAVEL, Venue, WITHIN, wait};
use gavel_client::{Client, Limit};
use gavel_lab::gateways::PrivateGateways;
use gavel_types::{ClOrdId, Price, Qty, Side, SymbolId, TimeInForce};
use std::io::Write;
use std::net::TcpStream;
use std::ops::Range;
use std::path::Path;

/// With this many orders in each snapshot, a shadow applies a few dozen blocks of the log a second.
const RESTING: u64 = 24_000;
const LAG: u64 = 600;
const BATCH: u64 = 200;

/// Enters orders, `in_flight` at a time. They rest, and make a snapshot that compresses badly.
fn flood(client: &mut Client, numbers: Range<u64>, in_flight: usize) {
    for noise in numbers.map(|it| it.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 1) {
        let order = Limit {
            cl_ord_id: ClOrdId(noise),
            symbol: SymbolId(1),
            side: Side::Buy,
            price: Price((noise % 199 + 1).cast_signed() * 1_000_000_000),
            qty: Qty(noise % 997 + 1),
            time_in_force: TimeInForce::Gtc,
        };
        client.submit(&order.into()).unwrap();
        if client.in_flight() == in_flight {
            client.flush();
            assert!(client.poll_until(WITHIN, &mut |_| {}, |it| it.in_flight() == 0).unwrap());
        }
    }
}

/// Sends a node more reads that wait for its shadow than it runs at once.
fn wait_for_shadow(venue: &Venue, at: usize) -> [TcpStream; 8] {
    let url = std::fs::read_to_string(venue.path(&format!("nodes/node-{}/admin.url", at + 1)));
    let url = url.unwrap();
    let host = url.trim().trim_start_matches("http://");
    std::array::from_fn(|_| {
        let mut socket = TcpStream::connect(host).unwrap();
        write!(socket, "GET /admin/fix/sessions HTTP/1.1\r\nHost: {host}\r\n\r\n").unwrap();
        socket
    })
}

#[test]
fn a_logon_does_not_wait_for_the_shadow_of_a_new_primary() {
    let venue = Venue::new();
    let slow = CONFIG.replace("every_records = 0", "every_records = 1\nwrite_mib_per_s_max = 1");
    let slow = slow.replace("orders_max = 4096", "orders_max = 32768");
    std::fs::write(venue.path("venue.toml"), slow).unwrap();
    let mut cluster = venue.cluster(Path::new(GAVEL));
    let gateways = PrivateGateways::start(Path::new(GAVEL), &cluster, None).unwrap();
    let addrs = cluster.addrs();
    let first = leader(&cluster);
    let place = |addr| addrs.iter().position(|it| *it == addr).unwrap();
    let lag = |at: usize| {
        let status = venue.attempt(&format!("status --admin nodes/node-{}", at + 1)).1;
        status["storage"]["shadow_lag_entries"].as_u64().unwrap()
    };
    let mut firm = Firm::new("A");
    let standby = (place(first) + 1) % 3;
    firm.log_on(gateways.0[standby].fix, "");
    firm.disconnect();

    let mut client = connect(addrs.clone(), 1);
    flood(&mut client, 1..RESTING + 1, 200);
    wait("the shadow has the resting orders", || lag(standby) < BATCH);
    let lags = (1..=20).any(|batch| {
        let first = RESTING + batch * BATCH;
        flood(&mut client, first..first + BATCH, 1);
        lag(standby) >= LAG
    });
    if !lags {
        return eprintln!("SKIPPED: this machine cannot match faster than the shadow writes");
    }
    cluster.kill(first).unwrap();
    let second = place(leader(&cluster));
    let survivors = (0..3).filter(|at| *at != place(first));
    let _reads = Vec::from_iter(survivors.flat_map(|at| wait_for_shadow(&venue, at)));
    firm.log_on(gateways.0[standby].fix, "");
    assert!(lag(second) > LAG / 100, "the Logon waited until the shadow had caught up");
}
