"""Runs a state machine on sockets and clocks, and lets callers wait for what it does.

The sockets belong to an asyncio loop: the caller's own, or for blocking callers one on a thread of
its own, which also sends heartbeats while the caller does something else. Every use of the machine
holds `lock`.
"""

import asyncio
import math
import threading
import time
from collections.abc import Callable
from typing import Any, TypeVar

from gavel.core.link import Dial, Link, Machine, Now, Send
from gavel.sockets import Socket

T = TypeVar("T")

# The longest wait for the loop's thread to end. A name lookup in it cannot be interrupted.
JOIN_S = 2.0


def now() -> Now:
    return Now(time.monotonic(), time.time_ns())


class Driver:
    def __init__(self, machine: Machine) -> None:
        self.machine = machine
        self.lock = threading.Condition()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._thread: threading.Thread | None = None
        self._sockets: dict[Link, Socket] = {}
        self._dialling: set[asyncio.Task[None]] = set()
        self._timer: asyncio.TimerHandle | None = None
        self._timer_at = math.inf
        self._is_kicked = False
        # The waiting tasks, by the request that each waits for; under None, those that wait for any
        # change.
        self._waiters: dict[object, list[asyncio.Future[None]]] = {}

    def kick(self) -> None:
        """Schedules a `step` of the machine. Call it after changing the machine under `lock`."""
        if not self._loop or self._is_kicked or self._loop.is_closed():
            return
        self._is_kicked = True
        if self._thread:
            self._loop.call_soon_threadsafe(self._on_kick)
        else:
            self._loop.call_soon(self._on_kick)

    def _on_kick(self) -> None:
        with self.lock:
            self._is_kicked = False
            self.apply()

    def _on_timer(self) -> None:
        self._timer_at = math.inf
        self.apply()

    def apply(self, method: Callable[..., None] | None = None, *arguments: Any) -> None:
        """Calls the machine's `method`, if given, and its `step`; then does the I/O it asks for."""
        with self.lock:
            try:
                moment = now()
                if method:
                    method(moment, *arguments)
                self._act(self.machine.step(moment), moment)
            except Exception as error:
                # asyncio would only log the exception, and leave the callers waiting.
                self.machine.stopped = self.machine.stopped or f"a fault in the client: {error!r}"
                raise
            finally:
                self._wake()

    def _act(self, deadline: float, moment: Now) -> None:
        assert self._loop, "the machine runs in a loop"
        actions, self.machine.actions = self.machine.actions, []
        for action in actions:
            if isinstance(action, Dial):
                socket = self._sockets[action.link] = Socket(action.link, self.machine, self.apply)
                socket.task = self._loop.create_task(socket.dial())
                self._dialling.add(socket.task)
                socket.task.add_done_callback(self._dialling.discard)
            elif isinstance(action, Send):
                self._sockets[action.link].send(action.payload)
            else:
                self._sockets.pop(action.link).close()
        if self._timer and (deadline < self._timer_at or self.machine.stopped):
            self._timer.cancel()
        if deadline < self._timer_at:
            self._timer_at = deadline
            self._timer = self._loop.call_later(deadline - moment.mono, self._on_timer)

    def _wake(self) -> None:
        self.lock.notify_all()
        topics = [None, *self.machine.take_settled()]
        for topic in list(self._waiters) if self.machine.is_halted else topics:
            for waiter in self._waiters.pop(topic, ()):
                _resolve(waiter)

    async def until(
        self, poll: Callable[[], T | None], timeout: float | None, topic: object = None
    ) -> T | None:
        """The first result of `poll` that is not None; None if `timeout` passes before."""
        loop = asyncio.get_running_loop()
        if self._loop is None:
            self._loop = loop
            self.kick()
        elif self._loop is not loop and not self.machine.stopped:
            raise RuntimeError("this client belongs to another event loop")
        end = math.inf if timeout is None else loop.time() + timeout
        if (timeout is not None and timeout <= 0) or time.monotonic() >= self._timer_at:
            # A caller that polls, or works off a backlog, must let sockets and heartbeats run.
            await asyncio.sleep(0)
        while True:
            with self.lock:
                result = poll()
            if result is not None or loop.time() >= end:
                return result
            waiter = loop.create_future()
            self._waiters.setdefault(topic, []).append(waiter)
            timer = loop.call_at(end, _resolve, waiter) if end < math.inf else None
            try:
                await waiter
            finally:
                if timer:
                    timer.cancel()
                if waiter in self._waiters.get(topic, ()):
                    self._waiters[topic].remove(waiter)

    def wait(self, poll: Callable[[], T | None], timeout: float | None) -> T | None:
        """As `until`, for a blocking caller."""
        end = math.inf if timeout is None else time.monotonic() + timeout
        with self.lock:
            if self._loop is None and not self.machine.stopped:
                self._loop = asyncio.new_event_loop()
                self._thread = threading.Thread(target=self._serve, name="gavel", daemon=True)
                self._thread.start()
                self.kick()
            while (result := poll()) is None and (left := end - time.monotonic()) > 0:
                self.lock.wait(min(left, threading.TIMEOUT_MAX))
            return result

    def _serve(self) -> None:
        assert self._loop, "the loop is made before its thread"
        try:
            self._loop.run_until_complete(self.ended())
        finally:
            with self.lock:
                self._loop.close()

    async def ended(self) -> None:
        """Returns once the machine has stopped, and its sockets are closed."""
        await self.until(lambda: self.machine.stopped, None)
        # A caller may have stopped the machine while actions were still queued: do them now.
        with self.lock:
            self._act(math.inf, now())
            self._wake()
        while self._sockets:
            self._sockets.popitem()[1].close()
        await asyncio.gather(*self._dialling, return_exceptions=True)
        # Transports close their sockets in the loop's next turn.
        await asyncio.sleep(0)

    def join(self) -> None:
        """As `ended`, for a blocking caller."""
        self.wait(lambda: self.machine.stopped, None)
        if self._thread:
            self._thread.join(JOIN_S)


def _resolve(waiter: asyncio.Future[None]) -> None:
    if not waiter.done():
        waiter.set_result(None)
