"""A subscriber's UDP sockets: which lines are silent, and when a socket is replaced.

A socket can go deaf without an error. A group's membership ends when its interface is made anew,
a socket for re-requests keeps the addresses that it began with, and on Windows some versions of
asyncio stop reading after an ICMP error. So a socket that does not hear what it should is
replaced. The old one stays until the new one is open.
"""

import dataclasses
import ipaddress
import logging
import math
from collections.abc import Sequence

from gavel.address import Address
from gavel.core.link import Link, Machine, Now, Transport

# The longest time between two packets of a line that works, and the time after which it is silent.
HEARTBEAT_S, SILENCE_S = 1.0, 2.5
# Seconds from a request without an answer, or a failure to open a socket, to a new socket.
REPLACE_S = 1.0

_log = logging.getLogger("gavel.feed")


@dataclasses.dataclass(eq=False)
class _Slot:
    """The socket of one line, or of one re-request server."""

    link: Link
    is_group: bool = False
    successor: Link | None = None
    replace_at: float = math.inf
    missed_s: float = 0.0  # for how long only other lines have carried the session

    def trust(self, now: Now) -> None:
        self.replace_at = now.mono + SILENCE_S if self.is_group else math.inf


class Links:
    def __init__(self, machine: Machine, lines: Sequence[Link], servers: Sequence[Address]) -> None:
        self._machine = machine
        self._lines = [
            _Slot(link, ipaddress.IPv4Address(link.address.host).is_multicast) for link in lines
        ]
        self._servers = [_Slot(Link(address, Transport.ASK)) for address in servers]
        self._slots = [*self._lines, *self._servers]
        self._is_dialled = False

    @property
    def silent_lines(self) -> list[Address]:
        return [line.link.address for line in self._lines if line.missed_s >= SILENCE_S]

    def step(self, now: Now) -> float:
        """Opens the sockets that are due, and returns when the next one is."""
        due = math.inf
        for slot in self._slots:
            if not self._is_dialled:
                self._machine.dial(slot.link)
                slot.trust(now)
            elif now.mono >= slot.replace_at:
                slot.successor = slot.successor or self._machine.dial(
                    dataclasses.replace(slot.link)
                )
                slot.replace_at = math.inf
            due = min(due, slot.replace_at)
        self._is_dialled = True
        return due

    def ask(self, now: Now, turn: int, request: bytes) -> None:
        """Sends a re-request to the server whose turn it is."""
        server = self._servers[turn % len(self._servers)]
        self._machine.send(server.link, request)
        server.replace_at = min(server.replace_at, now.mono + REPLACE_S)

    def on_open(self, now: Now, link: Link) -> None:
        for slot in self._slots:
            if link is slot.successor:
                self._machine.hang_up(slot.link)
                slot.link, slot.successor = link, None
                slot.trust(now)

    def on_lost(self, now: Now, link: Link, reason: str) -> None:
        for slot in self._slots:
            if link is slot.successor:
                self._machine.hang_up(link)
                slot.successor, slot.replace_at = None, now.mono + REPLACE_S
            elif link is slot.link and link.transport is Transport.ASK:
                slot.replace_at = now.mono + REPLACE_S
            elif link is slot.link:
                on = f" on the interface {link.interface}" if link.interface else ""
                self._machine.stopped = f"cannot listen to {link.address}{on}: {reason}"

    def on_packet(self, now: Now, link: Link) -> None:
        for slot in self._slots:
            if link is slot.link:
                slot.trust(now)

    def on_session_heard(self, link: Link, after_s: float) -> int:
        """Notes that a line carries the session. Returns how many others have now fallen silent."""
        fallen = 0
        for line in self._lines:
            was_silent = line.missed_s >= SILENCE_S
            # A pause of all lines, or of this process, counts as one heartbeat at most.
            line.missed_s = 0.0 if link is line.link else line.missed_s + min(after_s, HEARTBEAT_S)
            if line.missed_s >= SILENCE_S and not was_silent:
                fallen += 1
                _log.warning("the feed's line %s is silent", line.link.address)
            elif was_silent and link is line.link:
                _log.warning("the feed's line %s is heard again", link.address)
        return fallen
