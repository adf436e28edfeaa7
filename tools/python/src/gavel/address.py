"""Addresses as people write them."""

from collections.abc import Iterable
from typing import NamedTuple


class Address(NamedTuple):
    """A host's name or IP address, and a port."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    @classmethod
    def parse(cls, text: str) -> "Address":
        """Reads `HOST:PORT`, or `[IPv6]:PORT`."""
        host, _, port = text.strip().rpartition(":")
        is_bracketed = host.startswith("[") and host.endswith("]")
        host = host[1:-1] if is_bracketed else host
        is_host = host and set(host).isdisjoint("/[] ") and (is_bracketed or ":" not in host)
        if not (is_host and port.isascii() and port.isdigit() and 0 < int(port) < 65_536):
            raise ValueError(f"{text!r} is not an address: give HOST:PORT, as in 127.0.0.1:9010")
        return cls(host, int(port))


# Text with commas between the addresses, or a list of addresses.
Addresses = str | Address | Iterable[str | tuple[str, int]]


def parse_addresses(given: Addresses) -> tuple[Address, ...]:
    """Each address once, in the order given."""
    if isinstance(given, Address):
        return (given,)
    items = [part for part in given.split(",") if part.strip()] if isinstance(given, str) else given
    texts = (str(Address(*item) if isinstance(item, tuple) else item) for item in items)
    return tuple(dict.fromkeys(map(Address.parse, texts)))
