"""MoldUDP64 packets, and the client's side of SoupBinTCP. Numbers are big-endian."""

import struct
from typing import NamedTuple

from gavel.codec import DecodeError

_MOLD = struct.Struct(">10sQH")
_LENGTH = struct.Struct(">H")
_END_OF_SESSION = 0xFFFF

# The Login Request: a dummy user, no password, the current session (blank), from message 1.
SOUP_LOGIN = _LENGTH.pack(47) + b"L" + b"gavel".ljust(6 + 10 + 10) + b"1".rjust(20)
SOUP_HEARTBEAT = _LENGTH.pack(1) + b"R"


class Packet(NamedTuple):
    """A MoldUDP64 packet. Without messages it is a heartbeat, and `first` is the next number."""

    session: bytes
    first: int
    messages: list[bytes]
    is_end: bool


def read_packet(datagram: bytes) -> Packet:
    if len(datagram) < _MOLD.size:
        raise DecodeError("a packet is shorter than its header")
    session, first, count = _MOLD.unpack_from(datagram)
    messages, at = [], _MOLD.size
    for _ in range(0 if count == _END_OF_SESSION else count):
        start = at + _LENGTH.size
        at = start + int.from_bytes(datagram[at:start], "big")
        if at > len(datagram):
            raise DecodeError("a packet has fewer messages than it counts")
        messages.append(datagram[start:at])
    if at != len(datagram):
        raise DecodeError("a packet has bytes after its messages")
    return Packet(session, first, messages, count == _END_OF_SESSION)


def rerequest(session: bytes, first: int, count: int) -> bytes:
    return _MOLD.pack(session, first, count)


def take_soup(stream: bytearray) -> bytes | None:
    """Removes the first SoupBinTCP packet from `stream`, and returns its type and payload."""
    end = _LENGTH.size + int.from_bytes(stream[: _LENGTH.size], "big")
    if len(stream) < end:
        return None
    packet = bytes(stream[_LENGTH.size : end])
    del stream[:end]
    return packet
