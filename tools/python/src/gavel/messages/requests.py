"""The application messages that a client sends.

generate.py writes this file from the schema. Do not edit it.
"""

from dataclasses import dataclass
from typing import ClassVar

from gavel.codec import (
    U8,
    U32,
    U64,
    Amount,
    Application,
    Block,
    Bytes88,
    Flag,
    Millionths,
    Money,
    OptionalAmount,
    OptionalPrice,
    OptionalSize,
    OptionalU32,
    OptionalU64,
    Price,
    Text12,
    Text36,
)
from gavel.messages.codes import (
    BandAction,
    KillAction,
    KillScope,
    MassActionScope,
    MassActionType,
    OrdType,
    ProtectionAction,
    RiskScope,
    SecurityListRequestType,
    Side,
    SideOrBoth,
    SMPInstruction,
    SubscriptionRequestType,
    TimeInForce,
    TradingPhase,
    TransferKind,
)
from gavel.messages.reports import (
    BalancesEnd,
    ExecutionReportCanceled,
    ExecutionReportNew,
    ExecutionReportReplaced,
    ExecutionReportStatus,
    LimitsReport,
    MarketDataSnapshotFullRefresh,
    MassQuoteAck,
    MemoReport,
    OpenOrdersEnd,
    OrderMassActionReport,
    ProtectionReport,
    SecurityListEnd,
    SteeringReport,
    TransferReport,
)


@dataclass(frozen=True, slots=True, kw_only=True)
class NewOrderSingle(Application):
    TEMPLATE = 100
    TAGS = (11, 48, 54, 40, 59, 18, 44, 38, 99, 110, 1138, 126, 2362, 1, 2964, 60, 152, 20090)
    _answer: ClassVar[ExecutionReportNew]
    cl_ord_id: U64  # not 0; unique among the session's live orders
    security_id: U32
    side: Side
    ord_type: OrdType
    time_in_force: TimeInForce
    # bit set: 1 post-only; 2 post-only with a sliding price; 4 all or none; 16 for the opening
    # auction only; 32 for the closing auction only; 64 market-maker protection covers it
    exec_inst: U8
    price: OptionalPrice = None  # null in a Market or Stop order
    order_qty: U64
    stop_px: OptionalPrice = None  # of Stop and StopLimit orders, else null
    min_qty: OptionalU64 = None  # trades at least so much at once, or not at all
    display_qty: OptionalU64 = None  # null: all of it is displayed
    expire_time: OptionalU64 = None  # of Gtd orders, else null
    # owner for self-trade prevention; null: the account, else the session
    smp_id: OptionalU64 = None
    account: U32  # venue-wide account number; 0: none, so no account limits apply
    smp_instruction: SMPInstruction
    transact_time: OptionalU64 = None  # the client's note; the engine does not read it
    # of a Market order that fills or is killed: the most that a buy may cost, the least that a sale
    # must bring. With OrderQty 0, in a funded instrument: the amount that a Market order spends or
    # receives
    cash_order_qty: OptionalAmount = None
    security_mark: OptionalU64 = None  # name part plus scale part; null: unchecked


@dataclass(frozen=True, slots=True, kw_only=True)
class OrderCancelRequest(Application):
    TEMPLATE = 101
    TAGS = (11, 41, 37, 48, 54)
    _answer: ClassVar[ExecutionReportCanceled]
    cl_ord_id: U64  # name of this request, not 0
    orig_cl_ord_id: OptionalU64 = None  # the order, if OrderID is null
    order_id: OptionalU64 = None  # the order, if not null
    security_id: U32
    side: Side


@dataclass(frozen=True, slots=True, kw_only=True)
class OrderCancelReplaceRequest(Application):
    TEMPLATE = 102
    TAGS = (11, 41, 37, 44, 38, 48, 54, 59, 18, 99, 20090)
    _answer: ClassVar[ExecutionReportReplaced | ExecutionReportCanceled]
    cl_ord_id: U64  # the order's new ClOrdID, not 0
    orig_cl_ord_id: OptionalU64 = None  # the order, if OrderID is null
    order_id: OptionalU64 = None  # the order, if not null
    price: OptionalPrice = None  # null for an order without a limit
    order_qty: U64  # total quantity, including the filled quantity
    security_id: U32
    side: Side
    time_in_force: TimeInForce
    exec_inst: U8  # bit set: 8 goes to the end of its queue in any case
    stop_px: OptionalPrice = None  # for an untriggered stop order; null: unchanged
    security_mark: OptionalU64 = None  # the scale part alone; null: unchecked


