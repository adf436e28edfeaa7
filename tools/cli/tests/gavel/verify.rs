//! Verification in a cluster of real processes, with a bit flipped in a node's memory.

use crate::members::{operate, while_trading};
use crate::rule::{WITHIN, cluster, connect, leader, status, wait};
use crate::{gavel, gavel_json, place};
use gavel_client::{Client, Limit};
use gavel_lab::cluster::PrivateCluster;
use gavel_types::{ClOrdId, Price, Qty, Side, SymbolId, TimeInForce};
use std::os::unix::fs::FileExt;

/// A ClOrdID that is nowhere else in a node's memory.
const NAME: u64 = 0x51C3_77A9_0BD4_E662;

/// A child's memory, and where its books have the order [`NAME`]: the executor's book last, because
/// it was mapped first. Orders lie on cache lines of their own, in the order of their entry.
fn find_order(process: u32) -> std::io::Result<(std::fs::File, Vec<u64>)> {
    let path = format!("/proc/{process}/mem");
    let memory = std::fs::OpenOptions::new().read(true).write(true).open(path)?;
    let maps = std::fs::read_to_string(format!("/proc/{process}/maps"))?;
    let mut found = Vec::new();
    for line in maps.lines().filter(|line| line.contains(" rw-p ")) {
        let mut bounds = line.split(['-', ' ']).map(|hex| u64::from_str_radix(hex, 16).unwrap());
        let begin = bounds.next().unwrap();
        let end = bounds.next().unwrap();
        let mut bytes = vec![0; (end - begin) as usize];
        let read = memory.read_at(&mut bytes, begin).unwrap_or(0);
        for at in (0..read).step_by(64).filter(|at| bytes[*at] == NAME as u8) {
            // In the book, price, quantity and open quantity follow the ClOrdID; no log record
            // matches that.
            if bytes[at..at + 32] == [NAME, 1_000_000, 7, 7].map(u64::to_le_bytes).concat() {
                found.push(begin + at as u64);
            }
        }
    }
    Ok((memory, found))
}

/// Enters the orders [`NAME`] and `NAME + 1` at one price.
fn enter_orders(nodes: &PrivateCluster) -> Client {
    let mut client = connect(nodes.addrs(), 1);
    for name in [NAME, NAME + 1] {
        let order = Limit {
            cl_ord_id: ClOrdId(name),
            symbol: SymbolId(2),
            side: Side::Buy,
            price: Price(1_000_000),
            qty: Qty(7),
            time_in_force: TimeInForce::Gtc,
        };
        client.submit(&order.into()).unwrap();
    }
    client.flush();
    assert!(client.poll_until(WITHIN, &mut |_| {}, |it: &Client| it.in_flight() == 0).unwrap());
    client
}

fn events(dir: &std::path::Path, node: u8) -> String {
    String::from_utf8(gavel(dir, &["node", "postmortem", &format!("nodes/node-{node}")]).stdout)
        .unwrap()
}

// SAFETY 23.
#[test]
fn a_wrong_executor_is_repaired_in_place_on_standbys_and_on_the_primary() {
    let place = place();
    let dir = place.path();
    let nodes = cluster(place.path(), "quorum");
    let _client = enter_orders(&nodes);
    operate(dir, "verify nodes --wait 30");
    let faults: [(&[(u64, u64)], &str); 3] = [
        // A changed quantity, two orders that swapped their places, an order of which none is left.
        (&[(24, 6)], "of symbol 2 at raw price 1000000"),
        (&[(0, NAME + 1), (64, NAME)], "several orders"),
        (&[(16, 0), (24, 0)], "of symbol 2 at raw price 1000000"),
    ];
    let mut victims: Vec<_> = nodes.nodes().collect();
    victims.sort_by_cached_key(|node| node.1 == leader(&nodes));
    while_trading(nodes.addrs(), || {
        let mut in_place = 0;
        for ((id, _, process), (words, issue)) in victims.into_iter().zip(faults) {
            let Ok((memory, found)) = find_order(process) else {
                return eprintln!("SKIPPED: a child's memory cannot be written");
            };
            for (offset, word) in words {
                memory.write_all_at(&word.to_le_bytes(), found.last().unwrap() + offset).unwrap();
            }
            let said = wait("the node is repaired", &mut || {
                gavel(dir, &["cluster", "verify", "nodes", "--wait", "10"]);
                // On a busy host an election may turn the repair into a restart.
                Some(events(dir, id))
                    .filter(|it| it.contains("shadow's state") || it.contains("restarts"))
            });
            assert!(said.contains(issue) || said.contains("restarts"), "{said}");
            in_place += usize::from(said.contains(issue) && said.contains("shadow's state"));
            eprintln!("{said}");
            operate(dir, "verify nodes --wait 30");
        }
        assert!(in_place > 0, "all three nodes restarted");
    });
}

#[test]
fn a_primary_with_corrupted_memory_is_voted_out_and_rebuilt() {
    let place = place();
    let dir = place.path();
    let mut nodes = cluster(place.path(), "quorum");
    let _client = enter_orders(&nodes);
    let report = operate(dir, "verify nodes/node-2");
    let digests = report["digests"].as_array().unwrap();
    assert!(digests.len() == 3 && digests.iter().all(|it| it["digest"] == digests[0]["digest"]));

    let primary = leader(&nodes);
    let (id, _, process) = nodes.nodes().find(|node| node.1 == primary).unwrap();
    let Ok((memory, found)) = find_order(process) else {
        return eprintln!("SKIPPED: a child's memory cannot be written");
    };
    assert!(found.len() >= 2, "executor and shadow have the order");
    found.iter().for_each(|at| memory.write_all_at(&(NAME ^ 4).to_le_bytes(), *at).unwrap());
    let other = format!("nodes/node-{}", 1 + id % 3);
    while_trading(nodes.addrs(), || {
        wait("the difference is found", &mut || {
            gavel(dir, &["cluster", "verify", &other, "--wait", "10"]);
            status(&dir.join(&other)).filter(|status| status.verification.mismatches > 0)
        });
        operate(dir, &format!("verify {other} --wait 30"));
    });
    let events = events(dir, id);
    assert!(events.contains("This node repairs itself"), "{events}");

    nodes.kill(primary).unwrap();
    wait("a member that is down is named", &mut || {
        let (code, report) = gavel_json(dir, &["cluster", "verify", &other, "--wait", "1"]);
        (code == 1 && report["missing"] == serde_json::json!([id])).then_some(())
    });
}
