"""TLS 1.3 on one connection: records in, the session's bytes out, and back.

No byte of the session passes before the venue's fingerprint is checked. A method raises `Ending`
to end the connection.
"""

import contextlib
import functools
import hashlib
import ssl

from gavel import messages as m
from gavel.codec import DecodeError
from gavel.core.ending import Ending, Next
from gavel.trust import Trust

# The most bytes in a record. It fits one segment: an order arrives only with its whole record.
RECORD_BYTES = 1_400
# The most bytes that a node's record can have.
_READ_BYTES = 16 << 10
NO_TLS = "the node has no room, or no TLS: before release 0.6.0, ask the client for plain text"


@functools.cache
def _context() -> ssl.SSLContext:
    """Any certificate passes the handshake if the node has its key."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    # A node takes only this group. If the host's settings put another first, the handshake would
    # take a further round trip. Builds with OpenSSL before 3.0 refuse the name.
    with contextlib.suppress(ssl.SSLError):
        context.set_ecdh_curve("X25519")
    return context


class Tls:
    def __init__(self, trust: Trust) -> None:
        # The venue's fingerprint; empty until the handshake is over, and the venue is trusted.
        self.venue = b""
        self._trust = trust
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._engine = _context().wrap_bio(self._incoming, self._outgoing)
        self._unsealed = bytearray()
        # What has come before the node's first record; None from then on.
        self._early: bytearray | None = bytearray()
        self._has_skipped_frames = False
        self._shake_hands()

    @property
    def is_unanswered(self) -> bool:
        """True if the node has sent frames in plain text, and no record."""
        return self._has_skipped_frames and self._early is not None

    def seal(self, payload: bytes = b"") -> bytes:
        """The records to send now. A payload waits here until the venue is trusted."""
        self._unsealed += payload
        if self.venue:
            for start in range(0, len(self._unsealed), RECORD_BYTES):
                self._engine.write(self._unsealed[start : start + RECORD_BYTES])
            self._unsealed.clear()
        return self._outgoing.read()

    def open(self, received: bytes) -> bytes:
        """The session's bytes in the records that `received` completes. Call `seal` afterwards."""
        try:
            self._incoming.write(self._skip_frames(received))
            if not self.venue:
                self._shake_hands()
            return self._read() if self.venue else b""
        except (ssl.SSLError, DecodeError) as error:
            raise Ending(f"TLS has failed: {error}") from None

    def _skip_frames(self, received: bytes) -> bytes:
        """A node that has waited in vain for the handshake has sent frames in plain text."""
        early = self._early
        if early is None:
            return received
        early += received
        while early.startswith(b"\0"):
            size = len(early)
            m.SCHEMA.take(early)
            if len(early) == size:
                return b""
            self._has_skipped_frames = True
        if early:
            self._early = None
        return bytes(early)

    def _shake_hands(self) -> None:
        try:
            self._engine.do_handshake()
        except ssl.SSLWantReadError:
            return
        certificate = self._engine.getpeercert(binary_form=True)
        assert certificate, "without resumption, a node always shows its certificate"
        venue = hashlib.sha256(certificate).digest()
        self._check(venue)
        self.venue = venue

    def _read(self) -> bytes:
        pieces = []
        try:
            # Nothing is read after the node's close_notify, which the stream's end follows.
            while piece := self._engine.read(_READ_BYTES):
                pieces.append(piece)
        except (ssl.SSLWantReadError, ssl.SSLZeroReturnError):
            pass
        return b"".join(pieces)

    def on_established(self) -> None:
        """Remembers the venue, if it is the first. That precedes the session's first request."""
        try:
            self._trust.remember(self.venue)
        except (OSError, ValueError) as error:
            reason = (
                f"{self._trust.file} cannot be made: {error}. Check that {self.venue.hex()} is the "
                "venue's fingerprint, and give it in the option fingerprints"
            )
            raise Ending(reason, Next.STOP) from None
        self._check(self.venue)

    def _check(self, venue: bytes) -> None:
        if not self._trust.accepts(venue):
            raise Ending(
                f"the node has the fingerprint {venue.hex()}, which is not the venue's: "
                f"{self._trust}. If the venue has announced the new one, add it there"
            )