@dataclass(frozen=True, slots=True, kw_only=True)
class OrderMassActionRequest(Application):
    """Cancels the session's live orders that match."""

    TEMPLATE = 103
    TAGS = (11, 1373, 1374, 48, 1, 54, 20090)
    _answer: ClassVar[OrderMassActionReport]
    cl_ord_id: U64  # name of this request, not 0
    mass_action_type: MassActionType
    mass_action_scope: MassActionScope
    security_id: U32  # 0 if the scope is all orders
    account: U32  # 0: every account
    side: SideOrBoth
    security_mark: OptionalU64 = None  # the name part alone; null: unchecked


@dataclass(frozen=True, slots=True, kw_only=True)
class OrderStatusRequest(Application):
    TEMPLATE = 104
    TAGS = (11, 37, 48, 54)
    _answer: ClassVar[ExecutionReportStatus]
    cl_ord_id: OptionalU64 = None  # the order, if OrderID is null
    order_id: OptionalU64 = None  # the order, if not null
    security_id: U32
    side: Side


@dataclass(frozen=True, slots=True, kw_only=True)
class MarketDataRequest(Application):
    """One snapshot."""

    TEMPLATE = 105
    TAGS = (262, 48, 264)
    _answer: ClassVar[MarketDataSnapshotFullRefresh]
    md_req_id: U64  # not 0
    security_id: U32
    market_depth: U8  # levels a side, 1 to 64


@dataclass(frozen=True, slots=True, kw_only=True)
class OrderReduceRequest(Application):
    """Reduces an order's open quantity, keeping its priority."""

    TEMPLATE = 106
    TAGS = (11, 41, 37, 20041, 48, 54, 20090)
    _answer: ClassVar[ExecutionReportReplaced | ExecutionReportCanceled]
    cl_ord_id: U64  # name of this request, not 0
    orig_cl_ord_id: OptionalU64 = None  # the order, if OrderID is null
    order_id: OptionalU64 = None  # the order, if not null
    reduce_qty: U64  # the reduction; LeavesQty or more cancels the order
    security_id: U32
    side: Side
    security_mark: OptionalU64 = None  # the scale part alone; null: unchecked


@dataclass(frozen=True, slots=True, kw_only=True)
class SecurityListRequest(Application):
    """Answered by a SecurityDefinition for each instrument, then SecurityListEnd."""

    TEMPLATE = 107
    TAGS = (320, 48, 559, 263)
    _answer: ClassVar[SecurityListEnd]
    security_req_id: U64  # name of this request, not 0
    security_id: U32  # 0 if the request is for all
    security_list_request_type: SecurityListRequestType
    # a subscription is to all instruments, and outlasts the connection
    subscription_request_type: SubscriptionRequestType


@dataclass(frozen=True, slots=True, kw_only=True)
class Memo(Application):
    """Keeps bytes in the log; answered by MemoReport."""

    TEMPLATE = 108
    TAGS = (20080,)
    _answer: ClassVar[MemoReport]
    memo_data: Bytes88  # the client's own; the node does not read them


@dataclass(frozen=True, slots=True, kw_only=True)
class SecurityMassStatusRequest(Application):
    """As SecurityListRequest; an InstrumentStatus precedes each SecurityDefinition."""

    TEMPLATE = 109
    TAGS = (320, 48, 559, 263)
    _answer: ClassVar[SecurityListEnd]
    security_req_id: U64  # name of this request, not 0
    security_id: U32  # 0 if the request is for all
    security_list_request_type: SecurityListRequestType
    subscription_request_type: SubscriptionRequestType


@dataclass(frozen=True, slots=True, kw_only=True)
class SecurityDefinitionRequest(Application):
    """Adds an instrument (Closed at first), or changes one."""

    TEMPLATE = 130
    TAGS = (320, 48, 1208, 1206, 1207, 561, 1140, 20043, 20042, 2964)
    _answer: ClassVar[SteeringReport]
    security_req_id: U64  # name of this request, not 0
    security_id: U32
    tick_increment: Price  # smallest price step
    start_tick_price_range: Price  # lowest price accepted
    end_tick_price_range: Price  # highest price accepted
    round_lot: U64  # smallest step
    max_trade_vol: U64  # largest quantity of one order
    market_protection: Price  # how far from the best price a market order trades; 0: any distance
    qty_scale: U8  # a quantity of 1 is 10^-scale units of the instrument; at most 18
    smp_instruction: SMPInstruction  # what an order's Default means here; not Default


