"""When a client uses TLS, and which venue it then trusts.

A venue is known by its fingerprint: the SHA-256 of its certificate. A client that was given none
trusts the first venue that establishes its session, and remembers it in a file beside its key.
"""

import contextlib
import ipaddress
import os
import re
import uuid
from collections.abc import Iterable
from enum import Enum, auto
from pathlib import Path

from gavel.key import Key, content_lines


class Encryption(Enum):
    """When a client uses TLS. It never falls back to plain text by itself."""

    BEYOND_LOOPBACK = auto()  # with every address but one of loopback
    ALWAYS = auto()  # with loopback too, as at the end of a tunnel
    PLAINTEXT = auto()  # never; from another host, the operator must have allowed the key that

    def applies_to(self, ip_address: str, *, is_pinned: bool) -> bool:
        """A client that is given fingerprints checks them on loopback too."""
        if is_pinned or self is not Encryption.BEYOND_LOOPBACK:
            return self is not Encryption.PLAINTEXT
        try:
            address = ipaddress.ip_address(ip_address)
        except ValueError:
            return True
        return not (getattr(address, "ipv4_mapped", None) or address).is_loopback


def parse_fingerprint(text: str) -> bytes:
    """Colons are skipped, because OpenSSL prints them."""
    digits = text.strip().replace(":", "")
    if not re.fullmatch("[0-9a-fA-F]{64}", digits):
        raise ValueError("a venue's fingerprint has 64 hex digits, as `gavel status` shows them")
    return bytes.fromhex(digits)


class Trust:
    """The venues that a client logs on to: those given, or else those in the file KEY.venue."""

    def __init__(self, fingerprints: Iterable[str], key: Key | None) -> None:
        # None while any venue is trusted.
        self._venues = [parse_fingerprint(text) for text in fingerprints] or None
        self.file = Path(f"{key.path}.venue") if key and key.path and not self._venues else None
        if self.file:
            with contextlib.suppress(FileNotFoundError):
                self._venues = _read(self.file)

    def accepts(self, venue: bytes) -> bool:
        if self.file and self._venues is not None and venue not in self._venues:
            # A firm adds a venue's next identity while its clients run.
            with contextlib.suppress(OSError, ValueError):
                self._venues = _read(self.file)
        return self._venues is None or venue in self._venues

    def __str__(self) -> str:
        names = " and ".join(venue.hex() for venue in self._venues or ()) or "none"
        return f"{self.file or 'the option fingerprints'} has {names}"

    def remember(self, venue: bytes) -> None:
        """Notes a venue that has established the session. If it is the first, no other is trusted.

        Raises OSError or ValueError if the file cannot be made. Another client may make it first.
        """
        if self._venues is None:
            self._venues = _store(self.file, venue) if self.file else [venue]


def _read(file: Path) -> list[bytes]:
    venues = []
    for number, line in content_lines(file):
        try:
            venues.append(parse_fingerprint(line))
        except ValueError as error:
            raise ValueError(f"{file}, line {number}: {error}") from None
    return venues


def _store(file: Path, venue: bytes) -> list[bytes]:
    """Makes the file, whole or not at all, unless it exists. Returns what it then names."""
    # The name of a pipe does not lead to the same key at the next start.
    key = file.with_suffix("")
    if key.exists() and not key.is_file():
        raise OSError("the key is read from a pipe")
    half = Path(f"{file}.{uuid.uuid4().hex[:8]}.tmp")
    try:
        with half.open("x", encoding="ascii") as out:
            out.write(
                f"# The fingerprints of the venues that this key logs on to.\n{venue.hex()}\n"
            )
            out.flush()
            os.fsync(out.fileno())
        os.link(half, file)
    except OSError:
        if not file.exists():
            raise
    finally:
        with contextlib.suppress(OSError):
            half.unlink()
    return _read(file)
