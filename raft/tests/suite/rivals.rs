//! Elections in which two followers detect the loss of their leader at the same time.

use gavel_raft::memory::{Cluster, Disk};
use gavel_raft::{Config, DiskId, Input, NodeSet, Options, Role};
use gavel_types::NodeId;

const ONE: NodeId = NodeId(1);
const TWO: NodeId = NodeId(2);
const THREE: NodeId = NodeId(3);

/// Longer than any election timeout.
const LONG_NS: u64 = 10_000_000_000;

/// Much shorter than any election timeout.
const STEP_NS: u64 = 1_000_000;

/// Node 1 led, and is dead.
fn leaderless() -> Cluster {
    let mut cluster = Cluster::default();
    let founding = Config::of_voters(NodeSet::of(&[1, 2, 3]), DiskId(1));
    for id in [ONE, TWO, THREE] {
        cluster.add(Options::new(id, u64::from(id.0)), Disk::new(DiskId(1), founding));
    }
    cluster.step(ONE, Input::Campaign);
    assert!(cluster.stabilize(1_000));
    cluster.crash(ONE);
    cluster
}

/// A cluster in which both remaining nodes have just begun a pre-vote.
fn both_ask() -> Cluster {
    let mut cluster = leaderless();
    cluster.pass(LONG_NS);
    let role = |id| cluster.host(id).map(|host| host.raft.role());
    assert_eq!((role(TWO), role(THREE)), (Some(Role::PreCandidate), Some(Role::PreCandidate)));
    cluster
}

/// No time passes, so no second timeout is needed.
#[test]
fn one_of_two_rivals_is_elected_in_any_message_order() {
    for order in 0..4_096_usize {
        let mut cluster = both_ask();
        let mut left = order;
        while !cluster.wire.is_empty() {
            let count = cluster.wire.len();
            cluster.deliver(left % count);
            left /= count;
        }
        assert_eq!(cluster.violation, None, "order {order}");
        assert!(cluster.leader().is_some(), "order {order}: no node is elected");
    }
}

/// The first node to suspect the leader is refused by a voter that still trusts that leader.
#[test]
fn a_refused_first_candidate_does_not_delay_the_election_by_a_timeout() {
    for first in [TWO, THREE] {
        let second = if first == TWO { THREE } else { TWO };
        let mut cluster = leaderless();
        cluster.step(first, Input::Suspect(ONE));
        cluster.pass(STEP_NS);
        assert!(cluster.stabilize(1_000));
        assert_eq!(cluster.leader(), None, "the other one has heard the leader");
        cluster.step(second, Input::Suspect(ONE));
        for _ in 0..20 {
            cluster.pass(STEP_NS);
            assert!(cluster.stabilize(1_000));
        }
        assert_eq!(cluster.violation, None);
        assert!(cluster.leader().is_some(), "{first:?} asked first, and no node is elected");
    }
}
