//! The shadow's care of its *history*, the stored reports and trades: it scrubs them, fetches what
//! it lacks from other members, and gives them what they lack.
//!
//! Inputs -> outputs: requests and answers as bytes, which the caller carries between members.
//! Invariants: no client is told that a report is gone until its search has ended or is overdue.
//! Limits: the Plan's rate of scrubbing, [`SCRUB_STEP_BYTES`], [`SCRUB_REST_NS`].
//! Not here: the messages (history_copy_protocol.rs), whom to ask (missing_history_peer_search.rs).

use super::history_copy_protocol::{NOTHING, Pass};
use super::missing_history_peer_search::{HistoryStage, Search};
use super::{Shadow, ShadowNews, State};
use crate::trades::{Collector, Cursor, Gap};
use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;
use gavel_contract::{Codec, FileName, FileStore, LogReader, Now, OrderMachine};
use gavel_raft::NodeSet;
use gavel_types::{Index, Nanos, NodeId, TrdMatchId, planted};

/// Bytes that are checked in one duty cycle; exceeded by one chunk at most.
const SCRUB_STEP_BYTES: u64 = 256 << 10;
/// A chunk counts as at least this many bytes, because the disk reads no less.
const SCRUB_CHUNK_BYTES_MIN: u64 = 4_096;
/// The pause between two passes.
const SCRUB_REST_NS: u64 = 10_000_000_000;
/// How often the absent trades are compared with the trading day.
const EVICTION_CHECK_NS: u64 = 1_000_000_000;
/// For this long after a member could not store what another gave, that one is the better primary.
const UNSTORED_NS: u64 = 5_000_000_000;

/// The state of a node's stored reports and trades.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HistoryState {
    pub stage: HistoryStage,
    /// True if [`Shadow::history_request`] should be called.
    pub has_request: bool,
    /// The last evicted trade, if trades of a current trading day are evicted.
    pub evicted_today: Option<TrdMatchId>,
    /// The last trade of the newest other gap in a current trading day, if no member can fill it.
    pub absent_today: Option<TrdMatchId>,
}

#[derive(Debug, Default)]
pub(super) struct Care {
    /// The time of the last duty cycle (monotone).
    now: Nanos,
    search: Option<Search>,
    /// When an answer last could not be stored. It outlasts the search, which every failed write
    /// begins anew.
    unstored_at: Option<Nanos>,
    /// How often damage was found that is not repaired.
    unrepaired: u64,
    /// The damage that the operator was told of since the last pass began.
    told: BTreeSet<String>,
    pass: Option<Pass>,
    scrub_at: Option<Nanos>,
    /// The replicator's last request for a pass, and whether that pass is under way.
    scrubs_asked: u64,
    pub(super) is_verifying: bool,
    evicted_today: Option<TrdMatchId>,
    absent_today: Option<TrdMatchId>,
    eviction_check_at: Nanos,
}

impl Care {
    fn stage(&self) -> HistoryStage {
        self.search.as_ref().map_or(HistoryStage::Whole, |search| search.stage(self.now))
    }

    /// True if another member has shown that it has more.
    pub(super) fn should_not_lead(&self) -> bool {
        let cannot_store = self.unstored_at.is_some_and(|at| self.now.since(at) < UNSTORED_NS);
        (cannot_store && self.stage() != HistoryStage::Whole)
            || self.search.as_ref().is_some_and(|it| it.should_not_lead(self.now))
    }
}

impl<M: OrderMachine, R: LogReader, F: FileStore, C: Codec> Shadow<M, R, F, C> {
    /// Says, before the first duty cycle, that the caller carries this shadow's requests to the
    /// other members. Otherwise what it lacks is lost.
    pub fn fetch_history(&mut self) {
        self.report_server.has_peers = true;
        let Some(auditor) = &mut self.context.auditor else { return };
        // Until its stores are open, a member must not seem whole.
        auditor.scrub.lacking.set(true);
        auditor.scrub.no_reports.set(self.sizes.reports.bytes_max == 0);
        auditor.scrub.no_trades.set(self.sizes.trades_bytes_max == 0);
    }

    /// `None` until the stores are open.
    #[must_use]
    pub fn history_state(&self) -> Option<HistoryState> {
        let Care { now, search, evicted_today, absent_today, .. } = &self.care;
        let has_request = !self.is_stopped() && search.as_ref().is_some_and(|it| it.is_due(*now));
        let state = HistoryState {
            stage: self.care.stage(),
            has_request,
            evicted_today: *evicted_today,
            absent_today: *absent_today,
        };
        (!matches!(self.state, State::Fresh(_))).then_some(state)
    }

