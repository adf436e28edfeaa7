//! The public feed's formats: its messages as ITCH 5.0 or as SBE, in MoldUDP64 or SoupBinTCP.
//! The *wide* channel uses SBE, and carries the instruments that do not fit ITCH's fields.
//!
//! Inputs -> outputs: a [`Message`] <-> its bytes on either channel.
//! Invariants: no bytes panic a decoder; no value is rounded.
//! Not here: which messages a record causes (gavel-session), books (gavel-client).

pub mod itch;
pub mod mold;
pub mod soup;
pub mod wide;

use gavel_types::{
    Contract, CrossType, FEED_MESSAGE_BYTES_MAX, FeedChannel, ImbalanceSide, Name, Price, Product,
    Qty, Side, SystemEventCode, TickRow, TradingState, TrdMatchId,
};

/// A match number from here on is that of a cross with trades, and no TrdMatchID.
pub const CROSS_NUMBERS: u64 = 1 << 62;
/// A corrected cross's match number is this plus the TrdMatchID of the busted trade.
pub const CORRECTED_NUMBERS: u64 = CROSS_NUMBERS + CROSS_NUMBERS / 2;

/// A buffer for the longest message.
pub type Buffer = [u8; FEED_MESSAGE_BYTES_MAX];

/// The public id of a displayed order: the sequence number of the message that added it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OrderRef(pub u64);

/// A message of either channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Message {
    /// Nanoseconds: in ITCH since the session's midnight, on the wide channel since 1970 (UTC).
    pub time_ns: u64,
    /// In ITCH the stock locate, on the wide channel the SecurityID; 0 for none.
    pub instrument: u32,
    pub body: Body,
}

/// What a message says. The letters are ITCH's message types.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Body {
    /// S: a system event, such as the start or end of market hours.
    System(SystemEventCode),
    /// R: defines an instrument. ITCH has no field for `tick`, so there it is decoded as 0.0001.
    Instrument { name: Name<32>, lot: Qty, tick: Price, qty_scale: u8 },
    /// H: an instrument's state.
    State(TradingState),
    /// A: an order rests, at the end of its queue.
    Added { order: OrderRef, side: Side, qty: Qty, price: Price },
    /// E: a displayed order traded at its own price. It is gone when nothing is left of it.
    Executed { order: OrderRef, qty: Qty, trade: TrdMatchId },
    /// C: a displayed order traded in an auction. Count its volume only from [`Body::Cross`].
    Crossed { order: OrderRef, qty: Qty, trade: TrdMatchId, price: Price },
    /// X: an order's displayed quantity falls by `qty`. It keeps its place in the queue.
    Reduced { order: OrderRef, qty: Qty },
    /// D: an order left the book.
    Deleted { order: OrderRef },
    /// U: an order left its queue, and rests again as `new`.
    Replaced { order: OrderRef, new: OrderRef, qty: Qty, price: Price },
    /// P: an order that is not displayed traded.
    Hidden { qty: Qty, price: Price, trade: TrdMatchId },
    /// Q: an auction's whole volume and its price. The volume is 0 if nothing traded.
    Cross { qty: Qty, price: Price, trade: TrdMatchId, cross: CrossType },
    /// B: takes back the trade or the cross with this match number.
    Broken { trade: TrdMatchId },
    /// I: the price, matched quantity and surplus that an auction would have if it ended now.
    Imbalance { paired: Qty, surplus: Qty, side: ImbalanceSide, price: Price, cross: CrossType },
    /// G: ends a snapshot. `next` is the sequence number of the first live message after it.
    SnapshotEnd { next: u64 },
}

/// A message of the wide channel about an instrument's contract or tick table. It is no [`Body`],
/// because released programs match that exhaustively.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProductMessage {
    /// Nanoseconds since 1970 (UTC).
    pub time_ns: u64,
    /// The SecurityID.
    pub instrument: u32,
    pub body: ProductBody,
}

/// What follows a [`Body::Instrument`], which voids the contract and the table told before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProductBody {
    /// The contract, and the number of rows that follow.
    Contract {
        contract: Contract,
        tick_rows: u8,
    },
    Tick(TickRow),
}

impl ProductBody {
    /// The messages that tell a product; none if nothing is set in it.
    pub fn all(product: &Product) -> impl Iterator<Item = Self> {
        let contract = product.contract;
        let rows = product.ticks.rows();
        let is_set = contract != Contract::default() || !rows.is_empty();
        let first = is_set.then_some(Self::Contract { contract, tick_rows: rows.len() as u8 });
        first.into_iter().chain(rows.iter().copied().map(Self::Tick))
    }
}

/// Decodes a message about a product; `None` for any other.
#[must_use]
pub fn decode_product(channel: FeedChannel, bytes: &[u8]) -> Option<ProductMessage> {
    wide::decode_product(bytes).filter(|_| channel == FeedChannel::Wide)
}

/// Decodes a message of a channel; `None` if it is unknown, or one for [`decode_product`].
#[must_use]
pub fn decode(channel: FeedChannel, bytes: &[u8]) -> Option<Message> {
    match channel {
        FeedChannel::Itch => itch::decode(bytes),
        FeedChannel::Wide => wide::decode(bytes),
    }
}

/// Parses an ASCII number that may be padded with spaces on either side. A blank field gives 0.
fn ascii_number(text: &[u8]) -> Option<u64> {
    text.trim_ascii().iter().try_fold(0_u64, |number, byte| {
        number.checked_mul(10)?.checked_add(char::from(*byte).to_digit(10)?.into())
    })
}

/// A number in 20 ASCII characters, padded on the left.
fn number_in_ascii(mut number: u64, padding: u8) -> [u8; 20] {
    let mut text = [padding; 20];
    for digit in text.iter_mut().rev() {
        *digit = b'0' + (number % 10) as u8;
        number /= 10;
        if number == 0 {
            break;
        }
    }
    text
}
