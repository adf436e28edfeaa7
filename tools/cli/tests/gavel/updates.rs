//! The Rust SDK in a program's own event loop, which takes one update at a time.

use crate::consent::run;
use crate::venue::{Venue, WITHIN, trade};
use gavel_client::{
    Checkpoint, Client, ClientConfig, Event, Instruments, NoticeBody, Order, SequencedBody, Update,
};
use gavel_types::{ClOrdId, Price, Qty, SessionUuid, Side, SymbolId};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// Waits on the client's descriptor for the next update that has a word, and returns that.
fn next(client: &mut Client) -> String {
    let began = Instant::now();
    loop {
        assert!(began.elapsed() < WITHIN, "no update has come");
        match client.next_update().unwrap().map(word) {
            Some(Some(word)) => return word,
            Some(None) => {}
            None => {
                let timeout = client.prepare_wait().unwrap();
                becomes_readable(client, timeout);
            }
        }
    }
}

/// True if the client's descriptor becomes readable in time.
fn becomes_readable(client: &Client, timeout: Duration) -> bool {
    let mut wanted = libc::pollfd { fd: client.descriptor(), events: libc::POLLIN, revents: 0 };
    // SAFETY: `wanted` is one valid entry.
    unsafe { libc::poll(&raw mut wanted, 1, timeout.as_millis() as i32) == 1 }
}

fn word(update: Update<'_>) -> Option<String> {
    Some(match update {
        Update::Event(Event::Established(_)) => "established".into(),
        Update::Event(Event::RolledBack { .. }) => "rolled back".into(),
        Update::Report(report) => match report.sequenced.body {
            SequencedBody::New(_) => "new".into(),
            SequencedBody::Trade(fill) => format!("fill {}", fill.trd_match_id),
            other => format!("{other:?}"),
        },
        Update::Notice(notice) => match notice.body {
            NoticeBody::Bust(bust) => format!("bust {}", bust.trd_match_id),
            NoticeBody::Instrument(it) => format!("{:?}", it.phase),
            _ => return None,
        },
        _ => return None,
    })
}

fn connect(node: SocketAddr, resume: Option<Checkpoint>) -> Client {
    let config = ClientConfig { resume, ..ClientConfig::new(node, SessionUuid([1; 16])) };
    let mut client = Client::connect(config).unwrap();
    assert_eq!(next(&mut client), "established");
    client
}

fn bid(client: &mut Client) {
    let order = Order::limit(ClOrdId(1), SymbolId(1), Side::Buy, Qty(9), Price(5_000_000_000));
    client.submit(&order.into()).unwrap();
    assert_eq!(next(client), "new");
}

#[test]
fn busts_and_phases_keep_their_place_among_fills_also_across_a_checkpoint() {
    let venue = Venue::new();
    let node = venue.node("data");
    let mut client = connect(node.addr(), None);
    client.submit(&Instruments::one(1, SymbolId(1)).subscribe().message()).unwrap();
    assert_eq!(next(&mut client), "Continuous");
    bid(&mut client);
    trade(node.addr(), "sell 1 @ 5\n");
    run(&venue, "bust 1 --reason wrong");
    trade(node.addr(), "sell 1 @ 5\n");
    run(&venue, "phase ACME halt");
    assert_eq!([(); 2].map(|()| next(&mut client)), ["fill 1", "bust 1"]);

    let checkpoint = client.checkpoint();
    drop(client);
    let mut client = connect(node.addr(), Some(checkpoint));
    assert_eq!([(); 2].map(|()| next(&mut client)), ["fill 2", "Halt"]);
}

#[test]
fn the_descriptor_is_quiet_until_a_report_comes() {
    let venue = Venue::new();
    let node = venue.node("data");
    let mut client = connect(node.addr(), None);
    bid(&mut client);
    let is_idle = |client: &mut Client| {
        client.next_update().unwrap().is_none() && !client.prepare_wait().unwrap().is_zero()
    };
    assert!((0..3).any(|_| is_idle(&mut client)), "an idle client would spin");
    assert!(!becomes_readable(&client, Duration::ZERO));
    trade(node.addr(), "sell 1 @ 5\n");
    assert!(becomes_readable(&client, WITHIN));
    assert_eq!(next(&mut client), "fill 1");
}

#[test]
fn a_checkpoint_after_a_confirmed_rollback_names_no_lost_report() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    let mut client = connect(node.addr(), None);
    bid(&mut client);
    let surviving = client.checkpoint().last;
    venue.json(0, "data backup data backup");
    trade(node.addr(), "sell 1 @ 5\n");
    assert_eq!(next(&mut client), "fill 1");
    node.kill().unwrap();
    std::fs::remove_dir_all(node.data()).unwrap();
    venue.json(0, "data restore backup data --open");
    node.restart().and_then(|()| node.wait_ready()).unwrap();
    assert_eq!(next(&mut client), "rolled back");
    client.confirm_rollback();
    assert_eq!(client.checkpoint().last, surviving);
}
