//! The shadow: a second machine that follows the log on disk, off the hot path. It writes
//! snapshots, stores reports and trades, and publishes which part of the log is still needed.
//!
//! ```text
//! the log's files --> machine --> reports --> report store --pages--> egress
//! (up to min(durable, commit))       \
//!                                     snapshot every so many records --> `floor` --> journal
//! ```
//!
//! Terms: the *floor* is the first log segment that is still needed; a *page* is a buffer of
//! reports read back from disk; the *supplier* reads the log and snapshots from disk for lagging
//! peers; a *hot tile* is a thread that runs latency-critical agents.
//! Inputs -> outputs: the log, read from disk block by block; `durable`, `commit`; requests of the
//! operator and of egress -> snapshots, stored reports, `floor`, pages, events for the operator.
//! Invariants: it applies only durable and committed records (SAFETY 2). `floor` never passes the
//! oldest kept snapshot, and rises only once the Plan's number of snapshots exist with durable
//! names. If the newest is damaged, an older one and its log therefore remain. A failed snapshot is
//! abandoned and the node keeps running; only a long lag delays orders
//! (gateway/shadow_lag_throttle.rs).
//! Limits: [`BLOCKS_PER_CYCLE`], [`FETCHES_PER_CYCLE`]; one machine of the Plan's size, the store's
//! bounds.
//! Not here: running on a hot tile (the shadow blocks and allocates); recovery (restart.rs).

mod apply_loop;
mod archiver_links;
pub(crate) mod build_stores_offline;
pub(crate) mod history_copy_protocol;
mod log_read_scheduling;
mod log_reader;
mod log_retention;
pub(crate) mod missing_history_peer_search;
mod operator_events;
mod past_fills;
mod report_server;
pub(crate) mod report_store;
mod scrub;
pub(crate) mod scrub_and_repair_stores;
mod snapshot_interval;
mod snapshot_retention;
mod start;
mod state_comparison;
#[cfg(test)]
mod tests;

pub(crate) use archiver_links::ArchiverEnds;
pub use operator_events::{NEWS_MAX, ShadowNews};
pub(crate) use state_comparison::Auditor;

use crate::config_compatibility::Given;
use crate::resend_fetch_messages::Answer;
use crate::resend_fetch_messages::{Fetch, Fetched};
use crate::standby_state_repair;
use crate::trades::{StoredTrades, SymbolNames};
use alloc::string::String;
use apply_loop::{Following, Origin};
use archiver_links::ToArchive;
use gavel_contract::{
    Agent, Clock, Codec, FileStore, LogReader, Now, OrderMachine, Plan, ReportStorePlan, SegmentNo,
    SessionPlan, SnapshotPlan,
};
use gavel_journal::LogPoint;
use gavel_link::{
    Counter, CounterWriter, Flag, FlagWriter, LogPosition, Reader, Watermark, WatermarkWriter,
    Writer, flag,
};
use gavel_replication::Needed;
use gavel_session::Sessioned;
use gavel_types::{Index, SessionSlot, planted};
use log_read_scheduling::{Backlog, Pace};
use log_retention::Floor;
use report_server::ReportServer;
use report_store::admin_api_reads::{ReportsFrom, StoredReports};

/// Most blocks of the log applied in one duty cycle.
pub const BLOCKS_PER_CYCLE: usize = 16;
/// Most pages filled in one duty cycle, and between two chunks of a snapshot.
pub const FETCHES_PER_CYCLE: usize = 16;

/// The shadow's counters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ShadowCounts {
    /// Snapshots written.
    pub snapshots: u64,
    /// Snapshot attempts that failed.
    pub snapshots_given_up: u64,
    /// Blocks of the log applied.
    pub blocks: u64,
    /// Pages filled for egress.
    pub pages: u64,
}

/// The additional links for following a member's log, which can be truncated.
#[derive(Debug)]
pub struct TruncationLinks {
    /// How far the log is durable, by blocks.
    pub marks: Watermark,
    /// To the supplier: the end of each segment read. Dropped if the ring is full.
    pub points: Writer<LogPoint>,
}

