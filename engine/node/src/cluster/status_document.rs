//! Converts the replicator's status into the API's document.
//!
//! Not here: what needs a history of samples, such as the lag in seconds (observe/cluster_view.rs).

use gavel_api::model::{
    ClusterMember, ClusterRole, Directories, FailedDuty, MemberDigest, Peer, PendingLimit,
    Replication, SnapshotTransfer, StateHash, Verification,
};
use gavel_contract::{Copies, CopyRule, MemberRole};
use gavel_raft::NodeSet;
use gavel_replication::{
    DutyFault, DutyFaults, Fetching, Impairment, LimitsStatus, MemberStatus, PeerStatus,
    ROUNDS_OWED_MAX, RosterEntry, Stage, VerifyStatus,
};
use gavel_venue::snake_case;

/// The document without the cluster's name and without the figures that come from samples.
pub(crate) fn replication(status: &MemberStatus) -> Replication {
    let rule = status.rule.rule;
    let count = |copies| if let Copies::Of(count) = copies { usize::from(count) } else { 0 };
    let pending = pending_limits(&status.limits);
    let scrub = &status.verification.scrub;
    let members = status.roster.entries().map(|entry| ClusterMember {
        stores_no_reports: scrub.no_reports.has(entry.node),
        stores_no_trades: scrub.no_trades.has(entry.node),
        ..member(entry)
    });
    let verification = verification(&status.verification);
    Replication {
        node: status.node.0,
        role: snake_case(&status.role).replace('_', "-"),
        term: status.term.0,
        term_text: status.term.to_string(),
        leader: status.leader.map(|leader| leader.0),
        primary: status.is_open,
        ack: rule.to_string(),
        ack_since: status.rule.index.0,
        promise: match rule {
            CopyRule::MEMORY if status.voters > 1 => CopyRule::MEMORY.to_string(),
            _ => CopyRule::from(status.promise).to_string(),
        },
        local_records_max: status.bounds.records,
        local_ms_max: status.bounds.age_ns / 1_000_000,
        ack_copies: count(rule.durable).max(count(rule.held)),
        voters: status.voters,
        last_index: status.last.0,
        durable_index: status.durable.0,
        commit_index: status.commit.0,
        cannot_write: !status.is_fit || !status.faults.can_store(),
        repairing: status.is_unsure,
        impaired: status.impairment.map(describe_impairment),
        failed_duties: failed_duties(status.faults),
        indispensable: !status.can_be_spared,
        other_clocks: ids(status.other_clocks),
        fetching: status.fetching.map(transfer),
        directories: directories(&status.directories),
        lacking_limits: if pending.is_empty() { Vec::new() } else { ids(status.limits.lacking) },
        pending_limits: pending,
        state_hash: state_hash(&verification),
        verification,
        matching_rules: status.matching_rules.0,
        matching_rules_max: status.matching_rules_max.0,
        peers: status.peers.iter().flatten().map(peer).collect(),
        members: members.collect(),
        ..Replication::default()
    }
}

/// A peer, without the figures that come from samples.
pub(crate) fn peer(peer: &PeerStatus) -> Peer {
    let silent = peer.unanswered > ROUNDS_OWED_MAX;
    Peer {
        node: peer.node.0,
        voter: peer.is_voter,
        reachable: !silent,
        silent,
        failed_duties: failed_duties(peer.faults),
        declines_lead: !peer.accepts_lead,
        received_index: peer.received.0,
        match_index: peer.durable.0,
        ..Peer::default()
    }
}

/// A member, as far as the roster describes it.
pub(crate) fn member(entry: &RosterEntry) -> ClusterMember {
    let state = match entry.stage {
        Stage::Joining => "joining",
        Stage::Active => "active",
        Stage::Leaving => "leaving",
        Stage::Removed => "removed",
    };
    ClusterMember {
        node: entry.node.0,
        role: Some(role(entry.role)),
        address: Some(entry.address.to_string()),
        state: state.into(),
        orders: (entry.role != MemberRole::Witness).then(|| entry.orders.to_string()),
        ..ClusterMember::default()
    }
}

