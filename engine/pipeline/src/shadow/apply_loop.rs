//! The running shadow: applies the log, stores reports, and writes and prunes snapshots.

use super::history_copy_protocol::Stores;
use super::log_reader::Source;
use super::report_server::ReportServer;
use super::report_store::ReportStore;
use super::scrub::{Damage, Files, Scrubber};
use super::snapshot_interval::Interval;
use super::snapshot_retention::{Kept, KeptList};
use super::start::{Restored, clean_up, restore};
use super::{BLOCKS_PER_CYCLE, Context, ShadowNews, Sizes, TruncationLinks};
use crate::config_compatibility::Given;
use crate::snapshot::{self, Header, Written};
use crate::trades::{Collector, TradeStore};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use gavel_contract::{
    Codec, FileName, FileStore, LogReader, Machine, Now, OrderMachine, Outbox, SegmentNo,
    SnapshotPlan, StepResult, StoreFault,
};
use gavel_journal::recovery::LogPoint;
use gavel_link::{LogPosition, Watermark};
use gavel_replication::marker_slice;
use gavel_session::Sessioned;
use gavel_types::{
    Feature, Index, Nanos, Regime, Report, ReportBody, RulesVersion, SessionSlot, planted,
};

/// Longest time between two attempts at a snapshot (ns).
const RETRY_NS_MAX: u64 = 300_000_000_000;

/// The time between two checks of the ledger (ns). Each snapshot makes one too.
const LEDGER_CHECK_NS: u64 = 60_000_000_000;

/// Most reports that wait for the report store; they fit in a core's first cache.
const REPORTS_PER_RUN: usize = 64;

/// The inputs from which a shadow starts.
pub(super) struct Origin<R> {
    pub(super) log: R,
    /// The snapshot that recovery began with.
    pub(super) snapshot: Option<Index>,
    /// How far the log is committed.
    pub(super) decided: Watermark,
    /// The links for following truncations; set for a cluster member's log.
    pub(super) truncation: Option<TruncationLinks>,
}

pub(super) struct Following<M, R> {
    machine: Sessioned<M>,
    tail: Source<R>,
    /// The buffer of [`Gather`]; empty between blocks.
    run: Vec<Report>,
    pub(super) store: ReportStore,
    collector: Collector,
    /// `None` if the Plan keeps no trades.
    pub(super) trades: Option<TradeStore>,
    given: Given,
    kept: KeptList,
    /// The log segment of the oldest snapshot that stays only for the archive.
    oldest_held: Option<SegmentNo>,
    interval: Interval,
    /// A start could still replay the log from its first record.
    has_origin: bool,
    scrubber: Scrubber,
    /// The number of snapshot requests taken so far.
    asked: u64,
    /// For a pending snapshot request, how far the log was durable when it arrived. The snapshot
    /// must include everything that the operator saw acknowledged, however far the shadow lags.
    wanted: Option<Index>,
    /// The earliest time for the next snapshot attempt (monotone); it backs off with `failures`.
    pub(super) retry_at: Nanos,
    failures: u32,
    /// When the ledger is checked next (monotone).
    check_at: Nanos,
}

/// An outbox that passes the shadow machine's reports to the report store, in runs. The machine
/// then writes each report in place, and no read waits for that write.
pub(super) struct Gather<'a, F, C> {
    pub(super) run: &'a mut Vec<Report>,
    pub(super) store: &'a mut ReportStore,
    pub(super) files: &'a mut F,
    pub(super) codec: &'a mut C,
}

impl<F: FileStore, C: Codec> Outbox for Gather<'_, F, C> {
    const IS_HOT: bool = true;

    fn free(&self) -> usize {
        usize::MAX
    }

    #[inline(always)]
    fn push(&mut self, report: Report) {
        self.run.push(report);
        if self.run.len() == REPORTS_PER_RUN {
            self.flush();
        }
    }
}

impl<F: FileStore, C: Codec> Gather<'_, F, C> {
    #[inline(never)]
    pub(super) fn flush(&mut self) {
        for report in self.run.iter() {
            if report.is_sequenced() {
                self.store.gather(report, self.files, self.codec);
            } else if let Ok(ReportBody::NegotiationAccepted(body)) = report.parse() {
                self.store.begin(body.slot, body.uuid);
            }
        }
        self.run.clear();
    }
}

