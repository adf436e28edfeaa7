//! The events of the feed's subscriber, as a C program reads them.

use crate::decimal::{gavel_price, gavel_qty};
use crate::pointers::Text;
use gavel_client::feed::{Body, Books, FeedEvent, Message, Trade};
use std::ffi::c_char;

/// A message that this interface does not describe. Skip it, and any unknown kind.
pub const GAVEL_FEED_OTHER: u32 = 0;
/// The books are emptied. A snapshot follows, or the session from its first message. The text is
/// the session's name.
pub const GAVEL_FEED_JOINED: u32 = 1;
/// The snapshot is complete.
pub const GAVEL_FEED_SNAPSHOT_END: u32 = 2;
/// The session has ended, and the subscriber goes on to the next.
pub const GAVEL_FEED_ENDED: u32 = 3;
/// The line that the text names is silent, while another one works.
pub const GAVEL_FEED_LINE_SILENT: u32 = 4;
/// The line that the text names works again.
pub const GAVEL_FEED_LINE_HEARD: u32 = 5;
/// The code is a GAVEL_SYSTEM_EVENT_ one.
pub const GAVEL_FEED_SYSTEM: u32 = 6;
/// Defines an instrument: the text is its name, qty its lot, and price its tick.
pub const GAVEL_FEED_INSTRUMENT: u32 = 7;
/// The code is a GAVEL_TRADING_STATE_ one.
pub const GAVEL_FEED_STATE: u32 = 8;
/// An order rests: order_ref, side, price and qty.
pub const GAVEL_FEED_ADDED: u32 = 9;
/// A displayed order has traded: order_ref, its side, price, qty and trd_match_id.
pub const GAVEL_FEED_EXECUTED: u32 = 10;
/// A displayed order has traded in an auction: order_ref, price, qty and trd_match_id.
pub const GAVEL_FEED_CROSSED: u32 = 11;
/// The order order_ref displays qty less.
pub const GAVEL_FEED_REDUCED: u32 = 12;
/// The order order_ref has left the book.
pub const GAVEL_FEED_DELETED: u32 = 13;
/// The order order_ref rests again as new_order_ref, with price and qty.
pub const GAVEL_FEED_REPLACED: u32 = 14;
/// A hidden order has traded: price, qty and trd_match_id.
pub const GAVEL_FEED_HIDDEN: u32 = 15;
/// An auction's price, whole qty and trd_match_id. The code is a GAVEL_CROSS_ one.
pub const GAVEL_FEED_CROSS: u32 = 16;
/// Takes back the trade or the cross trd_match_id.
pub const GAVEL_FEED_BROKEN: u32 = 17;
/// The price, qty and surplus that an auction would have now. The side is a GAVEL_IMBALANCE_
/// code, and the code a GAVEL_CROSS_ one.
pub const GAVEL_FEED_IMBALANCE: u32 = 18;

/// A level of a book after a message. A qty of 0 means that the level is gone.
#[derive(Clone, Copy, Debug, Default)]
#[repr(C)]
pub struct gavel_level_change {
    pub price: gavel_price,
    pub qty: gavel_qty,
    pub side: u8,
}

/// A message of the feed, or news of the subscriber. Fields that its kind does not use are 0.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_feed_event {
    /// A GAVEL_FEED_ code.
    pub kind: u32,
    /// The stock locate in ITCH, and the SecurityID on the wide channel.
    pub instrument: u32,
    /// The message's sequence number; 0 in a snapshot.
    pub number: u64,
    /// In ITCH since the session's midnight, and on the wide channel since 1970 (UTC).
    pub time_ns: u64,
    pub order_ref: u64,
    pub new_order_ref: u64,
    pub trd_match_id: u64,
    pub price: gavel_price,
    pub qty: gavel_qty,
    pub surplus: gavel_qty,
    /// The levels that the message has changed, of which change_count are set.
    pub changes: [gavel_level_change; 2],
    pub change_count: u8,
    pub side: u8,
    pub code: u8,
    /// The decimals of the instrument's quantities.
    pub qty_scale: u8,
    /// Price and qty are those of a trade that counts in the instrument's volume.
    pub is_trade: bool,
    pub text: [c_char; 33],
}

impl Default for gavel_feed_event {
    fn default() -> Self {
        // SAFETY: the struct has only integers and a bool, for which zeros are valid.
        unsafe { std::mem::zeroed() }
    }
}

