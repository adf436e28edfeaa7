//! The blocks that several templates share, and the entries of their groups.

use super::Parts;
use crate::layout::Field;
use gavel_types::{Contract, Name, Nanos, Price, Qty, TickRow};
use zerocopy::little_endian::{I64, U16, U32, U64};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, Unaligned};

block! {
    /// A client's proof of identity. All zero if none is offered.
    WireCredentials(96) {
        public_key: [u8; 32],
        signature: [u8; 64],
    }
}
block! {
    /// A cluster's leader. An IPv4 address is written in its IPv4-mapped IPv6 form.
    WirePrimary(30) {
        primary_address: [u8; 16],
        primary_port: U16,
        primary_term: U64,
        generation: U32,
    }
}
block! {
    /// Size of a repeating group, in front of its entries.
    GroupSize(4) {
        block_length: U16,
        num_in_group: U16,
    }
}
block! {
    /// Entry of TermRuns in the answers to Establish and in NewLeaderEvent.
    TermRunEntry(16) {
        run_term: U64,
        first_index: U64,
    }
}
block! {
    /// Entry of a market data group.
    MdEntry(16) {
        md_entry_px: I64,
        md_entry_size: U64,
    }
}
block! {
    /// The common prefix of every sequenced server message. The fields from `sender_term` on are
    /// the envelope, stamped when the message is sent (SAFETY 8).
    Common(50) {
        msg_seq_num: U64,
        log_index: U64,
        log_term: U64,
        transact_time: U64,
        sender_term: U64,
        commit_index: U64,
        ack_rule: u8,
        poss_resend: u8,
    }
}
block! {
    /// The order fields that every execution report has.
    OrderBlock(63) {
        order_id: U64,
        cl_ord_id: U64,
        exec_id: U64,
        price: I64,
        order_qty: U64,
        leaves_qty: U64,
        cum_qty: U64,
        security_id: U32,
        side: u8,
        ord_status: u8,
        exec_type: u8,
    }
}
block! {
    /// The fields by which a request selects among a firm's orders.
    Selection(42) {
        request_id: U64,
        order_id: U64,
        orig_cl_ord_id: U64,
        mass_action_scope: u8,
        security_id: U32,
        account: U32,
        side: u8,
        security_mark: U64,
    }
}
block! {
    /// An instrument's contract. A field that is not set is 0.
    WireContract(40) {
        expire_time: U64,
        contract_multiplier: U64,
        min_trade_vol: U64,
        min_trade_value: U64,
        currency: [u8; 8],
    }
}
block! {
    /// A row of a tick table.
    TickRule(16) {
        start_tick_price_range: I64,
        tick_increment: I64,
    }
}

block! {
    /// Entry of Limits: those of a session, an account or a firm.
    LimitsEntry(50) {
        order_qty_max: U64,
        notional_max: U64,
        position_max: U64,
        price_collar: I64,
        open_orders_max: U32,
        order_rate: U32,
        order_burst: U32,
        duplicate_window: U32,
        holder: u8,
        is_blocked: u8,
    }
}

impl From<Contract> for WireContract {
    fn from(it: Contract) -> Self {
        Self {
            expire_time: it.expires.0.into(),
            contract_multiplier: it.multiplier.into(),
            min_trade_vol: it.qty_min.0.into(),
            min_trade_value: it.value_min.into(),
            currency: it.currency.0,
        }
    }
}

impl From<WireContract> for Contract {
    fn from(it: WireContract) -> Self {
        Self {
            funding: <_>::default(),
            expires: Nanos(it.expire_time.get()),
            multiplier: it.contract_multiplier.get(),
            qty_min: Qty(it.min_trade_vol.get()),
            value_min: it.min_trade_value.get(),
            currency: Name(it.currency),
        }
    }
}

impl From<TickRow> for TickRule {
    fn from(it: TickRow) -> Self {
        Self { start_tick_price_range: it.from.0.into(), tick_increment: it.tick.0.into() }
    }
}

impl From<TickRule> for TickRow {
    fn from(it: TickRule) -> Self {
        Self { from: Price(it.start_tick_price_range.get()), tick: Price(it.tick_increment.get()) }
    }
}
