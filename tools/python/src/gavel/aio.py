"""The asyncio client."""

import asyncio
import sys
import weakref
from collections import deque
from collections.abc import AsyncIterator, Iterable
from functools import partial
from typing import Any, SupportsIndex, cast, overload

from gavel.address import Addresses
from gavel.codec import Application, Asks
from gavel.config import Options
from gavel.core.answers import is_cancel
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
from gavel.driver import resolve
from gavel.errors import (
    AnswerLostError,
    BatchError,
    GavelError,
    RejectedError,
    RolledBackError,
    WaitTimeoutError,
)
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

_Turns = deque[asyncio.Future[None]]


class AsyncClient(Desk):
    """`Client` for asyncio. Any event loop may await it; a thread of its own keeps it connected."""

    def __init__(self, addresses: Addresses, options: Options | None = None) -> None:
        super().__init__(addresses, options)
        # Tasks queue here in `submit`, so that they keep their order and an answer wakes only one.
        self._turns = weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, _Turns]()
        # The turns of the cancels among them. In an outage those must reach the session's queue
        # however full it is, or they could not withdraw the orders before them.
        self._cancels: set[asyncio.Future[None]] = set()

    async def __aenter__(self) -> "AsyncClient":
        try:
            await self.connect()
        except RolledBackError:
            pass  # The block learns of the rollback at its first call, and can confirm it.
        except BaseException:
            await self.close(0)
            raise
        return self

    async def __aexit__(self, kind: object, error: BaseException | None = None, *_: object) -> None:
        self._driver.leave(CLOSE_S, exit_by(error))
        await self.close()

    async def connect(self) -> None:
        """Waits until the session is established. Any other call connects too."""
        await self._driver.until(self._poll_established, None)

    @overload
    async def submit(self, message: Asks[Done], timeout: float | None = None) -> Request[Done]: ...
    @overload
    async def submit(self, message: Application, timeout: float | None = None) -> Request: ...
    async def submit(self, message: Any, timeout: float | None = None) -> Request:
        """Sends a message without waiting for its answer. Waits while too many are in flight."""
        loop = asyncio.get_running_loop()
        call = self._session.begin_submit()
        began, turn = loop.time(), loop.create_future()
        turns = self._turns.setdefault(loop, deque())
        try:
            turns.append(turn)
            if is_cancel(message):
                self._cancels.add(turn)
                self._driver.kick()
            if turns[0] is not turn:
                # Before Python 3.12, `wait_for` can swallow a cancellation.
                await asyncio.wait([turn], timeout=timeout)
                if not turn.done():
                    raise WaitTimeoutError(NO_ROOM)
            left = None if timeout is None else timeout - (loop.time() - began)
            request = await self._driver.until(
                lambda: self._poll_submit(message, call, precedes_cancel=bool(self._cancels)), left
            )
            self._cancels.discard(turn)
            _pass_on(turns, turn)
        except BaseException:
            # Unlike `finally`, this also covers an interrupt of `_pass_on`.
            self._cancels.discard(turn)
            _pass_on(turns, turn)
            raise
        return in_time(request, NO_ROOM)

    async def answer(self, request: Request[Done], timeout: float | None = None) -> Done:
        """Waits for the answer to a request. Raises `RejectedError` if that is a reject."""
        answer = await self._driver.until(lambda: self._poll_answer(request), timeout, request)
        return cast(Done, in_time(answer, NO_ANSWER, request))

    @overload
    async def request(self, message: Asks[Done], timeout: float | None = None) -> Done: ...
    @overload
    async def request(self, message: Application, timeout: float | None = None) -> Report: ...
    async def request(self, message: Any, timeout: float | None = None) -> Report:
        """Submits a message and waits for its answer; `timeout` holds for each of the two."""
        request: Request = await self.submit(message, timeout)
        return await self.answer(request, timeout)

    async def events(self, timeout: float | None = None) -> AsyncIterator[Event]:
        """Every event once, in order, answers included. Ends when none comes for `timeout`."""
        while True:
            hand: Hand = []
            try:
                if not await self._driver.until(partial(self._poll_event, hand), timeout):
                    return
            except BaseException:
                self._put_back(hand)
                raise
            yield hand[0][0]

    async def instruments(self, timeout: float | None = None) -> list[Instrument]:
        """Asks the venue for all its instruments, and subscribes to their changes."""
        for _ in range(NAMES_TRIES):
            await self.request(list_instruments(subscribe=True), timeout)
            if not self._is_nameless():
                break
            await self._driver.until(lambda: None, NAMES_PAUSE_S)
        return self._listed()

    async def instrument(
        self, name: str | SupportsIndex, timeout: float | None = None
    ) -> Instrument:
        """The instrument that has this name or id, with its newest definition."""
        name = name if isinstance(name, str) else int(name)
        if self._must_ask(name):
            await self.instruments(timeout)
        return self._known(name)

    async def instrument_status(
        self, instrument: Instrument, timeout: float | None = None
    ) -> InstrumentStatus:
        """An instrument's bands, reference and last price, and the cause of its auction."""
        await self.request(list_statuses(instrument), timeout)
        return self._status(instrument)

    async def fills(self, timeout: float | None = None) -> list[TradeCaptureReport]:
        """The fills that all of the firm's sessions have had in the current trading day."""
        wanted = self._ask_fills()
        return in_time(
            await self._driver.until(lambda: self._poll_fills(wanted), timeout), NO_FILLS
        )

    async def open_orders(
        self, selection: OpenOrdersRequest | None = None, timeout: float | None = None
    ) -> list[OpenOrder]:
        """The live orders of all of the firm's sessions, or those that `firm_orders` selects."""
        return await self._list(of_orders(selection), timeout)

    async def balances(
        self,
        account: SupportsIndex = 0,
        timeout: float | None = None,
        *,
        subscribe: bool | None = None,
    ) -> list[BalanceReport]:
        """The balances that are not zero: of one account, or of all of the firm's.

        `subscribe` begins or ends an event for each change in any account that the session sees.
        """
        return await self._list(of_balances(account, subscribe), timeout)

    async def _list(self, listing: Listing[Entry], timeout: float | None) -> list[Entry]:
        while listing.wanted:
            request = await self.submit(listing.wanted, timeout)
            try:
                listing.add(request, await self.answer(request, timeout))
            except RejectedError as error:
                if not is_throttled(error):
                    raise
                await self._driver.until(lambda: None, THROTTLE_PAUSE_S)
        return listing.entries

    async def transfer_all(
        self, batch: Iterable[TransferRequest], timeout: float | None = None
    ) -> list[TransferReport]:
        """Makes transfers in their order, many at a time. Raises `BatchError` if any is refused."""
        requests = [await self.submit(transfer, timeout) for transfer in list(batch)]
        done: dict[int, TransferReport] = {}
        failed: dict[int, GavelError] = {}
        for at, request in enumerate(requests):
            try:
                done[at] = await self.answer(request, timeout)
            except (RejectedError, AnswerLostError) as error:
                failed[at] = error
        if failed:
            raise BatchError(done, failed)
        return list(done.values())

    async def finish(self, timeout: float | None = None) -> None:
        """Ends the session for good, and waits for the reports that were made before the end."""
        in_time(await self._driver.until(self._poll_finished, timeout), NOT_FINISHED)

    async def close(self, timeout: float | None = CLOSE_S) -> None:
        """Waits for outstanding answers, then disconnects. Open requests stay in `unanswered`."""
        self._driver.leave(timeout, exit_by(sys.exc_info()[1]))
        await self._driver.until(self._driver.poll_ended, None)


def _pass_on(turns: _Turns, turn: asyncio.Future[None]) -> None:
    if turn in turns:
        turns.remove(turn)
    if turns:
        resolve(turns[0])