impl<M: OrderMachine, R: LogReader> Following<M, R> {
    /// Restores the snapshot that recovery began with, and opens the store as it was then.
    ///
    /// # Errors
    /// A message for the operator.
    pub(super) fn begin<F: FileStore, C: Codec>(
        mut origin: Origin<R>,
        new_machine: &mut impl FnMut() -> M,
        sizes: &Sizes,
        context: &mut Context<F, C>,
    ) -> Result<Self, String> {
        let text = |fault: StoreFault| fault.facts;
        let Restored { machine, point, reports_file, snapshot } =
            restore(origin.snapshot, new_machine, sizes, context).map_err(text)?;
        let (kept, begins_log) = clean_up(context, sizes, snapshot).map_err(text)?;
        let segments = origin.log.segments().unwrap_or_default();
        let has_first =
            segments.first().is_none_or(|it| it.segment == LogPoint::ORIGIN.end.segment);
        let sessions = machine.sessions();
        let last = (reports_file, machine.applied());
        let store = ReportStore::open(sizes.reports, &mut context.files, sessions, last);
        let store = store.map_err(text)?;
        let bytes_max = sizes.trades_bytes_max;
        let as_of = (&machine, point.last.time);
        let open = || TradeStore::open(bytes_max, as_of, &mut context.files, &mut context.codec);
        let trades = (M::HAS_VENUE && bytes_max > 0).then(open).transpose().map_err(text)?;
        // Make durable any rename or removal that the previous process did just before it crashed.
        context.files.sync_directory().map_err(text)?;
        let tail = Source::new(origin, sizes.segment_bytes, point);
        let mut following = Self {
            machine,
            tail,
            run: Vec::with_capacity(REPORTS_PER_RUN),
            store,
            collector: Collector::new(sizes.names.clone()),
            trades,
            given: sizes.given.clone(),
            kept,
            oldest_held: None,
            interval: Interval {
                records: sizes.snapshot.every_records,
                segment_bytes: sizes.segment_bytes,
                snapshot_bytes: 0,
            },
            has_origin: has_first && !begins_log,
            scrubber: Scrubber::new(sizes.snapshot.scrub_bytes_per_s),
            asked: 0,
            wanted: None,
            retry_at: Nanos(0),
            failures: 0,
            check_at: Nanos(0),
        };
        following.publish(context);
        context.links.raise_shadowed(following.applied());
        Ok(following)
    }

    pub(super) fn applied(&self) -> Index {
        self.machine.applied()
    }

    pub(super) fn machine(&self) -> &Sessioned<M> {
        &self.machine
    }

