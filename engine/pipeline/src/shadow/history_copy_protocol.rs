//! Both stores as one *history*: the messages by which members copy it, and its check.
//!
//! ```text
//! request = RequestHead | holes among the trades | wanted reports
//! answer  = length of the reports (4 bytes) | chunks of reports | chunks of trades
//! ```
//!
//! Limits: [`ANSWER_BYTES`].
//! Not here: whom to ask, and when (missing_history_peer_search.rs); sockets and authentication
//! (gavel-io).

use super::report_store::{ReportStore, Want};
use crate::snapshot::Header;
use crate::store_chunk_files::SEARCH_BYTES;
use crate::trades::{Collector, Cursor, Hole, TradeStore};
use alloc::string::String;
use alloc::vec::Vec;
use gavel_contract::{Codec, FileName, FileStore, OrderMachine, Plan, StoreFault};
use gavel_session::Sessioned;
use gavel_types::{Index, ReportNo, TradingDay};
use zerocopy::{FromBytes, Immutable, IntoBytes};

/// What each store puts into one answer; exceeded by one chunk at most.
const ANSWER_BYTES: usize = 1 << 20;
/// A store's size bound divided by this is the size of two of its files.
const NEAR_BOUND_DIVISOR: u64 = 8;
const VERSION: u32 = 1;
/// The answer of a member that has nothing of what is wanted.
pub(super) const NOTHING: [u8; 4] = [0; 4];

#[derive(FromBytes, IntoBytes, Immutable)]
#[repr(C)]
struct RequestHead {
    version: u32,
    holes: u32,
    /// Reports up to this record are too old for the asker's store.
    horizon: Index,
    /// All that is wanted was made by this record, which the giver must have applied.
    as_of: Index,
}

const _: () = assert!(size_of::<RequestHead>() == 24);

/// How far a check of both stores has come.
#[derive(Debug)]
pub(super) struct Pass {
    until: Index,
    trades: Cursor,
    reports: (usize, ReportNo),
}

impl Pass {
    pub(super) fn new(until: Index) -> Self {
        Self { until, trades: Cursor::START, reports: (0, ReportNo(0)) }
    }
}

/// Both stores after the record `applied`, with their ports.
pub(super) struct Stores<'a, F, C> {
    pub(super) reports: &'a mut ReportStore,
    pub(super) trades: Option<&'a mut TradeStore>,
    pub(super) applied: Index,
    pub(super) files: &'a mut F,
    pub(super) codec: &'a mut C,
}

impl<F: FileStore, C: Codec> Stores<'_, F, C> {
    fn holes(&self) -> Vec<Hole> {
        self.trades.as_ref().map(|trades| trades.wants()).unwrap_or_default()
    }

    pub(super) fn may_lack(&self) -> bool {
        self.reports.may_lack() || !self.holes().is_empty()
    }

    /// True if a store was opened, or has lost something, since the last call.
    pub(super) fn take_tear(&mut self) -> bool {
        core::mem::take(&mut self.reports.is_torn)
            | self.trades.as_mut().is_some_and(|trades| core::mem::take(&mut trades.is_torn))
    }

    pub(super) fn take_damage(&mut self) -> Option<String> {
        self.reports.damage.take().or_else(|| self.trades.as_mut()?.damage.take())
    }

    pub(super) fn request(&self, as_of: Index, wants: &[Want]) -> Vec<u8> {
        let holes = self.holes();
        let horizon = self.reports.horizon();
        let head = RequestHead { version: VERSION, holes: holes.len() as u32, horizon, as_of };
        [head.as_bytes(), holes.as_slice().as_bytes(), wants.as_bytes()].concat()
    }

    /// `None` if the request cannot be answered at present, or is not understood.
    pub(super) fn answer(&mut self, request: &[u8]) -> Option<Vec<u8>> {
        let (head, rest) = RequestHead::read_from_prefix(request).ok()?;
        let (holes, wants) = rest.split_at_checked(head.holes as usize * size_of::<Hole>())?;
        if head.version != VERSION || head.as_of > self.applied {
            return None;
        }
        let span = [head.horizon, head.as_of];
        let reports =
            self.reports.give(list(wants)?, span, ANSWER_BYTES, self.files, self.codec)?;
        let trades = match &mut self.trades {
            Some(trades) => {
                trades.give(&list::<Hole>(holes)?, ANSWER_BYTES, self.files, self.codec)?
            }
            None => Vec::new(),
        };
        Some([&(reports.len() as u32).to_le_bytes()[..], &reports[..], &trades[..]].concat())
    }

    /// Stores an answer, or former reports if it has nothing of use. Returns the bytes that were
    /// needed; `None` after a fault.
    pub(super) fn take(&mut self, answer: &[u8]) -> Option<u64> {
        let (length, rest) = answer.split_first_chunk::<4>()?;
        let (reports, given) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
        let mut taken = self.reports.take_given(reports, self.files)?;
        if let Some(trades) = &mut self.trades {
            taken += trades.take_given(given, self.files, self.codec)?;
        }
        if taken == 0 {
            return self.reports.salvage(self.applied, ANSWER_BYTES, self.files, self.codec);
        }
        Some(taken)
    }

    /// Makes what was fetched durable.
    pub(super) fn close_inboxes(&mut self) {
        self.reports.close_inbox(self.files);
        if let Some(trades) = &mut self.trades {
            trades.close_inbox(self.files);
        }
    }

    /// Checks one chunk, and returns its size. `None` if the pass is over.
    pub(super) fn scrub(&mut self, pass: &mut Pass) -> Option<u64> {
        if let Some(trades) = &mut self.trades
            && let Some(bytes) = trades.scrub(&mut pass.trades, pass.until, self.files)
        {
            return Some(bytes);
        }
        self.reports.scrub(&mut pass.reports, pass.until, self.files)
    }
}

