//! Trading phases and call auctions: when they begin and end, their price, and the uncross.

pub(crate) mod auction_orders;
pub(crate) mod phase_change;
pub(crate) mod recovery_halt;
pub(crate) mod uncross;
pub(crate) mod volatility_auction;

use alloc::collections::VecDeque;
use gavel_types::{Nanos, OrderId, SymbolId};

/// The auctions' state across all symbols. None of it is saved.
#[derive(Debug)]
pub(crate) struct Auctions {
    /// The next bid and ask of an uncross, if they are still there.
    uncross_at: [OrderId; 2],
    /// The ends of the timed calls, ascending.
    calls: VecDeque<(Nanos, SymbolId)>,
}

impl Auctions {
    pub(crate) fn new(symbols_max: u32) -> Self {
        Self { uncross_at: [OrderId(0); 2], calls: VecDeque::with_capacity(symbols_max as usize) }
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.calls.capacity() * size_of::<(Nanos, SymbolId)>()
    }
}
