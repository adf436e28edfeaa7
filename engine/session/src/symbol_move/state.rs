//! The replicated state of moves, and its saved form: a count, the entries, a row for each session.

use alloc::vec;
use alloc::vec::Vec;
use gavel_contract::{BadState, MoveRefusal, StateSink, StateSource};
use gavel_types::{
    Command, CommandKind, Index, MoveCommand, Nanos, SessionSlot, SetPhase, SymbolId, TradingPhase,
};
use zerocopy::{FromZeros, Immutable, IntoBytes, TryFromBytes};

/// Most symbols that ever moved to or from one cluster.
pub const SYMBOLS_MAX: usize = 16_384;

/// The state of a symbol's last move in this cluster. The discriminants are stored in snapshots.
#[derive(Clone, Copy, Debug, PartialEq, Eq, FromZeros, IntoBytes, Immutable)]
#[repr(u8)]
pub enum MoveState {
    /// Requests for the symbol reach the book.
    Open = 0,
    /// The symbol is being copied to another cluster.
    Frozen = 1,
    /// The symbol has moved to another cluster.
    Released = 2,
    /// The symbol's copy is being imported.
    Importing = 3,
    /// The imported copy is complete.
    Sealed = 4,
    /// The imported copy was deleted.
    Discarded = 5,
}

#[derive(Clone, Copy, Debug, FromZeros, IntoBytes, Immutable)]
#[repr(C)]
pub(super) struct Entry {
    pub(super) symbol: SymbolId,
    pub(super) number: u32,
    /// The record that last opened the symbol.
    pub(super) opened: Index,
    pub(super) state: MoveState,
    /// Phase changes deferred during the move: a trading day's end, and a trading day's start.
    pub(super) deferred: [bool; 2],
    pub(super) reserved: [u8; 5],
    pub(super) thaw_at: Nanos,
    /// The running checksum of the accepted rows.
    pub(super) checksum: u64,
    /// The second half of the next row.
    pub(super) extension: [u8; MoveCommand::PAYLOAD_BYTES],
}

#[derive(Clone, Copy, Debug, FromZeros, IntoBytes, Immutable)]
#[repr(C)]
pub(super) struct SessionEntry {
    /// The record of the session's last sync request (`routing::SYNC`); 0 if it never sent one. If
    /// not 0, its requests for a symbol that reopened later are rejected until it syncs again.
    pub(super) synced: Index,
    /// The session's imported orders were under cancel-on-disconnect at the source.
    pub(super) is_protected: bool,
    reserved: [u8; 7],
}

const _: () = assert!(size_of::<Entry>() == 96 && size_of::<SessionEntry>() == 16);

/// The outcome of the steps of one admin request. It is not saved.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MoveReceipt {
    /// The request id in the steps' commands.
    pub request_id: u32,
    /// The number of steps processed.
    pub steps: usize,
    /// The first refused step, counted from 0, and the reason.
    pub refused: Option<(usize, MoveRefusal)>,
    /// The record of the latest step.
    pub index: Index,
}

impl MoveReceipt {
    pub(super) fn note(&mut self, index: Index, request_id: u32, refusal: Option<MoveRefusal>) {
        let Self { steps, refused, .. } =
            if self.request_id == request_id { *self } else { Self::default() };
        let refused = refused.or(refusal.map(|why| (steps, why)));
        *self = Self { request_id, steps: steps + 1, refused, index };
    }
}

#[derive(Debug)]
pub(crate) struct Moves {
    /// Ascending by symbol.
    entries: Vec<Entry>,
    /// The number of Frozen entries.
    frozen: usize,
    /// Indexed by session slot.
    pub(super) sessions: Vec<SessionEntry>,
    pub(super) receipt: MoveReceipt,
}

impl Moves {
    pub(crate) fn new(places: usize) -> Self {
        Self {
            entries: Vec::with_capacity(SYMBOLS_MAX),
            frozen: 0,
            sessions: vec![SessionEntry::new_zeroed(); places],
            receipt: MoveReceipt::default(),
        }
    }

    /// A fast check whether the routing check is needed. False for every order in a cluster that
    /// never took part in a move.
    #[inline]
    pub(crate) fn may_concern(&self, command: &Command) -> bool {
        !self.entries.is_empty() || command.kind == CommandKind::MarketData.code()
    }

