//! Keeps a *fold*, a FIX session's state as computed from its reports, up to date. It goes on from
//! the last report that it has applied, or from a checkpoint among the node's stored reports.
//!
//! A gateway without a fold reads the newest reports. It needs a checkpoint, and after it every
//! message that the firm may ask for again. Until it has both, it goes back four times as far.
//!
//! Inputs -> outputs: the binary session's reports -> a [`Fold`], and where to read from.
//! Limits: [`HELD_MAX`], [`BLOCK_MAX`], [`LEAD_MAX`].

use super::log_records::{self, Parts};
use super::{Fold, Reader, checkpoint};
use crate::{Config, Instruments, Report, SECOND_NS};
use gavel_types::{ReportNo, Stamp, planted};
use std::collections::VecDeque;

/// The most reports held while searching for a checkpoint. A checkpoint is logged some reports
/// after the state that it describes, and those reports must be applied to it.
const HELD_MAX: usize = 1 << 18;

/// A checkpoint is renewed after this time, or this many records of the whole venue, because the
/// node drops the oldest reports of all sessions together.
const CHECKPOINT_NS: u64 = 600 * SECOND_NS;
const CHECKPOINT_RECORDS: u64 = 1 << 20;

/// Between two checkpoints that are due by count, at least this many reports pass per live order.
/// Each order adds about one memo to a checkpoint, so this limits checkpoints' part of the log.
const REPORTS_PER_ORDER: u64 = 8;

/// The most outbound MsgSeqNums that one report reserves. Logs depend on this value.
pub(crate) const BLOCK_MAX: u64 = 256;
/// Blocks take the outbound MsgSeqNum at most this far beyond the count of reports, so that a jump
/// over lost ones fits the 31 bits that many engines have. Logs depend on this value.
const LEAD_MAX: u64 = 1_000_000_000;

/// The search for a checkpoint.
#[derive(Debug, Default)]
struct Search {
    parts: Parts,
    /// The reports from number `from` on, without the memos of checkpoints.
    held: VecDeque<(u64, Stamp, Report)>,
    from: u64,
}

#[derive(Debug)]
pub(crate) struct History {
    pub(crate) fold: Fold,
    reader: Reader,
    /// The search for a checkpoint, while the fold lacks reports.
    search: Option<Search>,
    /// The number of the next report to apply; 0 before the first connection to the node.
    next: u64,
    /// The stamp of the report before `next`, if that was applied.
    pub(crate) last: Option<Stamp>,
    /// The number of the node's next report when the gateway last connected to it.
    end: u64,
    /// The number of the report from which the fold is being rebuilt; `None` once there is no need
    /// to go further back.
    first: Option<u64>,
    pub(crate) replay: Option<ReportNo>,
    /// The report that completed the last checkpoint, or else the first report that was read.
    checkpoint: Option<(u64, Stamp)>,
    /// How many reports the node has lost since the fold last knew its outbound MsgSeqNum.
    lost: u64,
}

impl History {
    pub(crate) fn new() -> Self {
        Self {
            fold: Fold::new(),
            reader: Reader::default(),
            search: None,
            next: 0,
            last: None,
            end: u64::MAX,
            first: None,
            replay: None,
            checkpoint: None,
            lost: 0,
        }
    }

    /// True if the fold has every report from before the gateway last connected to the node.
    pub(crate) fn is_current(&self) -> bool {
        self.next >= self.end
    }

    pub(crate) fn expects(&self, number: ReportNo) -> bool {
        self.next == number.0
    }

    /// The number of the next report to apply; 0 before [`Self::on_established`].
    pub(crate) fn next(&self) -> u64 {
        self.next
    }

    /// Discards the fold, and begins to rebuild it from report `first`, the oldest that there is.
    pub(crate) fn begin_at(&mut self, first: ReportNo) {
        *self = Self { next: 1, end: self.end, ..Self::new() };
        self.on_lost(first);
    }

    /// A safe outbound MsgSeqNum after lost history. A report takes one number or a block, so the
    /// count of reports bounds the numbers that were used.
    pub(crate) fn safe_next_out(&self) -> u64 {
        let after = |each: u64| {
            let lacking = self.lacking().saturating_mul(each);
            self.next.saturating_mul(each).max(self.fold.store.next().saturating_add(lacking))
        };
        after(BLOCK_MAX).min(self.blocks_end()).max(after(1))
    }

    /// The MsgSeqNum that no block so far has passed.
    pub(crate) fn blocks_end(&self) -> u64 {
        self.next + LEAD_MAX
    }

    /// False if each further MsgSeqNum needs a report of its own.
    pub(crate) fn has_room_for_block(&self) -> bool {
        self.fold.store.next() + BLOCK_MAX <= self.blocks_end()
    }

    /// How many lost reports may have taken outbound numbers that the fold has not counted.
    fn lacking(&self) -> u64 {
        if self.fold.is_exact { 0 } else { self.lost }
    }

