//! The codec of the feed's wide channel, which carries the instruments that do not fit ITCH.
//! A message is SBE's message header and a root block, without a SOFH frame.
//!
//! Source: templates 200 to 215 of `schema/gavel.xml`.

use super::{Body, Buffer, Message, OrderRef, ProductBody, ProductMessage};
use crate::frame::{PRODUCTS_VERSION, SCHEMA_ID};
use crate::template::Template;
use crate::template::wide_feed::{
    FeedContract, FeedCross, FeedHiddenTrade, FeedImbalance, FeedInstrument, FeedOrderAdded,
    FeedOrderCrossed, FeedOrderDeleted, FeedOrderExecuted, FeedOrderReduced, FeedOrderReplaced,
    FeedSnapshotEnd, FeedSystemEvent, FeedTickRule, FeedTradeBroken, FeedTradingAction, Lead,
};
use gavel_types::{
    CrossType, ImbalanceSide, Name, Price, Qty, Side, SystemEventCode, TradingState, TrdMatchId,
};
use zerocopy::little_endian::{I64, U16, U64};
use zerocopy::{FromBytes, IntoBytes};

/// SBE's message header: block length, template, schema, version.
type Header = [U16; 4];

/// The length of the longest message, FeedInstrument.
pub const MESSAGE_BYTES_MAX: usize = size_of::<Header>() + size_of::<FeedInstrument>();

const _: () = assert!(MESSAGE_BYTES_MAX <= size_of::<Buffer>());

/// Converts a field of a [`Body`] to and from its wire type `W`.
trait Value<W>: Sized {
    fn write(self) -> W;
    fn read(from: W) -> Option<Self>;
}

macro_rules! values {
    ($($($ty:ty),+ as $wire:ty: $write:expr, $read:expr;)+) => {$($(
        impl Value<$wire> for $ty {
            fn write(self) -> $wire {
                let write: fn(Self) -> $wire = $write;
                write(self)
            }

            fn read(from: $wire) -> Option<Self> {
                let read: fn($wire) -> Option<Self> = $read;
                read(from)
            }
        }
    )+)+};
}

values! {
    OrderRef, Qty, TrdMatchId as U64: |it| it.0.into(), |it| Some(Self(it.get()));
    Price as I64: |it| it.0.into(), |it| Some(Self(it.get()));
    Side, SystemEventCode, TradingState, CrossType, ImbalanceSide as u8: Self::code, Self::from_code;
    Name<32> as [u8; 32]: |it| it.0, |it| Some(Self(it));
    u64 as U64: U64::new, |it| Some(it.get());
    u8 as u8: |it| it, Some;
}

/// Makes the encoder and the decoder from one table: a [`Body`], its template, and its fields.
macro_rules! codec {
    ($($variant:ident $values:tt $template:ident { $($field:ident: $value:ident),+ };)+) => {
        /// Encodes a message, and returns its length.
        pub fn encode(message: &Message, out: &mut Buffer) -> usize {
            let transact_time = message.time_ns.into();
            let security_id = message.instrument.into();
            let lead = Lead { transact_time, security_id };
            match message.body {
                $(Body::$variant $values => {
                    put(VERSION, &$template { lead, $($field: $value.write()),+ }, out)
                })+
            }
        }

        fn body(template: u16, block: &[u8]) -> Option<Body> {
            match template {
                $($template::ID => {
                    let (block, _) = $template::ref_from_prefix(block).ok()?;
                    $(let $value = Value::read(block.$field)?;)+
                    Some(Body::$variant $values)
                })+
                _ => None,
            }
        }
    };
}

