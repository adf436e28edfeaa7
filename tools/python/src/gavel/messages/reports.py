"""The numbered messages that a node sends.

generate.py writes this file from the schema. Do not edit it.
"""

from dataclasses import dataclass

from gavel.codec import (
    NO_FEE,
    U8,
    U16,
    U32,
    U64,
    Amount,
    Block,
    Bytes88,
    FeeRate,
    Flag,
    Message,
    Millionths,
    Money,
    OptionalAmount,
    OptionalPrice,
    OptionalText8,
    OptionalU64,
    Price,
    Text12,
    Text32,
    Text36,
    Uuid,
    YesNo,
)
from gavel.messages.codes import (
    AckRule,
    AuctionCause,
    BusinessRejectReason,
    CxlRejReason,
    CxlRejResponseTo,
    ExecRestatementReason,
    ExecType,
    Holder,
    MassActionRejectReason,
    MassActionResponse,
    MassActionScope,
    MassActionType,
    OrdRejReason,
    OrdStatus,
    QuoteRejectReason,
    SecurityStatus,
    Side,
    SideOrBoth,
    SMPInstruction,
    StatusRejReason,
    SteeringResult,
    TimeInForce,
    TradingPhase,
    TransferKind,
    TransferResult,
    TripCause,
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Report(Message):
    """What every report begins with."""

    msg_seq_num: U64  # number in the session's server flow
    log_index: U64  # record that it answers
    log_term: U64  # term of that record
    transact_time: U64  # time of that record
    sender_term: U64  # envelope: term in which the sender leads
    commit_index: U64  # envelope: the sender's commit index
    ack_rule: AckRule  # envelope: rule under which it was released
    poss_resend: Flag  # envelope: it was sent before


@dataclass(frozen=True, slots=True, kw_only=True)
class NotApplied(Report):
    """Skipped client sequence numbers, which cannot be used again."""

    TEMPLATE = 18
    from_seq_no: U64  # first number
    count: U64  # how many numbers


@dataclass(frozen=True, slots=True, kw_only=True)
class ExecutionReportNew(Report):
    TEMPLATE = 110
    OLDER_BYTES = 113
    order_id: U64  # the engine's name for the order
    cl_ord_id: U64
    exec_id: U64
    price: OptionalPrice = None  # null in a Market or Stop order
    order_qty: U64
    leaves_qty: U64
    cum_qty: U64
    security_id: U32
    side: Side
    ord_status: OrdStatus
    exec_type: ExecType
    receive_time: OptionalU64 = None  # when the node received the request


@dataclass(frozen=True, slots=True, kw_only=True)
class ExecutionReportTrade(Report):
    TEMPLATE = 111
    order_id: U64  # the engine's name for the order
    cl_ord_id: U64
    exec_id: U64
    price: OptionalPrice = None  # null in a Market or Stop order
    order_qty: U64
    leaves_qty: U64
    cum_qty: U64
    security_id: U32
    side: Side
    ord_status: OrdStatus
    exec_type: ExecType
    last_px: Price
    last_qty: U64
    trd_match_id: U64  # one match; both sides' reports carry it
    aggressor_indicator: YesNo


@dataclass(frozen=True, slots=True, kw_only=True)
class ExecutionReportCanceled(Report):
    TEMPLATE = 112
    OLDER_BYTES = 122
    order_id: U64  # the engine's name for the order
    cl_ord_id: U64  # the request's, or the order's own if the cancel is unsolicited
    exec_id: U64
    price: OptionalPrice = None  # null in a Market or Stop order
    order_qty: U64
    leaves_qty: U64
    cum_qty: U64
    security_id: U32
    side: Side
    ord_status: OrdStatus
    exec_type: ExecType
    orig_cl_ord_id: U64  # the order's
    exec_restatement_reason: ExecRestatementReason
    receive_time: OptionalU64 = None  # when the node received the request


@dataclass(frozen=True, slots=True, kw_only=True)
class ExecutionReportReplaced(Report):
    TEMPLATE = 113
    OLDER_BYTES = 121
    order_id: U64  # the engine's name for the order
    cl_ord_id: U64  # the order's new ClOrdID
    exec_id: U64
    price: OptionalPrice = None  # null in a Market or Stop order
    order_qty: U64
    leaves_qty: U64
    cum_qty: U64
    security_id: U32
    side: Side
    ord_status: OrdStatus
    exec_type: ExecType
    orig_cl_ord_id: U64  # the order's previous ClOrdID
    receive_time: OptionalU64 = None  # when the node received the request


@dataclass(frozen=True, slots=True, kw_only=True)
class ExecutionReportRejected(Report):
    TEMPLATE = 114
    OLDER_BYTES = 114
    order_id: OptionalU64 = None  # null: a rejected order has no id
    cl_ord_id: U64
    exec_id: U64
    price: OptionalPrice = None  # null in a Market or Stop order
    order_qty: U64
    leaves_qty: U64
    cum_qty: U64
    security_id: U32
    side: Side
    ord_status: OrdStatus
    exec_type: ExecType
    ord_rej_reason: OrdRejReason
    receive_time: OptionalU64 = None  # when the node received the request


@dataclass(frozen=True, slots=True, kw_only=True)
class OrderCancelReject(Report):
    TEMPLATE = 117
    OLDER_BYTES = 77
    cl_ord_id: U64
    orig_cl_ord_id: OptionalU64 = None
    order_id: OptionalU64 = None
    cxl_rej_reason: CxlRejReason
    ord_status: OrdStatus
    cxl_rej_response_to: CxlRejResponseTo
    receive_time: OptionalU64 = None  # when the node received the request


@dataclass(frozen=True, slots=True, kw_only=True)
class OrderMassActionReport(Report):
    """Follows the ExecutionReportCanceled of each order."""

    TEMPLATE = 118
    cl_ord_id: U64  # the request's
    mass_action_report_id: U64
    security_id: U32  # 0 if the scope is all orders
    account: U32  # 0: every account
    total_affected_orders: U32
    mass_action_type: MassActionType
    mass_action_scope: MassActionScope
    mass_action_response: MassActionResponse
    mass_action_reject_reason: MassActionRejectReason
    side: SideOrBoth


@dataclass(frozen=True, slots=True, kw_only=True)
class BusinessMessageReject(Report):
    TEMPLATE = 119
    OLDER_BYTES = 73
    ref_seq_num: U64  # number of the message in the client's flow
    business_reject_ref_id: U64  # ClOrdID or MDReqID of the message; 0 if it has none
    ref_tag_id: U32  # field that is wrong; 0 if none in particular
    ref_msg_type: U16  # template id of the message
    business_reject_reason: BusinessRejectReason
    receive_time: OptionalU64 = None  # when the node received the request


@dataclass(frozen=True, slots=True, kw_only=True)
class Level(Block):
    """An entry of a repeating group."""

    md_entry_px: Price
    md_entry_size: U64


@dataclass(frozen=True, slots=True, kw_only=True)
class MarketDataSnapshotFullRefresh(Report):
    """Best first; empty levels are left out."""

    TEMPLATE = 120
    md_req_id: U64
    security_id: U32
    bids: tuple[Level, ...] = ()
    asks: tuple[Level, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class ExecutionReportStatus(Report):
    """Answers OrderStatusRequest; nothing was executed."""

    TEMPLATE = 121
    order_id: OptionalU64 = None  # the engine's name for the order
    cl_ord_id: OptionalU64 = None
    exec_id: OptionalU64 = None  # null: it is no execution
    price: OptionalPrice = None  # null in a Market or Stop order
    order_qty: U64
    leaves_qty: U64
    cum_qty: U64
    security_id: U32
    side: Side
    ord_status: OrdStatus  # Rejected if the order is unknown
    exec_type: ExecType
    ord_rej_reason: StatusRejReason


@dataclass(frozen=True, slots=True, kw_only=True)
class ExecutionReportTriggered(Report):
    """The stop price was reached: a Market or Limit order now."""

    TEMPLATE = 122
    order_id: U64  # the engine's name for the order
    cl_ord_id: U64
    exec_id: U64
    price: OptionalPrice = None  # null in a Market or Stop order
    order_qty: U64
    leaves_qty: U64
    cum_qty: U64
    security_id: U32
    side: Side
    ord_status: OrdStatus
    exec_type: ExecType


@dataclass(frozen=True, slots=True, kw_only=True)
class ExecutionReportRestated(Report):
    """Self-trade prevention, funds or a move changed the order."""

    TEMPLATE = 123
    order_id: U64  # the engine's name for the order
    cl_ord_id: U64
    exec_id: U64
    price: OptionalPrice = None  # null in a Market or Stop order
    order_qty: U64
    leaves_qty: U64
    cum_qty: U64
    security_id: U32
    side: Side
    ord_status: OrdStatus
    exec_type: ExecType
    exec_restatement_reason: ExecRestatementReason  # PartialDecline


@dataclass(frozen=True, slots=True, kw_only=True)
class SteeringReport(Report):
    """Answers each administrative request."""

    TEMPLATE = 124
    request_id: U64  # the request's
    total_affected_orders: U64  # orders that the request cancelled
    ref_msg_type: U16  # template id of the request
    steering_result: SteeringResult


@dataclass(frozen=True, slots=True, kw_only=True)
class TickRule(Block):
    """An entry of a repeating group."""

    start_tick_price_range: Price  # the tick holds for absolute prices from here to the next row's
    tick_increment: Price


@dataclass(frozen=True, slots=True, kw_only=True)
class SecurityDefinition(Report):
    """An instrument as it is now: on request, and to subscribers at each change."""

    TEMPLATE = 125
    OLDER_BYTES = 138
    security_id: U32
    symbol: Text32  # the instrument's name in UTF-8, padded with zeros
    tick_increment: Price  # with TickRules, the greatest common divisor of their ticks
    start_tick_price_range: Price
    end_tick_price_range: Price
    round_lot: U64
    max_trade_vol: U64
    market_protection: Price
    qty_scale: U8
    smp_instruction: SMPInstruction
    security_trading_status: TradingPhase
    security_status: SecurityStatus
    expire_time: OptionalU64 = None  # when the instrument closes for good
    # a value is price times quantity times this; null: 1
    contract_multiplier: OptionalAmount = None
    min_trade_vol: OptionalU64 = None  # the least quantity of an order
    min_trade_value: OptionalAmount = None  # the least value of an order
    currency: OptionalText8 = None  # of prices and values
    base_asset: Text12 = ""  # what quantities count; empty unless the instrument is funded
    base_asset_id: U16 = 0
    base_decimals: U8 = 0
    quote_asset: Text12 = ""
    quote_asset_id: U16 = 0
    quote_decimals: U8 = 0
    maker_fee: FeeRate = NO_FEE  # a firm may have other rates than these three
    taker_fee: FeeRate = NO_FEE
    auction_fee: FeeRate = NO_FEE
    tick_rules: tuple[TickRule, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class SecurityListEnd(Report):
    """Ends the answer to SecurityListRequest."""

    TEMPLATE = 126
    security_req_id: U64
    tot_no_related_sym: U64  # instruments in the answer; 0 if the one asked for is unknown


@dataclass(frozen=True, slots=True, kw_only=True)
class ExecutionReportTradeCancel(Report):
    """An operator has busted a fill; the order and its CumQty are unchanged."""

    TEMPLATE = 127
    order_id: U64
    cl_ord_id: U64  # at the time of the fill
    exec_id: U64
    exec_ref_id: U64  # ExecID of the fill
    trd_match_id: U64  # the trade's id
    last_px: Price
    last_qty: U64
    security_id: U32
    account: U32
    side: Side
    exec_type: ExecType  # TradeCancel


@dataclass(frozen=True, slots=True, kw_only=True)
class MemoReport(Report):
    """A Memo of this session is in the log."""

    TEMPLATE = 128
    memo_data: Bytes88


@dataclass(frozen=True, slots=True, kw_only=True)
class OpenOrder(Report):
    """A live order in the answer to OpenOrdersRequest."""

    TEMPLATE = 142
    session_id: Uuid  # the session that owns the order
    order_id: U64
    cl_ord_id: U64
    price: OptionalPrice = None  # null in a Market or Stop order
    order_qty: U64
    leaves_qty: U64
    stop_px: OptionalPrice = None  # of an untriggered stop order, else null
    display_qty: OptionalU64 = None
    expire_time: OptionalU64 = None
    smp_id: OptionalU64 = None
    security_id: U32
    account: U32
    side: Side
    time_in_force: TimeInForce
    exec_inst: U8  # as in NewOrderSingle
    smp_instruction: SMPInstruction
    qty_scale: U8


@dataclass(frozen=True, slots=True, kw_only=True)
class OpenOrdersEnd(Report):
    """Ends the answer to OpenOrdersRequest."""

    TEMPLATE = 143
    request_id: U64
    tot_num_reports: U64  # orders in this page
    cursor: OptionalU64 = None  # asks for the next page; null if the list is complete


@dataclass(frozen=True, slots=True, kw_only=True)
class TransferReport(Report):
    """Answers TransferRequest; only the Result Done has moved money."""

    TEMPLATE = 152
    number: OptionalU64 = None
    transfer_id: Text36
    kind: TransferKind
    account: U32
    amount: Money
    asset: Text12
    to_account: U32
    reservation: OptionalU64 = None
    result: TransferResult
    is_repeat: Flag  # the id had this result before, and nothing was done now


@dataclass(frozen=True, slots=True, kw_only=True)
class BalanceReport(Report):
    """What an account has of an asset."""

    TEMPLATE = 153
    request_id: OptionalU64 = None  # null in the news of a change
    account: U32
    asset: Text12
    asset_id: U16
    available: Money  # below 0 if the account owes
    held: Money  # for live orders and reserved withdrawals


@dataclass(frozen=True, slots=True, kw_only=True)
class BalancesEnd(Report):
    """Follows a page of balances."""

    TEMPLATE = 154
    request_id: U64
    tot_num_reports: U64  # balances in this page
    cursor: OptionalU64 = None  # asks for the next page; null if the list is complete


@dataclass(frozen=True, slots=True, kw_only=True)
class ExecutionReportFundedTrade(ExecutionReportTrade):
    """A fill in a funded instrument, with what it has moved."""

    TEMPLATE = 155
    account: U32
    base_asset: Text12
    base_asset_id: U16
    base_amount: Money  # what the account gains of BaseAsset; below 0 if it gives
    quote_asset: Text12
    quote_asset_id: U16
    quote_amount: Money  # what the account gains of QuoteAsset, before Fee
    fee: Money  # in QuoteAsset; below 0 if the account receives it


@dataclass(frozen=True, slots=True, kw_only=True)
class ExecutionReportFundedTradeCancel(ExecutionReportTradeCancel):
    """A bust in a funded instrument, with what it has moved back."""

    TEMPLATE = 156
    base_asset: Text12
    base_asset_id: U16
    base_amount: Money  # what the account gains of BaseAsset; below 0 if it gives
    quote_asset: Text12
    quote_asset_id: U16
    quote_amount: Money  # what the account gains of QuoteAsset, before Fee
    fee: Money  # in QuoteAsset; below 0 if the account receives it


@dataclass(frozen=True, slots=True, kw_only=True)
class InstrumentStatus(Report):
    """An instrument's prices, and the cause of its auction."""

    TEMPLATE = 160
    low_limit_price: OptionalPrice = None  # an order with a price outside the limits is rejected
    high_limit_price: OptionalPrice = None
    low_range_price: OptionalPrice = None  # trades within the range interrupt nothing
    high_range_price: OptionalPrice = None
    trading_reference_price: OptionalPrice = None
    last_px: OptionalPrice = None
    security_id: U32
    security_trading_status: TradingPhase
    auction_cause: AuctionCause


@dataclass(frozen=True, slots=True, kw_only=True)
class LimitsEntry(Block):
    """An entry of a repeating group."""

    order_qty_max: U64
    notional_max: Amount
    position_max: U64
    price_collar: Price
    open_orders_max: U32
    order_rate: U32
    order_burst: U32
    duplicate_window: U32
    holder: Holder
    is_blocked: Flag  # a kill switch is on, or order entry is stopped


@dataclass(frozen=True, slots=True, kw_only=True)
class LimitsReport(Report):
    """The fee rates and risk limits of an account in an instrument."""

    TEMPLATE = 162
    request_id: U64
    security_id: U32
    account: U32
    maker_fee: FeeRate
    taker_fee: FeeRate
    auction_fee: FeeRate
    limits: tuple[LimitsEntry, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class RejectedEntry(Block):
    """An entry of a repeating group."""

    entry_position: U8  # from 0
    bid_reject_reason: QuoteRejectReason
    offer_reject_reason: QuoteRejectReason


@dataclass(frozen=True, slots=True, kw_only=True)
class MassQuoteAck(Report):
    """Follows all other reports that the MassQuote has caused at once."""

    TEMPLATE = 164
    quote_id: U64
    receive_time: OptionalU64 = None
    account: U32
    trip_number: U32  # 0 unless the protection of the account is tripped now
    tot_no_quote_entries: U8
    rejected_entries: tuple[RejectedEntry, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class ProtectionReport(Report):
    """An account's market-maker protection, with the limits in force and the venue's."""

    TEMPLATE = 167
    request_id: OptionalU64 = None  # null in the report of a trip, which answers no request
    account: U32
    trip_number: U32  # of the latest trip; 0 if there was none
    total_affected_orders: U32  # in the report of a trip, what it has cancelled
    steering_result: SteeringResult
    trip_cause: TripCause  # None unless the protection is tripped now
    volume_max: Millionths  # of bought plus sold; 0 is no limit
    net_max: Millionths  # of the difference of bought and sold; 0 is no limit
    fills_max: U32  # 0 is no limit
    window: U32  # for how long a fill counts
    venue_volume_max: Millionths
    venue_net_max: Millionths
    venue_fills_max: U32
    venue_window: U32
