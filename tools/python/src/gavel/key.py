"""A client's Ed25519 key, and the file that `gaveld --make-key` writes it to."""

import os
import re
import struct
import uuid
from collections.abc import Iterator
from pathlib import Path

_DIGITS = 64
_DOMAIN = b"GAVEL-SESSION-01"


class Key:
    """A secret key. Its `repr` shows only the public half."""

    def __init__(self, seed: bytes, path: Path | None = None) -> None:
        # Imported here, because it is slow to load and a venue without keys does not need it.
        from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
        from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

        # The key's file, beside which a client remembers its venue.
        self.path = path
        self._seed = seed
        self._secret = Ed25519PrivateKey.from_private_bytes(seed)
        self.public = self._secret.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)

    def __reduce__(self) -> tuple[type["Key"], tuple[bytes, Path | None]]:
        return type(self), (self._seed, self.path)

    def __repr__(self) -> str:
        return f"Key(public={self.public.hex()})"

    @classmethod
    def read(cls, path: str | os.PathLike[str]) -> "Key":
        """Reads a key file, in whatever encoding and line ends an editor has saved it."""
        seeds = []
        file = Path(path).expanduser().absolute()
        for number, line in content_lines(file):
            if not re.fullmatch(f"[0-9a-fA-F]{{{_DIGITS}}}", line):
                raise ValueError(
                    f"{path}, line {number}: this is not a key of {_DIGITS} hexadecimal digits. "
                    "Give the file that `gaveld --make-key` wrote, not the entry that it printed"
                )
            seeds.append(bytes.fromhex(line))
        if len(seeds) != 1:
            raise ValueError(f"{path}: the file holds {len(seeds)} keys. Keep one key in a file")
        return cls(seeds[0], file)

    def sign(
        self, nonce: bytes, session: uuid.UUID, timestamp: int, template: int, venue: bytes = b""
    ) -> bytes:
        """The signature that Negotiate or Establish carries in answer to a Challenge.

        Inside TLS, `venue` is the fingerprint of the certificate that the node has shown.
        """
        signed = _DOMAIN + nonce + session.bytes + struct.pack("<QH", timestamp, template)
        return self._secret.sign(signed + venue)


def content_lines(file: Path) -> Iterator[tuple[int, str]]:
    """Each line that is neither empty nor a comment, with its number."""
    text = _decode(file.read_bytes()).replace("\ufeff", "").rstrip("\x1a")
    for number, line in enumerate(map(str.strip, re.split(r"\r*\n|\r", text)), 1):
        if line and not line.startswith("#"):
            yield number, line


def _decode(raw: bytes) -> str:
    """The text of a file in UTF-8 or UTF-16. Only comments can have letters beyond ASCII."""
    if raw.startswith(b"\xff\xfe") or raw[1:2] == b"\0":
        return raw[: len(raw) // 2 * 2].decode("utf-16-le", "replace")
    if raw.startswith((b"\xfe\xff", b"\0")):
        return raw[: len(raw) // 2 * 2].decode("utf-16-be", "replace")
    return raw.decode("utf-8", "replace")