    pub(super) fn stores<'a, F, C>(
        &'a mut self,
        context: &'a mut Context<F, C>,
    ) -> Stores<'a, F, C> {
        let applied = self.applied();
        let Context { files, codec, .. } = context;
        Stores { reports: &mut self.store, trades: self.trades.as_mut(), applied, files, codec }
    }

    /// True if a snapshot was requested and is not written yet.
    pub(super) fn owes_snapshot(&self) -> bool {
        self.wanted.is_some()
    }

    /// An estimate of the unread log's bytes up to the record `last`.
    pub(super) fn bytes_until(&mut self, last: Index) -> usize {
        self.tail.blocks().bytes_until(last)
    }

    /// Applies the next blocks, all of them at or below `limit`, and stops once `target` is
    /// applied. Returns how many.
    ///
    /// # Errors
    /// A message for the operator if the log is damaged.
    pub(super) fn follow<F: FileStore, C: Codec>(
        &mut self,
        limit: Index,
        target: Index,
        context: &mut Context<F, C>,
    ) -> Result<usize, String> {
        let mut blocks = 0;
        while blocks < BLOCKS_PER_CYCLE && self.applied() < target {
            match self.tail.next(limit) {
                Ok(true) => {
                    self.apply_block(context);
                    blocks += 1;
                    let archive = context.links.archive.iter_mut();
                    archive.for_each(|archive| archive.offer(self.tail.block(), self.tail.point()));
                }
                Ok(false) => break,
                Err(refusal) => {
                    let next = match &mut context.auditor {
                        Some(auditor) => {
                            auditor.on_unreadable_log();
                            "This member restarts, and gets the records from the primary again. \
                             Check its disk"
                        }
                        None => {
                            "No more snapshots are written. The state in memory is intact: copy \
                             the data directory, then plan a stop"
                        }
                    };
                    return Err(format!("the log is damaged while it is in use: {refusal} {next}"));
                }
            }
        }
        context.counts.blocks += blocks as u64;
        context.links.raise_shadowed(self.applied());
        self.tell_faults(context);
        Ok(blocks)
    }

    fn apply_block<F: FileStore, C: Codec>(&mut self, context: &mut Context<F, C>) {
        let Self { machine, tail, run, store, collector, trades, given, .. } = self;
        let Context { files, codec, auditor, .. } = context;
        let mut out = Gather { run, store, files, codec };
        for batch in tail.block().chunks(crate::apply_batch::RECORDS) {
            machine.prefetch(batch);
            for record in batch {
                let admitted = given.admit(record, machine);
                admitted.expect("a log that is served is one of what was given");
                let mut progress = StepResult::Paused;
                while progress == StepResult::Paused {
                    progress = collector.apply(machine, record, &mut out);
                    if let Some(trades) = trades {
                        collector.trades(machine, |it| trades.gather(it, out.files, out.codec));
                    }
                }
                if let Some((slice, auditor)) = marker_slice(&record.command).zip(auditor.as_mut())
                {
                    auditor.on_marker(machine, slice);
                }
            }
        }
        out.flush();
        // Under older rules a node can go back to a build that cannot read differences.
        store.packs_deltas = machine.regime().rules.has(Feature::PackedStorage);
        trades.iter_mut().for_each(|trades| trades.packs_deltas = store.packs_deltas);
    }

    fn tell_faults<F, C>(&mut self, context: &mut Context<F, C>) {
        if let Some(why) = self.trades.as_mut().and_then(TradeStore::take_loss) {
            context.links.tell(ShadowNews::TradesLost { why });
        }
        match self.store.take_fault() {
            Some((0, what)) => context.links.tell(ShadowNews::Litter { what }),
            Some((sessions, why)) => context.links.tell(ShadowNews::ReportsLost { sessions, why }),
            None => {}
        }
    }

    /// Scrubs the next part of the kept snapshots or the log, if that is due. True if it read
    /// anything.
    pub(super) fn scrub<F: FileStore, C: Codec>(
        &mut self,
        now: Now,
        context: &mut Context<F, C>,
    ) -> bool {
        let oldest = self.kept.all().last().filter(|_| !self.has_origin);
        let log = (oldest.map_or(LogPoint::ORIGIN, |it| it.point), self.tail.point());
        let files = Files { snapshots: self.kept.all(), log, tail: self.tail.blocks() };
        self.scrubber.step(now.mono, files, context)
    }

    /// Writes a snapshot if one is due, requested, or needed to replace damaged files or to keep
    /// fetched ones. Called only between two blocks.
    pub(super) fn keep<F: FileStore, C: Codec>(
        &mut self,
        now: Now,
        (asked, limit): (u64, Index),
        plan: &SnapshotPlan,
        context: &mut Context<F, C>,
        report_server: &mut ReportServer,
    ) {
        if self.oldest_held.is_some_and(|segment| !context.links.floor.holds(segment)) {
            self.prune(context);
        }
        let newest = self.kept.newest();
        // Take one request at a time, so that a later one does not postpone an earlier one.
        if self.wanted.is_none() && asked > self.asked {
            self.asked = asked;
            self.wanted = Some(limit);
        }
        let is_asked = self.wanted.is_some_and(|index| self.applied() >= index);
        let is_damaged = self.scrubber.damage().is_some();
        if is_asked && self.applied() == newest && !is_damaged {
            self.wanted = None;
            context.links.tell(ShadowNews::AlreadyThere { index: newest });
            return;
        }
        let since = self.applied().0 - newest.0;
        let has_fetched =
            !report_server.is_lacking && since > 0 && self.store.fetched_until > newest;
        let is_checked = since > 0 && now.mono >= self.check_at;
        if is_checked {
            self.check_at = Nanos(now.mono.0 + LEDGER_CHECK_NS);
        }
        let began = self.kept.all().first().map_or(LogPoint::ORIGIN, |it| it.point).end.segment;
        let segments = self.tail.point().end.segment.0.saturating_sub(began.0);
        let is_due = self.interval.is_over(since, segments)
            || is_damaged
            || has_fetched
            || is_checked && self.check_ledger().is_err();
        if !is_asked && (!is_due || now.mono < self.retry_at) {
            return;
        }
        if is_asked {
            self.wanted = None;
        }
        match self
            .check_ledger()
            .and_then(|()| self.snapshot(context, report_server).map_err(|it| it.to_string()))
        {
            Ok(written) => {
                self.failures = 0;
                self.interval.snapshot_bytes = written.raw_bytes;
                context.counts.snapshots += 1;
                context.links.tell(ShadowNews::Snapshot {
                    index: self.applied(),
                    raw_bytes: written.raw_bytes,
                    file_bytes: written.file_bytes,
                });
                self.scrubber.on_snapshot(self.applied(), context);
            }
            Err(why) => self.give_up(why, now, plan, context),
        }
        self.tell_faults(context);
    }

    /// A ledger that fails its check gets no snapshot, which tells the operator and keeps the log.
    fn check_ledger(&self) -> Result<(), String> {
        let checked = self.machine.machine().ledger().map_or(Ok(()), |it| it.check());
        checked.map_err(|bad| format!("the ledger does not balance: {bad}. Stop paying out"))
    }

    /// Stored reports and trades are synced first, so that every durable snapshot has them.
    fn snapshot<F: FileStore, C: Codec>(
        &mut self,
        context: &mut Context<F, C>,
        report_server: &mut ReportServer,
    ) -> Result<Written, StoreFault> {
        let kept = Kept { index: self.applied(), point: self.tail.point() };
        let reports_file = if planted!(context, ReportsUnflushed) {
            self.store.last_file()
        } else {
            self.store.settle(&mut context.files, &mut context.codec)?
        };
        if let Some(trades) = &mut self.trades {
            trades.settle(&self.machine, &mut context.files, &mut context.codec)?;
        }
        #[cfg(feature = "mutate")]
        self.err_before(context, kept);
        let header = self.header(reports_file, context.codec.id());
        #[cfg(feature = "mutate")]
        let header = match planted!(context, SnapshotIndexOffByOne) {
            true => one_further(header),
            false => header,
        };
        let Self { machine, store, .. } = self;
        let applied = machine.applied();
        let written = snapshot::write(
            &mut context.files,
            &mut context.codec,
            &header,
            |files, codec| {
                report_server.serve_from(store, files, codec, applied);
            },
            |sink| machine.save(sink),
        )?;
        if !planted!(context, DirectoryUnsynced) {
            context.files.sync_directory()?;
        }
        match self.scrubber.damage() {
            Some(Damage::Log) => {
                self.kept.retain(|_| false);
                self.has_origin = false;
                context.links.floor.raise(kept.point.end.segment, kept.index);
            }
            Some(Damage::Snapshot(bad)) => self.kept.retain(|it| it != bad && it != kept.index),
            None => {}
        }
        self.kept.add(kept);
        self.tail.announce_point();
        self.publish(context);
        self.prune(context);
        Ok(written)
    }

    fn header(&self, reports_file: u64, codec: u8) -> Header {
        let point = self.tail.point();
        let header = snapshot_header(&self.machine, &self.given, point, reports_file, codec);
        Header { begins_log: self.scrubber.damage() == Some(Damage::Log), ..header }
    }

    /// Removes the snapshots that are no longer kept. An undamaged one stays while a member fetches
    /// it, or while its log is held for the archive, which may have to continue with it.
    /// Call it only once the newest snapshot's name is durable.
    fn prune<F: FileStore, C: Codec>(&mut self, context: &mut Context<F, C>) {
        let Context { files, needed, links, .. } = context;
        let damage = self.scrubber.damage();
        let is_sound = |index| match damage {
            Some(Damage::Snapshot(bad)) => bad != index,
            Some(Damage::Log) => false,
            None => true,
        };
        self.oldest_held = None;
        let outcome = snapshot::list(files).and_then(|found| {
            for index in found.into_iter().filter(|index| !self.kept.contains(*index)) {
                let may_hold = links.floor.hold.is_some() && is_sound(index);
                let header = may_hold.then(|| snapshot::header(files, index).ok()).flatten();
                let segment = header.map(|it| it.point.end.segment);
                if let Some(segment) = segment.filter(|it| links.floor.holds(*it)) {
                    self.oldest_held = Some(segment);
                } else if damage.is_some()
                    || !needed.as_ref().is_some_and(|it| it.is_fetched(index))
                {
                    files.remove(FileName::Snapshot(index))?;
                }
            }
            Ok(())
        });
        if let Err(fault) = outcome {
            // A leftover file only costs disk space; the next snapshot tries again.
            context.links.tell(ShadowNews::Litter { what: fault.facts });
        }
    }

    /// Publishes the log's floor and the index of the newest snapshot.
    fn publish<F, C>(&mut self, context: &mut Context<F, C>) {
        let floor = self.kept.floor();
        #[cfg(feature = "mutate")]
        let floor =
            if planted!(context, FloorOfNewest) { self.kept.floor_of_newest() } else { floor };
        if let Some(segment) = floor {
            self.has_origin = false;
            context.links.floor.raise(segment, self.kept.newest());
        }
        let newest = self.kept.newest();
        if newest > context.links.snapshot.at().index {
            context.links.snapshot.raise(LogPosition { generation: 0, index: newest });
        }
    }

    fn give_up<F: FileStore, C>(
        &mut self,
        why: String,
        now: Now,
        plan: &SnapshotPlan,
        context: &mut Context<F, C>,
    ) {
        let index = self.applied();
        // Remove the failed snapshot's files, which are useless and take space. The next start
        // retries any removal that fails.
        let _ = context.files.remove(FileName::SnapshotHalf(index));
        if !self.kept.contains(index) {
            let _ = context.files.remove(FileName::Snapshot(index));
        }
        let base = u64::from(plan.retry_ms) * 1_000_000;
        let wait = base.saturating_mul(1 << self.failures.min(20)).min(RETRY_NS_MAX.max(base));
        self.failures += 1;
        self.retry_at = Nanos(now.mono.0 + wait);
        context.counts.snapshots_given_up += 1;
        context.links.tell(ShadowNews::GaveUp { index, why, retry_ms: wait / 1_000_000 });
    }

    /// Planted bugs that take effect before a snapshot is written.
    #[cfg(feature = "mutate")]
    fn err_before<F, C>(&mut self, context: &mut Context<F, C>, kept: Kept) {
        if planted!(context, SessionsNotSaved) {
            self.machine.plant(gavel_session::Mutation::SequencesForgotten);
        }
        if planted!(context, FloorBeforeDurable) {
            context.links.floor.raise(kept.point.end.segment, kept.index);
        }
    }
}

