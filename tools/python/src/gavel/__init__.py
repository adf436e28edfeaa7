"""A client of the Gavel matching engine.

    with gavel.Client("127.0.0.1:9010") as client:
        gvl1 = client.instrument("GVL1")
        print(client.request(gvl1.order(gavel.Side.BUY, 10, "99.5")))

`gavel.messages` has every message and code of the protocol.
"""

from gavel import feed, ledger, messages, quotes
from gavel.address import Address
from gavel.aio import AsyncClient
from gavel.blocking import Client
from gavel.config import Checkpoint, Options
from gavel.errors import (
    AnswerLostError,
    BatchError,
    FeedError,
    GavelError,
    RejectedError,
    RolledBackError,
    SessionError,
    UnreadError,
    WaitTimeoutError,
)
from gavel.events import Disconnected, Established, Event, HistoryLost, Request, RolledBack
from gavel.feed import AsyncFeed, Feed
from gavel.key import Key
from gavel.messages import (
    AckRule,
    BalanceReport,
    CancelOnDisconnectType,
    ExecutionReportFundedTrade,
    ExecutionReportTrade,
    Report,
    Side,
    SMPInstruction,
    TimeInForce,
)
from gavel.orders import (
    Instrument,
    cancel,
    cancel_all,
    cancel_firm_orders,
    firm_orders,
    limits,
    list_instruments,
    list_statuses,
    reduce,
    replace,
    status,
)
from gavel.trust import Encryption

__all__ = [
    "AckRule",
    "Address",
    "AnswerLostError",
    "AsyncClient",
    "AsyncFeed",
    "BalanceReport",
    "BatchError",
    "CancelOnDisconnectType",
    "Checkpoint",
    "Client",
    "Disconnected",
    "Encryption",
    "Established",
    "Event",
    "ExecutionReportFundedTrade",
    "ExecutionReportTrade",
    "Feed",
    "FeedError",
    "GavelError",
    "HistoryLost",
    "Instrument",
    "Key",
    "Options",
    "RejectedError",
    "Report",
    "Request",
    "RolledBack",
    "RolledBackError",
    "SMPInstruction",
    "SessionError",
    "Side",
    "TimeInForce",
    "UnreadError",
    "WaitTimeoutError",
    "cancel",
    "cancel_all",
    "cancel_firm_orders",
    "feed",
    "firm_orders",
    "ledger",
    "limits",
    "list_instruments",
    "list_statuses",
    "messages",
    "quotes",
    "reduce",
    "replace",
    "status",
]