    /// True while reports or trades are absent that another member may have.
    #[must_use]
    pub fn lacks_history(&self) -> bool {
        matches!(&self.state, State::Following(it) if self.report_server.may_get_more(&it.store))
    }

    /// The next request, and to which of `peers` it goes: the other members that hold data. The
    /// outcome must be passed to [`Shadow::take_history`].
    pub fn history_request(&mut self, peers: NodeSet) -> Option<(NodeId, Vec<u8>)> {
        self.review_history();
        let State::Following(following) = &mut self.state else { return None };
        let search = self.care.search.as_mut()?;
        let Some(node) = search.choose(peers, self.care.now) else {
            following.stores(&mut self.context).close_inboxes();
            return None;
        };
        let (mut wants, next_slot) = following.store.wants(search.slot, &self.report_server.urgent);
        if planted!(self.context, ReportsNotFetched) {
            wants.clear();
        }
        search.next_slot = next_slot;
        Some((node, following.stores(&mut self.context).request(search.as_of, &wants)))
    }

    /// If every other member has denied having what is absent: the record after which it was made,
    /// and the record by which.
    #[must_use]
    pub fn denied_history(&self) -> Option<[Index; 2]> {
        let State::Following(following) = &self.state else { return None };
        let is_denied = self.care.stage() == HistoryStage::Whole;
        let search = self.care.search.as_ref().filter(|_| is_denied)?;
        let (wants, _) = following.store.wants(0, &BTreeSet::new());
        let of_reports = wants.iter().map(|want| want.before.max(following.store.horizon()));
        let of_trades = self.trades().and_then(|stored| {
            let kept = stored.evicted().map_or(Cursor::START, |gap| gap.to);
            stored.gaps(kept).first().map(|gap| gap.from.index)
        });
        // A gap may begin within a record.
        let after = of_reports.chain(of_trades).min()?.0.saturating_sub(1);
        Some([Index(after), search.as_of])
    }

    /// Answers another member's request. `None` if it should ask again later.
    pub fn give_history(&mut self, request: &[u8]) -> Option<Vec<u8>> {
        let State::Following(following) = &mut self.state else { return None };
        if self.context.auditor.as_ref().is_some_and(|it| it.is_in_doubt || it.is_outvoted) {
            return None;
        }
        #[cfg(feature = "mutate")]
        following.trades.iter_mut().for_each(|trades| trades.mutation = self.context.mutation);
        let answer = following.stores(&mut self.context).answer(request)?;
        self.review_history();
        // A member that is fetching may soon have what is wanted, so it does not deny.
        (answer != NOTHING || self.care.stage() != HistoryStage::Fetching).then_some(answer)
    }

    /// Takes the answer to the last request, or notes that none came. True if it was of use.
    pub fn take_history(&mut self, answer: Option<&[u8]>) -> bool {
        self.review_history();
        let State::Following(following) = &mut self.state else { return false };
        let Some(search) = self.care.search.as_mut().filter(|it| it.asked.is_some()) else {
            return false;
        };
        let mut stores = following.stores(&mut self.context);
        let taken = answer.and_then(|answer| stores.take(answer));
        search.hear(taken, self.care.now);
        if answer.is_some() && taken.is_none() {
            self.care.unstored_at = Some(self.care.now);
        }
        let is_whole = !stores.may_lack();
        if is_whole || taken.is_none_or(|bytes| bytes == 0) {
            stores.close_inboxes();
        }
        if is_whole {
            self.care.search = None;
            // The disk takes writes, so a snapshot need not wait because of earlier failures.
            following.retry_at = Nanos(0);
        }
        self.review_history();
        taken.is_some()
    }

    /// Notes, in place of an answer, that the asked member runs a release without the transfer.
    pub fn note_outdated_giver(&mut self) {
        if let Some(search) = &mut self.care.search {
            search.hear_outdated(self.care.now);
        }
    }

    /// Checks the first chunk of trades after `place`, which a reader has found damaged.
    pub fn check_trades(&mut self, place: Cursor) {
        let State::Following(following) = &mut self.state else { return };
        if let Some(trades) = &mut following.trades {
            trades.check(place, &mut self.context.files);
        }
        self.review_history();
    }

