"""The blocking and the asyncio reader of a feed.

A message is applied to the books when the application takes its event. So within a loop over the
events, the books stand as of the last event. Outside one, `books` is brought up to date.
"""

import dataclasses
import ipaddress
import threading
import time
import weakref
from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from typing import Literal

from gavel import messages as m
from gavel.address import Address, Addresses, parse_addresses
from gavel.core.link import CLOSED, Link, Transport
from gavel.driver import Driver
from gavel.errors import FeedError
from gavel.feed import itch
from gavel.feed.books import Book
from gavel.feed.events import FeedEvent
from gavel.feed.playback import Playback
from gavel.feed.subscriber import Counters, Queued, Sources, Subscriber

# How long `connect` waits for the first snapshot, in seconds.
CONNECT_S = 10.0
# For so many seconds after `connect` or a loop over the events, `books` stays as of the last event.
LINGER_S = 0.1
# The groups that can be joined only for named senders (RFC 4607, section 1).
SOURCE_SPECIFIC = ipaddress.IPv4Network("232.0.0.0/8")


def _parse_sources(given: str | Sequence[str], groups: Sequence[Address]) -> tuple[str, ...]:
    """Each sender's address once, in the order given."""
    cure = "give `sources` the addresses from which the members send the feed"
    texts = given.split(",") if isinstance(given, str) else given
    sources = tuple(dict.fromkeys(text.strip() for text in texts if text.strip()))
    for source in sources:
        try:
            address = ipaddress.IPv4Address(source)
        except ValueError:
            raise ValueError(f"{source!r} is not an IPv4 address: {cure}") from None
        if address.is_unspecified or address.is_multicast or source == "255.255.255.255":
            raise ValueError(f"{source} cannot be a source: {cure}")
    for group in groups:
        if not sources and ipaddress.IPv4Address(group.host) in SOURCE_SPECIFIC:
            raise ValueError(f"the line {group} is a source-specific group: {cure}")
    return sources


class _Reader:
    def __init__(
        self,
        lines: Addresses,
        *,
        glimpse: Addresses,
        rerequest: Addresses = (),
        channel: Literal["itch", "wide"] = "itch",
        interface: str | Sequence[str] = "",
        sources: str | Sequence[str] = (),
        unread_max: int = 1_048_576,
    ) -> None:
        """`lines` are multicast addresses; `glimpse` serve snapshots, `rerequest` lost messages.

        `interface` is this host's IP address on the lines' network, or one for each line. By
        default it is the address from which this host reaches the first GLIMPSE server.

        With `sources`, the groups are joined only for these senders: every IP address from which a
        member of the cluster sends a line. A group in 232.0.0.0/8 needs them.
        """
        groups, servers = parse_addresses(lines), parse_addresses(glimpse)
        interfaces = [interface] * len(groups) if isinstance(interface, str) else interface
        if not groups or not servers:
            raise ValueError("a feed needs a line and a GLIMPSE server, each as HOST:PORT")
        if len(interfaces) != len(groups):
            raise ValueError(f"give one interface, or one for each of the {len(groups)} lines")
        if channel not in ("itch", "wide") or unread_max < 1:
            raise ValueError('channel is "itch" or "wide", and unread_max is above 0')
        for address in [*(group.host for group in groups), *filter(None, interfaces)]:
            try:
                ipaddress.IPv4Address(address)
            except ValueError:
                raise ValueError(f"{address!r}: lines and interfaces are IPv4 addresses") from None
        senders = _parse_sources(sources, groups)
        links = [
            Link(group, Transport.LISTEN, own, towards=servers[0], sources=senders)
            for group, own in zip(groups, interfaces, strict=True)
        ]
        self._decode = itch.decode if channel == "itch" else m.SCHEMA.decode
        addresses = Sources(links, parse_addresses(rerequest), servers)
        self._subscriber = Subscriber(addresses, self._decode, unread_max)
        self._driver = Driver(self._subscriber)
        weakref.finalize(self, self._driver.leave).atexit = False
        self._playback = Playback(self._subscriber, self._driver, self._decode)
        # The number of open loops over the events, and when the last one ended.
        self._loops, self._read_at = 0, 0.0
        # Keeps a loop from beginning while another thread looks ahead.
        self._looking = threading.RLock()

    @property
    def books(self) -> Mapping[str, Book]:
        """The books by symbol: as of the last event while events are read, otherwise current."""
        with self._looking:
            is_read = self._loops or time.monotonic() < self._read_at + LINGER_S
            if not is_read and not self._subscriber.stopped:
                self._playback.look_ahead()
        return self._playback.market.books

    @property
    def counters(self) -> Counters:
        with self._driver.lock:
            return dataclasses.replace(self._subscriber.counters)

    @property
    def silent_lines(self) -> list[Address]:
        """The lines that carry nothing of the session, although another line does."""
        with self._driver.lock:
            return self._subscriber.links.silent_lines

    def _poll(self) -> Queued | bool | None:
        """The next queued item; None if there is none yet, False if the feed is closed."""
        subscriber = self._subscriber
        if subscriber.queue:
            return subscriber.queue[0]
        if subscriber.stopped and subscriber.stopped != CLOSED:
            raise FeedError(subscriber.stopped)
        return False if subscriber.stopped else None

    def _begin_loop(self) -> None:
        with self._looking:
            if self._playback.ready:
                self._playback.rewind()

    def _advance(self, queued: Queued | bool | None) -> bool:
        """Applies the result of `_poll`. False if that is no item."""
        if isinstance(queued, bool | None):
            return False
        self._playback.advance(queued)
        return True

    def _connected(self, queued: Queued | bool | None, timeout: float | None) -> None:
        if isinstance(queued, bool | None):
            with self._driver.lock:
                failures = self._subscriber.failures.items()
                said = "; ".join(f"{address}: {reason}" for address, reason in failures)
            raise FeedError(CLOSED if queued is False else f"no snapshot after {timeout} s. {said}")
        with self._looking:
            self._playback.advance(queued)
            self._playback.ready, self._read_at = [], time.monotonic()


