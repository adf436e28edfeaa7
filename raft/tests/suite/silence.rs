//! How hosts that tick often react to a silent leader, and to their own pauses.

use gavel_raft::memory::{Cluster, Disk};
use gavel_raft::{Config, DiskId, Input, NodeSet, Options, Timing};
use gavel_types::{NodeId, Term};

const ONE: NodeId = NodeId(1);
const TICK_NS: u64 = 1_000_000;

fn run(cluster: &mut Cluster, for_ns: u64) {
    for _ in 0..for_ns / TICK_NS {
        cluster.pass(TICK_NS);
        assert!(cluster.stabilize(1_000));
    }
    assert_eq!(cluster.violation, None);
}

fn led_by_one(seed: u64) -> Cluster {
    let mut cluster = Cluster::default();
    let founding = Config::of_voters(NodeSet::of(&[1, 2, 3]), DiskId(1));
    for id in 1..=3 {
        let options = Options { ticks_often: true, ..Options::new(NodeId(id), seed) };
        cluster.add(options, Disk::new(DiskId(1), founding));
    }
    cluster.step(ONE, Input::Campaign);
    run(&mut cluster, 100 * TICK_NS);
    cluster
}

#[test]
fn a_silent_leader_is_replaced_soon_after_one_timeout() {
    let timeout_ns = Timing::default().election_ns;
    for seed in 0..50 {
        let mut cluster = led_by_one(seed);
        cluster.crash(ONE);
        run(&mut cluster, timeout_ns * 7 / 8);
        assert_eq!(cluster.leader(), None, "seed {seed}");
        run(&mut cluster, timeout_ns / 4);
        assert!(cluster.leader().is_some(), "seed {seed}");
    }
}

#[test]
fn a_pause_of_all_hosts_brings_no_election() {
    let timeout_ns = Timing::default().election_ns;
    let mut cluster = led_by_one(7);
    cluster.pass(3 * timeout_ns);
    run(&mut cluster, 10 * timeout_ns);
    assert_eq!(cluster.leader(), Some(ONE));
    assert_eq!(cluster.host(ONE).map(|host| host.raft.term()), Some(Term(1)));
}