@dataclass(frozen=True, slots=True, kw_only=True)
class SecurityStatusRequest(Application):
    """Moves an instrument to a phase."""

    TEMPLATE = 131
    TAGS = (324, 48, 326, 1150)
    _answer: ClassVar[SteeringReport]
    security_status_req_id: U64  # name of this request, not 0
    security_id: U32
    security_trading_status: TradingPhase
    trading_reference_price: OptionalPrice = None  # null leaves it as it is


@dataclass(frozen=True, slots=True, kw_only=True)
class PriceBandsRequest(Application):
    """An instrument's bands from here on."""

    TEMPLATE = 132
    TAGS = (20044, 48, 1148, 1149, 20045, 20046)
    _answer: ClassVar[SteeringReport]
    price_bands_req_id: U64  # name of this request, not 0
    security_id: U32
    low_limit_price: Price  # no limit price below; 0 for none
    high_limit_price: OptionalPrice = None  # no limit price above; null for none
    dynamic_band: Price  # no trade further from the last one; 0 for any distance
    band_action: BandAction


@dataclass(frozen=True, slots=True, kw_only=True)
class PartyRiskLimitsRequest(Application):
    """Replaces the party's risk limits; 0: no limit."""

    TEMPLATE = 133
    TAGS = (1666, 20047, 20048, 20049, 20050, 20051, 20052, 20053, 20054, 20055, 20056)
    _answer: ClassVar[SteeringReport]
    risk_limit_request_id: U64  # name of this request, not 0
    risk_scope: RiskScope
    risk_target: U32  # the account, or the session's slot
    order_qty_max: U64  # largest quantity of one order
    notional_max: Amount  # largest price times quantity of one order
    position_max: U64  # largest position, counting live orders as filled; accounts only
    price_collar: Price  # furthest price from the last trade
    open_orders_max: U32  # most live orders
    order_rate: U32  # orders and replaces a second
    order_burst: U32  # orders and replaces at once; at least 1 if there is a rate
    duplicate_window: U32  # ms within which the same order again is refused


@dataclass(frozen=True, slots=True, kw_only=True)
class PartyActionRequest(Application):
    """A kill switch."""

    TEMPLATE = 134
    TAGS = (2328, 20057, 2329, 20058)
    _answer: ClassVar[SteeringReport]
    party_action_request_id: U64  # name of this request, not 0
    kill_scope: KillScope
    party_action_type: KillAction
    kill_target: U32  # the account, the session's slot or the instrument; 0 for the venue


@dataclass(frozen=True, slots=True, kw_only=True)
class OpenOrdersRequest(Application):
    """Asks for a page of the live orders of all of the firm's sessions."""

    TEMPLATE = 140
    TAGS = (20059, 37, 41, 1374, 48, 1, 54, 20090, 20091)
    _answer: ClassVar[OpenOrdersEnd]
    request_id: U64  # name of this request, not 0
    order_id: OptionalU64 = None  # null: any order
    orig_cl_ord_id: OptionalU64 = None  # the order's present ClOrdID; null: any
    mass_action_scope: MassActionScope
    security_id: U32  # 0 if the scope is all orders
    account: U32  # 0: every account
    side: SideOrBoth
    security_mark: OptionalU64 = None  # the name part alone; null: unchecked
    cursor: OptionalU64 = None  # from OpenOrdersEnd; null for the first page


@dataclass(frozen=True, slots=True, kw_only=True)
class FirmCancelRequest(Application):
    """Cancels orders of the firm's sessions; answered by OrderMassActionReport."""

    TEMPLATE = 141
    TAGS = (20059, 37, 41, 1374, 48, 1, 54, 20090)
    _answer: ClassVar[OrderMassActionReport]
    request_id: U64  # name of this request, not 0
    order_id: OptionalU64 = None  # null: any order
    orig_cl_ord_id: OptionalU64 = None  # the order's present or former ClOrdID; null: any
    mass_action_scope: MassActionScope
    security_id: U32  # 0 if the scope is all orders
    account: U32  # 0: every account
    side: SideOrBoth
    security_mark: OptionalU64 = None  # the name part alone; null: unchecked


