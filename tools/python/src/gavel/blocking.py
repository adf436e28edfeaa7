"""The blocking client."""

import sys
from collections.abc import Iterable, Iterator
from functools import partial
from typing import Any, SupportsIndex, cast, overload

from gavel.codec import Application, Asks
from gavel.core.link import CLOSE_S
from gavel.desk import (
    NAMES_PAUSE_S,
    NAMES_TRIES,
    NO_ANSWER,
    NO_FILLS,
    NO_ROOM,
    NOT_FINISHED,
    Desk,
    Hand,
    in_time,
)
from gavel.errors import AnswerLostError, BatchError, GavelError, RejectedError, RolledBackError
from gavel.events import Done, Event, Request
from gavel.listing import THROTTLE_PAUSE_S, Entry, Listing, is_throttled, of_balances, of_orders
from gavel.messages import (
    BalanceReport,
    InstrumentStatus,
    OpenOrder,
    OpenOrdersRequest,
    Report,
    TradeCaptureReport,
    TransferReport,
    TransferRequest,
)
from gavel.orders import Instrument, list_instruments, list_statuses
from gavel.process import exit_by


class Client(Desk):
    """One session with a venue. Any thread may call it; a thread of its own keeps it connected.

    A `timeout` is in seconds. Without one, a call waits until it is done or the client stops.
    """

    def __enter__(self) -> "Client":
        try:
            self.connect()
        except RolledBackError:
            pass  # The block learns of the rollback at its first call, and can confirm it.
        except BaseException:
            self.close(0)
            raise
        return self

    def __exit__(self, kind: object, error: BaseException | None = None, *_: object) -> None:
        self._driver.leave(CLOSE_S, exit_by(error))
        self.close()

    def connect(self) -> None:
        """Waits until the session is established. Any other call connects too."""
        self._driver.wait(self._poll_established, None)

    @overload
    def submit(self, message: Asks[Done], timeout: float | None = None) -> Request[Done]: ...
    @overload
    def submit(self, message: Application, timeout: float | None = None) -> Request: ...
    def submit(self, message: Any, timeout: float | None = None) -> Request:
        """Sends a message without waiting for its answer. Waits while too many are in flight."""
        call = self._session.begin_submit()
        request = self._driver.wait(lambda: self._poll_submit(message, call), timeout)
        return in_time(request, NO_ROOM)

    def answer(self, request: Request[Done], timeout: float | None = None) -> Done:
        """Waits for the answer to a request. Raises `RejectedError` if that is a reject."""
        answer = self._driver.wait(lambda: self._poll_answer(request), timeout)
        return cast(Done, in_time(answer, NO_ANSWER, request))

    @overload
    def request(self, message: Asks[Done], timeout: float | None = None) -> Done: ...
    @overload
    def request(self, message: Application, timeout: float | None = None) -> Report: ...
    def request(self, message: Any, timeout: float | None = None) -> Report:
        """Submits a message and waits for its answer; `timeout` holds for each of the two."""
        request: Request = self.submit(message, timeout)
        return self.answer(request, timeout)

    def events(self, timeout: float | None = None) -> Iterator[Event]:
        """Every event once, in order, answers included. Ends when none comes for `timeout`."""
        while True:
            hand: Hand = []
            try:
                if not self._driver.wait(partial(self._poll_event, hand), timeout):
                    return
            except BaseException:
                self._put_back(hand)
                raise
            yield hand[0][0]

    def instruments(self, timeout: float | None = None) -> list[Instrument]:
        """Asks the venue for all its instruments, and subscribes to their changes."""
        for _ in range(NAMES_TRIES):
            self.request(list_instruments(subscribe=True), timeout)
            if not self._is_nameless():
                break
            self._driver.wait(lambda: None, NAMES_PAUSE_S)
        return self._listed()

    def instrument(self, name: str | SupportsIndex, timeout: float | None = None) -> Instrument:
        """The instrument that has this name or id, with its newest definition."""
        name = name if isinstance(name, str) else int(name)
        if self._must_ask(name):
            self.instruments(timeout)
        return self._known(name)

    def instrument_status(
        self, instrument: Instrument, timeout: float | None = None
    ) -> InstrumentStatus:
        """An instrument's bands, reference and last price, and the cause of its auction."""
        self.request(list_statuses(instrument), timeout)
        return self._status(instrument)

    def fills(self, timeout: float | None = None) -> list[TradeCaptureReport]:
        """The fills that all of the firm's sessions have had in the current trading day."""
        wanted = self._ask_fills()
        return in_time(self._driver.wait(lambda: self._poll_fills(wanted), timeout), NO_FILLS)

    def open_orders(
        self, selection: OpenOrdersRequest | None = None, timeout: float | None = None
    ) -> list[OpenOrder]:
        """The live orders of all of the firm's sessions, or those that `firm_orders` selects."""
        return self._list(of_orders(selection), timeout)

    def balances(
        self,
        account: SupportsIndex = 0,
        timeout: float | None = None,
        *,
        subscribe: bool | None = None,
    ) -> list[BalanceReport]:
        """The balances that are not zero: of one account, or of all of the firm's.

        `subscribe` begins or ends an event for each change in any account that the session sees.
        """
        return self._list(of_balances(account, subscribe), timeout)

    def _list(self, listing: Listing[Entry], timeout: float | None) -> list[Entry]:
        while listing.wanted:
            request = self.submit(listing.wanted, timeout)
            try:
                listing.add(request, self.answer(request, timeout))
            except RejectedError as error:
                if not is_throttled(error):
                    raise
                self._driver.wait(lambda: None, THROTTLE_PAUSE_S)
        return listing.entries

    def transfer_all(
        self, batch: Iterable[TransferRequest], timeout: float | None = None
    ) -> list[TransferReport]:
        """Makes transfers in their order, many at a time. Raises `BatchError` if any is refused."""
        requests = [self.submit(transfer, timeout) for transfer in list(batch)]
        done: dict[int, TransferReport] = {}
        failed: dict[int, GavelError] = {}
        for at, request in enumerate(requests):
            try:
                done[at] = self.answer(request, timeout)
            except (RejectedError, AnswerLostError) as error:
                failed[at] = error
        if failed:
            raise BatchError(done, failed)
        return list(done.values())

    def finish(self, timeout: float | None = None) -> None:
        """Ends the session for good, and waits for the reports that were made before the end."""
        in_time(self._driver.wait(self._poll_finished, timeout), NOT_FINISHED)

    def close(self, timeout: float | None = CLOSE_S) -> None:
        """Waits for outstanding answers, then disconnects. Open requests stay in `unanswered`."""
        self._driver.leave(timeout, exit_by(sys.exc_info()[1]))
        self._driver.wait(self._driver.poll_ended, None)