    #[inline]
    fn place(&self, symbol: SymbolId) -> Result<usize, usize> {
        self.entries.binary_search_by_key(&symbol, |entry| entry.symbol)
    }

    #[inline]
    pub(super) fn find(&self, symbol: SymbolId) -> Option<&Entry> {
        self.place(symbol).ok().map(|at| &self.entries[at])
    }

    /// The symbol's entry, or a new one if the table has space for it.
    pub(super) fn entry(&self, symbol: SymbolId) -> Result<Entry, MoveRefusal> {
        let new =
            (self.entries.len() < SYMBOLS_MAX).then(|| Entry { symbol, ..Entry::new_zeroed() });
        self.find(symbol).copied().or(new).ok_or(MoveRefusal::NoRoom("the table of moved symbols"))
    }

    pub(super) fn store(&mut self, entry: Entry) {
        self.frozen += usize::from(entry.state == MoveState::Frozen);
        match self.place(entry.symbol) {
            Ok(at) => {
                self.frozen -= usize::from(self.entries[at].state == MoveState::Frozen);
                self.entries[at] = entry;
            }
            Err(at) => self.entries.insert(at, entry),
        }
    }

    pub(super) fn frozen(&self) -> impl Iterator<Item = &Entry> {
        self.entries.iter().filter(|entry| entry.state == MoveState::Frozen).take(self.frozen)
    }

    pub(super) fn has_staged(&self) -> bool {
        self.entries.iter().any(|it| matches!(it.state, MoveState::Importing | MoveState::Sealed))
    }

    /// True if a phase change of the trading hours must not reach the book now.
    pub(crate) fn defer(&mut self, hours: &SetPhase) -> bool {
        let Ok(at) = self.place(hours.symbol) else { return false };
        let entry = &mut self.entries[at];
        match entry.state {
            MoveState::Open => return false,
            MoveState::Released | MoveState::Discarded => {}
            _ if hours.phase == TradingPhase::Closed => entry.deferred = [true, false],
            _ => entry.deferred[1] = true,
        }
        true
    }

    /// The next deferred phase of a symbol that is open again.
    pub(super) fn take_deferred(&mut self, symbol: SymbolId) -> Option<TradingPhase> {
        let at = self.place(symbol).ok().filter(|at| self.entries[*at].state == MoveState::Open)?;
        let phases = [TradingPhase::Closed, TradingPhase::Continuous];
        let mut deferred = self.entries[at].deferred.iter_mut().zip(phases);
        deferred.find_map(|(is_due, phase)| core::mem::take(is_due).then_some(phase))
    }

    pub(crate) fn forget(&mut self, slot: SessionSlot) {
        self.sessions[slot.0 as usize].zero();
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.entries.capacity() * size_of::<Entry>() + size_of_val(&self.sessions[..])
    }

    pub(crate) fn save(&self, sessions: usize, out: &mut impl StateSink) {
        out.put((self.entries.len() as u64).as_bytes());
        self.entries.iter().for_each(|entry| out.put(entry.as_bytes()));
        self.sessions[..sessions].iter().for_each(|session| out.put(session.as_bytes()));
    }

    pub(crate) fn restore(
        &mut self,
        sessions: usize,
        from: &mut impl StateSource,
    ) -> Result<(), BadState> {
        for _ in 0..take::<u64>(from)? {
            let entry: Entry = take(from)?;
            if self.place(entry.symbol) != Err(self.entries.len())
                || self.entries.len() == SYMBOLS_MAX
            {
                return Err(BadState::new("the moved symbols are too many or out of sequence"));
            }
            self.store(entry);
        }
        self.sessions[..sessions].iter_mut().try_for_each(|it| take(from).map(|saved| *it = saved))
    }
}

fn take<T: TryFromBytes>(from: &mut impl StateSource) -> Result<T, BadState> {
    let bytes = &mut [0; size_of::<Entry>()][..size_of::<T>()];
    from.take(bytes)?;
    T::try_read_from_bytes(bytes).map_err(|_| BadState::new("the state of a move is invalid"))
}
