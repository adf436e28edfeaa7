"""Which node to connect to next, and when.

The client tries each node once and then pauses, so it cannot spin on a loop of redirects or on a
redirect to a dead node. Only a newly elected node that redirects to itself gets a second try.
"""

import math
import random
from collections.abc import Sequence
from dataclasses import dataclass

from gavel.address import Address
from gavel.core.ending import Ending, Next

# A cluster has no more nodes than this, so no more addresses are learned.
NODES_MAX = 31
# The first and the longest connect timeout, if there are several nodes. Each timeout doubles it.
PATIENCE_S, PATIENCE_MAX_S = 0.1, 5.0
# A node that did not answer is left out for this multiple of its connect timeout.
SILENCE_FACTOR = 8
# The pause after every node was tried. It doubles each time.
PAUSE_MIN_S, PAUSE_MAX_S = 0.001, 0.1
# With several nodes, a pause is at most the time without a session divided by this.
AWAY_PART = 16
# A session that is lost sooner than this after it was established is followed by a pause.
LASTING_S = 0.01


@dataclass(eq=False)
class Node:
    address: Address
    # The IP address that `address` led to, by which other nodes name this one.
    peer: Address | None = None
    patience_s: float = PATIENCE_S
    silent_until: float = -math.inf
    # How often this node was tried since the last pause.
    asked: int = 0

    def is_at(self, address: Address | None) -> bool:
        return address is not None and address in (self.address, self.peer)

    def is_due(self, now: float) -> bool:
        return not self.asked and self.silent_until <= now


class Route:
    def __init__(self, addresses: Sequence[Address], follow: bool, seed: int) -> None:
        self.nodes = [Node(address) for address in addresses]
        # The node to try next, out of turn.
        self.named: Node | None = None
        self._follow = follow
        self._turn = 0
        self._probe_turn = 0
        self._pause_s = PAUSE_MIN_S
        self._random = random.Random(seed)

    def next(self, now: float) -> Node:
        """The node to connect to."""
        node, self.named = self.named, None
        if node is None:
            in_turn = self._from(self._turn)
            node = next((other for other in in_turn if other.is_due(now)), in_turn[0])
            self._turn = self.nodes.index(node) + 1
        node.asked += 1
        return node

    def beside(self, here: Node) -> Node | None:
        """The node to probe while `here` is silent: each of the others in turn."""
        for node in self._from(self._probe_turn):
            if node is not here and not node.is_at(here.peer):
                self._probe_turn = self.nodes.index(node) + 1
                return node
        return None

    def after(
        self, node: Node, ending: Ending, *, served_s: float | None, away_s: float, now: float
    ) -> float:
        """Notes that a connection has ended, and returns the seconds to wait before the next.

        `served_s` is how long it carried the session, `away_s` how long there has been no session.
        """
        if served_s is not None:
            self._rest()
            self._pause_s, node.patience_s = PAUSE_MIN_S, PATIENCE_S
            # The lost node is tried last: the others may know the new leader.
            node.asked = int(len(self.nodes) > 1 and ending.then is not Next.LEADER)
        if ending.leader and (leader := self._known(ending.leader)):
            is_elected = leader is node and node.asked == 1
            self.named = leader if leader.is_due(now) or is_elected else None
        if ending.then is Next.AVOID:
            node.silent_until = now + SILENCE_FACTOR * node.patience_s
            node.patience_s = min(2 * node.patience_s, PATIENCE_MAX_S)
        is_ready = self.named is not None or any(other.is_due(now) for other in self.nodes)
        if ending.then is Next.SAME:
            self.named, is_ready = node, False
        is_fleeting = served_s is not None and served_s < LASTING_S
        return 0.0 if is_ready and not is_fleeting else self._pause(away_s)

    def _from(self, turn: int) -> list[Node]:
        return self.nodes[turn:] + self.nodes[:turn]

    def _known(self, address: Address) -> Node | None:
        node = next((node for node in self.nodes if node.is_at(address)), None)
        if node is None and self._follow and len(self.nodes) < NODES_MAX:
            node = Node(address)
            self.nodes.append(node)
        return node

    def _pause(self, away_s: float) -> float:
        self._rest()
        pause_s, self._pause_s = self._pause_s, min(2 * self._pause_s, PAUSE_MAX_S)
        if len(self.nodes) > 1:
            pause_s = min(pause_s, max(away_s / AWAY_PART, PAUSE_MIN_S))
        # The jitter keeps clients that lost the same node from coming back in step.
        return pause_s * self._random.uniform(0.75, 1.25)

    def _rest(self) -> None:
        for node in self.nodes:
            node.asked = 0