/// The shadow's links to others.
#[derive(Debug)]
pub struct ShadowLinks {
    /// How far the log is durable.
    pub durable: Watermark,
    /// How far the log is committed.
    pub commit: Watermark,
    /// Set for a cluster member, whose log can be truncated.
    pub truncation: Option<TruncationLinks>,
    /// First segment of the log that is still needed.
    pub floor: CounterWriter<SegmentNo>,
    /// How often a snapshot was asked for.
    pub asked: Counter,
    /// From egress: pages to fill.
    pub fetches: Reader<Fetch>,
    /// To egress: filled pages.
    pub fetched: Writer<Fetched>,
    /// How far the shadow has applied the log.
    pub shadowed: WatermarkWriter,
    /// Index of the newest snapshot whose name is durable.
    pub snapshot: WatermarkWriter,
    /// To the thread that prints messages for the operator.
    pub news: Writer<ShadowNews>,
}

/// The Plan's parts that concern the shadow.
#[derive(Clone, Debug)]
struct Sizes {
    session: SessionPlan,
    snapshot: SnapshotPlan,
    reports: ReportStorePlan,
    trades_bytes_max: u64,
    names: SymbolNames,
    segment_bytes: u64,
    given: Given,
}

/// The ports, links and counters that the shadow has in every [`State`].
#[derive(Debug)]
struct Context<F, C> {
    files: F,
    codec: C,
    links: Outgoing,
    counts: ShadowCounts,
    /// Verification; None on a single node.
    auditor: Option<Auditor>,
    /// In a cluster: the snapshots that other members are fetching.
    needed: Option<Needed>,
    #[cfg(feature = "mutate")]
    mutation: Option<crate::Mutation>,
}

/// The shadow's outgoing links.
#[derive(Debug)]
struct Outgoing {
    floor: Floor,
    archive: Option<ToArchive>,
    shadowed: WatermarkWriter,
    snapshot: WatermarkWriter,
    news: Writer<ShadowNews>,
}

impl Outgoing {
    fn tell(&mut self, news: ShadowNews) {
        if self.news.has_room(1) {
            self.news.push(news);
        }
    }

    fn raise_shadowed(&mut self, index: Index) {
        if index > self.shadowed.at().index {
            self.shadowed.raise(LogPosition { generation: 0, index });
        }
    }
}

enum State<M, R> {
    /// Not started. The first duty cycle builds and restores the machine, so that the node's
    /// startup does not wait for that.
    Fresh(Origin<R>),
    Following(alloc::boxed::Box<Following<M, R>>),
    Stopped,
}

/// Makes an empty machine: for the executor, for the shadow, and after each damaged snapshot.
pub type NewMachine<M> = alloc::boxed::Box<dyn FnMut() -> M + Send>;

/// Follows the log.
pub struct Shadow<M, R, F, C> {
    new_machine: NewMachine<M>,
    state: State<M, R>,
    context: Context<F, C>,
    repair: Option<standby_state_repair::Source<M>>,
    report_server: ReportServer,
    care: scrub_and_repair_stores::Care,
    durable: Watermark,
    commit: Watermark,
    asked: Counter,
    sizes: Sizes,
    pace: Option<Pace>,
    is_hurried: bool,
    may_pack: (FlagWriter, Flag),
    is_following: (FlagWriter, Flag),
}

impl<M, R, F, C> Shadow<M, R, F, C> {
    pub(crate) fn verify_with(
        &mut self,
        auditor: Auditor,
        repair: standby_state_repair::Source<M>,
    ) {
        self.context.auditor = Some(auditor);
        self.repair = Some(repair);
    }

    /// Set once committed rules bar all builds that cannot read packed data.
    pub(crate) fn may_pack(&self) -> Flag {
        self.may_pack.1.clone()
    }

    /// Set from when the shadow has restored its machine until it stops.
    pub(crate) fn is_following(&self) -> Flag {
        self.is_following.1.clone()
    }

    /// From now on no snapshot is removed while a member fetches it.
    pub(crate) fn spare(&mut self, needed: Needed) {
        self.context.needed = Some(needed);
    }
}

/// The ports of a shadow.
#[derive(Debug)]
pub struct ShadowPorts<R, F, C> {
    /// Reads the log while it is written.
    pub log: R,
    /// Files beside the log.
    pub files: F,
    /// Compresses those files.
    pub codec: C,
}

