"""The enumerations of the schema.

generate.py writes this file from the schema. Do not edit it.
"""

from gavel.codec import Code


class QuoteRejectReason(Code):
    NONE = 0
    UNKNOWN_SYMBOL = 1
    EXCHANGE_CLOSED = 2
    ORDER_EXCEEDS_LIMIT = 3
    DUPLICATE_ORDER = 6
    INCORRECT_QUANTITY = 13
    PRICE_EXCEEDS_BAND = 16
    INVALID_PRICE_INCREMENT = 18
    BOOK_FULL = 100
    POST_ONLY = 103
    KILLED = 110
    RISK_RATE = 111
    RISK_QTY = 112
    RISK_NOTIONAL = 113
    RISK_OPEN_ORDERS = 114
    RISK_POSITION = 115
    RISK_COLLAR = 116
    RISK_DUPLICATE = 117
    CROSSED = 120
    PROTECTION_TRIPPED = 121


class ProtectionAction(Code):
    STATUS = 0
    SET = 1
    RESET = 2


class TripCause(Code):
    NONE = 0
    VOLUME = 1
    NET = 2
    FILLS = 3


class AuctionCause(Code):
    NONE = 0
    SCHEDULED = 1
    VOLATILITY = 2


class Holder(Code):
    SESSION = 0
    ACCOUNT = 1
    FIRM = 2


class FlowType(Code):
    RECOVERABLE = 0
    IDEMPOTENT = 1
    UNSEQUENCED = 2
    NONE = 3


class NegotiationRejectCode(Code):
    CREDENTIALS = 0
    FLOW_TYPE_NOT_SUPPORTED = 1
    DUPLICATE_ID = 2
    UNSPECIFIED = 3
    NO_ROOM = 100


class EstablishmentRejectCode(Code):
    UNNEGOTIATED = 0
    ALREADY_ESTABLISHED = 1
    SESSION_BLOCKED = 2
    KEEPALIVE_INTERVAL = 3
    CREDENTIALS = 4
    UNSPECIFIED = 5
    ROLLED_BACK = 100
    COD_TIMEOUT_WINDOW = 101


class CancelOnDisconnectType(Code):
    DO_NOT_CANCEL = 0
    CANCEL_ON_DISCONNECT_ONLY = 1
    CANCEL_ON_TERMINATE_ONLY = 2
    CANCEL_ON_DISCONNECT_OR_TERMINATE = 3


class RetransmitRejectCode(Code):
    OUT_OF_RANGE = 0
    INVALID_SESSION = 1
    REQUEST_LIMIT_EXCEEDED = 2


class TerminationCode(Code):
    FINISHED = 0
    UNSPECIFIED_ERROR = 1
    RE_REQUEST_OUT_OF_BOUNDS = 2
    RE_REQUEST_IN_PROGRESS = 3
    KEEPALIVE_TIMEOUT = 100
    UNRECOGNIZED = 101
    INVALID_STATE = 102
    SLOW_READER = 103
    SHUTTING_DOWN = 104
    NO_ROOM = 105
    KEY_WITHDRAWN = 106
    OPERATOR_REQUEST = 107


class IntakeState(Code):
    OPEN = 0
    STOPPED = 1


class IntakeReason(Code):
    NONE = 0
    DISK_FULL = 1


class AckRule(Code):
    MEMORY = 0
    LOCAL = 1
    HELD = 2
    QUORUM = 3


class Side(Code):
    BUY = "1"
    SELL = "2"


class OrdType(Code):
    MARKET = "1"
    LIMIT = "2"
    STOP = "3"
    STOP_LIMIT = "4"


class TimeInForce(Code):
    DAY = "0"
    GTC = "1"
    IOC = "3"
    FOK = "4"
    GTD = "6"


class SMPInstruction(Code):
    DEFAULT = 0
    CANCEL_AGGRESSOR = 1
    CANCEL_RESTING = 2
    CANCEL_BOTH = 3
    DECREMENT = 100
    ALLOW = 101


class ExecType(Code):
    NEW = "0"
    CANCELED = "4"
    REPLACED = "5"
    REJECTED = "8"
    TRADE = "F"
    ORDER_STATUS = "I"
    TRIGGERED = "L"
    RESTATED = "D"
    EXPIRED = "C"
    TRADE_CANCEL = "H"


class OrdStatus(Code):
    NEW = "0"
    PARTIALLY_FILLED = "1"
    FILLED = "2"
    CANCELED = "4"
    REJECTED = "8"
    EXPIRED = "C"


class OrdRejReason(Code):
    UNKNOWN_SYMBOL = 1
    EXCHANGE_CLOSED = 2
    ORDER_EXCEEDS_LIMIT = 3
    TOO_LATE_TO_ENTER = 4
    UNKNOWN_ORDER = 5
    DUPLICATE_ORDER = 6
    UNSUPPORTED_ORDER_CHARACTERISTIC = 11
    INCORRECT_QUANTITY = 13
    PRICE_EXCEEDS_BAND = 16
    INVALID_PRICE_INCREMENT = 18
    BOOK_FULL = 100
    NO_LIQUIDITY = 101
    FILL_OR_KILL = 102
    POST_ONLY = 103
    MIN_QTY = 104
    KILLED = 110
    RISK_RATE = 111
    RISK_QTY = 112
    RISK_NOTIONAL = 113
    RISK_OPEN_ORDERS = 114
    RISK_POSITION = 115
    RISK_COLLAR = 116
    RISK_DUPLICATE = 117


