//! Derives lag, reachability and failover counts from the replicator's samples.
//!
//! Limits: lag in seconds has the resolution of the samples, 20 ms.

use super::hot_thread_counters::ReplicatorSample;
use super::member_storage_status::{directories, ids, pending_limits, transfer};
use crate::control::digest_comparison::{self, Verification};
use crate::control::health_fault_messages::failed_duties;
use gavel_api::model::{ClusterMember, Link, Peer, Replication, StateHash};
use gavel_config::ClusterSettings;
use gavel_contract::{Copies, MemberRole};
use gavel_raft::Role;
use gavel_types::{Index, Nanos, NodeId, Term};
use gavel_venue::snake_case;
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
                node: peer.node.0,
                voter: peer.is_voter,
                reachable: counts.heard_at.0 > 0 && answers,
                failed_duties: failed_duties(peer.faults),
                declines_lead: !peer.accepts_lead,
                received_index: peer.received.0,
                match_index: peer.durable.0,
                lag_entries: status.last.0.saturating_sub(reached.0),
                lag_seconds: self.history.lag_seconds(reached, at),
                last_heartbeat_time: heard(counts.heard_at),
                appends_ok: counts.appends_ok,
                appends_failed: counts.appends_failed,
            }
        });
        let slowest = slowest(sample);
        let pending = pending_limits(&status.limits);
        let count = |copies| if let Copies::Of(count) = copies { usize::from(count) } else { 0 };
        Replication {
            node: status.node.0,
            cluster: Some(cluster.name.clone()),
            role: snake_case(&status.role).replace('_', "-"),
            term: status.term.0,
            term_text: status.term.to_string(),
            leader: status.leader.map(|leader| leader.0),
            primary: status.is_open,
            ack: status.rule.rule.to_string(),
            ack_copies: count(status.rule.rule.durable).max(count(status.rule.rule.held)),
            voters: status.voters,
            last_index: status.last.0,
            durable_index: status.durable.0,
            commit_index: status.commit.0,
            queue_entries: head(sample).0.saturating_sub(slowest.0),
            queue_capacity: cluster.plan.window_records as u64,
            lag_seconds: self.history.lag_seconds(slowest, at),
            last_heartbeat_time: traffic
                .peers
                .iter()
                .map(|peer| peer.heard_at)
                .max()
                .and_then(heard),
            impaired: status.impairment.map(crate::control::describe_impairment),
            failed_duties: failed_duties(status.faults),
            indispensable: !status.can_be_spared,
            other_clocks: ids(status.other_clocks),
            catching_up: (!self.has_caught_up || status.fetching.is_some())
                && status.role != Role::Leader,
            fetching: status.fetching.map(transfer),
            directories: directories(&status.directories),
            lacking_limits: ids(status.limits.lacking)
                .into_iter()
                .filter(|_| !pending.is_empty())
                .collect(),
            pending_limits: pending,
            repairing: status.is_unsure,
            state_hash: state_hash(&status.verification),
            peers: peers.collect(),
            members: status.roster.entries().map(member).collect(),
            ..Replication::default()
        }
    }
}

/// A member, without what only the peer network knows of it.
fn member(entry: &gavel_replication::RosterEntry) -> ClusterMember {
    ClusterMember {
        node: entry.node.0,
        state: crate::control::membership_requests::Member::from(entry).state,
        link: Link::Unknown,
        orders: (entry.role != MemberRole::Witness).then(|| entry.orders.to_string()),
        admin_url: None,
        unencrypted: false,
    }
}

fn state_hash(status: &gavel_replication::VerifyStatus) -> Option<StateHash> {
    let Verification { index, digests, differing, .. } = digest_comparison::of(status);
    let digests = digests.into_iter().map(|each| (each.node.to_string(), each.digest)).collect();
    (index > 0).then_some(StateHash { index, digests, differing })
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
