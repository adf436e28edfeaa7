"""What a client tells its application: the session's reports, and the events of this module."""

import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Generic, TypeVar

from gavel.address import Address
from gavel.codec import Application
from gavel.config import Mark
from gavel.messages import BalanceReport, IntakeStatus, OpenOrder, Report

if TYPE_CHECKING:
    # Type checkers bring this module with them. `typing` has defaults only from Python 3.13 on.
    import typing_extensions

    Done = typing_extensions.TypeVar("Done", bound=Report, covariant=True, default=Report)
else:
    Done = TypeVar("Done")


@dataclass(eq=False, slots=True)
class Request(Generic[Done]):
    """A submitted message. The client resends it as needed; the venue applies it only once."""

    message: Application
    # The request's sequence number. A rollback gives the unanswered requests new numbers.
    seq: int
    frame: bytes = field(repr=False)
    # The report that answered the request; None until it arrives.
    answer: Report | None = None
    # True if the venue has handled the request and does not have the answer any more.
    is_answer_lost: bool = False
    # The orders or balances that have come for the request. They are not among the events.
    listed: tuple[OpenOrder | BalanceReport, ...] = field(default=(), repr=False)
    # True if the answer is a book, and the `Instrument` that asked for it was out of date.
    is_outdated: bool = field(default=False, repr=False)
    # True if the client has given up this order or replace, which the venue never had.
    is_withdrawn: bool = field(default=False, repr=False)
    # When the request was submitted, by `time.monotonic`.
    submitted: float = field(default_factory=time.monotonic, repr=False)


@dataclass(frozen=True)
class Established:
    """The session is established, for the first time or again."""

    address: Address
    resent: int  # requests that the node had not handled, and that are sent again
    missing: int  # reports that the client has missed; they come before any newer one


@dataclass(frozen=True)
class Disconnected:
    """The session's connection is gone. The client connects again unless that cannot help."""

    address: Address
    reason: str


@dataclass(frozen=True)
class HistoryLost:
    """The venue does not have these reports any more. Ask for the state of the orders."""

    first: int
    count: int


@dataclass(frozen=True)
class RolledBack:
    """The venue has lost what it had reported. The client halts until `confirm_rollback`."""

    # The requests that were answered and are lost, oldest first. They are not sent again. If no
    # `Established` came since the previous `RolledBack`, they replace that event's requests.
    requests: tuple[Request, ...]
    # The reports that are void, oldest first: answers to the lost requests, and fills of older
    # orders.
    reports: tuple[Report, ...]
    # The requests that have no answer yet. They are sent again after the confirmation.
    unanswered: tuple[Request, ...]
    # The last report that is still valid.
    surviving: Mark
    # False if `requests` and `reports` may be incomplete, because the client lacks older reports.
    is_complete: bool


Event = Report | Established | Disconnected | HistoryLost | RolledBack | IntakeStatus
