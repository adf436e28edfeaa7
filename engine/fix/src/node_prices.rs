//! What a session asks a node about instruments' prices, and the answer. Neither is in the log.

use gavel_types::{InstrumentStatus, Nanos, Price, Qty, SymbolId};
use gavel_wire::feed::mold::SessionName;

/// The instruments whose prices a session needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PriceQuery {
    pub symbols: Vec<SymbolId>,
    /// Their last trades are needed too.
    pub with_trades: bool,
}

/// The answer to a [`PriceQuery`]. It is empty if no node has answered.
#[derive(Clone, Debug, Default)]
pub struct NodePrices {
    pub instruments: Vec<(InstrumentStatus, LastTrade)>,
    /// For each channel of the feed: its session, and the first message that is newer than this.
    pub positions: Vec<(SessionName, u64)>,
}

impl NodePrices {
    pub(crate) fn of(&self, symbol: SymbolId) -> Option<&(InstrumentStatus, LastTrade)> {
        self.instruments.iter().find(|it| it.0.symbol == symbol)
    }
}

/// An instrument's newest trade that is not busted. An auction counts as one trade.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LastTrade {
    /// The node cannot tell.
    Unknown,
    /// The instrument has none.
    Absent,
    /// `scale` is the number of decimals of `qty`.
    Stands { time: Nanos, price: Price, qty: Qty, scale: u8 },
}
