//! Detects peers whose log belongs to another history. A restore, `gavel cluster alone` and a new
//! cluster each begin a history.
//!
//! Here a *generation* names a history: the time at which it began, in seconds. One that continues
//! an older log takes that time in microseconds as its first term. Elections are far rarer than one
//! a microsecond, so no other history has reached that term, and (term, index) names one record for
//! ever. Such terms stay below 2^53, which JSON readers and metrics hold exactly.
//!
//! | a peer's log is of | then |
//! |---|---|
//! | a newer history | this member stops permanently, and so does every member that it informs |
//! | a newer history that began on empty disks | neither stops, and each ignores the other |
//! | an older history, or none | the peer is not added, and its messages do not count |
//!
//! A *summary* is a peer's periodic message about its data directory and settings. An *old copy* is
//! a data directory that was put back to an earlier state.
//!
//! Inputs -> outputs: peers' summaries and handshakes -> which peers are ignored; [`Directories`].
//! Invariants: a node with a log of its own takes nothing from a cluster that it does not belong
//! to.
//! Not here: old copies within one history (incarnations.rs), founding (members.rs).
//! Source: SAFETY 16.

use crate::archive_check::ArchiveEnd;
use crate::replicator::Replicator;
use crate::summary::{Fact, Summary};
use alloc::sync::Arc;
use core::sync::atomic::{AtomicU32, Ordering::Relaxed};
use gavel_contract::{MemberRole, Peers, TailArchive, VoteStore};
use gavel_raft::limits::TERMS_PER_GENERATION;
use gavel_raft::{ClusterGeneration, DiskId, Input, Message, NodeSet};
use gavel_types::{Index, Nanos, NodeId, Term, planted};

/// How long the status shows that this data directory was an old copy. Rejoining may take less time
/// than passes between two status requests.
const RENAMED_NS: u64 = 30_000_000_000;

/// Generations below this value come from older builds, which counted from 1. Two clusters may
/// share one, so disk ids must tell them apart. Higher generations are timestamps, and identify a
/// cluster by themselves.
const COUNTED_GENERATIONS: u32 = 1 << 20;

/// The lowest generation that a correct clock gives: a time in 2004.
const DATED_GENERATIONS: u32 = 1 << 30;

/// True if a member with this generation and term is of a cluster that was founded on empty disks.
/// Such a cluster counts its terms from [`TERMS_PER_GENERATION`], and not from the clock. It
/// continues no log, so it replaces none.
fn began_empty(generation: ClusterGeneration, term: Term) -> bool {
    generation.0 >= DATED_GENERATIONS && term.0 < 2 * TERMS_PER_GENERATION
}

/// What a cluster that began empty tells in handshakes, which have room for one number only. It is
/// below every dated generation, so it stops no peer of an older build either.
fn undated(generation: u32) -> u32 {
    COUNTED_GENERATIONS + generation % (DATED_GENERATIONS - COUNTED_GENERATIONS)
}

fn is_undated(told: u32) -> bool {
    (COUNTED_GENERATIONS..DATED_GENERATIONS).contains(&told)
}

/// The first term of a history that begins now. `known` is the highest term that the previous
/// history is known to have reached.
#[must_use]
pub fn first_term(known: Term, utc: Nanos) -> Term {
    let micros = utc.0 / 1_000;
    let least = match micros > known.0 {
        true => Term(micros),
        // The clock is behind the log's terms. Adding its low bits keeps two restores distinct.
        false => Term(known.0 + TERMS_PER_GENERATION + micros % TERMS_PER_GENERATION),
    };
    least.for_history(false)
}

/// The history of a data directory that belongs to no cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Origin {
    /// The history that the node has begun by logging a record after a restore, or after leaving
    /// its cluster. Until it has done so, the history that its data directory came from.
    generation: ClusterGeneration,
    has_served: bool,
    /// The data directory was restored, or has left a cluster.
    has_left: bool,
}