impl<M, R, F, C> Shadow<M, R, F, C>
where
    M: OrderMachine,
    R: LogReader,
    F: FileStore,
    C: Codec,
{
    /// A shadow that begins where recovery did: at this snapshot, or at the log's beginning.
    #[must_use]
    pub fn new(
        plan: &Plan,
        snapshot: Option<Index>,
        new_machine: NewMachine<M>,
        ports: ShadowPorts<R, F, C>,
        links: ShadowLinks,
    ) -> Self {
        assert!(plan.snapshot.keep >= 1, "a snapshot is kept at least until the next");
        let ShadowPorts { log, files, codec } = ports;
        let ShadowLinks { durable, commit, truncation, floor, asked, fetches, fetched, .. } = links;
        let decided = commit.clone();
        let ShadowLinks { mut shadowed, snapshot: newest, news, .. } = links;
        // What the snapshot holds is no lag, although the first duty cycle has yet to load it.
        shadowed.raise(LogPosition { generation: 0, index: snapshot.unwrap_or(Index(0)) });
        let sizes = Sizes {
            session: plan.session,
            snapshot: plan.snapshot,
            reports: plan.reports,
            trades_bytes_max: plan.trades_bytes_max,
            names: SymbolNames::new(&plan.book.symbols),
            segment_bytes: plan.journal.segment_bytes,
            given: Given::of(plan),
        };
        Self {
            new_machine,
            state: State::Fresh(Origin { log, snapshot, decided, truncation }),
            context: Context {
                files,
                codec,
                links: Outgoing {
                    floor: Floor::new(floor),
                    archive: None,
                    shadowed,
                    snapshot: newest,
                    news,
                },
                counts: ShadowCounts::default(),
                auditor: None,
                needed: None,
                #[cfg(feature = "mutate")]
                mutation: None,
            },
            repair: None,
            report_server: ReportServer::new(fetches, fetched, plan.reports.pages),
            care: scrub_and_repair_stores::Care::default(),
            durable,
            commit,
            asked,
            sizes,
            pace: None,
            is_hurried: false,
            may_pack: flag(),
            is_following: flag(),
        }
    }

    /// Makes the shadow read the log in few, large pieces. Otherwise every write of the log is
    /// followed by a read that competes with the next write.
    #[must_use]
    pub fn paced(self) -> Self {
        Self { pace: Some(Pace::default()), ..self }
    }

    /// Sets how a filled page or a result of verification wakes the tile that takes it. Applying
    /// the log wakes no tile.
    pub fn wake_tile_by(&mut self, waker: core::task::Waker) {
        self.context.auditor.iter_mut().for_each(|auditor| auditor.wake_replicator_by(&waker));
        self.report_server.fetched.set_waker(waker);
    }

    /// While somebody waits for its state, a paced shadow follows the log without a pause.
    pub fn hurry(&mut self, is_hurried: bool) {
        self.is_hurried = is_hurried;
    }

    #[must_use]
    pub fn counts(&self) -> ShadowCounts {
        self.context.counts
    }

    /// True if the shadow has stopped after an error, which was reported to the operator.
    #[must_use]
    pub fn is_stopped(&self) -> bool {
        matches!(self.state, State::Stopped)
    }

    /// The shadow's machine, while the shadow is running.
    #[must_use]
    pub fn machine(&self) -> Option<&Sessioned<M>> {
        match &self.state {
            State::Following(following) => Some(following.machine()),
            State::Fresh(_) | State::Stopped => None,
        }
    }

    /// The stored trades up to the last record of [`Shadow::machine`]; `None` if the store is off.
    #[must_use]
    pub fn trades(&self) -> Option<&StoredTrades> {
        let State::Following(following) = &self.state else { return None };
        following.trades.as_ref().map(|store| store.stored())
    }

    /// Some of a session's stored reports, up to the last record of [`Shadow::machine`]. They may
    /// begin before `from`, or after it if older ones are lost. `None` if there are no more.
    pub fn reports(&mut self, slot: SessionSlot, from: ReportsFrom) -> Option<StoredReports> {
        let State::Following(following) = &mut self.state else { return None };
        following.store.read((slot, from), &mut self.context.files, &mut self.context.codec)
    }

    /// Plants a bug, to test the simulator's checkers.
    #[cfg(feature = "mutate")]
    pub fn plant(&mut self, mutation: crate::Mutation) {
        self.context.mutation = Some(mutation);
        self.report_server.skips_one = mutation == crate::Mutation::FetchOffByOne;
    }

    fn stop(&mut self, why: String) {
        self.context.links.tell(ShadowNews::Stopped { why });
        self.state = State::Stopped;
    }

    fn begin(&mut self, origin: Origin<R>) {
        match Following::begin(origin, &mut self.new_machine, &self.sizes, &mut self.context) {
            Ok(following) => self.state = State::Following(alloc::boxed::Box::new(following)),
            Err(why) => self.stop(why),
        }
    }

    fn follow(&mut self, now: Now) -> usize {
        let State::Following(following) = &mut self.state else { return 0 };
        // Read the request count before `limit`, so that `limit` covers everything durable at the
        // time of the request.
        let mut asked = self.asked.read();
        asked += self.context.links.archive.as_ref().map_or(0, |archive| archive.asked.read());
        self.context.links.floor.publish();
        if let Some(auditor) = &mut self.context.auditor {
            asked += auditor.snapshots_asked.read();
            auditor.compare(|news| self.context.links.tell(news));
            // An outvoted member restarts, and its reports are then replaced. Trades would stay.
            if let Some(trades) = following.trades.take_if(|_| auditor.is_outvoted) {
                let confirmed = Some(auditor.confirmed.read()).filter(|it| *it != u64::MAX);
                trades.discard_after(Index(confirmed.unwrap_or(0)), &mut self.context.files);
            }
            let new = || Sessioned::new(&self.sizes.session, (self.new_machine)());
            if self.repair.as_mut().is_some_and(|it| it.serve(following.machine(), new)) {
                auditor.on_repaired(following.applied());
                self.context.links.tell(ShadowNews::Repaired { index: following.applied() });
            }
        }
        // SAFETY 2: never apply records that could still be lost or truncated.
        let limit = self.durable.read().index.min(self.commit.read().index);
        let limit = if planted!(self.context, ShadowAheadOfDurable) {
            LogPosition::INDEX_MAX
        } else {
            limit
        };
        let applied = following.applied();
        let served = self.report_server.serve(&mut following.store, &mut self.context, applied);
        let served = served
            + self.report_server.serve_fills(now.mono, applied, |fetch| {
                let Some(trades) = &following.trades else {
                    return Answer::Gone { oldest: fetch.until };
                };
                let ports = (&mut self.context.files, &mut self.context.codec);
                past_fills::fill(fetch, (following.machine(), trades.stored()), now.utc, ports)
            });
        let target = self.pace.as_mut().map_or(LogPosition::INDEX_MAX, |pace| {
            let is_awaited = self.is_hurried
                || following.owes_snapshot()
                || self.report_server.has_waiting()
                || self.context.auditor.as_mut().is_some_and(Auditor::is_behind_executor);
            let bytes = following.bytes_until(limit);
            pace.target(now.mono, Backlog { applied, limit, bytes, is_awaited })
        });
        match following.follow(limit, target, &mut self.context) {
            Ok(blocks) => {
                self.may_pack.0.set(following.store.packs_deltas);
                let asked = (asked, limit);
                // A requested pass ends with the log, so the stores come first.
                let scrubbed = !self.care.is_verifying && following.scrub(now, &mut self.context);
                if !self.context.auditor.as_ref().is_some_and(|auditor| auditor.is_in_doubt) {
                    let plan = &self.sizes.snapshot;
                    let report_server = &mut self.report_server;
                    following.keep(now, asked, plan, &mut self.context, report_server);
                }
                served + blocks + usize::from(scrubbed)
            }
            Err(why) => {
                self.stop(why);
                1
            }
        }
    }
}

impl<M, R, F, C> Agent for Shadow<M, R, F, C>
where
    M: OrderMachine,
    R: LogReader,
    F: FileStore,
    C: Codec,
{
    fn name(&self) -> &'static str {
        "shadow"
    }

    /// Unlike a hot agent, the shadow may block and allocate: it runs on a housekeeping thread.
    fn duty_cycle(&mut self, now: Now) -> usize {
        self.is_following.0.set(matches!(self.state, State::Following(_)));
        match &self.state {
            State::Fresh(_) => {
                let State::Fresh(origin) = core::mem::replace(&mut self.state, State::Stopped)
                else {
                    unreachable!("it was fresh a moment ago")
                };
                self.begin(origin);
                1 + self.tend_history(now)
            }
            State::Following(_) => self.tend_history(now) + self.follow(now),
            State::Stopped => self.report_server.refuse_all(),
        }
    }
}

/// A stopped clock, for calls whose timings are not needed.
pub(crate) struct NoTime;

impl Clock for NoTime {
    fn now(&self) -> Now {
        Now { mono: gavel_types::Nanos(0), utc: gavel_types::Nanos(0) }
    }
}
