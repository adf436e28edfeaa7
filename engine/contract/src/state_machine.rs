//! A deterministic state machine.

use crate::{ApplyProbe, Outbox};
use alloc::vec::Vec;
use core::ops::Range;
use gavel_types::{ExecId, LogRecord, Nanos, OrderId, Price, SessionSlot, Stamp, SymbolId};

/// Whether a machine finished with a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub enum StepResult {
    /// The record is fully applied.
    Done,
    /// The outbox filled up between two steps, or the machine reached its work limit for one call.
    /// Call [`Machine::resume`] when the outbox has space. No other record may be applied
    /// meanwhile.
    Paused,
}

/// Receives a machine's serialized state, piece by piece.
pub trait StateSink {
    /// Appends bytes. The sink stores any write error for its owner to check later.
    fn put(&mut self, bytes: &[u8]);
}

/// Supplies a machine's serialized state.
pub trait StateSource {
    /// Fills `into` with the next bytes.
    ///
    /// # Errors
    /// [`BadState`] if too few bytes are left.
    fn take(&mut self, into: &mut [u8]) -> Result<(), BadState>;
}

impl StateSink for Vec<u8> {
    fn put(&mut self, bytes: &[u8]) {
        self.extend_from_slice(bytes);
    }
}

/// Reads from the front of the slice, and leaves the unread rest in it.
impl StateSource for &[u8] {
    fn take(&mut self, into: &mut [u8]) -> Result<(), BadState> {
        let bytes = self.split_off(..into.len()).ok_or(BadState::new("the state ends early"))?;
        into.copy_from_slice(bytes);
        Ok(())
    }
}

/// The error for an invalid serialized state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BadState {
    /// A description of the problem.
    pub what: &'static str,
    /// The affected item, as its kind and number.
    pub place: Option<(&'static str, u64)>,
}

impl BadState {
    /// An error with this description and no location.
    #[must_use]
    pub const fn new(what: &'static str) -> Self {
        Self { what, place: None }
    }

    /// Adds the affected item to the error: `bad.of("order slot", 7)`.
    #[must_use]
    pub const fn of(self, noun: &'static str, number: u64) -> Self {
        Self { place: Some((noun, number)), ..self }
    }
}

impl core::fmt::Display for BadState {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.write_str(self.what)?;
        match self.place {
            Some((noun, number)) => write!(f, " ({noun} {number})"),
            None => Ok(()),
        }
    }
}

impl core::error::Error for BadState {}

/// The view of a live order that is used to compare two machines fed from the same log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AuditedOrder {
    /// The order's slot in the machine.
    pub slot: u32,
    /// OrderID (FIX tag 37).
    pub id: OrderId,
    /// SecurityID (FIX tag 48).
    pub symbol: SymbolId,
    /// Price (FIX tag 44).
    pub price: Price,
    /// A hash of the order's fields.
    pub content: u64,
    /// Identifies the order's neighbours in its price level's queue.
    pub queue: u64,
}

/// A deterministic state machine: its state and its reports are a function of the records applied,
/// and of nothing else (no clock, no I/O, no randomness, no address).
///
/// Callers apply a record only when the outbox (the buffer for reports) has at least
/// `gavel_types::limits::BURST` free slots. They must eventually give a paused machine that many
/// again, because expiries due before a record may have used up the slots that the record needs. A
/// machine returns [`StepResult::Paused`] rather than overflow the outbox.
pub trait Machine {
    /// Applies one record.
    fn apply(&mut self, record: &LogRecord, out: &mut impl Outbox) -> StepResult;

    /// Advances the machine's time to `stamp`, for a record that is not passed to the machine, and
    /// expires whatever is due by then, as [`Machine::apply`] does first. Needs as many free slots
    /// as a record, and pauses and resumes like one.
    fn advance(&mut self, stamp: Stamp, out: &mut impl Outbox) -> StepResult {
        let _ = (stamp, out);
        StepResult::Done
    }

    /// Continues the paused record.
    ///
    /// # Panics
    /// If nothing is paused.
    fn resume(&mut self, out: &mut impl Outbox) -> StepResult;

    /// Applies one record completely, resuming as often as needed. For replay, where the outbox
    /// always has room.
    fn apply_whole(&mut self, record: &LogRecord, out: &mut impl Outbox) {
        self.probe().inspect(|probe| probe.begin(record));
        let mut progress = self.apply(record, out);
        while progress == StepResult::Paused {
            self.probe().inspect(|probe| probe.resume());
            progress = self.resume(out);
        }
        self.probe().inspect(|probe| probe.leave());
    }

    /// Where the machine shows the instrument that it works on, if anybody watches. The caller of
    /// [`Machine::apply`] and [`Machine::resume`] shows the record there.
    #[inline]
    fn probe(&self) -> Option<&ApplyProbe> {
        None
    }

    /// Prefetches the memory that these upcoming records need, so that their cache misses overlap.
    /// Changes no state.
    #[inline]
    fn prefetch(&self, records: &[LogRecord]) {
        let _ = records;
    }

    /// The log time of the next expiry: a record with this timestamp or a later one triggers it
    /// (see [`Machine::advance`]). The maximum time if nothing is scheduled, and 0 while earlier
    /// records have left work, of which each timer record does one step.
    fn due(&self) -> Nanos {
        Nanos(u64::MAX)
    }

    /// A rising count of the orders and levels that were read without a report. It is no part of
    /// the state: the executor charges its growth to the duty cycle.
    #[inline]
    fn effort(&self) -> u64 {
        0
    }

    /// Writes all state that later reports depend on: a machine that restores it answers every
    /// record as this one would. Takes time proportional to the live state and its high-water
    /// marks, not to the configured limits.
    ///
    /// # Panics
    /// If a record is paused.
    fn save(&self, out: &mut impl StateSink);

    /// Loads the state that [`Machine::save`] wrote. Call it only on a new machine with the same
    /// instruments, limits and rules (see `OrderMachine::govern`) as the saved one.
    ///
    /// # Errors
    /// [`BadState`] if the bytes are not such a state, or do not fit under this Plan. The machine
    /// is to be thrown away then.
    fn restore(&mut self, from: &mut impl StateSource) -> Result<(), BadState>;

    /// The book digest: symbol, session (by `session_key`, which maps a slot to something that does
    /// not depend on the order of negotiation), ClOrdID, side, price, leaves, cumulative quantity
    /// and queue order of everything live; nothing that differs between two runs of the same
    /// commands. May take time proportional to the state.
    fn digest(&self, session_key: &dyn Fn(SessionSlot) -> u64) -> u64;

    /// Calls `show` for each live order in `slots`, and returns how many slots were ever used.
    /// Takes time proportional to the range, and does not allocate.
    fn audit(&self, slots: Range<u32>, show: impl FnMut(&AuditedOrder)) -> u32 {
        let _ = (slots, show);
        0
    }

    /// Called before the first record of a history that began at `began_us` (UTC), as after a
    /// restore. The machine skips the ids that a lost history may have given out until then.
    fn begin_history(&mut self, began_us: u64) {
        let _ = began_us;
    }

    /// Called at `now_us` (UTC) if the last leaders, of so many `terms`, may have sent reports of
    /// records that the log lacks. The machine skips the ids that those may have given out.
    fn skip_lost_ids(&mut self, now_us: u64, terms: u64) {
        let _ = (now_us, terms);
    }

    /// The time of the last record, and the last ExecID that was given out.
    fn reached(&self) -> (Nanos, ExecId) {
        (Nanos(0), ExecId(0))
    }

    /// The machine's memory in bytes, all of it allocated at construction.
    fn memory_bytes(&self) -> usize;
}
