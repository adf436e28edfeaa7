"""What passes between a state machine and the code that owns its sockets."""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum, auto
from typing import NamedTuple

from gavel.address import Address

# The value of `Machine.stopped` after the application has closed the client.
CLOSED = "the client is closed"
# How long a client that closes waits for the answers to what was submitted, in seconds.
CLOSE_S = 5.0


class Exit(Enum):
    """How the application has left its client."""

    ORDERLY = auto()  # closed on purpose
    FAILED = auto()  # closed because of an exception
    ABANDONED = auto()  # not closed: nothing refers to it, or the process ends


class Leaving(NamedTuple):
    until: float  # when the machine stops waiting for answers
    how: Exit


class Now(NamedTuple):
    mono: float  # seconds, from any origin
    utc_ns: int


class Transport(Enum):
    STREAM = auto()  # a TCP connection
    ASK = auto()  # UDP datagrams to and from one server
    LISTEN = auto()  # UDP datagrams that are sent to a multicast group, or to this host


@dataclass(eq=False)
class Link:
    """One socket that a machine has asked for."""

    address: Address
    transport: Transport = Transport.STREAM
    # The address of the interface that joins a multicast group. If empty, the interface on the
    # route to `towards` is used.
    interface: str = ""
    towards: Address | None = None
    # The senders for which a multicast group is joined. If empty, it is joined for all.
    sources: tuple[str, ...] = ()


class Dial(NamedTuple):
    link: Link


class Send(NamedTuple):
    link: Link
    payload: bytes


class HangUp(NamedTuple):
    link: Link


class Machine(ABC):
    """A state machine that asks for sockets. It ignores events of a link after `hang_up`."""

    def __init__(self) -> None:
        # What the owner of the sockets does next, in this order.
        self.actions: list[Dial | Send | HangUp] = []
        # Why the machine has stopped for good, if it has.
        self.stopped: str | None = None
        # The application sets this to make `step` stop the machine.
        self.leaving: Leaving | None = None

    @property
    def is_halted(self) -> bool:
        """True if the machine has stopped, or cannot go on until the application acts."""
        return self.stopped is not None

    def take_settled(self) -> Sequence[object]:
        """Takes the requests whose answers came or were lost, so that their callers are woken."""
        return ()

    def dial(self, link: Link) -> Link:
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