impl gavel_feed_event {
    /// The event, for books that include its effect and no later one.
    pub(crate) fn of(event: &FeedEvent<'_>, books: &Books) -> Self {
        let news = |kind, text| Self { kind, text, ..Self::default() };
        match *event {
            FeedEvent::Message { number, message, trade, .. } => {
                Self { number: number.unwrap_or(0), ..Self::of_message(&message, trade, books) }
            }
            FeedEvent::Product { number, message, .. } => Self {
                number: number.unwrap_or(0),
                instrument: message.instrument,
                time_ns: message.time_ns,
                ..Self::default()
            },
            FeedEvent::Joined { session, .. } => {
                news(GAVEL_FEED_JOINED, Text::array(session.escape_ascii()))
            }
            FeedEvent::Ended => news(GAVEL_FEED_ENDED, [0; _]),
            FeedEvent::LineSilent { line } => news(GAVEL_FEED_LINE_SILENT, Text::array(line)),
            FeedEvent::LineHeard { line } => news(GAVEL_FEED_LINE_HEARD, Text::array(line)),
            _ => Self::default(),
        }
    }

    fn of_message(message: &Message, trade: Option<Trade>, books: &Books) -> Self {
        let mut event = Self::of_body(message.body);
        event.instrument = message.instrument;
        event.time_ns = message.time_ns;
        if let Some(trade) = trade {
            event.is_trade = true;
            event.price = trade.price.0;
            event.side = trade.aggressor.map_or(0, |side| side.opposite().code());
        }
        if let Some(book) = books.instrument(message.instrument) {
            event.qty_scale = book.qty_scale;
            for (change, (side, price)) in event.changes.iter_mut().zip(books.touched()) {
                let qty = book.level(side, price).map_or(0, |level| level.qty.0);
                *change = gavel_level_change { price: price.0, qty, side: side.code() };
                event.change_count += 1;
            }
        }
        event
    }

    fn of_body(body: Body) -> Self {
        let of = |kind| Self { kind, ..Self::default() };
        match body {
            Body::System(code) => Self { code: code.code(), ..of(GAVEL_FEED_SYSTEM) },
            Body::Instrument { name, lot, tick, .. } => Self {
                text: Text::array(name.as_str()),
                qty: lot.0,
                price: tick.0,
                ..of(GAVEL_FEED_INSTRUMENT)
            },
            Body::State(state) => Self { code: state.code(), ..of(GAVEL_FEED_STATE) },
            Body::Added { order, side, qty, price } => Self {
                order_ref: order.0,
                side: side.code(),
                qty: qty.0,
                price: price.0,
                ..of(GAVEL_FEED_ADDED)
            },
            Body::Executed { order, qty, trade } => Self {
                order_ref: order.0,
                qty: qty.0,
                trd_match_id: trade.0,
                ..of(GAVEL_FEED_EXECUTED)
            },
            Body::Crossed { order, qty, trade, price } => Self {
                order_ref: order.0,
                qty: qty.0,
                trd_match_id: trade.0,
                price: price.0,
                ..of(GAVEL_FEED_CROSSED)
            },
            Body::Reduced { order, qty } => {
                Self { order_ref: order.0, qty: qty.0, ..of(GAVEL_FEED_REDUCED) }
            }
            Body::Deleted { order } => Self { order_ref: order.0, ..of(GAVEL_FEED_DELETED) },
            Body::Replaced { order, new, qty, price } => Self {
                order_ref: order.0,
                new_order_ref: new.0,
                qty: qty.0,
                price: price.0,
                ..of(GAVEL_FEED_REPLACED)
            },
            Body::Hidden { qty, price, trade } => {
                Self { qty: qty.0, price: price.0, trd_match_id: trade.0, ..of(GAVEL_FEED_HIDDEN) }
            }
            Body::Cross { qty, price, trade, cross } => Self {
                qty: qty.0,
                price: price.0,
                trd_match_id: trade.0,
                code: cross.code(),
                ..of(GAVEL_FEED_CROSS)
            },
            Body::Broken { trade } => Self { trd_match_id: trade.0, ..of(GAVEL_FEED_BROKEN) },
            Body::Imbalance { paired, surplus, side, price, cross } => Self {
                qty: paired.0,
                surplus: surplus.0,
                side: side.code(),
                price: price.0,
                code: cross.code(),
                ..of(GAVEL_FEED_IMBALANCE)
            },
            Body::SnapshotEnd { .. } => of(GAVEL_FEED_SNAPSHOT_END),
        }
    }
}