codec! {
    System(code) FeedSystemEvent { system_event_code: code };
    Instrument { name, lot, tick, qty_scale } FeedInstrument {
        tick_increment: tick, round_lot: lot, qty_scale: qty_scale, symbol: name
    };
    State(state) FeedTradingAction { trading_state: state };
    Added { order, side, qty, price } FeedOrderAdded {
        order_ref: order, side: side, md_entry_size: qty, md_entry_px: price
    };
    Executed { order, qty, trade } FeedOrderExecuted {
        order_ref: order, last_qty: qty, trd_match_id: trade
    };
    Crossed { order, qty, trade, price } FeedOrderCrossed {
        order_ref: order, last_qty: qty, trd_match_id: trade, last_px: price
    };
    Reduced { order, qty } FeedOrderReduced { order_ref: order, reduced_qty: qty };
    Deleted { order } FeedOrderDeleted { order_ref: order };
    Replaced { order, new, qty, price } FeedOrderReplaced {
        order_ref: order, new_order_ref: new, md_entry_size: qty, md_entry_px: price
    };
    Hidden { qty, price, trade } FeedHiddenTrade {
        last_qty: qty, last_px: price, trd_match_id: trade
    };
    Cross { qty, price, trade, cross } FeedCross {
        last_qty: qty, last_px: price, trd_match_id: trade, cross_type: cross
    };
    Broken { trade } FeedTradeBroken { trd_match_id: trade };
    Imbalance { paired, surplus, side, price, cross } FeedImbalance {
        paired_qty: paired, imbalance_qty: surplus, imbalance_side: side, indicative_px: price,
        cross_type: cross
    };
    SnapshotEnd { next } FeedSnapshotEnd { next_seq_no: next };
}

/// The version of the schema in the header of a [`Message`].
const VERSION: u16 = 3;

fn put<T: Template>(version: u16, block: &T, out: &mut Buffer) -> usize {
    let header: Header = [size_of::<T>() as u16, T::ID, SCHEMA_ID, version].map(U16::new);
    let (head, rest) = out.split_at_mut(size_of::<Header>());
    head.copy_from_slice(header.as_bytes());
    rest[..size_of::<T>()].copy_from_slice(block.as_bytes());
    size_of::<Header>() + size_of::<T>()
}

/// Decodes a message; `None` if this build has no such message. Fields that a newer version has
/// appended are skipped.
#[must_use]
pub fn decode(bytes: &[u8]) -> Option<Message> {
    let (template, lead, block) = split(bytes)?;
    let time_ns = lead.transact_time.get();
    let instrument = lead.security_id.get();
    Some(Message { time_ns, instrument, body: body(template, block)? })
}

fn split(bytes: &[u8]) -> Option<(u16, &Lead, &[u8])> {
    let ([block_bytes, template, schema, _], rest) = Header::read_from_prefix(bytes).ok()?;
    let block = rest.get(..block_bytes.get().into()).filter(|_| schema.get() == SCHEMA_ID)?;
    let (lead, _) = Lead::ref_from_prefix(block).ok()?;
    Some((template.get(), lead, block))
}

/// Encodes a message about a product, and returns its length.
pub fn encode_product(message: &ProductMessage, out: &mut Buffer) -> usize {
    let transact_time = message.time_ns.into();
    let security_id = message.instrument.into();
    let lead = Lead { transact_time, security_id };
    match message.body {
        ProductBody::Contract { contract, tick_rows } => {
            let block = FeedContract { lead, contract: contract.into(), no_tick_rules: tick_rows };
            put(PRODUCTS_VERSION, &block, out)
        }
        ProductBody::Tick(row) => {
            put(PRODUCTS_VERSION, &FeedTickRule { lead, rule: row.into() }, out)
        }
    }
}

pub(super) fn decode_product(bytes: &[u8]) -> Option<ProductMessage> {
    let (template, lead, block) = split(bytes)?;
    let body = match template {
        FeedContract::ID => {
            let (it, _) = FeedContract::ref_from_prefix(block).ok()?;
            ProductBody::Contract { contract: it.contract.into(), tick_rows: it.no_tick_rules }
        }
        FeedTickRule::ID => {
            ProductBody::Tick(FeedTickRule::ref_from_prefix(block).ok()?.0.rule.into())
        }
        _ => return None,
    };
    let time_ns = lead.transact_time.get();
    let instrument = lead.security_id.get();
    Some(ProductMessage { time_ns, instrument, body })
}
