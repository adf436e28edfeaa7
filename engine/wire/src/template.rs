//! The wire layouts of the messages: one struct for each template, without padding.
//!
//! Inputs -> outputs: none; layouts only.
//! Invariants: alignment 1, no padding, sizes equal to the schema's blockLength; templates grow at
//! their end only.
//! Limits: none.
//! Not here: meaning; `client` and `server` convert these to and from the types of gavel-types.
//! Source: `schema/gavel.xml`, which explains every field.

#[macro_use]
mod macros;
mod ledger;
mod pre_v6_reports;
mod quotes;
mod shared_field_blocks;
pub(crate) mod wide_feed;

pub(crate) use ledger::{WireFunding, WireMoney, WireSettlement, WireTransfer};
pub(crate) use pre_v6_reports::{
    BusinessRejectBlock, CancelRejectBlock, CanceledBlock, NewBlock, RejectedBlock, ReplacedBlock,
};
pub(crate) use quotes::{RejectedEntry, WireProtection, WireQuoteEntry};
pub(crate) use shared_field_blocks::{
    Common, GroupSize, LimitsEntry, MdEntry, OrderBlock, Selection, TermRunEntry, TickRule,
    WireContract, WireCredentials, WirePrimary,
};

use crate::layout::{Field, GroupLayout, TemplateLayout};
use crate::numbers::PARTIAL_DECLINE;
use zerocopy::little_endian::{I32, I64, U16, U32, U64};
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes, KnownLayout, Unaligned};

/// A type that can be read and written in place in a byte slice.
pub(crate) trait Block: FromBytes + IntoBytes + Immutable + KnownLayout + Unaligned {}
impl<T: FromBytes + IntoBytes + Immutable + KnownLayout + Unaligned> Block for T {}

/// A template's root block.
pub(crate) trait Template: Block {
    /// SBE template id.
    const ID: u16;
    /// Length of the block before it grew.
    const FIRST_BYTES: usize;
    /// The first schema version from 2 on in which the block grew.
    const GROWN_IN: u16;
}

/// A template that has grown since the first version that has it.
pub(crate) trait Grown: Template + Copy {
    /// A block whose newer fields hold the defaults for an older sender that lacks them.
    fn absent() -> Self {
        Self::new_zeroed()
    }
}

/// The nested fields of a field's type; none for a primitive type.
trait Parts {
    const FIELDS: &'static [Field] = &[];
}
impl Parts for u8 {}
impl Parts for U16 {}
impl Parts for U32 {}
impl Parts for U64 {}
impl Parts for I32 {}
impl Parts for I64 {}
impl<const N: usize> Parts for [u8; N] {}

