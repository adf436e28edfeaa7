//! Shows which record and instrument a machine is working on, to a panic hook or a watchdog.
//!
//! Invariants: only the machine's thread writes. A reading is exact once that thread has panicked
//! or hangs; before that, its fields may be of different records.

use core::sync::atomic::{AtomicBool, AtomicU8, AtomicU32, AtomicU64, Ordering::Relaxed};
use gavel_types::{Index, LogId, LogRecord, SessionSlot, SymbolId, Term};

/// The value of [`ApplyProbe::symbol`] while the work concerns no instrument.
const NO_SYMBOL: u64 = u64::MAX;
/// A flag in that field: a mass cancel is ending an order of the instrument.
const MASS_CANCEL: u64 = 1 << 32;

/// What a machine is working on. It has a cache line of its own, which is seldom read.
#[derive(Debug, Default)]
#[repr(align(64))]
pub struct ApplyProbe {
    index: AtomicU64,
    term: AtomicU64,
    symbol: AtomicU64,
    resumes: AtomicU64,
    session: AtomicU32,
    kind: AtomicU8,
    is_inside: AtomicBool,
}

/// A reading of an [`ApplyProbe`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Applying {
    pub record: LogId,
    /// The record's command kind, as its code.
    pub kind: u8,
    pub session: SessionSlot,
    /// The instrument that the machine has turned to last. A timer may concern another than the
    /// record names.
    pub symbol: Option<SymbolId>,
    pub is_mass_cancel: bool,
    /// False while the machine's thread does something else.
    pub is_inside: bool,
    /// How often the machine has resumed a paused record.
    pub resumes: u64,
}

impl ApplyProbe {
    /// The machine is about to apply this record.
    #[inline]
    pub fn begin(&self, record: &LogRecord) {
        self.index.store(record.stamp.index.0, Relaxed);
        self.term.store(record.stamp.term.0, Relaxed);
        self.session.store(record.command.session.0, Relaxed);
        self.kind.store(record.command.kind, Relaxed);
        self.turn_to(record.command.symbol());
        self.is_inside.store(true, Relaxed);
    }

    /// The machine is about to resume its paused record.
    #[inline]
    pub fn resume(&self) {
        self.resumes.store(self.resumes.load(Relaxed) + 1, Relaxed);
        self.is_inside.store(true, Relaxed);
    }

    /// The machine has returned to its caller.
    #[inline]
    pub fn leave(&self) {
        self.is_inside.store(false, Relaxed);
    }

    #[inline]
    pub fn turn_to(&self, symbol: Option<SymbolId>) {
        self.symbol.store(symbol.map_or(NO_SYMBOL, |it| it.0.into()), Relaxed);
    }

    /// A mass cancel is about to end an order of this instrument.
    #[inline]
    pub fn mass_cancel_in(&self, symbol: SymbolId) {
        self.symbol.store(u64::from(symbol.0) | MASS_CANCEL, Relaxed);
    }

    #[must_use]
    pub fn read(&self) -> Applying {
        let symbol = Some(self.symbol.load(Relaxed)).filter(|it| *it != NO_SYMBOL);
        let term = Term(self.term.load(Relaxed));
        Applying {
            record: LogId { term, index: Index(self.index.load(Relaxed)) },
            kind: self.kind.load(Relaxed),
            session: SessionSlot(self.session.load(Relaxed)),
            symbol: symbol.map(|it| SymbolId(it as u32)),
            is_mass_cancel: symbol.is_some_and(|it| it & MASS_CANCEL != 0),
            is_inside: self.is_inside.load(Relaxed),
            resumes: self.resumes.load(Relaxed),
        }
    }
}
