//! The wire layouts of the messages of the feed's wide channel.

use super::{Parts, Template, TickRule, WireContract};
use crate::layout::{Field, TemplateLayout};
use zerocopy::little_endian::{I64, U32, U64};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, Unaligned};

block! {
    /// The first fields of every message.
    Lead(12) {
        transact_time: U64,
        security_id: U32,
    }
}

templates! {
    /// A system event, such as the start or end of market hours; ITCH S.
    200 FeedSystemEvent(13) {
        lead: Lead,
        system_event_code: u8,
    };
    /// Names an instrument; ITCH R.
    201 FeedInstrument(61) {
        lead: Lead,
        tick_increment: I64,
        round_lot: U64,
        qty_scale: u8,
        symbol: [u8; 32],
    };
    /// The state of an instrument; ITCH H.
    202 FeedTradingAction(13) {
        lead: Lead,
        trading_state: u8,
    };
    /// An order rests; ITCH A.
    203 FeedOrderAdded(37) {
        lead: Lead,
        order_ref: U64,
        side: u8,
        md_entry_size: U64,
        md_entry_px: I64,
    };
    /// An order traded at its price; ITCH E.
    204 FeedOrderExecuted(36) {
        lead: Lead,
        order_ref: U64,
        last_qty: U64,
        trd_match_id: U64,
    };
    /// An order traded in an auction; ITCH C.
    205 FeedOrderCrossed(44) {
        lead: Lead,
        order_ref: U64,
        last_qty: U64,
        trd_match_id: U64,
        last_px: I64,
    };
    /// An order's displayed quantity was reduced; ITCH X.
    206 FeedOrderReduced(28) {
        lead: Lead,
        order_ref: U64,
        reduced_qty: U64,
    };
    /// An order left the book; ITCH D.
    207 FeedOrderDeleted(20) {
        lead: Lead,
        order_ref: U64,
    };
    /// An order was replaced, and rests at the end of a queue under a new reference; ITCH U.
    208 FeedOrderReplaced(44) {
        lead: Lead,
        order_ref: U64,
        new_order_ref: U64,
        md_entry_size: U64,
        md_entry_px: I64,
    };
    /// A hidden order traded; ITCH P.
    209 FeedHiddenTrade(36) {
        lead: Lead,
        last_qty: U64,
        last_px: I64,
        trd_match_id: U64,
    };
    /// The result of an auction; ITCH Q.
    210 FeedCross(37) {
        lead: Lead,
        last_qty: U64,
        last_px: I64,
        trd_match_id: U64,
        cross_type: u8,
    };
    /// A trade was busted; ITCH B.
    211 FeedTradeBroken(20) {
        lead: Lead,
        trd_match_id: U64,
    };
    /// The result that an auction would have if it ended now; ITCH I.
    212 FeedImbalance(38) {
        lead: Lead,
        paired_qty: U64,
        imbalance_qty: U64,
        imbalance_side: u8,
        indicative_px: I64,
        cross_type: u8,
    };
    /// Ends a snapshot, and gives the number of the first live message after it; GLIMPSE G.
    213 FeedSnapshotEnd(20) {
        lead: Lead,
        next_seq_no: U64,
    };
    /// An instrument's contract, and how many rows of a tick table follow.
    214 FeedContract(53) {
        lead: Lead,
        contract: WireContract,
        no_tick_rules: u8,
    };
    /// The next row of an instrument's tick table.
    215 FeedTickRule(28) {
        lead: Lead,
        rule: TickRule,
    };
}
