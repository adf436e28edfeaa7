"""The socket of one link, as an asyncio protocol that passes everything to a state machine."""

import asyncio
import contextlib
import ipaddress
import os
import socket
import sys
from collections.abc import Callable, Sequence
from typing import Any

from gavel.address import Address
from gavel.core.link import Link, Machine, Transport

# The receive buffer of a socket that listens to the feed. The system may grant less.
LINE_BUFFER_BYTES = 16 << 20
# The socket module names this option only from Python 3.12 on. macOS and FreeBSD have 70.
IP_ADD_SOURCE_MEMBERSHIP = {"linux": 39, "win32": 15}.get(sys.platform, 70)


class Loop(asyncio.SelectorEventLoop):
    """An event loop that looks up host names also after the main thread has ended."""

    async def getaddrinfo(self, *address: Any, **wanted: Any) -> Any:
        try:
            return await super().getaddrinfo(*address, **wanted)
        except RuntimeError:  # Python has shut its thread pools down.
            return socket.getaddrinfo(*address, **wanted)


class Socket(asyncio.Protocol, asyncio.DatagramProtocol):
    def __init__(self, link: Link, machine: Machine, apply: Callable[..., None]) -> None:
        self.task: asyncio.Task[None] | None = None
        self._link = link
        self._machine = machine
        self._apply = apply
        self._transport: Any = None

    async def dial(self) -> None:
        loop, link = asyncio.get_running_loop(), self._link
        try:
            if link.transport is Transport.STREAM:
                await loop.create_connection(lambda: self, *link.address)
            elif link.transport is Transport.ASK:
                await loop.create_datagram_endpoint(
                    lambda: self, remote_addr=link.address, family=socket.AF_INET
                )
            else:
                interface = link.interface or await _interface(link.towards)
                line = _listen(link.address, interface, link.sources)
                await loop.create_datagram_endpoint(lambda: self, sock=line)
        except (OSError, UnicodeError) as error:
            self.connection_lost(error)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = transport
        # A connection that was reset at once has no peer.
        peer = Address(*(transport.get_extra_info("peername") or self._link.address)[:2])
        self._apply(self._machine.on_open, self._link, peer)

    def data_received(self, data: bytes) -> None:
        self._apply(self._machine.on_bytes, self._link, data)

    def datagram_received(self, data: bytes, addr: object) -> None:
        self.data_received(data)

    def connection_lost(self, exc: Exception | None) -> None:
        reason = _in_words(exc) if exc else "the node closed the connection"
        self._apply(self._machine.on_lost, self._link, reason)

    def send(self, payload: bytes) -> None:
        if not self._transport or self._transport.is_closing():
            return
        if self._link.transport is Transport.STREAM:
            self._transport.write(payload)
        else:
            self._transport.sendto(payload)

    def disown(self) -> None:
        """Closes a forked child's copy of the socket, and keeps its descriptor's number taken."""
        own = self._transport and self._transport.get_extra_info("socket")
        if own and own.fileno() >= 0:
            with open(os.devnull, "rb") as nothing:
                os.dup2(nothing.fileno(), own.fileno(), inheritable=False)

    def close(self) -> None:
        if self._transport is None:
            if self.task:
                self.task.cancel()
        elif self._link.transport is Transport.STREAM and self._transport.get_write_buffer_size():
            # A node that does not read would keep a closing connection open for ever.
            self._transport.abort()
        else:
            self._transport.close()


def _in_words(error: Exception) -> str:
    """The system's own words for an error, without the address that asyncio adds."""
    number = error.errno if isinstance(error, OSError) else None
    return os.strerror(number) if number and number > 0 else str(error)


async def _interface(towards: Address | None) -> str:
    """This host's address on the route to `towards`. Connecting a UDP socket sends nothing."""
    assert towards, "a line has an interface, or a host that lies behind it"
    found = await asyncio.get_running_loop().getaddrinfo(*towards, family=socket.AF_INET)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.connect(found[0][4])
        return str(probe.getsockname()[0])


def _listen(address: Address, interface: str, sources: Sequence[str]) -> socket.socket:
    line = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    try:
        is_group = ipaddress.IPv4Address(address.host).is_multicast
        if is_group:
            line.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        with contextlib.suppress(OSError):
            line.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, LINE_BUFFER_BYTES)
        # Bound to the group, the socket gets no other group on its port. Windows cannot bind so.
        line.bind(("", address.port) if is_group and sys.platform == "win32" else address)
        if is_group:
            _join(line, address.host, interface, sources)
    except OSError:
        line.close()
        raise
    return line


def _join(line: socket.socket, group: str, interface: str, sources: Sequence[str]) -> None:
    """Joins a group for each of the sources, or for any sender if there are none."""
    if not sources:
        membership = socket.inet_aton(group) + socket.inet_aton(interface)
        line.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, membership)
    for source in sources:
        # Only Linux has the interface before the source in `struct ip_mreq_source`.
        rest = (interface, source) if sys.platform == "linux" else (source, interface)
        membership = b"".join(map(socket.inet_aton, (group, *rest)))
        line.setsockopt(socket.IPPROTO_IP, IP_ADD_SOURCE_MEMBERSHIP, membership)