pub(crate) fn role(role: MemberRole) -> ClusterRole {
    match role {
        MemberRole::Voter => ClusterRole::Voter,
        MemberRole::Learner => ClusterRole::Learner,
        MemberRole::Witness => ClusterRole::Witness,
    }
}

pub(crate) fn ids(nodes: NodeSet) -> Vec<u8> {
    nodes.iter().map(|node| node.0).collect()
}

fn directories(seen: &gavel_replication::Directories) -> Directories {
    Directories {
        members: ids(seen.members),
        newest: ids(seen.newest),
        superseded: ids(seen.superseded),
        outside: ids(seen.outside),
        foreign: ids(seen.foreign),
        stale: ids(seen.stale),
        was_stale: seen.was_stale,
        empty: ids(seen.empty),
        without_vote: ids(seen.without_vote),
        unfit: ids(seen.unfit),
        other_peers: ids(seen.other_peers),
        absent: ids(seen.absent),
    }
}

/// Limits that are configured higher than those in force. Empty while the log records no limits.
fn pending_limits(limits: &LimitsStatus) -> Vec<PendingLimit> {
    let pairs = limits.in_force.named().into_iter().zip(limits.own.named());
    let raised = pairs.filter(|((_, in_force), (_, own))| (1..*own).contains(in_force));
    let pending = |((key, in_force), (_, configured)): ((&str, _), _)| PendingLimit {
        key: key.into(),
        in_force,
        configured,
    };
    raised.map(pending).collect()
}

pub(crate) fn transfer(Fetching { from, index, failures }: Fetching) -> SnapshotTransfer {
    SnapshotTransfer { from: from.0, index: index.0, failures }
}

fn verification(status: &VerifyStatus) -> Verification {
    let VerifyStatus { round, differing, missing, rounds, mismatches, scrub } = *status;
    let digests = round.digests();
    let digests = digests.map(|(id, it)| MemberDigest { node: id.0, digest: format!("{it:016x}") });
    Verification {
        index: round.index.0,
        agree: round.index.0 > 0 && differing.or(missing).or(scrub.damaged).is_empty(),
        digests: digests.collect(),
        differing: ids(differing),
        missing: ids(missing),
        rounds,
        mismatches,
        scrubbing: ids(scrub.reading),
        found_damage: ids(scrub.found_damage),
        damaged: ids(scrub.damaged),
    }
}

fn state_hash(found: &Verification) -> Option<StateHash> {
    let digests = found.digests.iter().map(|it| (it.node.to_string(), it.digest.clone())).collect();
    let differing = found.differing.clone();
    (found.index > 0).then_some(StateHash { index: found.index, digests, differing })
}

fn describe_impairment(impairment: Impairment) -> String {
    String::from(match impairment {
        Impairment::DiskStalled => "its disk is far behind the other members'",
        Impairment::ClockOff => "its clock is beyond cluster.clock_offset_ms_max from the others'",
        Impairment::HardToReach => "its answers are lost or late (a bad link, or too little CPU)",
        Impairment::TileStalled => "one of its hot threads does not run",
    })
}

pub(crate) fn failed_duties(faults: DutyFaults) -> Vec<FailedDuty> {
    faults.iter().map(failed_duty).collect()
}

fn failed_duty(fault: DutyFault) -> FailedDuty {
    let (duty, cause) = match fault {
        DutyFault::DiskFull => (FailedDuty::STORE, "its disk is full"),
        DutyFault::StorageStalled => {
            (FailedDuty::STORE, "it has stopped storing its log or its votes")
        }
        DutyFault::TileStalled => ("apply", "one of its hot threads does not run"),
        DutyFault::ClockOff => ("clock", "its clock is too far from the other members'"),
        DutyFault::OrderLinkDown => {
            ("orders", "its order address is gone, or its interface is down or has no carrier")
        }
        DutyFault::OrdersUnreachable => {
            ("orders", "the other members cannot connect to its order address")
        }
        DutyFault::NoLease => (
            "lease",
            "it can answer no client, because the voters answer it after its lease has ended",
        ),
        DutyFault::ShadowStalled => ("shadow", "its shadow hangs or has stopped"),
        DutyFault::FeedDown => ("feed", "a channel of its feed has no line that can send"),
    };
    FailedDuty { duty: duty.into(), code: snake_case(&fault), cause: cause.into() }
}
