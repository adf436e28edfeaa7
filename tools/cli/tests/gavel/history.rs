//! `gavel data trace`, `state` and `journal diff`, all without `--config`.

use crate::venue::{GAVEL, Venue, fill_a_segment, trade, trade_with, wait};
use gavel_lab::Signal;
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use serde_json::{Value, json};

fn kinds(trace: &Value) -> Vec<&str> {
    trace["steps"].as_array().unwrap().iter().map(|step| step["kind"].as_str().unwrap()).collect()
}

#[test]
fn an_order_is_traced_and_its_book_replayed_also_once_the_log_is_gone() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    let script = b"buy 10 @ 99\nreplace 1 12 @ 99.25\nsell 5 @ 99\ncancel 1\nbuy 1 @ 9.1\n";
    assert_eq!(trade_with(node.addr(), &[], script).0, 1);
    let life = venue.json(0, "data trace --cl-ord-id 1 data");
    assert_eq!(kinds(&life), ["new", "replaced", "trade", "canceled"]);
    assert_eq!(life["steps"][2]["record"]["body"]["side"], "Sell");
    let by_id = format!("data trace {} data", life["steps"][0]["order_id"]);
    assert_eq!(venue.json(0, &by_id)["steps"], life["steps"]);
    assert_eq!(kinds(&venue.json(0, "data trace --cl-ord-id 3 data")), ["rejected"]);
    assert!(kinds(&venue.json(1, "data trace 777 data")).is_empty());

    let until = |step: usize| {
        format!("data state data --book ACME --until {}", life["steps"][step]["index"])
    };
    let level =
        |price, qty: u64| json!([{ "price": price, "qty": qty, "qty_decimal": qty.to_string() }]);
    let books = [level("99", 10), level("99.25", 12), level("99.25", 7), json!([])];
    for (step, bids) in books.iter().enumerate() {
        assert_eq!(venue.json(0, &until(step))["book"]["bids"], *bids);
    }
    venue.refuses(2, "data state data --until 99999", "the log ends at record");
    venue.refuses(2, "data state data --book 9", "no symbol 9");

    wait("the first segment is recycled", || {
        venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
        fill_a_segment(node.addr());
        !venue.path("data/wal-0000000000000001.seg").exists()
    });
    node.stop().unwrap();
    let stored = venue.json(0, &by_id);
    assert_eq!(kinds(&stored), kinds(&life));
    assert!(stored["steps"][0]["receive_time"].is_string(), "{stored}");
    assert_eq!(stored["steps"][0]["receive_time"], life["steps"][0]["receive_time"]);
    assert_eq!(stored["steps"][2]["trade"], life["steps"][2]["trade"]);
    let own = venue.path("data/rep-0000000000000001.gvr");
    std::fs::copy(&own, venue.path("data/rep-f000000000000000.gvf")).unwrap();
    std::fs::rename(&own, venue.path("data/rep-f000000000000001.gvf")).unwrap();
    assert_eq!(venue.json(0, &by_id)["steps"], stored["steps"], "fetched reports count once");
    venue.refuses(2, &until(0), "restore an older backup");
    venue.json(0, "data snapshot verify data");
    // Where the tests run as root, the directory now belongs to a service's user.
    let _ = std::os::unix::fs::chown(venue.path("data"), Some(1), None);
    let digest = venue.json(0, "data journal digest data");
    assert_eq!(venue.json(0, "data state data")["node_digest"], digest["node_digest"]);
}

#[test]
fn a_shorter_log_is_equal_and_a_fork_is_found_at_its_first_record() {
    let venue = Venue::new();
    let mut node = venue.node("a");
    trade(node.addr(), "buy 1 @ 5");
    let index = venue.json(0, "data backup a backup")["index"].as_u64().unwrap();
    trade(node.addr(), "buy 2 @ 5");
    venue.json(0, "data restore backup b --open");
    for line in ["data journal diff a b", "data journal diff b a"] {
        assert_eq!(venue.json(0, line)["to"], index);
    }
    node.stop().unwrap();
    for (from, to) in [("a", "old"), ("b", "a")] {
        std::fs::rename(venue.path(from), venue.path(to)).unwrap();
    }
    node.restart().and_then(|()| node.wait_ready()).unwrap();
    trade(node.addr(), "buy 3 @ 5");
    let difference = &venue.json(1, "data journal diff old a")["difference"];
    assert_eq!(
        (&difference["index"], &difference["b"]["kind"]),
        (&json!(index + 1), &json!("start"))
    );
    venue.refuses(2, "data journal diff a backup", "holds no log");
}

#[test]
fn a_member_that_joined_by_a_snapshot_names_what_it_lacks_and_does_not_blame_its_log() {
    let venue = Venue::new();
    let data = "nodes/node-3";
    let dir = Some(venue.path("nodes"));
    let config = Some(venue.path("venue.toml"));
    let setup = ClusterSetup { nodes: 3, ack: "quorum".into(), dir, config };
    let mut nodes =
        PrivateCluster::start_with(GAVEL.as_ref(), &setup, None, "retain_mib = 0\n").unwrap();
    let addrs = nodes.addrs();
    wait("every log is reused", || {
        fill_a_segment(crate::rule::leader(&nodes));
        addrs.iter().for_each(|addr| nodes.signal(*addr, Signal::USR1).unwrap());
        let first = |id| venue.path(&format!("nodes/node-{id}/wal-0000000000000001.seg"));
        !(1..=3).any(|id| first(id).exists())
    });
    // After a restart, no member has the first records in memory.
    addrs.iter().for_each(|addr| nodes.kill(*addr).unwrap());
    std::fs::remove_dir_all(venue.path(data)).unwrap();
    addrs.iter().for_each(|addr| nodes.restart(*addr).unwrap());
    let mut index = None;
    wait("a snapshot is installed", || {
        let listed = venue.attempt(&format!("data snapshot inspect {data}")).1;
        index = listed["snapshots"][0]["index"].as_u64();
        index.is_some()
    });
    nodes.kill(addrs[2]).unwrap();
    venue.json(1, &format!("data orders {data} --from 2 --out orders.csv"));
    let permissions = std::fs::metadata(venue.path("orders.csv")).unwrap().permissions();
    assert_eq!(std::os::unix::fs::PermissionsExt::mode(&permissions) & 0o777, 0o600);
    std::fs::write(venue.path(&format!("{data}/snap-{:016x}.gvs", index.unwrap())), "rot").unwrap();
    venue.refuses(2, &format!("data state {data}"), "no intact snapshot");
}