impl Origin {
    /// The origin of a data directory that left the history `former` in term `left`, and whose log
    /// ends in term `last`.
    #[must_use]
    pub fn new(former: ClusterGeneration, left: Term, last: Term) -> Self {
        let has_served = last > left;
        let began_s = u32::try_from(last.0 / 1_000_000).unwrap_or(u32::MAX);
        let own = ClusterGeneration(began_s.max(former.0.saturating_add(1)));
        Self { generation: if has_served { own } else { former }, has_served, has_left: true }
    }

    /// The first term of a cluster that is founded on this data directory in term `known`. A node
    /// that has served alone loses nothing by that, and its log already shows any earlier loss.
    fn founding_term(self, known: Term, utc: Nanos) -> Term {
        let was_always_single = !self.has_left && known <= Term(1);
        let term = first_term(known, utc);
        if self.has_served || was_always_single { term.for_history(true) } else { term }
    }
}

/// What is wrong with the data directories of this node and its connected peers. Each set may hold
/// this node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Directories {
    /// Nodes that belong to a cluster.
    pub members: NodeSet,
    /// Nodes that hold the newest history.
    pub newest: NodeSet,
    /// Members of an older history, which is not served again.
    pub superseded: NodeSet,
    /// Nodes with a log but no cluster: restored, made to run alone, or formerly a single node.
    pub outside: NodeSet,
    /// Nodes of another cluster with the same name, where neither history replaces the other.
    pub foreign: NodeSet,
    /// Nodes whose data directory is an old copy, and that the leader has not added again yet.
    pub stale: NodeSet,
    /// True if this node's data directory was recently found to be an old copy.
    pub was_stale: bool,
    pub empty: NodeSet,
    /// Nodes that the roster lists as voters, but that cannot vote now.
    pub without_vote: NodeSet,
    /// Voters that cannot lead.
    pub unfit: NodeSet,
    /// Nodes that would found a cluster with other members than this node would.
    pub other_peers: NodeSet,
    /// Nodes that the roster lists as voters, but that are not connected.
    pub absent: NodeSet,
}

/// Lets other threads compare a member's history with one that it has no connection to.
#[derive(Clone, Debug, Default)]
pub struct HistoryHandle(Arc<Generations>);

#[derive(Debug, Default)]
struct Generations {
    /// The generation that this node tells its peers.
    told: AtomicU32,
    /// The newest generation that this node has seen a proof of.
    proven: AtomicU32,
}

impl HistoryHandle {
    /// The generation of the member's history, if that history replaces all older ones.
    #[must_use]
    pub fn replacing_generation(&self) -> Option<u32> {
        Some(self.0.told.load(Relaxed)).filter(|told| *told >= DATED_GENERATIONS)
    }

    /// Stops the member for good at its next heartbeat, if its history is older than `generation`.
    /// The caller has checked a proof of that generation under the cluster's key.
    pub fn note_proven(&self, generation: u32) {
        self.0.proven.fetch_max(generation, Relaxed);
    }
}

#[derive(Debug)]
pub(crate) struct History {
    handle: HistoryHandle,
    pub(crate) archive_end: Option<ArchiveEnd>,
    origin: Origin,
    /// The peers whose last summary was of another history.
    pub(crate) others: NodeSet,
    /// True if this node seems to belong to another cluster: a leader's membership lacks this
    /// node's disk id, and no peer's disk id is in this node's membership. The generation cannot
    /// show this, because all clusters that older builds founded have the same one.
    pub(crate) is_foreign: bool,
    /// When this node's data directory was last found to be an old copy.
    pub(crate) renamed_at: Option<Nanos>,
}

impl History {
    pub(crate) fn new(origin: Origin) -> Self {
        Self {
            handle: HistoryHandle::default(),
            archive_end: None,
            origin,
            others: NodeSet::EMPTY,
            is_foreign: false,
            renamed_at: None,
        }
    }
}

