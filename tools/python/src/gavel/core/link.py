"""What passes between a state machine and the code that owns its sockets."""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

from gavel.address import Address


class Now(NamedTuple):
    mono: float  # seconds, from any origin
    utc_ns: int


@dataclass(eq=False)
class Link:
    """One TCP connection that a machine has asked for."""

    address: Address


class Dial(NamedTuple):
    link: Link


class Send(NamedTuple):
    link: Link
    payload: bytes


class HangUp(NamedTuple):
    link: Link


class Machine(ABC):
    """A state machine with connections. It ignores news of a link that it has hung up."""

    def __init__(self) -> None:
        # What the owner of the sockets does next, in this order.
        self.actions: list[Dial | Send | HangUp] = []
        # Why the machine has stopped for good, if it has.
        self.stopped: str | None = None

    @property
    def is_halted(self) -> bool:
        """True if nothing that a caller waits for can happen."""
        return self.stopped is not None

    def take_settled(self) -> Sequence[object]:
        """What has come to an end since the last call, for the callers that wait for just that."""
        return ()

    def dial(self, address: Address) -> Link:
        link = Link(address)
        self.actions.append(Dial(link))
        return link

    def send(self, link: Link, payload: bytes) -> None:
        self.actions.append(Send(link, payload))

    def hang_up(self, link: Link) -> None:
        self.actions.append(HangUp(link))

    @abstractmethod
    def on_open(self, now: Now, link: Link, peer: Address) -> None:
        """The connection is made, to the IP address `peer`."""

    @abstractmethod
    def on_bytes(self, now: Now, link: Link, received: bytes) -> None: ...

    @abstractmethod
    def on_lost(self, now: Now, link: Link, reason: str) -> None:
        """The connection could not be made, or has ended."""

    @abstractmethod
    def step(self, now: Now) -> float:
        """Does what is due. Call it after every input, and at the time that it returns."""