class Feed(_Reader):
    """One channel of a feed. It receives in the background; read its events from one thread."""

    def __enter__(self) -> "Feed":
        try:
            self.connect()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def connect(self, timeout: float | None = CONNECT_S) -> None:
        """Waits for the first snapshot, and fills `books` from it."""
        if not self._playback.session:
            self._connected(self._driver.wait(self._poll, timeout), timeout)

    def events(self, timeout: float | None = None) -> Iterator[FeedEvent]:
        """Every event once, in order. Ends when none comes for `timeout` seconds."""
        try:
            self._loops += 1
            self._begin_loop()
            while self._playback.ready or self._advance(self._driver.wait(self._poll, timeout)):
                if ready := self._playback.ready:
                    # Unlike `pop`, this makes no call at which an interrupt could lose the event.
                    event, self._playback.ready = ready[0], []
                    yield event
        finally:
            self._loops -= 1
            self._read_at = time.monotonic()

    def close(self) -> None:
        self._driver.leave()
        self._driver.wait(self._driver.poll_ended, None)


class AsyncFeed(_Reader):
    """`Feed` for asyncio."""

    async def __aenter__(self) -> "AsyncFeed":
        try:
            await self.connect()
        except BaseException:
            await self.close()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def connect(self, timeout: float | None = CONNECT_S) -> None:
        """Waits for the first snapshot, and fills `books` from it."""
        if not self._playback.session:
            self._connected(await self._driver.until(self._poll, timeout), timeout)

    async def events(self, timeout: float | None = None) -> AsyncIterator[FeedEvent]:
        """Every event once, in order. Ends when none comes for `timeout` seconds."""
        try:
            self._loops += 1
            self._begin_loop()
            while self._playback.ready or self._advance(
                await self._driver.until(self._poll, timeout)
            ):
                if ready := self._playback.ready:
                    # Unlike `pop`, this makes no call at which an interrupt could lose the event.
                    event, self._playback.ready = ready[0], []
                    yield event
        finally:
            self._loops -= 1
            self._read_at = time.monotonic()

    async def close(self) -> None:
        self._driver.leave()
        await self._driver.until(self._driver.poll_ended, None)
