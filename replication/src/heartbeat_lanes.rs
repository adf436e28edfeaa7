//! Decides whether a heartbeat, or its answer, goes on the stream as well as in a datagram.
//!
//! While datagrams arrive, they alone carry both. After a round without an answer, the leader also
//! uses the stream for [`FALLBACK_NS`], and a standby answers there what it has heard there.
//!
//! Invariants: the loss of datagrams never costs a peer two rounds in a row, or a leader its lease.
//! Not here: whether a network passes datagrams at all (the port).

use crate::datagram_appends::FALLBACK_NS;
use gavel_contract::{Lane, NEVER};
use gavel_raft::Timing;
use gavel_raft::limits::NODES_MAX;
use gavel_types::{Nanos, NodeId};

/// The heartbeat intervals that a lease needs to outlast a lost round, and the next one's answer.
const LEASE_HEARTBEATS_MIN: u64 = 3;

#[derive(Debug)]
pub(crate) struct HeartbeatLanes {
    /// Until when a peer's heartbeats also go on the stream (monotone), by node id.
    stream_until: [Nanos; NODES_MAX],
    /// The last round whose heartbeat has come on the stream.
    heard_on_stream: u64,
}

impl HeartbeatLanes {
    pub(crate) fn new(timing: &Timing) -> Self {
        let may_lose_round = timing.held_ns() >= LEASE_HEARTBEATS_MIN * timing.heartbeat_ns;
        let until = if may_lose_round { Nanos(0) } else { NEVER };
        Self { stream_until: [until; NODES_MAX], heard_on_stream: 0 }
    }

    /// True if the heartbeat of `round` needs the stream, for a peer that has last `answered` so.
    pub(crate) fn needs_stream(
        &mut self,
        to: NodeId,
        (round, answered): (u64, u64),
        now: Nanos,
    ) -> bool {
        let until = &mut self.stream_until[usize::from(to.0)];
        if answered + 1 < round {
            *until = Nanos(now.0 + FALLBACK_NS).max(*until);
        }
        now < *until
    }

    pub(crate) fn on_heartbeat(&mut self, round: u64, lane: Lane) {
        if lane == Lane::Stream {
            self.heard_on_stream = round;
        }
    }

    pub(crate) fn answer_needs_stream(&self, round: u64) -> bool {
        round == self.heard_on_stream
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_round_without_an_answer_brings_that_peer_the_stream_for_a_while() {
        let mut lanes = HeartbeatLanes::new(&Timing::default());
        let mut needs = |node, rounds, ns| lanes.needs_stream(NodeId(node), rounds, Nanos(ns));
        assert!(!needs(2, (5, 4), 10));
        assert!(needs(2, (6, 4), 20));
        assert!(!needs(3, (6, 5), 20));
        assert!(needs(2, (7, 6), 19 + FALLBACK_NS));
        assert!(!needs(2, (8, 7), 20 + FALLBACK_NS));
    }

    #[test]
    fn a_lease_that_cannot_outlast_a_lost_round_always_has_the_stream() {
        let usual = Timing::default();
        let mut lanes = HeartbeatLanes::new(&Timing { lease_ns: 2 * usual.heartbeat_ns, ..usual });
        assert!(lanes.needs_stream(NodeId(2), (5, 3), Nanos(10)));
        assert!(lanes.needs_stream(NodeId(2), (6, 5), Nanos(10 + FALLBACK_NS)));
    }

    #[test]
    fn the_round_that_came_on_the_stream_is_answered_there() {
        let mut lanes = HeartbeatLanes::new(&Timing::default());
        lanes.on_heartbeat(5, Lane::Datagram);
        lanes.on_heartbeat(6, Lane::Stream);
        lanes.on_heartbeat(7, Lane::Datagram);
        assert_eq!([5, 6, 7].map(|round| lanes.answer_needs_stream(round)), [false, true, false]);
    }
}