class StatusRejReason(Code):
    NONE = 120
    UNKNOWN_ORDER = 5


class ExecRestatementReason(Code):
    PARTIAL_DECLINE = 5
    CANCEL_ON_DISCONNECT = 12
    PRICE_BAND = 15
    REQUESTED = 100
    IMMEDIATE_OR_CANCEL = 101
    REPLACED_TO_FILLED = 102
    MASS_ACTION = 103
    SELF_TRADE = 105
    EXPIRED = 106
    FILL_OR_KILL = 107
    NO_LIQUIDITY = 108
    KILLED = 110
    BOOK_FULL = 111
    INSUFFICIENT_FUNDS = 112
    CORPORATE_ACTION = 113
    PROTECTION = 114


class CxlRejReason(Code):
    TOO_LATE_TO_CANCEL = 0
    UNKNOWN_ORDER = 1
    DUPLICATE_CL_ORD_ID = 6
    INVALID_PRICE_INCREMENT = 18
    INCORRECT_QUANTITY = 100
    BOOK_FULL = 101
    MISMATCH = 102
    EXCHANGE_CLOSED = 103
    PRICE_EXCEEDS_BAND = 8
    UNSUPPORTED = 105
    POST_ONLY = 106
    KILLED = 110
    RISK_RATE = 111
    RISK_QTY = 112
    RISK_NOTIONAL = 113
    RISK_POSITION = 115
    RISK_COLLAR = 116


class CxlRejResponseTo(Code):
    ORDER_CANCEL_REQUEST = "1"
    ORDER_CANCEL_REPLACE_REQUEST = "2"


class BusinessRejectReason(Code):
    OTHER = 0
    UNSUPPORTED_MESSAGE_TYPE = 3
    CONDITIONALLY_REQUIRED_FIELD_MISSING = 5
    NOT_AUTHORIZED = 6
    THROTTLE_LIMIT_EXCEEDED = 8
    VALUE_INCORRECT = 100
    UNKNOWN_SYMBOL = 2


class MassActionType(Code):
    CANCEL_ORDERS = 3


class MassActionScope(Code):
    SECURITY = 1
    ALL_ORDERS = 7


class MassActionResponse(Code):
    REJECTED = 0
    COMPLETED = 2


class MassActionRejectReason(Code):
    NONE = 100
    UNKNOWN_SECURITY = 1


class SideOrBoth(Code):
    BOTH = 0
    BUY = 49
    SELL = 50


class TradingPhase(Code):
    HALT = 2
    CONTINUOUS = 17
    CLOSED = 18
    PRE_OPEN = 21
    OPENING_AUCTION = 22
    CLOSING_AUCTION = 100


class BandAction(Code):
    REJECT = 0
    HALT = 1


class RiskScope(Code):
    ACCOUNT = 1
    SESSION = 2


class KillScope(Code):
    VENUE = 0
    ACCOUNT = 1
    SESSION = 2
    SYMBOL = 3


class KillAction(Code):
    SUSPEND = 0
    HALT_TRADING = 1
    REINSTATE = 2


class SteeringResult(Code):
    DONE = 0
    UNKNOWN_SYMBOL = 1
    UNKNOWN_SESSION = 2
    VALUE_INCORRECT = 3
    ORDERS_LIVE = 4
    NO_ROOM = 5


class SystemEventCode(Code):
    START_OF_MESSAGES = "O"
    START_OF_SYSTEM_HOURS = "S"
    START_OF_MARKET_HOURS = "Q"
    END_OF_MARKET_HOURS = "M"
    END_OF_SYSTEM_HOURS = "E"
    END_OF_MESSAGES = "C"


class TradingState(Code):
    HALTED = 2
    TRADING = 17
    CLOSED = 18
    CALL = 21
    DELISTED = 100


class CrossType(Code):
    OPENING = "O"
    CLOSING = "C"
    HALT = "H"


class ImbalanceSide(Code):
    BUY = "B"
    SELL = "S"
    BALANCED = "N"
    NO_CROSS = "O"


class SecurityListRequestType(Code):
    SYMBOL = 0
    ALL_SECURITIES = 4


class SubscriptionRequestType(Code):
    SNAPSHOT = "0"
    SUBSCRIBE = "1"
    UNSUBSCRIBE = "2"


class SecurityStatus(Code):
    LISTED = 1
    DELISTED = 5
    SUSPENDED = 9


class TransferKind(Code):
    DEPOSIT = 1
    WITHDRAW = 2
    MOVE = 3
    RESERVE = 4
    COMPLETE = 5
    RELEASE = 6


class TransferResult(Code):
    DONE = 0
    UNKNOWN_ASSET = 1
    BAD_AMOUNT = 2
    BAD_ACCOUNT = 3
    INSUFFICIENT_FUNDS = 4
    OWES = 5
    UNKNOWN_RESERVATION = 6
    NOT_AS_RESERVED = 7
    NO_ID = 16
    ID_REUSED = 17
    TOO_OLD = 18
    UNRECONCILED = 19
    IDS_FULL = 20
    SENDERS_FULL = 21
    BALANCES_FULL = 22
    RESERVATIONS_FULL = 23