fn is_empty(summary: &Summary) -> bool {
    summary.says(Fact::IsOutside) && summary.held == 0
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    #[must_use]
    pub fn history_handle(&self) -> HistoryHandle {
        self.history.handle.clone()
    }

    /// True if this node belongs to no cluster yet.
    #[inline]
    pub(crate) fn is_outside(&self) -> bool {
        self.raft.hard_state().generation.0 == 0 && self.raft.config().members().is_empty()
    }

    /// True if this node's log does not belong to its peers' cluster.
    #[inline]
    pub(crate) fn stands_apart(&self) -> bool {
        self.history.is_foreign || (self.is_outside() && self.raft.log().last().index > Index(0))
    }

    /// The history that this node's log belongs to; 0 if none.
    pub(crate) fn history_generation(&self) -> ClusterGeneration {
        match self.history.origin {
            Origin { generation, has_served: true, .. } if self.is_outside() => generation,
            _ => self.raft.hard_state().generation,
        }
    }

    /// True if this node's cluster was founded on empty disks.
    pub(crate) fn began_empty(&self) -> bool {
        began_empty(self.raft.hard_state().generation, self.raft.term())
    }

    /// True if a message is of another cluster, and the later of the two began empty. The core
    /// would stop the earlier one.
    #[inline]
    pub(crate) fn is_of_unrelated_cluster(&self, msg: &Message) -> bool {
        let own = self.raft.hard_state().generation;
        if msg.generation > own {
            return began_empty(msg.generation, msg.term) && !self.is_outside();
        }
        msg.generation < own && self.began_empty()
    }

    /// The Raft input that makes this node found a new cluster, whose history begins now.
    pub(crate) fn founding_input(&self) -> Input<'static> {
        let now_s = u32::try_from(self.utc.0 / 1_000_000_000).unwrap_or(u32::MAX);
        let generation = now_s.max(self.history.origin.generation.0.saturating_add(1));
        let goes_on = self.raft.log().last().index > Index(0) && !planted!(self, TermsReused);
        let term = if goes_on {
            self.history.origin.founding_term(self.raft.term(), self.utc)
        } else {
            Term(0)
        };
        Input::ForceNewCluster(ClusterGeneration(generation), term)
    }

    /// Compares a peer's history with this node's. True if they are the same, or may become so.
    pub(crate) fn compare_history(&mut self, from: NodeId, summary: &Summary) -> bool {
        let own = self.history_generation().0;
        let is_member = !self.is_outside();
        let is_over = (summary.generation > own && !summary.says(Fact::BeganEmpty))
            || (summary.generation == own && summary.says(Fact::IsSuperseded));
        if is_over {
            self.supersede();
        }
        self.history.is_foreign =
            is_member && own < COUNTED_GENERATIONS && self.is_unknown_to_all();
        let is_apart = summary.says(Fact::IsOutside) || summary.says(Fact::IsForeign);
        let is_same = !self.stands_apart()
            && (is_empty(summary) || (!is_apart && (!is_member || summary.generation == own)));
        let others = self.history.others.without(NodeSet::one(from));
        self.history.others = if is_same { others } else { others.or(NodeSet::one(from)) };
        is_same
    }

    /// Stops this member for good if a peer's connection handshake, or a proof that a tool has
    /// brought, shows a newer history. This covers nodes that send this one no summary.
    pub(crate) fn compare_handshakes(&mut self) {
        let own = self.history_generation().0;
        let told = if self.began_empty() { undated(own) } else { own };
        self.peers.set_history(told);
        let shared = &self.history.handle.0;
        shared.told.store(told, Relaxed);
        let is_proven_older = own > 0 && shared.proven.load(Relaxed) > own;
        if is_proven_older || !self.telling(|told| told > own && !is_undated(told)).is_empty() {
            self.supersede();
        }
    }

    /// The peers whose handshake has told a history that satisfies the predicate.
    fn telling(&self, matches: impl Fn(u32) -> bool) -> NodeSet {
        let dialled = self.dialled();
        let found = dialled.iter().filter(|node| matches(self.peers.history_of(*node)));
        found.fold(NodeSet::EMPTY, |all, node| all.or(NodeSet::one(node)))
    }

    /// The peers that are members of a cluster with another generation than this node's cluster.
    fn other_clusters(&self) -> NodeSet {
        let own = self.raft.hard_state().generation.0;
        if own == 0 {
            return NodeSet::EMPTY;
        }
        let is_other =
            |it: &Summary| !it.says(Fact::IsOutside) && ![0, own].contains(&it.generation);
        let told = self.telling(|told| is_undated(told) && ![own, undated(own)].contains(&told));
        self.summaries.nodes(|_, it| is_other(it)).or(told)
    }

    fn supersede(&mut self) {
        if !self.is_outside() && !self.raft.is_superseded() && !planted!(self, OlderServes) {
            self.step(Input::Supersede);
        }
    }

    fn is_unknown_to_all(&self) -> bool {
        let config = self.raft.config();
        let disk = self.raft.disk();
        let generation = self.history_generation().0;
        let disowning = self.summaries.nodes(|_, it| {
            it.generation == generation && it.says(Fact::Leads) && it.your_disk != disk.0
        });
        let known = self.summaries.nodes(|node, it| config.disk_of(node).0 == it.disk);
        // A node that catches up replays old memberships, which lack the current disk ids, and
        // would seem foreign. So judge only by a membership that has this node's own disk id.
        config.disk_of(self.raft.id()) == disk && !disowning.is_empty() && known.is_empty()
    }

    /// The nodes that believe they vote, although a newer configuration has another disk for them.
    fn replaced_disks(&self) -> NodeSet {
        let config = self.raft.config();
        let id = self.raft.id();
        let own = self.raft.config_at().index.0;
        let own_disk = self.raft.disk().0;
        let is_other = |counted: u32, disk: u32| ![DiskId::NONE.0, disk].contains(&counted);
        let peers = self.summaries.nodes(|node, it| {
            it.says(Fact::Votes) && it.config < own && is_other(config.disk_of(node).0, it.disk)
        });
        let disowning =
            self.summaries.nodes(|_, it| it.config > own && is_other(it.your_disk, own_disk));
        let same_history = self.dialled().without(self.history.others);
        match self.raft.is_voter() && !disowning.and(same_history).is_empty() {
            true => peers.and(same_history).or(NodeSet::one(id)),
            false => peers.and(same_history),
        }
    }

    pub(crate) fn directories(&self) -> Directories {
        let id = self.raft.id();
        let own = self.summary_for(id);
        let dialled = self.dialled();
        let nodes = |matches: &dyn Fn(&Summary) -> bool| {
            let peers = self.summaries.nodes(|_, it| matches(it)).and(dialled);
            if matches(&own) { peers.or(NodeSet::one(id)) } else { peers }
        };
        let heard = dialled.iter().filter_map(|node| self.summaries.of(node));
        let reported = dialled.iter().map(|node| self.peers.history_of(node));
        // The newest history that replaces older ones.
        let replacing = heard.copied().chain([own]).filter(|it| !it.says(Fact::BeganEmpty));
        let reported = reported.filter(|told| !is_undated(*told));
        let generation = replacing.map(|it| it.generation).chain(reported).fold(0, u32::max);
        let newer = self.telling(|told| generation > own.generation && told == generation);
        let is_superseded = |it: &Summary| {
            it.says(Fact::IsSuperseded) || (!it.says(Fact::IsOutside) && it.generation < generation)
        };
        let superseded = nodes(&is_superseded).or(self.summaries.nodes(|_, it| is_superseded(it)));
        let latest = generation.max(own.generation);
        let newest =
            nodes(&|it| it.generation == latest && !is_superseded(it) && !is_empty(it)).or(newer);
        let unrelated = self.other_clusters().without(superseded.or(newest));
        let barred = self.raft.hard_state().barred.and(nodes(&|_| true));
        let voters = self.members.roster.nodes(|it| it.stays() && it.role != MemberRole::Learner);
        Directories {
            members: nodes(&|it| !it.says(Fact::IsOutside)),
            was_stale: self.history.renamed_at.is_some_and(|at| self.mono.since(at) < RENAMED_NS),
            newest,
            superseded,
            outside: nodes(&|it| it.says(Fact::IsOutside) && !is_empty(it)),
            foreign: nodes(&|it| it.says(Fact::IsForeign)).or(unrelated),
            stale: nodes(&|it| it.says(Fact::IsStale)).or(barred).or(self.replaced_disks()),
            empty: nodes(&is_empty),
            without_vote: nodes(&|it| !it.says(Fact::Votes)).or(barred).and(voters),
            unfit: nodes(&|it| it.says(Fact::Votes) && it.says(Fact::CannotLead)),
            other_peers: self.members.with_other_plan().and(nodes(&|it| it.says(Fact::IsOutside))),
            absent: voters.and(dialled).without(self.builds.connected()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Nanos = Nanos(1_800_000_000_000_000_000);

    // SAFETY 16: two histories that continue one log share no term.
    #[test]
    fn two_restores_of_one_backup_begin_with_different_terms() {
        let backup = Term(TERMS_PER_GENERATION + 3);
        let first = first_term(backup, NOW);
        let second = first_term(backup, Nanos(NOW.0 + 5_000_000));
        assert_eq!(second.0 - first.0, 5_000);
        assert!(first.0 > 2 * TERMS_PER_GENERATION && second.0 < 1 << 53);
    }

    #[test]
    fn a_clock_that_is_behind_the_backup_still_gives_new_and_different_terms() {
        let backup = first_term(Term(1), NOW);
        let [first, second] = [1, 2].map(|s| first_term(backup, Nanos(s * 1_000_000_000)));
        assert!(first.0 > backup.0 + TERMS_PER_GENERATION && second > first);
    }

    #[test]
    fn a_cluster_that_began_empty_is_known_by_its_terms_and_by_its_handshake() {
        let generation = ClusterGeneration(1_800_000_000);
        let counted = Term(TERMS_PER_GENERATION + 3);
        assert!(began_empty(generation, counted));
        for utc in [NOW, Nanos(0)] {
            assert!(!began_empty(generation, first_term(counted, utc)));
        }
        for dated in [DATED_GENERATIONS, generation.0, 1 << 31, u32::MAX] {
            assert!(is_undated(undated(dated)) && !is_undated(dated));
        }
    }

    #[test]
    fn a_founding_is_a_rollback_unless_the_node_has_served_alone() {
        let single = Term(1);
        let alone = first_term(Term(1), Nanos(NOW.0 / 2));
        let restored = |last| Origin::new(ClusterGeneration(0), single, last);
        for (origin, last, is_rollback) in [
            (Origin::default(), single, false),
            (restored(single), single, true),
            (restored(alone), alone, false),
            (Origin::default(), Term(TERMS_PER_GENERATION + 3), true),
        ] {
            for micros in 0..1 << 16 {
                let first = origin.founding_term(last, Nanos(NOW.0 + micros * 1_000));
                let elected = [1, 200].map(|more| Term(first.0 + more).follows_rollback(last));
                assert_eq!(elected, [is_rollback; 2]);
            }
        }
    }

    #[test]
    fn a_directory_has_a_history_of_its_own_once_it_has_served() {
        let former = ClusterGeneration(1_700_000_000);
        let left = Term(TERMS_PER_GENERATION + 3);
        assert_eq!(
            Origin::new(former, left, left),
            Origin { generation: former, has_served: false, has_left: true }
        );
        let alone = Origin::new(former, left, first_term(left, NOW));
        assert_eq!(
            alone,
            Origin {
                generation: ClusterGeneration(1_800_000_000),
                has_served: true,
                has_left: true
            }
        );
        let ahead = Origin::new(ClusterGeneration(1_900_000_000), left, first_term(left, NOW));
        assert_eq!(ahead.generation, ClusterGeneration(1_900_000_001));
    }
}
