//! The replicator's initial state, from recovery.

use crate::{RECORDS_PER_APPEND, Roster};
use gavel_contract::{ClusterPlan, CopyRuleAt, MemberRole};
use gavel_raft::{Config, ConfigAt, DiskId, Incarnation, LogId, Options, TermRun, Timing};
use gavel_types::{Command, Index, LogRecord, RulesVersion};

/// What recovery found, and what this life begins with.
#[derive(Clone, Copy, Debug)]
pub struct ReplicatorStart<'a> {
    /// The newest body of the vote file; empty if there is none. A node that has none knows the
    /// newest term of its log, and 1 at least, which is a single node's: every reign of a cluster
    /// has a higher term than that.
    pub vote: &'a [u8],
    /// The number of that body; 0 if there is none.
    pub vote_seq: u64,
    /// The name of this node's storage.
    pub disk: DiskId,
    /// Of this life: higher than any before.
    pub incarnation: Incarnation,
    /// The generation that [`crate::ReplicatorLinks::durable`] begins in.
    pub log_generation: u32,
    /// The last record that the newest snapshot holds.
    pub snapshot: LogId,
    /// The last record before those that the log still has.
    pub base: LogId,
    /// The runs of equal term of the log behind `base`.
    pub runs: &'a [TermRun],
    /// The last record. All of the log is durable.
    pub last: Index,
    /// How far it is known to be committed.
    pub commit: Index,
    /// The configurations that vote and log hold, by rising index; none before the first is logged:
    /// the plan's members count then, unless this node is a newcomer.
    pub configs: &'a [ConfigAt],
    /// The stored roster, or that of the configuration file.
    pub roster: &'a Roster,
    /// It never belonged to a cluster, as far as its directory says: it votes in none before a
    /// leader has made it a member, or all nodes of the plan have found one (`members.rs`).
    pub is_newcomer: bool,
    /// How far the log reached before some of it was damaged; the default if nothing was.
    pub unsure: LogId,
    /// The newest records of the log, up to `last`: as many as the window takes, or all.
    pub newest: &'a [LogRecord],
    /// The rule of acknowledgement that is committed, as far as the log, or a state that stands for
    /// it, says one: else the plan's counts.
    pub rule: Option<CopyRuleAt>,
    /// What this node logs first whenever it begins to lead (SAFETY 21), for each version of the
    /// matching rules that it supports, from the first. A machine without versions has one.
    pub openings: &'a [Command],
    /// The newest version in the log; the default if it names none.
    pub rules: RulesVersion,
    /// Draws the timeouts of elections: another one at each node.
    pub seed: u64,
}

/// The configuration that a cluster begins with.
pub(crate) fn founding(plan: &ClusterPlan) -> ConfigAt {
    let mut config = Config::default();
    for member in &plan.members {
        let set = match member.role {
            MemberRole::Learner => &mut config.learners,
            _ => &mut config.voters,
        };
        set.insert(member.node);
        if member.role == MemberRole::Witness {
            config.witnesses.insert(member.node);
        }
        config.disks[usize::from(member.node.0)] = DiskId(member.disk);
    }
    ConfigAt { index: Index(0), config }
}

pub(crate) fn options(plan: &ClusterPlan, seed: u64) -> Options {
    let times = plan.timing;
    let timing = Timing {
        election_ns: times.election_ns,
        election_max_ns: times.election_max_ns,
        heartbeat_ns: times.heartbeat_ns,
        lease_ns: times.lease_ns,
        drift_ppm: times.drift_ppm,
        guard_ns: times.guard_ns,
        ..Timing::default()
    };
    let options = Options::new(plan.node, seed);
    let window = gavel_raft::Window { append_entries: RECORDS_PER_APPEND as u64, ..options.window };
    Options { timing, window, ticks_often: true, ..options }
}