    /// The history's part of a duty cycle. Returns the work done.
    pub(super) fn tend_history(&mut self, now: Now) -> usize {
        self.care.now = now.mono;
        let scrubbed = self.scrub_history();
        self.review_history();
        if now.mono >= self.care.eviction_check_at {
            self.care.eviction_check_at = Nanos(now.mono.0 + EVICTION_CHECK_NS);
            (self.care.evicted_today, self.care.absent_today) =
                self.gaps_of_today(now.utc).unwrap_or_default();
        }
        usize::from(scrubbed) + self.report_server.return_parked(now.mono)
    }

    /// The values of [`HistoryState::evicted_today`] and [`HistoryState::absent_today`].
    fn gaps_of_today(&self, utc: Nanos) -> Option<(Option<TrdMatchId>, Option<TrdMatchId>)> {
        let stored = self.trades()?;
        let machine = self.machine()?;
        let last_if_today = |gap: Gap| {
            let is_today = Collector::earliest_day(machine, utc) <= gap.days[1];
            is_today.then_some(TrdMatchId(*gap.ids.end()))
        };
        let evicted = stored.evicted();
        let newest = stored.gaps(evicted.as_ref().map_or(Cursor::START, |gap| gap.to)).pop();
        let absent = newest.filter(|_| self.care.stage() == HistoryStage::Whole);
        Some((evicted.and_then(last_if_today), absent.and_then(last_if_today)))
    }

    /// Begins a search after a loss, and tells operator, desk and replicator how things stand.
    fn review_history(&mut self) {
        let State::Following(following) = &mut self.state else { return };
        let care = &mut self.care;
        let mut stores = following.stores(&mut self.context);
        if stores.take_tear() && self.report_server.has_peers {
            care.search = stores.may_lack().then(|| Search::new(stores.applied, care.now));
        }
        if care.stage() == HistoryStage::Whole {
            stores.reports.drop_former(stores.files);
        }
        let damage = stores.take_damage();
        let found = u64::from(damage.is_some());
        let search = care.search.as_ref();
        if let Some(what) = damage.filter(|what| care.told.insert(what.clone())) {
            self.context.links.tell(ShadowNews::HistoryDamaged { what });
        }
        self.report_server.is_lacking = care.stage() != HistoryStage::Whole;
        self.report_server.is_overdue = search.is_some_and(|it| it.is_overdue(care.now));
        let Some(auditor) = &mut self.context.auditor else { return };
        auditor.scrub.lacking.set(self.report_server.is_lacking);
        auditor.scrub.fetching.set(care.should_not_lead());
        if found > 0 {
            auditor.scrub.found.add(found);
            care.unrepaired += found;
        }
        if care.unrepaired > 0
            && !self.report_server.is_lacking
            && search.is_none_or(|it| it.has_fetched)
        {
            auditor.scrub.repaired.add(core::mem::take(&mut care.unrepaired));
        }
    }

    /// Checks the next chunks if that is due. True if it read anything.
    fn scrub_history(&mut self) -> bool {
        let State::Following(following) = &mut self.state else { return false };
        let care = &mut self.care;
        let rate = self.sizes.snapshot.scrub_bytes_per_s;
        let asked = self.context.auditor.as_ref().map_or(0, |it| it.scrub.asked.read());
        if asked > care.scrubs_asked && !care.is_verifying {
            care.scrubs_asked = asked;
            care.is_verifying = true;
            care.pass = None;
        }
        let rested = Nanos(care.now.0 + SCRUB_REST_NS);
        if !care.is_verifying && (rate == 0 || care.now < *care.scrub_at.get_or_insert(rested)) {
            return false;
        }
        let mut stores = following.stores(&mut self.context);
        if care.pass.is_none() {
            care.told.clear();
            for file in stores.files.list().unwrap_or_default() {
                if matches!(file.name, FileName::Reports(_) | FileName::Trades(_)) {
                    stores.files.uncache(file.name);
                }
            }
        }
        let mut pass = care.pass.take().unwrap_or(Pass::new(stores.applied));
        let mut bytes = 0;
        while let Some(read) = stores.scrub(&mut pass) {
            bytes += read.max(SCRUB_CHUNK_BYTES_MIN);
            if bytes >= SCRUB_STEP_BYTES {
                let pause_ns = bytes * 1_000_000_000 / rate.max(1);
                care.pass = Some(pass);
                care.scrub_at = Some(Nanos(care.now.0 + pause_ns));
                return true;
            }
        }
        care.is_verifying = false;
        care.scrub_at = Some(rested);
        bytes > 0
    }
}
