//! The market at a glance. Prices and quantities are decimal strings in the instrument's own units.

/// Most rows of one answer about the market or the firms.
pub const LIST_ROWS_MAX: usize = 1_000;

/// A request for a part of a long list.
#[derive(Clone, Debug)]
pub struct ListQuery {
    /// Lower-case text that a name must contain, ignoring case; empty to match every name.
    pub search: String,
    pub offset: usize,
    pub limit: usize,
    /// The instrument whose book is wanted too.
    pub depth_of: Option<String>,
}

impl ListQuery {
    #[must_use]
    pub fn matches(&self, name: &str) -> bool {
        self.search.is_empty() || name.to_lowercase().contains(&self.search)
    }
}

documents! {
    /// Instruments: the halted ones first, then by their number of trades.
    pub struct Market {
        /// The last record of the log that the answer reflects.
        pub index: u64,
        /// The number of instruments that match the search.
        pub total: usize,
        /// The requested part of them.
        pub instruments: Vec<MarketLine>,
        /// False if the node is still summing the day's trades, or lacks some of them.
        pub volumes_complete: bool,
        /// The book that `depth_of` names.
        pub depth: Option<Depth>,
    }

    /// An instrument's prices.
    pub struct MarketLine {
        /// Tag 48.
        pub id: u32,
        /// The instrument's name; its id in digits if it has none.
        pub name: String,
        /// The trading phase.
        pub phase: String,
        /// listed, suspended or delisted.
        pub listing: String,
        /// The instrument's kill switch is active.
        pub killed: bool,
        /// The best bid.
        pub bid: Option<Quote>,
        /// The best ask.
        pub ask: Option<Quote>,
        /// The price of the last trade, even if that was busted.
        pub last: Option<String>,
        /// The quantity traded on the current trading day, without busted trades.
        pub volume: String,
        /// The number of those trades.
        pub trades: u64,
    }

    /// A price level.
    pub struct Quote {
        /// The price.
        pub price: String,
        /// The displayed quantity.
        pub qty: String,
    }

    /// The best levels of a book.
    pub struct Depth {
        /// The instrument's name.
        pub name: String,
        /// Best first.
        pub bids: Vec<Quote>,
        /// Best first.
        pub asks: Vec<Quote>,
    }

    /// Firms: the blocked ones first, then by their use of limits.
    pub struct Exposure {
        /// The last record of the log that the answer reflects.
        pub index: u64,
        /// The number of firms that match the search.
        pub total: usize,
        /// The requested part of them.
        pub firms: Vec<FirmExposure>,
    }

    /// A firm's use of its limits. Its orders and positions are counted only once it has had a
    /// limit, a kill switch or a stop of order entry.
    pub struct FirmExposure {
        /// The firm's name.
        pub name: String,
        /// The firm's kill switch is active.
        pub killed: bool,
        /// The firm's order entry is stopped.
        pub stopped: bool,
        /// Live orders; null if they are not counted.
        pub orders: Option<u32>,
        /// The firm's limit on live orders.
        pub orders_max: Option<u32>,
        /// The largest positions.
        pub positions: Vec<FirmPosition>,
        /// The number of instruments with a position.
        pub positions_total: usize,
        /// The highest ratio of use to limit, among the firm's live orders and its positions. A
        /// position includes its open orders here.
        pub used_ratio: f64,
    }

    /// A firm's position in an instrument, as its risk limits count it.
    pub struct FirmPosition {
        /// The instrument's name.
        pub symbol: String,
        /// Bought less sold.
        pub net: String,
        /// The firm's position limit.
        pub max: Option<String>,
    }
}