fn list<T: FromBytes>(bytes: &[u8]) -> Option<Vec<T>> {
    bytes.chunks(size_of::<T>()).map(|bytes| T::read_from_bytes(bytes).ok()).collect()
}

/// What a check of a data directory's stored reports and trades found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoresFound {
    Whole,
    /// Only the oldest are absent, of days before the snapshot's, although the stores have room.
    /// A raised size bound leaves this state.
    Shortened,
    /// Others are absent, and the size bounds do not explain it.
    Lacking,
    Damaged(String),
}

/// True if a store of this size may just have evicted a file.
fn is_near_bound(bytes: u64, bound: u64) -> bool {
    bytes + (bound / NEAR_BOUND_DIVISOR + SEARCH_BYTES).min(bound / 2) > bound
}

fn trade_bytes(files: &mut impl FileStore) -> Result<u64, StoreFault> {
    let of_trades = files.list()?.into_iter().filter(|it| matches!(it.name, FileName::Trades(_)));
    Ok(of_trades.map(|file| file.bytes).sum())
}

/// Reads all reports and trades that a start from the snapshot of `machine` would use. Like a
/// start it removes the files that the log regenerates, so it is for a copy of a data directory.
///
/// Only the `original` directory shows whether the stores are full, because the files after the
/// snapshot count too. Without it, the oldest reports and trades count as evicted if absent.
///
/// # Errors
/// [`StoreFault`] if the files cannot be listed or removed.
pub fn check_stores<M: OrderMachine, F: FileStore>(
    plan: &Plan,
    (machine, header): (&Sessioned<M>, &Header),
    (files, mut original): (&mut F, Option<F>),
    codec: &mut impl Codec,
) -> Result<StoresFound, StoreFault> {
    let applied = machine.applied();
    let bytes_max = plan.trades_bytes_max;
    let last_file = header.reports_file;
    let time = header.point.last.time;
    let mut reports =
        ReportStore::open(plan.reports, files, machine.sessions(), (last_file, applied))?;
    let open = || TradeStore::open(bytes_max, (machine, time), files, codec);
    let mut trades = (bytes_max > 0).then(open).transpose()?;
    let invalid = reports.take_fault().map(|(_, what)| what).filter(|_| reports.has_holes());
    let invalid = invalid.or_else(|| trades.as_mut()?.take_loss());
    let horizon = reports.horizon_of_backup();
    let mut stores = Stores {
        reports: &mut reports,
        trades: trades.as_mut(),
        applied,
        files: &mut *files,
        codec: &mut *codec,
    };
    let mut pass = Pass::new(applied);
    while stores.scrub(&mut pass).is_some() {}
    if stores.reports.damaged_until <= horizon {
        stores.reports.damage = None;
    }
    if let Some(what) = stores.take_damage().or(invalid) {
        return Ok(StoresFound::Damaged(what));
    }
    let mut is_lacking = false;
    let mut is_short = false;
    if reports.has_holes() {
        is_lacking = !reports.lacks_only_oldest(last_file);
        let weight = original.as_mut().map(|it| reports.weigh(it)).transpose()?;
        if weight.is_some_and(|bytes| !is_near_bound(bytes, plan.reports.bytes_max)) {
            let oldest = reports.oldest_time(files, codec);
            is_lacking |= oldest.is_none_or(|it| TradingDay::utc(it) >= TradingDay::utc(time));
            is_short = true;
        }
    }
    let bytes = original.as_mut().map(trade_bytes).transpose()?;
    let has_room = bytes.is_some_and(|bytes| !is_near_bound(bytes, bytes_max));
    let day = Collector::earliest_day(machine, time);
    for gap in trades.iter().flat_map(|it| it.stored().gaps(Cursor::START)) {
        is_lacking |= gap.from > Cursor::START || (has_room && gap.days[1] >= day);
        is_short |= has_room;
    }
    Ok(match (is_lacking, is_short) {
        (true, _) => StoresFound::Lacking,
        (false, true) => StoresFound::Shortened,
        (false, false) => StoresFound::Whole,
    })
}
