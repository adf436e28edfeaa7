"""What the blocking and the asyncio client share: everything but the waiting.

Each `_poll` method runs under the driver's lock. It returns None while its caller has to wait, and
raises if waiting cannot help.
"""

import uuid
import weakref
from typing import TypeVar

from gavel import messages as m
from gavel.address import Address, Addresses, parse_addresses
from gavel.codec import Application
from gavel.config import Checkpoint, Mark, Options, session_id
from gavel.core.answers import is_cancel, refusal
from gavel.core.connector import Connector
from gavel.core.link import CLOSED
from gavel.core.past_fills import PastFills
from gavel.core.session import SubmitCall
from gavel.driver import Driver
from gavel.errors import (
    AnswerLostError,
    RejectedError,
    RolledBackError,
    SessionError,
    UnreadError,
    WaitTimeoutError,
)
from gavel.events import Event, Request, RolledBack
from gavel.orders import Instrument, list_instruments, next_id
from gavel.rejects import explain, outdated

T = TypeVar("T")

# The mass cancels that are queued beyond `in_flight_max`.
SPARE_MASS_CANCELS = 16
MASS_CANCELS = (m.OrderMassActionRequest, m.FirmCancelRequest, m.QuoteCancel, m.KillSwitchRequest)

# A new cluster logs its instruments' names a moment after it begins to serve. While no instrument
# has a name, the list is asked for again: this often at most, with this pause in seconds.
NAMES_TRIES, NAMES_PAUSE_S = 40, 0.05

# Holds an event from when it leaves the queue until the application has it, with the last report
# that was taken before it.
Hand = list[tuple[Event, Mark]]