@dataclass(frozen=True, slots=True, kw_only=True)
class TransferRequest(Application):
    """Moves money; the key must be that of a custodian."""

    TEMPLATE = 150
    TAGS = (20120, 20121, 20122, 1, 20123, 20124, 20125, 20126)
    _answer: ClassVar[TransferReport]
    number: OptionalU64 = None  # one of its sender's rising numbers; null for a text id
    transfer_id: Text36  # a text id, or with Number the name of the sender
    kind: TransferKind
    account: U32
    amount: Money
    asset: Text12
    to_account: U32  # of a Move; else 0
    reservation: OptionalU64 = None  # of a Complete or Release: the key of its Reserve


@dataclass(frozen=True, slots=True, kw_only=True)
class BalanceRequest(Application):
    """Asks for a page of the balances that are not zero."""

    TEMPLATE = 151
    TAGS = (20059, 20091, 1, 263)
    _answer: ClassVar[BalancesEnd]
    request_id: U64  # name of this request, not 0
    cursor: OptionalU64 = None  # from BalancesEnd; null for the first page
    account: U32  # 0: every account of the firm
    # for changes of all accounts that the session may see
    subscription_request_type: SubscriptionRequestType


@dataclass(frozen=True, slots=True, kw_only=True)
class LimitsRequest(Application):
    """From the client; answered by LimitsReport."""

    TEMPLATE = 161
    TAGS = (20059, 48, 1)
    _answer: ClassVar[LimitsReport]
    request_id: U64
    security_id: U32
    account: U32  # 0 for the firm's default account


@dataclass(frozen=True, slots=True, kw_only=True)
class QuoteEntry(Block):
    """An entry of a repeating group."""

    bid_px: OptionalPrice = None
    bid_size: OptionalSize = None  # what shall rest; 0 cancels; null leaves the side as it is
    offer_px: OptionalPrice = None
    offer_size: OptionalSize = None
    security_id: U32
    security_mark: OptionalU32 = None  # null: unchecked


@dataclass(frozen=True, slots=True, kw_only=True)
class MassQuote(Application):
    """From the client; answered by MassQuoteAck."""

    TEMPLATE = 163
    TAGS = (117, 1, 20164)
    _answer: ClassVar[MassQuoteAck]
    quote_id: U64
    account: U32  # 0 for the firm's default account
    # bit set: 1 post-only; 2 ends when an auction begins; 4 a report for each side
    quote_options: U8
    quote_entries: tuple[QuoteEntry, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class QuoteCancel(Application):
    """Cancels the session's quotes that match; answered by OrderMassActionReport."""

    TEMPLATE = 165
    TAGS = (11, 1374, 48, 1, 54, 20090)
    _answer: ClassVar[OrderMassActionReport]
    cl_ord_id: U64  # name of this request, not 0
    mass_action_scope: MassActionScope
    security_id: U32  # 0 if the scope is all quotes
    account: U32  # 0: every account
    side: SideOrBoth
    security_mark: OptionalU64 = None  # the name part alone; null: unchecked


@dataclass(frozen=True, slots=True, kw_only=True)
class ProtectionRequest(Application):
    """From the client; answered by ProtectionReport."""

    TEMPLATE = 166
    TAGS = (20059, 1, 20170, 20165, 20171, 20172, 20173, 20174)
    _answer: ClassVar[ProtectionReport]
    request_id: U64
    account: U32  # 0 for the firm's default account
    protection_action: ProtectionAction
    trip_number: U32  # the trip that Reset ends
    volume_max: Millionths  # of bought plus sold; 0 is no limit
    net_max: Millionths  # of the difference of bought and sold; 0 is no limit
    fills_max: U32  # 0 is no limit
    window: U32  # for how long a fill counts


@dataclass(frozen=True, slots=True, kw_only=True)
class KillSwitchRequest(Application):
    """Turns the firm's own kill switch on or off; answered by OrderMassActionReport."""

    TEMPLATE = 168
    TAGS = (20059, 20180)
    _answer: ClassVar[OrderMassActionReport]
    request_id: U64
    is_on: Flag