    /// Begins catching up on a new connection to the node, whose next report is `end`. If the node
    /// has fewer reports than the fold has applied, the fold is rebuilt and this returns false.
    pub(crate) fn on_established(&mut self, config: &Config, end: ReportNo) -> bool {
        let is_same = self.next <= end.0;
        self.end = end.0;
        if self.next == 0 || !is_same {
            self.read_last(config.checkpoint_reports.div_ceil(4));
        }
        self.replay = (self.next < self.end).then_some(ReportNo(self.next));
        self.widen(config);
        is_same
    }

    /// Discards the fold, and begins to rebuild it from the last `count` reports.
    fn read_last(&mut self, count: u64) {
        let first = self.end.saturating_sub(count).max(1);
        let replay = Some(ReportNo(first));
        *self = Self { next: first, end: self.end, first: Some(first), replay, ..Self::new() };
        if first > 1 {
            self.begin_search();
        }
    }

    fn begin_search(&mut self) {
        self.fold.is_exact = false;
        self.fold.next_in = 0;
        self.fold.past.is_partial = true;
        self.reader = Reader::default();
        self.search = Some(Search { from: self.next, ..Search::default() });
    }

    /// Skips the reports below `until`, which the node has lost. True if the fold needed any.
    pub(crate) fn on_lost(&mut self, until: ReportNo) -> bool {
        if self.next == 0 || until.0 <= self.next {
            return false;
        }
        self.lost = until.0 - self.next + self.lacking();
        self.next = until.0;
        self.first = None;
        self.last = None;
        self.begin_search();
        true
    }

    /// Folds the next report. Stored messages from MsgSeqNum `unsent` on are kept, because they are
    /// still to be sent.
    pub(crate) fn on_report(
        &mut self,
        config: &Config,
        stamp: Stamp,
        report: &Report,
        instruments: &Instruments,
        unsent: u64,
    ) {
        let number = self.next;
        self.next = number + 1;
        self.last = Some(stamp);
        self.checkpoint.get_or_insert((number, stamp));
        match report {
            Report::Memo(memo) if log_records::is_checkpoint(memo) => {
                if log_records::is_last(memo) {
                    self.checkpoint = Some((number, stamp));
                }
                self.search_in(config, memo, instruments);
            }
            _ => {
                self.apply(config, stamp, report, instruments);
                if let Some(search) = &mut self.search {
                    search.held.push_back((number, stamp, *report));
                    if search.held.len() > HELD_MAX {
                        search.from = search.held.pop_front().map_or(0, |it| it.0 + 1);
                    }
                }
            }
        }
        if self.fold.is_exact && self.is_current() && self.search.take().is_some() {
            // The numbers were set anew after lost history. Make a checkpoint due, to record them.
            self.checkpoint = Some((0, Stamp::default()));
        }
        self.fold.store.trim(config, unsent);
        self.widen(config);
    }

    fn apply(&mut self, config: &Config, stamp: Stamp, report: &Report, known: &Instruments) {
        let Self { fold, reader, .. } = self;
        match report {
            Report::Memo(memo) => {
                reader.on_memo(memo).into_iter().for_each(|it| fold.on_record(config, stamp, it));
            }
            _ => reader.on_report(report, |it| fold.on_report(config, stamp, report, it, known)),
        }
    }

    /// If `memo` completes a checkpoint, and the reports since are held, rebuilds the fold from it.
    fn search_in(
        &mut self,
        config: &Config,
        memo: &crate::node_messages::Memo,
        known: &Instruments,
    ) {
        let Some(search) = &mut self.search else { return };
        let found = search.parts.push(memo).and_then(|bytes| checkpoint::read(config, bytes));
        let Some((fold, next)) = found.filter(|(_, next)| *next >= search.from) else { return };
        let held = std::mem::take(&mut search.held);
        let before = std::mem::replace(&mut self.fold, fold);
        self.reader = Reader::default();
        self.search = None;
        for (_, stamp, report) in held.iter().filter(|(number, ..)| *number >= next) {
            self.apply(config, *stamp, report, known);
        }
        if before.is_exact {
            // The numbers were reset after the loss, so the store already has every message since
            // then.
            self.fold.store = before.store;
            self.fold.busts = before.busts;
        }
    }

    /// Once the fold has caught up, reads from further back if it lacks a checkpoint or messages.
    fn widen(&mut self, config: &Config) {
        let Some(first) = self.first.filter(|_| self.is_current()) else { return };
        let has_messages = self.fold.store.is_complete() || planted!(*config, SearchStopsEarly);
        if first == 1 || self.fold.is_exact && has_messages {
            self.first = None;
        } else {
            self.read_last((self.end - first).saturating_mul(4));
        }
    }

    /// The bytes of a checkpoint, if one is due after the report with this stamp.
    pub(crate) fn due_checkpoint(&self, config: &Config, stamp: Stamp) -> Option<Vec<u8>> {
        let (number, last) = self.checkpoint?;
        let size = REPORTS_PER_ORDER * self.fold.orders.live_count() as u64;
        let is_due = self.next - number > config.checkpoint_reports.max(size)
            || stamp.time.since(last.time) > CHECKPOINT_NS
            || stamp.index.0.saturating_sub(last.index.0) > CHECKPOINT_RECORDS.max(size * 8);
        let is_possible = self.fold.is_exact && self.reader.is_idle();
        (is_due && is_possible).then(|| checkpoint::write(&self.fold, self.next))
    }
}