class Desk:
    def __init__(self, addresses: Addresses, options: Options | None = None) -> None:
        """`addresses` are the order ports of the venue's nodes, as "HOST:PORT,HOST:PORT"."""
        nodes = parse_addresses(addresses)
        if not nodes:
            raise ValueError("there is no address: give HOST:PORT, as in 127.0.0.1:9010")
        options = options or Options()
        self._connector = Connector(nodes, session_id(options), options)
        self._session = self._connector.session
        self._driver = Driver(self._connector, (self._session.id, frozenset(nodes)))
        weakref.finalize(self, self._driver.abandon, self._session.pending).atexit = False
        # The last report that the application has taken.
        self._taken = self._session.inflow.last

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
    def fingerprint(self) -> str | None:
        """The fingerprint of the venue at `address`; None in plain text and between connections."""
        with self._driver.lock:
            return (self._connector.address and self._session.venue.hex()) or None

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
        connector, driver, rollback = self._connector, self._driver, self._session.rollback

        def is_over() -> bool | None:
            return bool(connector.stopped) or connector.session.rollback is not rollback or None

        def confirm(_: object) -> None:
            if not is_over():
                connector.confirm_rollback()

        if rollback:
            driver.post(driver.apply, confirm)
            driver.wait(is_over, None)

    def _check(self, message: Application | None = None, awaited: Request | None = None) -> None:
        if self._connector.stopped:
            raise SessionError(self._connector.stopped)
        if self._session.rollback:
            raise RolledBackError(self._session.rollback)
        if self._session.is_backlogged and not is_cancel(message):
            text = f"{len(self._session.events)} events are unread: read events()"
            advice = ". The request is under way: do not submit it again" if awaited else ""
            raise UnreadError(text + advice, awaited)

    def _poll_established(self) -> Address | None:
        if self._connector.stopped or not self._connector.address:
            self._check()
        return self._connector.address

    def _poll_submit(
        self, message: object, call: SubmitCall, precedes_cancel: bool = False
    ) -> Request | None:
        """`precedes_cancel` is true for a request behind which a cancel waits."""
        if not isinstance(message, Application):
            raise TypeError(f"{message!r} is not a request: make one with Instrument.order")
        self._check(message)
        session = self._session
        if self._connector.leaving:
            raise SessionError(CLOSED)
        if session.is_finishing:
            raise SessionError("the session is finished")
        # While too many events are unread, answers may be held back, and no room would come.
        has_room = len(session.pending) < session.options.in_flight_max or session.is_backlogged
        # A firm can pull its orders although they have filled the queue in an outage.
        if isinstance(message, MASS_CANCELS):
            has_room |= len(session.pending) < session.options.in_flight_max + SPARE_MASS_CANCELS
        has_room |= (precedes_cancel or is_cancel(message)) and self._connector.address is None
        if not (session.takes_requests and has_room):
            return None
        # An interrupt may prevent the second kick, and a signal handler may use up the first.
        self._driver.kick()
        if session.catalog.needs_list(message, session.pending):
            session.submit(list_instruments(subscribe=True))
        request = session.submit(message, call)
        self._driver.kick()
        return request

    def _poll_answer(self, request: Request) -> m.Report | None:
        if request.is_answer_lost:
            raise AnswerLostError(request)
        if request.answer is None:
            self._check(request.message, request)
        elif reason := refusal(request.answer):
            text = explain(request.message, request.answer, reason, self._session.catalog)
            raise RejectedError(text, request.answer, reason)
        elif request.is_outdated:
            raise LookupError(outdated(request.message, self._session.catalog))
        return request.answer

    def _poll_event(self, hand: Hand) -> bool | None:
        """Moves the next event to `hand`. False if the client is closed and has none left."""
        events = self._session.events
        if not events:
            if self._connector.stopped == CLOSED:
                return False
            self._check()
            return None
        if self._session.is_backlogged:
            self._driver.kick()
        event, taken = events[0], self._taken
        if isinstance(event, m.Report):
            taken = Mark.of(event)
        elif isinstance(event, RolledBack):
            taken = event.surviving
        # No interrupt can come between these lines, because they make no call.
        hand += [(event, self._taken)]
        self._taken = taken
        del events[0]
        return True

    def _put_back(self, hand: Hand) -> None:
        """Undoes `_poll_event` after an interrupt."""
        with self._driver.lock:
            if hand:
                event, self._taken = hand[0]
                self._session.events.appendleft(event)

    def _poll_finished(self) -> bool | None:
        if self._session.is_finished:
            return True
        self._check()
        if not self._session.is_finishing:
            self._driver.kick()
            self._session.is_finishing = True
        return None

    def _ask_fills(self) -> PastFills:
        wanted = PastFills(next_id())
        with self._driver.lock:
            self._session.fills.append(wanted)
        return wanted

    def _poll_fills(self, wanted: PastFills) -> list[m.TradeCaptureReport] | None:
        if wanted.is_done and wanted.has_gap:
            raise LookupError("the node lacks some of the day's trades, or needs an upgrade")
        if wanted.is_done:
            return wanted.fills
        self._check()
        if self._session.fills[0] is wanted and not wanted.due and self._connector.address:
            self._driver.kick()
        return None

    def _status(self, instrument: Instrument) -> m.InstrumentStatus:
        with self._driver.lock:
            found = self._session.catalog.statuses.get(instrument.id)
        if not found:
            raise LookupError(f"the venue has no instrument {instrument.id}")
        return found

    def _listed(self) -> list[Instrument]:
        """The instruments whose definitions the session has received."""
        with self._driver.lock:
            return [Instrument(*pair) for pair in sorted(self._session.catalog.definitions.items())]

    def _must_ask(self, name: str | int) -> bool:
        """True if the instrument is unknown, or may have changed and the venue can be asked."""
        session, connector = self._session, self._connector
        with self._driver.lock:
            is_in_step = connector.address and not session.inflow.missing
            is_current = session.catalog.is_subscribed and is_in_step
            can_ask = not (connector.is_halted or session.is_finishing)
            return not session.catalog.find(name) or (can_ask and not is_current)

    def _is_nameless(self) -> bool:
        with self._driver.lock:
            names = [it.symbol for it in self._session.catalog.definitions.values()]
        return bool(names) and not any(names)

    def _known(self, name: str | int) -> Instrument:
        with self._driver.lock:
            found = self._session.catalog.find(name)
        if not found:
            names = [instrument.name for instrument in self._listed()]
            some = ", ".join(names[:10]) + (", ..." if len(names) > 10 else "")
            raise LookupError(f"the venue has no instrument {name!r}. It has: {some}")
        return Instrument(found.security_id, found)


def in_time(result: T | None, missed: str, request: Request | None = None) -> T:
    """Returns `result`. If that is None, raises `WaitTimeoutError` with the text `missed`."""
    if result is None:
        raise WaitTimeoutError(missed, request)
    return result


NO_ROOM = "the request was not submitted in time, and is not sent"
NO_ANSWER = "no answer came in time. The request may still be applied: do not submit it again"
NOT_FINISHED = "the venue has not confirmed the end of the session in time"
NO_FILLS = "the list of fills did not come in time"
