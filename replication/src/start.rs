//! The replicator's initial state, from recovery.

use crate::incarnations::Incarnations;
use crate::state::{ExposedTerms, INCARNATIONS_AT, member_state, membership};
use crate::votes::{forgetting, replaced_disks};
use crate::{Openings, Origin, RECORDS_PER_APPEND, Roster};
use alloc::sync::Arc;
use gavel_contract::{ClusterPlan, CopyRuleAt, MemberRole};
use gavel_raft::{
    Config, ConfigAt, DiskId, HardState, Incarnation, LogId, Options, TermRun, Timing,
};
use gavel_types::{Index, LogRecord, Nanos, Regime, Term};

/// What recovery found: the replicator's state at process start.
#[derive(Clone, Copy, Debug)]
pub struct ReplicatorStart<'a> {
    /// The newest body of the vote file; empty if there is none. Without one, a node takes the
    /// newest term of its log, and at least 1, a single node's term. Every cluster leader has a
    /// higher term.
    pub vote: &'a [u8],
    /// The number of that body; 0 if there is none.
    pub vote_seq: u64,
    pub disk: DiskId,
    /// This process's incarnation, higher than any before.
    pub incarnation: Incarnation,
    /// The generation that [`crate::ReplicatorLinks::durable`] begins in.
    pub log_generation: u32,
    /// The last record that the newest snapshot holds.
    pub snapshot: LogId,
    /// The time of that record.
    pub snapshot_time: Nanos,
    /// The last record before those that the log still has.
    pub base: LogId,
    /// The term runs of the log after `base`.
    pub runs: &'a [TermRun],
    /// The last record. All of the log is durable.
    pub last: Index,
    /// The known commit index.
    pub commit: Index,
    /// The configurations that vote and log hold, by rising index; none before the first is logged:
    /// the plan's members count then, unless this node is a newcomer.
    pub configs: &'a [ConfigAt],
    /// The stored roster, or that of the configuration file.
    pub roster: &'a Roster,
    /// True if the data directory never belonged to a cluster. The node does not vote until a
    /// leader has added it, or the planned nodes have founded a cluster (`members.rs`).
    pub is_newcomer: bool,
    /// How far the log reached before some of it was damaged; the default if nothing was.
    pub unsure: LogId,
    /// The newest records of the log, up to `last`: as many as the window takes, or all.
    pub newest: &'a [LogRecord],
    /// The committed acknowledgement rule from the log or a snapshot. If None, the plan's applies.
    pub rule: Option<CopyRuleAt>,
    /// Makes what this node logs first whenever it begins to lead (SAFETY 21).
    pub openings: &'a Arc<dyn Openings>,
    /// The newest rules and the largest limits in the log; the default if it names none.
    pub regime: Regime,
    /// Where the data directory comes from, if it was restored or left a cluster.
    pub origin: Origin,
    /// The seed for election timeouts; different at each node.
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

/// The consensus state recovered from the vote file and the log.
pub(crate) struct Recalled {
    pub(crate) hard: HardState,
    pub(crate) exposed_terms: ExposedTerms,
    /// The newest configuration that is known to be decided.
    pub(crate) decided: Option<ConfigAt>,
    pub(crate) incarnations: Incarnations,
}

impl ReplicatorStart<'_> {
    /// Reads the vote. `founding` stands in where it has no configuration.
    pub(crate) fn recall(&self, founding: &ConfigAt) -> Recalled {
        let (mut hard, exposed_terms) =
            member_state(self.vote).expect("a vote is read as it was written");
        let is_blank = self.is_newcomer && self.last == Index(0);
        if self.vote.is_empty() && !is_blank {
            // A cluster's terms begin above a single node's.
            let newest = self.runs.last().map_or(self.base.term, |run| run.term);
            hard.term = newest.max(Term(1));
        }
        let stored = membership(self.vote).and_then(|it| it.config);
        let voted = &stored.as_ref().unwrap_or(founding).config;
        // The log's configuration may be newer than the vote file's. Forget what the vote file says
        // of disks that were replaced in between.
        let hard = forgetting(
            hard,
            replaced_disks(voted, &self.configs.last().unwrap_or(founding).config),
        );
        let logged = self.configs.iter().rev().find(|at| at.index <= self.commit).copied();
        let incarnations = self.vote.get(INCARNATIONS_AT..).unwrap_or_default();
        let incarnations = Incarnations::begin(incarnations, voted, self.incarnation, self.seed);
        let decided = stored.into_iter().chain(logged).max_by_key(|at| at.index);
        Recalled { hard, exposed_terms, decided, incarnations }
    }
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