templates! {
    1 Negotiate(121) {
        session_id: [u8; 16],
        timestamp: U64,
        client_flow: u8,
        credentials: WireCredentials,
    };
    2 NegotiationResponse(25) {
        session_id: [u8; 16],
        request_timestamp: U64,
        server_flow: u8,
    };
    3 NegotiationReject(25) {
        session_id: [u8; 16],
        request_timestamp: U64,
        code: u8,
    };
    5 Establish(165) {
        session_id: [u8; 16],
        timestamp: U64,
        keepalive_interval: U32,
        next_seq_no: U64,
        cancel_on_disconnect_type: u8,
        cod_timeout_window: U64,
        last_term: U64,
        last_index: U64,
        last_seq_num: U64,
        credentials: WireCredentials,
    };
    6 EstablishmentAck(44) {
        session_id: [u8; 16],
        request_timestamp: U64,
        keepalive_interval: U32,
        next_seq_no: U64,
        next_expected_seq_no: U64,
    } ["TermRuns": TermRunEntry];
    7 EstablishmentReject(49) {
        session_id: [u8; 16],
        request_timestamp: U64,
        code: u8,
        next_seq_no: U64,
        next_expected_seq_no: U64,
        log_index: U64,
    } ["TermRuns": TermRunEntry];
    8 Sequence(8) {
        next_seq_no: U64,
    };
    10 UnsequencedHeartbeat(0) {};
    11 RetransmitRequest(40) {
        session_id: [u8; 16],
        timestamp: U64,
        from_seq_no: U64,
        count: U64,
    };
    12 Retransmission(40) {
        session_id: [u8; 16],
        request_timestamp: U64,
        next_seq_no: U64,
        count: U64,
    };
    13 RetransmitReject(33) {
        session_id: [u8; 16],
        request_timestamp: U64,
        oldest_seq_no: U64,
        code: u8,
    };
    14 Terminate(17) {
        session_id: [u8; 16],
        code: u8,
    };
    15 FinishedSending(24) {
        session_id: [u8; 16],
        last_seq_no: U64,
    };
    16 FinishedReceiving(24) {
        session_id: [u8; 16],
        next_seq_no: U64,
    };
    18 NotApplied(66) {
        common: Common,
        from_seq_no: U64,
        count: U64,
    };
    21 IntakeStatus(2) {
        status: u8,
        reason: u8,
    };
    22 Challenge(32) {
        nonce: [u8; 32],
    };
    23 Redirect(46) {
        session_id: [u8; 16],
        primary: WirePrimary,
    };
    24 NewLeaderEvent(46) {
        session_id: [u8; 16],
        primary: WirePrimary,
    } ["TermRuns": TermRunEntry];
    25 AckRuleRequest(1) {
        ack_rule: u8,
    };
    26 TradeCaptureReportRequest(20) {
        request_id: U64,
        cursor_index: U64,
        cursor_position: U32,
    };
    27 TradeCaptureReport(123) {
        request_id: U64,
        session_id: [u8; 16],
        order_id: U64,
        cl_ord_id: U64,
        exec_id: U64,
        trd_match_id: U64,
        transact_time: U64,
        last_px: I64,
        last_qty: U64,
        security_id: U32,
        account: U32,
        side: u8,
        qty_scale: u8,
        is_aggressor: u8,
        is_busted: u8,
        fee_asset: [u8; 12],
        fee_asset_id: U16,
        fee: WireMoney,
    };
    28 TradeCaptureReportEnd(22) {
        request_id: U64,
        cursor_index: U64,
        cursor_position: U32,
        is_last: u8,
        has_gap: u8,
    };
    100 NewOrderSingle(101, 93 before version 4) {
        cl_ord_id: U64,
        security_id: U32,
        side: u8,
        ord_type: u8,
        time_in_force: u8,
        exec_inst: u8,
        price: I64,
        order_qty: U64,
        stop_px: I64,
        min_qty: U64,
        display_qty: U64,
        expire_time: U64,
        smp_id: U64,
        account: U32,
        smp_instruction: u8,
        transact_time: U64,
        cash_order_qty: U64,
        security_mark: U64,
    };
    101 OrderCancelRequest(29) {
        cl_ord_id: U64,
        orig_cl_ord_id: U64,
        order_id: U64,
        security_id: U32,
        side: u8,
    };
    102 OrderCancelReplaceRequest(63, 55 before version 4) {
        cl_ord_id: U64,
        orig_cl_ord_id: U64,
        order_id: U64,
        price: I64,
        order_qty: U64,
        security_id: U32,
        side: u8,
        time_in_force: u8,
        exec_inst: u8,
        stop_px: I64,
        security_mark: U64,
    };
    103 OrderMassActionRequest(27, 19 before version 4) {
        cl_ord_id: U64,
        mass_action_type: u8,
        mass_action_scope: u8,
        security_id: U32,
        account: U32,
        side: u8,
        security_mark: U64,
    };
    104 OrderStatusRequest(21) {
        cl_ord_id: U64,
        order_id: U64,
        security_id: U32,
        side: u8,
    };
    105 MarketDataRequest(13) {
        md_req_id: U64,
        security_id: U32,
        market_depth: u8,
    };
    106 OrderReduceRequest(45, 37 before version 4) {
        cl_ord_id: U64,
        orig_cl_ord_id: U64,
        order_id: U64,
        reduce_qty: U64,
        security_id: U32,
        side: u8,
        security_mark: U64,
    };
    107 SecurityListRequest(14) {
        security_req_id: U64,
        security_id: U32,
        security_list_request_type: u8,
        subscription_request_type: u8,
    };
    108 Memo(88) {
        memo_data: [u8; 88],
    };
    109 SecurityMassStatusRequest(14) { request: SecurityListRequest };
    110 ExecutionReportNew(121, 113 before version 6) {
        answer: NewBlock,
        receive_time: U64,
    };
    111 ExecutionReportTrade(138) {
        common: Common,
        order: OrderBlock,
        last_px: I64,
        last_qty: U64,
        trd_match_id: U64,
        aggressor_indicator: u8,
    };
    112 ExecutionReportCanceled(130, 122 before version 6) {
        answer: CanceledBlock,
        receive_time: U64,
    };
    113 ExecutionReportReplaced(129, 121 before version 6) {
        answer: ReplacedBlock,
        receive_time: U64,
    };
    114 ExecutionReportRejected(122, 114 before version 6) {
        answer: RejectedBlock,
        receive_time: U64,
    };
    117 OrderCancelReject(85, 77 before version 6) {
        answer: CancelRejectBlock,
        receive_time: U64,
    };
    118 OrderMassActionReport(83) {
        common: Common,
        cl_ord_id: U64,
        mass_action_report_id: U64,
        security_id: U32,
        account: U32,
        total_affected_orders: U32,
        mass_action_type: u8,
        mass_action_scope: u8,
        mass_action_response: u8,
        mass_action_reject_reason: u8,
        side: u8,
    };
    119 BusinessMessageReject(81, 73 before version 6) {
        answer: BusinessRejectBlock,
        receive_time: U64,
    };
    120 MarketDataSnapshotFullRefresh(62) {
        common: Common,
        md_req_id: U64,
        security_id: U32,
    } ["Bids": MdEntry, "Asks": MdEntry];
    121 ExecutionReportStatus(114) {
        common: Common,
        order: OrderBlock,
        ord_rej_reason: u8,
    };
    122 ExecutionReportTriggered(113) {
        common: Common,
        order: OrderBlock,
    };
    123 ExecutionReportRestated(114, 113 before version 2) {
        common: Common,
        order: OrderBlock,
        exec_restatement_reason: u8,
    };
    124 SteeringReport(69) {
        common: Common,
        request_id: U64,
        total_affected_orders: U64,
        ref_msg_type: U16,
        steering_result: u8,
    };
    125 SecurityDefinition(220, 138 before version 4) {
        common: Common,
        security_id: U32,
        symbol: [u8; 32],
        tick_increment: I64,
        start_tick_price_range: I64,
        end_tick_price_range: I64,
        round_lot: U64,
        max_trade_vol: U64,
        market_protection: I64,
        qty_scale: u8,
        smp_instruction: u8,
        security_trading_status: u8,
        security_status: u8,
        contract: WireContract,
        funding: WireFunding,
    } ["TickRules": TickRule];
    126 SecurityListEnd(66) {
        common: Common,
        security_req_id: U64,
        tot_no_related_sym: U64,
    };
    127 ExecutionReportTradeCancel(116) {
        common: Common,
        order_id: U64,
        cl_ord_id: U64,
        exec_id: U64,
        exec_ref_id: U64,
        trd_match_id: U64,
        last_px: I64,
        last_qty: U64,
        security_id: U32,
        account: U32,
        side: u8,
        exec_type: u8,
    };
    128 MemoReport(138) {
        common: Common,
        memo_data: [u8; 88],
    };
    130 SecurityDefinitionRequest(62) {
        security_req_id: U64,
        security_id: U32,
        tick_increment: I64,
        start_tick_price_range: I64,
        end_tick_price_range: I64,
        round_lot: U64,
        max_trade_vol: U64,
        market_protection: I64,
        qty_scale: u8,
        smp_instruction: u8,
    };
    131 SecurityStatusRequest(21) {
        security_status_req_id: U64,
        security_id: U32,
        security_trading_status: u8,
        trading_reference_price: I64,
    };
    132 PriceBandsRequest(37) {
        price_bands_req_id: U64,
        security_id: U32,
        low_limit_price: I64,
        high_limit_price: I64,
        dynamic_band: I64,
        band_action: u8,
    };
    133 PartyRiskLimitsRequest(61) {
        risk_limit_request_id: U64,
        risk_scope: u8,
        risk_target: U32,
        order_qty_max: U64,
        notional_max: U64,
        position_max: U64,
        price_collar: I64,
        open_orders_max: U32,
        order_rate: U32,
        order_burst: U32,
        duplicate_window: U32,
    };
    134 PartyActionRequest(14) {
        party_action_request_id: U64,
        kill_scope: u8,
        party_action_type: u8,
        kill_target: U32,
    };
    140 OpenOrdersRequest(50) {
        selection: Selection,
        cursor: U64,
    };
    141 FirmCancelRequest(42) {
        selection: Selection,
    };
    142 OpenOrder(151) {
        common: Common,
        session_id: [u8; 16],
        order_id: U64,
        cl_ord_id: U64,
        price: I64,
        order_qty: U64,
        leaves_qty: U64,
        stop_px: I64,
        display_qty: U64,
        expire_time: U64,
        smp_id: U64,
        security_id: U32,
        account: U32,
        side: u8,
        time_in_force: u8,
        exec_inst: u8,
        smp_instruction: u8,
        qty_scale: u8,
    };
    143 OpenOrdersEnd(74) {
        common: Common,
        request_id: U64,
        tot_num_reports: U64,
        cursor: U64,
    };
    150 TransferRequest(90) { transfer: WireTransfer };
    151 BalanceRequest(21) {
        request_id: U64,
        cursor: U64,
        account: U32,
        subscription_request_type: u8,
    };
    152 TransferReport(142) { common: Common, transfer: WireTransfer, result: u8, is_repeat: u8 };
    153 BalanceReport(110) {
        common: Common,
        request_id: U64,
        account: U32,
        asset: [u8; 12],
        asset_id: U16,
        available: WireMoney,
        held: WireMoney,
    };
    154 BalancesEnd(74) { common: Common, request_id: U64, tot_num_reports: U64, cursor: U64 };
    155 ExecutionReportFundedTrade(221) {
        trade: ExecutionReportTrade,
        account: U32,
        settlement: WireSettlement,
    };
    156 ExecutionReportFundedTradeCancel(195) {
        bust: ExecutionReportTradeCancel,
        settlement: WireSettlement,
    };
    160 InstrumentStatus(104) {
        common: Common,
        low_limit_price: I64,
        high_limit_price: I64,
        low_range_price: I64,
        high_range_price: I64,
        trading_reference_price: I64,
        last_px: I64,
        security_id: U32,
        security_trading_status: u8,
        auction_cause: u8,
    };
    161 LimitsRequest(16) {
        request_id: U64,
        security_id: U32,
        account: U32,
    };
    162 LimitsReport(78) {
        common: Common,
        request_id: U64,
        security_id: U32,
        account: U32,
        maker_fee: I32,
        taker_fee: I32,
        auction_fee: I32,
    } ["Limits": LimitsEntry];
    163 MassQuote(13) {
        quote_id: U64,
        account: U32,
        quote_options: u8,
    } ["QuoteEntries": WireQuoteEntry];
    164 MassQuoteAck(75) {
        common: Common,
        quote_id: U64,
        receive_time: U64,
        account: U32,
        trip_number: U32,
        tot_no_quote_entries: u8,
    } ["RejectedEntries": RejectedEntry];
    165 QuoteCancel(26) {
        cl_ord_id: U64,
        mass_action_scope: u8,
        security_id: U32,
        account: U32,
        side: u8,
        security_mark: U64,
    };
    166 ProtectionRequest(41) {
        request_id: U64,
        account: U32,
        protection_action: u8,
        trip_number: U32,
        limits: WireProtection,
    };
    167 ProtectionReport(120) {
        common: Common,
        request_id: U64,
        account: U32,
        trip_number: U32,
        total_affected_orders: U32,
        steering_result: u8,
        trip_cause: u8,
        limits: WireProtection,
        venue_volume_max: U64,
        venue_net_max: U64,
        venue_fills_max: U32,
        venue_window: U32,
    };
    168 KillSwitchRequest(9) {
        request_id: U64,
        is_on: u8,
    };
}

impl Grown for NewOrderSingle {}
impl Grown for OrderMassActionRequest {}
impl Grown for OrderReduceRequest {}
impl Grown for SecurityDefinition {}
impl Grown for OrderCancelReplaceRequest {}

impl Grown for ExecutionReportRestated {
    /// Before version 2, self-trade prevention was the only reason to restate an order.
    fn absent() -> Self {
        Self { exec_restatement_reason: PARTIAL_DECLINE, ..Self::new_zeroed() }
    }
}

/// First template id that is an application message.
pub(crate) const APPLICATION_FIRST: u16 = 100;
