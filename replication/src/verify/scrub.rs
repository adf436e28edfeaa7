//! Scrubbing: at `gavel cluster verify`, each member rereads its log and snapshots to find damage.
//!
//! Inputs -> outputs: scrub requests of this node and of its peers -> requests to the shadow; the
//! shadow's counters -> which members have finished, and which found damage.
//! Not here: reading and repairing (gavel-pipeline, the shadow).

use crate::replicator::Replicator;
use crate::summary::{Fact, Summary};
use gavel_contract::{Peers, TailArchive, VoteStore};
use gavel_link::{Counter, CounterWriter, Flag, FlagWriter, counter, flag};
use gavel_raft::NodeSet;
use gavel_raft::limits::NODES_MAX;
use gavel_types::{NodeId, planted};

/// The counters by which the shadow receives scrub requests and reports the results.
#[derive(Debug)]
pub struct ScrubEnds {
    /// How often a scrubbing pass at full speed was requested.
    pub asked: Counter<u64>,
    /// The highest value of `asked` whose scrubbing pass has ended.
    pub done: CounterWriter<u64>,
    /// How often damage was found.
    pub found: CounterWriter<u64>,
    /// How many of the cases counted in `found` are repaired.
    pub repaired: CounterWriter<u64>,
    /// Set while stored reports or trades are fetched from a member that has more of them.
    pub fetching: FlagWriter,
    /// Set while another member may have stored reports or trades that this one lacks.
    pub lacking: FlagWriter,
    /// Set if this member is configured to store no reports.
    pub no_reports: FlagWriter,
    /// Set if this member is configured to store no trades.
    pub no_trades: FlagWriter,
}

/// The replicator's side of the counters in [`ScrubEnds`].
#[derive(Debug)]
pub(super) struct ScrubLinks {
    asked: CounterWriter<u64>,
    done: Counter<u64>,
    found: Counter<u64>,
    repaired: Counter<u64>,
    fetching: Flag,
    lacking: Flag,
    no_reports: Flag,
    no_trades: Flag,
}

pub(super) fn links() -> (ScrubEnds, ScrubLinks) {
    let asked = counter();
    let done = counter();
    let found = counter();
    let repaired = counter();
    let fetching = flag();
    let lacking = flag();
    let no_reports = flag();
    let no_trades = flag();
    (
        ScrubEnds {
            asked: asked.1,
            done: done.0,
            found: found.0,
            repaired: repaired.0,
            fetching: fetching.0,
            lacking: lacking.0,
            no_reports: no_reports.0,
            no_trades: no_trades.0,
        },
        ScrubLinks {
            asked: asked.0,
            done: done.1,
            found: found.1,
            repaired: repaired.1,
            fetching: fetching.1,
            lacking: lacking.1,
            no_reports: no_reports.1,
            no_trades: no_trades.1,
        },
    )
}

/// The progress and results of all members' scrubbing, as far as this node knows them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ScrubStatus {
    /// Members that have not finished the pass that this node asked for last.
    pub reading: NodeSet,
    /// Members that have found damage since they started.
    pub found_damage: NodeSet,
    /// Members with damage that is not repaired yet.
    pub damaged: NodeSet,
    /// Members that are configured to store no reports.
    pub no_reports: NodeSet,
    /// Members that are configured to store no trades.
    pub no_trades: NodeSet,
}

/// Scrub requests by requesting node: the number of its newest request, and the number of the local
/// request to the shadow that carries it out.
#[derive(Debug, Default)]
pub(super) struct Requests([(u32, u64); NODES_MAX]);

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Asks every member to scrub its disk once.
    pub(crate) fn ask_for_scrubs(&mut self) {
        let own = self.raft.id();
        self.scrub_for(own, self.scrubs_for(own).0 + 1);
    }

    pub(crate) fn hear_scrubs(&mut self, from: NodeId, summary: &Summary) {
        match summary.scrubs_wanted {
            0 => self.verify.scrubs.0[usize::from(from.0)] = (0, 0),
            number if number == self.verify.scrubs.0[usize::from(from.0)].0 => {}
            number => self.scrub_for(from, number),
        }
    }

    fn scrub_for(&mut self, node: NodeId, number: u32) {
        self.scrub_now();
        self.verify.scrubs.0[usize::from(node.0)] = (number, self.links.verify.scrub.asked.at());
    }

    /// Asks this node's shadow to scrub the disk once.
    pub(crate) fn scrub_now(&mut self) {
        self.links.verify.scrub.asked.add(u64::from(!planted!(self, NeverScrubs)));
    }

    /// Returns the number of this node's newest scrub request, and that of `node`'s newest request
    /// if this node has completed it, else 0.
    pub(crate) fn scrubs_for(&self, node: NodeId) -> (u32, u32) {
        let request = |node: NodeId| self.verify.scrubs.0[usize::from(node.0)];
        let (number, local) = request(node);
        let is_done = self.links.verify.scrub.done.read() >= local;
        (request(self.raft.id()).0, if is_done { number } else { 0 })
    }

    pub(crate) fn is_fetching_history(&self) -> bool {
        self.links.verify.scrub.fetching.is_set()
    }

    pub(crate) fn is_lacking_history(&self) -> bool {
        self.links.verify.scrub.lacking.is_set()
    }

    pub(crate) fn stores_no_reports(&self) -> bool {
        self.links.verify.scrub.no_reports.is_set()
    }

    pub(crate) fn stores_no_trades(&self) -> bool {
        self.links.verify.scrub.no_trades.is_set()
    }

    pub(crate) fn has_found_damage(&self) -> bool {
        self.links.verify.scrub.found.read() > 0
    }

    pub(crate) fn is_damaged(&self) -> bool {
        let scrub = &self.links.verify.scrub;
        scrub.repaired.read() < scrub.found.read()
    }

    pub(super) fn scrub_status(&self) -> ScrubStatus {
        let own = self.raft.id();
        let members = self.raft.config().replicas();
        let with_own = |peers: NodeSet, is: bool| match is {
            true => peers.or(NodeSet::one(own)).and(members),
            false => peers.and(members),
        };
        let (wanted, own_done) = self.scrubs_for(own);
        let done = self.summaries.nodes(|_, it| it.scrubs_done == wanted);
        let done = with_own(done, own_done == wanted);
        ScrubStatus {
            reading: if wanted > 0 { members.without(done) } else { NodeSet::EMPTY },
            found_damage: with_own(
                self.summaries.saying(Fact::FoundDamage),
                self.has_found_damage(),
            ),
            damaged: with_own(self.summaries.saying(Fact::IsDamaged), self.is_damaged()),
            no_reports: with_own(
                self.summaries.saying(Fact::StoresNoReports),
                self.stores_no_reports(),
            ),
            no_trades: with_own(
                self.summaries.saying(Fact::StoresNoTrades),
                self.stores_no_trades(),
            ),
        }
    }
}
