//! Verification in a cluster of real processes, with a bit flipped in a node's memory.

use crate::members::{operate, while_trading};
use crate::rule::{WITHIN, cluster, connect, leader, status, wait};
use crate::{gavel, gavel_json, place};
use gavel_client::{Client, Limit};
use gavel_types::{ClOrdId, Price, Qty, Side, SymbolId, TimeInForce};
use std::os::unix::fs::FileExt;

/// A ClOrdID that is nowhere else in a node's memory.
const NAME: u64 = 0x51C3_77A9_0BD4_E662;

/// Flips a bit of the order's name in every book of a child process. Orders lie on cache lines of
/// their own. Returns how many it changed.
fn corrupt(process: u32) -> std::io::Result<usize> {
    let path = format!("/proc/{process}/mem");
    let memory = std::fs::OpenOptions::new().read(true).write(true).open(path)?;
    let (maps, mut changed) = (std::fs::read_to_string(format!("/proc/{process}/maps"))?, 0);
    for line in maps.lines().filter(|line| line.contains(" rw-p ")) {
        let mut bounds = line.split(['-', ' ']).map(|hex| u64::from_str_radix(hex, 16).unwrap());
        let (begin, end) = (bounds.next().unwrap(), bounds.next().unwrap());
        let mut bytes = vec![0; (end - begin) as usize];
        let read = memory.read_at(&mut bytes, begin).unwrap_or(0);
        for at in (0..read).step_by(64).filter(|at| bytes[*at] == NAME as u8) {
            // Price, quantity and the quantity left follow the name; no log record looks so.
            if bytes[at..at + 32] == [NAME, 1_000_000, 7, 7].map(u64::to_le_bytes).concat() {
                memory.write_all_at(&(NAME ^ 1).to_le_bytes(), begin + at as u64)?;
                changed += 1;
            }
        }
    }
    Ok(changed)
}

#[test]
fn a_primary_with_corrupted_memory_is_voted_out_and_rebuilt() {
    let place = place();
    let (dir, mut nodes) = (place.path(), cluster(place.path(), "quorum"));
    let mut client = connect(nodes.addrs(), 1);
    let order = Limit {
        cl_ord_id: ClOrdId(NAME),
        symbol: SymbolId(2),
        side: Side::Buy,
        price: Price(1_000_000),
        qty: Qty(7),
        time_in_force: TimeInForce::Gtc,
    };
    client.submit(&order.into()).unwrap();
    client.flush();
    assert!(client.poll_until(WITHIN, &mut |_| {}, |it: &Client| it.in_flight() == 0).unwrap());
    let report = operate(dir, "verify nodes/node-2");
    let digests = report["digests"].as_array().unwrap();
    assert!(digests.len() == 3 && digests.iter().all(|it| it["digest"] == digests[0]["digest"]));

    let primary = leader(&nodes);
    let (id, _, _, process) = nodes.nodes().find(|node| node.1 == primary).unwrap();
    match corrupt(process) {
        Ok(changed) => assert!(changed >= 2, "executor and shadow have the order"),
        Err(error) => return eprintln!("SKIPPED: a child's memory cannot be written: {error}"),
    }
    let other = format!("nodes/node-{}", 1 + id % 3);
    while_trading(nodes.addrs(), || {
        wait("the difference is found", &mut || {
            gavel(dir, &["cluster", "verify", &other, "--wait", "5"]);
            status(&dir.join(&other)).filter(|status| status.verification.mismatches > 0)
        });
        operate(dir, &format!("verify {other} --wait 5"));
    });
    let events = gavel(dir, &["postmortem", &format!("nodes/node-{id}")]).stdout;
    let events = String::from_utf8(events).unwrap();
    assert!(events.contains("This node is rebuilt"), "{events}");

    nodes.kill(primary).unwrap();
    wait("a member that is down is named", &mut || {
        let (code, report) = gavel_json(dir, &["cluster", "verify", &other, "--wait", "1"]);
        (code == 1 && report["missing"] == serde_json::json!([id])).then_some(())
    });
}
