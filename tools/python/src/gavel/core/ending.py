"""Why a connection ends, and what follows from that."""

from enum import Enum, auto

from gavel.address import Address
from gavel.messages import TerminationCode


class Next(Enum):
    """What the client does after a connection has ended."""

    OTHERS = auto()  # tries the nodes in turn
    AVOID = auto()  # tries the nodes in turn, but skips the one that fell silent for a while
    LEADER = auto()  # goes to the node that was named
    SAME = auto()  # tries this node again after a pause
    HALT = auto()  # waits for the application to confirm a rollback
    STOP = auto()  # gives up, because connecting again cannot help


class Ending(Exception):  # noqa: N818 - most connections end without an error
    """Raised within the core to end the connection. `farewell` is the Terminate to send."""

    def __init__(
        self,
        reason: str,
        then: Next = Next.OTHERS,
        farewell: TerminationCode | None = None,
        leader: Address | None = None,
    ) -> None:
        super().__init__(reason)
        self.reason = reason
        self.then = then
        self.farewell = farewell
        self.leader = leader


def broken(rule: str) -> Ending:
    """The ending for a node that has broken a rule on which exactly-once delivery depends."""
    return Ending(f"the node broke the protocol: {rule}", Next.STOP, TerminationCode.INVALID_STATE)


def silent(reason: str) -> Ending:
    """The ending for a node that has not sent an answer or a heartbeat in time."""
    return Ending(reason, Next.AVOID, TerminationCode.KEEPALIVE_TIMEOUT)