/// The header of a snapshot of `machine`, after which the log continues at `point`.
pub(super) fn snapshot_header<M: OrderMachine>(
    machine: &Sessioned<M>,
    given: &Given,
    point: LogPoint,
    reports_file: u64,
    codec: u8,
) -> Header {
    let sessions = machine.sessions().len() as u32;
    let live = |slot| u64::from(machine.machine().live_orders(SessionSlot(slot)));
    let regime = machine.regime();
    let says_regime = regime.rules > RulesVersion::FIRST;
    let newest = match machine.ack() {
        Some(_) => snapshot::MACHINE_VERSION,
        None => snapshot::MACHINE_VERSION_2,
    };
    let (version, configuration) = if says_regime {
        (newest, given.instruments())
    } else {
        let limits = if regime.has_limits() { regime.limits } else { given.limits() };
        (snapshot::MACHINE_VERSION_1, given.digest(&Regime { limits, ..*regime }))
    };
    Header {
        machine: version,
        configuration,
        node_digest: machine.node_digest(),
        book_digest: machine.book_digest(),
        point,
        reports_file,
        live_orders: (0..sessions).map(live).sum(),
        sessions,
        codec,
        begins_log: false,
    }
}

/// A planted bug: the header says that the state holds one more record.
#[cfg(feature = "mutate")]
fn one_further(mut header: Header) -> Header {
    header.point.last.index = header.point.last.index.next();
    header.point.end.index = header.point.end.index.next();
    header
}
