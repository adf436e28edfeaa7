//! Reads of a book, an order or the sessions, on any node.

use super::venue_controls::Session;

/// Most price levels of one side that a read returns.
pub const DEPTH_MAX: u8 = 64;

documents! {
    /// The top of a symbol's book.
    pub struct Book {
        /// The last record of the log that the answer reflects.
        pub index: u64,
        /// The symbol's id.
        pub symbol: u32,
        /// The symbol's name.
        pub name: Option<String>,
        /// A quantity of 1 is 10^-qty_scale units of the instrument, as it is defined now.
        pub qty_scale: Option<u8>,
        /// Best first.
        pub bids: Vec<Level>,
        /// Best first.
        pub asks: Vec<Level>,
    }

    /// A price level.
    pub struct Level {
        /// A decimal string.
        pub price: String,
        /// The displayed quantity.
        pub qty: u64,
        /// `qty` in the instrument's own units.
        pub qty_decimal: Option<String>,
    }

    /// An order as it stands, or as it ended.
    pub struct Order {
        /// The last record of the log that the answer reflects.
        pub index: u64,
        /// Tag 37.
        pub order_id: u64,
        /// Tag 11; after a replace, the newest.
        pub cl_ord_id: u64,
        /// For a FIX order: the text for which `cl_ord_id` stands, if the request has named it.
        pub fix_cl_ord_id: Option<String>,
        /// The symbol's id.
        pub symbol: u32,
        /// The symbol's name.
        pub name: Option<String>,
        /// buy or sell.
        pub side: String,
        /// new, partially_filled, filled, canceled or expired.
        pub status: String,
        /// A decimal string; null without a limit.
        pub price: Option<String>,
        /// Tag 38.
        pub qty: u64,
        /// Tag 151.
        pub leaves_qty: u64,
        /// Tag 14.
        pub cum_qty: u64,
        /// A quantity of 1 is 10^-qty_scale units of the instrument; null once the order has ended.
        pub qty_scale: Option<u8>,
        /// `qty` in the instrument's own units. The three decimals are null once the order has
        /// ended, because the scale may have changed since.
        pub qty_decimal: Option<String>,
        /// `leaves_qty` in the instrument's own units.
        pub leaves_qty_decimal: Option<String>,
        /// `cum_qty` in the instrument's own units.
        pub cum_qty_decimal: Option<String>,
    }

    /// The sessions. Each session is read atomically, but the list as a whole is not.
    pub struct Sessions {
        /// Ordered by slot.
        pub sessions: Vec<Session>,
    }
}

/// The consistency level of a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Consistency {
    /// The read shows everything that was acknowledged before it, and only committed state.
    Linearizable,
    /// The read shows what this node has executed, and needs no other node.
    Stale,
}
