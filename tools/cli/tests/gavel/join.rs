//! Members that lost everything: real processes, one of whose directories is removed.

use crate::rule::REST;
use crate::{SMALL_MEMORY, gavel, gavel_json, place};
use gavel_client::{Client, ClientConfig, Limit};
use gavel_command::pause::pause;
use gavel_lab::Signal;
use gavel_lab::cluster::status_of;
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use gavel_lab::node::{PrivateNode, Setup};
use gavel_types::{ClOrdId, Price, Qty, SessionUuid, Side, SymbolId, TimeInForce};
use serde_json::Value;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// Longest wait for a node.
const WITHIN: Duration = Duration::from_secs(60);

/// Each order gets a log block of its own, so that they fill more than two segments.
const ORDERS: u64 = 700;

/// Small segments, which fill after some hundred orders and are recycled after a snapshot.
const SMALL: &str = "[journal]\nsegment_mib = 1\n[snapshots]\nevery_records = 300\nkeep = 1\n";

/// Enters resting orders one at a time at the primary.
fn trade(addrs: Vec<SocketAddr>, session: [u8; 16], orders: u64) {
    let config = ClientConfig::new(addrs[0], SessionUuid(session));
    let mut client = Client::connect(ClientConfig { addrs, ..config }).unwrap();
    let until = |client: &mut Client, is_so: fn(&Client) -> bool| {
        assert!(client.poll_until(WITHIN, &mut |_| {}, is_so).unwrap(), "the cluster answers");
    };
    until(&mut client, Client::is_established);
    for id in 1..=orders {
        let order = Limit {
            cl_ord_id: ClOrdId(id),
            symbol: SymbolId(1),
            side: Side::Buy,
            price: Price(1_000_000),
            qty: Qty(id),
            time_in_force: TimeInForce::Gtc,
        };
        client.submit(&order.into()).unwrap();
        client.flush();
        until(&mut client, |client| client.in_flight() == 0);
    }
    client.close();
}

fn wait(what: &str, is_so: &mut dyn FnMut() -> bool) {
    let began = Instant::now();
    while !is_so() {
        assert!(began.elapsed() < WITHIN, "{what}");
        pause(REST);
    }
}

/// The newest snapshot of a directory.
fn newest(dir: &Path, data: &Path) -> Option<Value> {
    let (status, report) =
        gavel_json(dir, &["data", "snapshot", "inspect", data.to_str().unwrap()]);
    report["snapshots"].get(0).filter(|_| status == 0).cloned()
}

/// SAFETY 15: a wiped node has a new identity, and votes again once it has caught up.
#[test]
fn a_node_whose_directory_is_gone_comes_back_with_the_same_book() {
    let dir = place();
    std::fs::write(dir.path().join("small.toml"), [SMALL, SMALL_MEMORY].concat()).unwrap();
    let setup = ClusterSetup {
        nodes: 3,
        ack: "quorum".into(),
        dir: Some(dir.path().join("nodes")),
        config: Some(dir.path().join("small.toml")),
    };
    let binary = PathBuf::from(env!("CARGO_BIN_EXE_gavel"));
    let mut cluster = PrivateCluster::start_as(&binary, &setup).unwrap();
    let addrs = cluster.addrs();
    trade(addrs.clone(), *b"before it is off", ORDERS);
    let [first, second, third] = [1, 2, 3].map(|id| dir.path().join(format!("nodes/node-{id}")));
    let needs =
        |node: &Path| newest(dir.path(), node).and_then(|one| one["needs_segment"].as_u64());
    for node in [&first, &second] {
        wait("the log's beginning is given up", &mut || needs(node) >= Some(2));
    }

    cluster.kill(addrs[2]).unwrap();
    std::fs::remove_dir_all(&third).unwrap();
    cluster.restart(addrs[2]).unwrap();
    wait("it has a snapshot of the others", &mut || newest(dir.path(), &third).is_some());
    wait("it begins anew", &mut || cluster.is_ready(addrs[2]).unwrap());

    // A ready node may still be receiving the records after the snapshot.
    wait("it has all that the others have, and votes", &mut || {
        let all = [&first, &second, &third].map(|node| status_of(node));
        let [Some(one), Some(two), Some(new)] = all else { return false };
        new.voters == 3
            && new.durable_index.min(new.commit_index) >= one.last_index.max(two.last_index)
    });
    cluster.signal(addrs[0], Signal::USR1).unwrap();
    cluster.stop().unwrap();
    let digest = |id: u8| {
        let node = dir.path().join(format!("nodes/node-{id}"));
        let config = node.with_extension("toml");
        let node = node.to_str().unwrap();
        let config = config.to_str().unwrap();
        let (status, report) =
            gavel_json(dir.path(), &["data", "journal", "digest", node, "--config", config]);
        assert_eq!(status, 0, "{report}");
        report["book_digest"].clone()
    };
    let first_record = |node: &Path| {
        let records = gavel(dir.path(), &["data", "journal", "cat", node.to_str().unwrap()]).stdout;
        let first = String::from_utf8(records).unwrap();
        first.split_whitespace().next().unwrap().parse::<u64>().unwrap()
    };
    assert!(first_record(&third) > 300, "its log goes on behind a snapshot");
    assert_eq!(digest(3), digest(1));
    assert_eq!(digest(3), digest(2));

    // A cluster that was stopped whole knows its members.
    addrs.iter().for_each(|addr| cluster.restart(*addr).unwrap());
    trade(addrs, *b"after it is back", 10);
    cluster.stop().unwrap();
}

/// SAFETY 16: what a single node acknowledged is the beginning of its cluster's log.
#[test]
fn a_single_node_becomes_a_cluster_and_loses_nothing() {
    let dir = place();
    let small = dir.path().join("small.toml");
    std::fs::write(&small, [SMALL, SMALL_MEMORY].concat()).unwrap();
    let nodes = dir.path().join("nodes");
    let setup = ClusterSetup {
        nodes: 3,
        ack: "quorum".into(),
        dir: Some(nodes.clone()),
        config: Some(small.clone()),
    };
    let binary = PathBuf::from(env!("CARGO_BIN_EXE_gavel"));
    // Starting a cluster once creates the key, addresses and configurations.
    let mut cluster = PrivateCluster::start_as(&binary, &setup).unwrap();
    cluster.stop().unwrap();
    let data = [1, 2, 3].map(|id| nodes.join(format!("node-{id}")));
    data.iter().for_each(|data| std::fs::remove_dir_all(data).unwrap());

    let alone = Setup { data: Some(data[1].clone()), config: Some(small), ..Setup::default() };
    let mut alone = PrivateNode::start_as(binary, &alone).unwrap();
    trade(vec![alone.addr()], *b"of a single node", ORDERS);
    alone.stop().unwrap();
    let log = data[1].to_str().unwrap();
    let (status, report) =
        gavel_json(dir.path(), &["data", "journal", "digest", log, "--config", "small.toml"]);
    assert_eq!(status, 0, "{report}");

    for addr in cluster.addrs() {
        cluster.restart(addr).unwrap();
    }
    for (data, addr) in data.iter().zip(cluster.addrs()) {
        wait("it has a snapshot", &mut || newest(dir.path(), data).is_some());
        wait("it serves", &mut || cluster.is_ready(addr).unwrap());
        wait("it has all that the single node had", &mut || {
            cluster.signal(addr, Signal::USR1).unwrap();
            newest(dir.path(), data).is_some_and(|one| one["book_digest"] == report["book_digest"])
        });
    }
    cluster.stop().unwrap();
}
