"""What the blocking and the asyncio client share: everything but the waiting.

Each `_poll` method runs under the driver's lock. It returns None while its caller has to wait, and
raises if waiting cannot help.
"""

import uuid
from typing import TypeVar

from gavel import messages as m
from gavel.address import Address, Addresses, parse_addresses
from gavel.codec import Application
from gavel.config import Checkpoint, Mark, Options
from gavel.core.answers import refusal
from gavel.core.connector import Connector
from gavel.core.link import CLOSED
from gavel.driver import Driver, now
from gavel.errors import (
    AnswerLostError,
    RejectedError,
    RolledBackError,
    SessionError,
    UnreadError,
    WaitTimeoutError,
)
from gavel.events import Event, Request, RolledBack
from gavel.orders import Instrument

T = TypeVar("T")

# How long `close` waits for the answers to what was submitted, in seconds.
CLOSE_S = 5.0
# A new cluster logs its instruments' names a moment after it begins to serve. While no instrument
# has a name, the list is asked for again: this often at most, with this pause in seconds.
NAMES_TRIES, NAMES_PAUSE_S = 40, 0.05


class Desk:
    def __init__(self, addresses: Addresses, options: Options | None = None) -> None:
        """`addresses` are the order ports of the venue's nodes, as "HOST:PORT,HOST:PORT"."""
        nodes = parse_addresses(addresses)
        if not nodes:
            raise ValueError("there is no address: give HOST:PORT, as in 127.0.0.1:9010")
        options = options or Options()
        self._connector = Connector(nodes, options.session or uuid.uuid4(), options)
        self._session = self._connector.session
        self._driver = Driver(self._connector)
        # The last report that the application has taken.
        self._taken = self._session.inflow.last
        self._instruments: dict[str | int, Instrument] = {}

    @property
    def session(self) -> uuid.UUID:
        """The session's id."""
        return self._session.id

    @property
    def address(self) -> Address | None:
        """The node at which the session is established; None between connections."""
        with self._driver.lock:
            return self._connector.address

    @property
    def unanswered(self) -> tuple[Request, ...]:
        """The requests that wait for their answers, oldest first."""
        with self._driver.lock:
            return tuple(self._session.pending)

    def checkpoint(self) -> Checkpoint:
        """The position after the last event that was taken, for `Options.resume`."""
        with self._driver.lock:
            return Checkpoint(self._session.next_seq, self._taken)

    def confirm_rollback(self) -> None:
        """Accepts the loss that `RolledBack` has named, and lets the client go on.

        `submit` then waits for the venue, and raises `RolledBackError` if the event was outdated.
        """
        with self._driver.lock:
            if self._session.rollback:
                self._connector.confirm_rollback()
                self._instruments.clear()
                self._driver.kick()

    def _check(self, awaited: Request | None = None) -> None:
        if self._connector.stopped:
            raise SessionError(self._connector.stopped)
        if self._session.rollback:
            raise RolledBackError(self._session.rollback)
        if self._session.is_backlogged:
            text = f"{len(self._session.events)} events are unread: read events()"
            advice = ". The request is under way: do not submit it again" if awaited else ""
            raise UnreadError(text + advice, awaited)

    def _poll_established(self) -> Address | None:
        if not self._connector.address:
            self._check()
        return self._connector.address

    def _poll_submit(self, message: Application) -> Request | None:
        if not isinstance(message, Application):
            raise TypeError(f"{message!r} is not a request: make one with Instrument.order")
        self._check()
        session = self._session
        if session.is_finishing:
            raise SessionError("the session is finished")
        if not session.takes_requests or len(session.pending) >= session.options.in_flight_max:
            return None
        request = session.submit(message)
        self._driver.kick()
        return request

    def _poll_answer(self, request: Request) -> m.Report | None:
        if request.is_answer_lost:
            raise AnswerLostError(request)
        if request.answer is None:
            self._check(request)
        elif reason := refusal(request.answer):
            text = f"the venue rejected {type(request.message).__name__}: {reason!r}"
            tag = getattr(request.answer, "ref_tag_id", 0)
            raise RejectedError(f"{text}, tag {tag}" if tag else text, request.answer, reason)
        return request.answer

    def _poll_event(self) -> Event | bool | None:
        """The next event, or False if the client is closed and has none left."""
        events = self._session.events
        if not events:
            if self._connector.stopped == CLOSED:
                return False
            self._check()
            return None
        if self._session.is_backlogged:
            self._driver.kick()
        event = events.popleft()
        if isinstance(event, m.Report):
            self._taken = Mark.of(event)
        elif isinstance(event, RolledBack):
            self._taken = event.surviving
        return event

    def _poll_finished(self) -> bool | None:
        if self._session.is_finished:
            return True
        self._check()
        if not self._session.is_finishing:
            self._session.is_finishing = True
            self._driver.kick()
        return None

    def _poll_drained(self) -> bool | None:
        return self._connector.is_halted or not self._session.pending or None

    def _begin_close(self) -> None:
        with self._driver.lock:
            self._connector.close(now())
            self._driver.kick()

    def _listed(self) -> list[Instrument]:
        """Caches and returns the instruments whose definitions the session has received."""
        with self._driver.lock:
            found = [Instrument(*pair) for pair in sorted(self._session.definitions.items())]
        self._instruments = {key: one for one in found for key in (one.id, one.name)}
        return found

    def _is_nameless(self) -> bool:
        with self._driver.lock:
            names = [definition.symbol for definition in self._session.definitions.values()]
        return bool(names) and not any(names)

    def _known(self, name: str | int) -> Instrument:
        if name not in self._instruments:
            names = [key for key in self._instruments if isinstance(key, str)]
            some = ", ".join(names[:10]) + (", ..." if len(names) > 10 else "")
            raise LookupError(f"the venue has no instrument {name!r}. It has: {some}")
        return self._instruments[name]


def in_time(result: T | None, missed: str, request: Request | None = None) -> T:
    """Returns `result`. If that is None, raises `WaitTimeoutError` with the text `missed`."""
    if result is None:
        raise WaitTimeoutError(missed, request)
    return result


NO_ROOM = "the request was not submitted in time, and is not sent"
NO_ANSWER = "no answer came in time. The request may still be applied: do not submit it again"
NOT_FINISHED = "the venue has not confirmed the end of the session in time"
