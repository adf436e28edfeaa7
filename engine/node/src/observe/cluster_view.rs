//! Derives lag, reachability and failover counts from the replicator's samples.
//!
//! Limits: lag in seconds has the resolution of the samples, 20 ms.

use super::hot_thread_counters::ReplicatorSample;
use crate::cluster::status_document;
use gavel_api::model::{Peer, Replication};
use gavel_config::ClusterSettings;
use gavel_raft::Role;
use gavel_types::{Index, Nanos, NodeId, Term};
use std::collections::VecDeque;

/// Most samples of the log's growth that are kept; beyond this the older half is thinned.
const HISTORY_MAX: usize = 2_048;
/// A peer is down after this much silence and more than a few missed heartbeats.
const SILENCE_NS_MAX: u64 = 1_000_000_000;

#[derive(Default)]
pub(super) struct ClusterView {
    history: History,
    /// The last leader that was known.
    leader: Option<NodeId>,
    last: Option<Index>,
    /// The leader's commit index when this process first learned of a leader.
    first_commit: Option<Index>,
    /// True once this process has applied the log up to `first_commit`.
    has_caught_up: bool,
    pub(super) failovers: u64,
    pub(super) received_entries: u64,
}

impl ClusterView {
    pub(crate) fn take(&mut self, sample: &ReplicatorSample, at: Nanos, applied: Index) {
        let ReplicatorSample { status, traffic, .. } = sample;
        let before = self.last.replace(status.last).unwrap_or(status.last);
        if status.role == Role::Leader {
            let is_planned = traffic.handover_term == Some(Term(status.term.0 - 1));
            let took_over = self.leader.is_some_and(|leader| leader != status.node);
            self.failovers += u64::from(took_over && !is_planned);
        } else {
            self.received_entries += status.last.0.saturating_sub(before.0);
        }
        if status.leader.is_some() {
            let wanted = *self.first_commit.get_or_insert(traffic.leader_commit);
            self.has_caught_up |= applied >= wanted || status.is_witness(status.node);
        }
        self.leader = status.leader.or(self.leader);
        self.history.note(head(sample), at);
        self.history.forget(slowest(sample));
    }

    /// `at` is the sample's monotone time, and `unix` the same moment in Unix seconds.
    pub(crate) fn report(
        &self,
        cluster: &ClusterSettings,
        sample: &ReplicatorSample,
        (at, unix): (Nanos, f64),
    ) -> Replication {
        let ReplicatorSample { status, traffic, .. } = sample;
        let heard = |then: Nanos| (then.0 > 0).then(|| unix - at.since(then) as f64 / 1e9);
        let peers = status.peers.iter().flatten().map(|peer| {
            let counts = traffic.peers[usize::from(peer.node.0)];
            let is_recent = at.since(counts.heard_at) < SILENCE_NS_MAX;
            let answers = is_recent || peer.unanswered <= gavel_replication::ROUNDS_OWED_MAX;
            let reached = if status.is_witness(peer.node) { status.last } else { peer.durable };
            Peer {
                reachable: counts.heard_at.0 > 0 && answers,
                lag_entries: status.last.0.saturating_sub(reached.0),
                lag_seconds: self.history.lag_seconds(reached, at),
                last_heartbeat_time: heard(counts.heard_at),
                appends_ok: counts.appends_ok,
                appends_failed: counts.appends_failed,
                ..status_document::peer(peer)
            }
        });
        let slowest = slowest(sample);
        Replication {
            cluster: Some(cluster.name.clone()),
            queue_entries: head(sample).0.saturating_sub(slowest.0),
            queue_capacity: cluster.plan.window_records as u64,
            lag_seconds: self.history.lag_seconds(slowest, at),
            last_heartbeat_time: traffic
                .peers
                .iter()
                .map(|peer| peer.heard_at)
                .max()
                .and_then(heard),
            catching_up: (!self.has_caught_up || status.fetching.is_some())
                && status.role != Role::Leader,
            peers: peers.collect(),
            ..status_document::replication(status)
        }
    }
}

/// The end of the cluster's log, as far as this node knows.
fn head(ReplicatorSample { status, traffic, .. }: &ReplicatorSample) -> Index {
    let known = if status.is_witness(status.node) { Index(0) } else { traffic.leader_commit };
    status.last.max(known)
}

/// When the log was first seen to reach each index, ascending.
#[derive(Default)]
struct History(VecDeque<(Index, Nanos)>);

impl History {
    fn note(&mut self, head: Index, at: Nanos) {
        while self.0.pop_back_if(|(index, _)| *index > head).is_some() {}
        if self.0.back().is_some_and(|(index, _)| *index == head) {
            return;
        }
        if self.0.len() == HISTORY_MAX {
            // Pairs are merged and keep the earlier time, so an old lag is never understated.
            let old: Vec<_> = self.0.drain(..HISTORY_MAX / 2).collect();
            old.rchunks_exact(2).for_each(|pair| self.0.push_front((pair[1].0, pair[0].1)));
        }
        self.0.push_back((head, at));
    }

    /// Drops the samples up to `upto`, the index that every member has reached.
    fn forget(&mut self, upto: Index) {
        while self.0.len() > 1 && self.0.pop_front_if(|(index, _)| *index <= upto).is_some() {}
    }

    /// The age of the first record after `reached`.
    fn lag_seconds(&self, reached: Index, now: Nanos) -> f64 {
        let first = self.0.partition_point(|(index, _)| *index <= reached);
        self.0.get(first).map_or(0.0, |(_, at)| now.since(*at) as f64 / 1e9)
    }
}

/// The durable index of the slowest peer; on a standby, its own durable index.
fn slowest(ReplicatorSample { status, .. }: &ReplicatorSample) -> Index {
    let with_log = status.peers.iter().flatten().filter(|peer| !status.is_witness(peer.node));
    with_log.map(|peer| peer.durable).min().unwrap_or(status.durable)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lag_of_a_peer_that_stays_down_keeps_growing_in_bounded_memory() {
        let mut history = History::default();
        let second = |n| Nanos(n * 1_000_000_000);
        for n in 1..=10_000 {
            history.note(Index(n), second(n));
            history.forget(Index(99));
        }
        assert!(history.0.len() <= HISTORY_MAX);
        let lag = |reached| history.lag_seconds(Index(reached), second(10_000));
        assert_eq!([lag(99), lag(9_990), lag(10_000)], [9_900.0, 9.0, 0.0]);
    }
}
