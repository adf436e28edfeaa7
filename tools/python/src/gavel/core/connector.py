"""Keeps a session connected to the leader: makes connections, gives them up, and probes.

A partitioned or paused node falls silent without breaking its connections. While an answer is
overdue, a second connection, the *probe*, sends Establish to the other nodes in turn. The *main*
connection stays in use until a newer leader is known.
"""

import logging
import math
import uuid
from collections.abc import Sequence
from dataclasses import dataclass, field

from gavel import messages as m
from gavel.address import Address
from gavel.codec import DecodeError, Message
from gavel.config import Options
from gavel.core.ending import Ending, Next
from gavel.core.link import CLOSED, Exit, Leaving, Link, Machine, Now
from gavel.core.route import Node, Route
from gavel.core.session import REPLACED, TERMS_PER_GENERATION, Inquiry, Session, State
from gavel.core.tls import NO_TLS, Tls
from gavel.events import Disconnected
from gavel.trust import Trust

# The silence before the first probe, in seconds. A working node answers far sooner.
QUIET_S = 0.03
# The pause between probes is the silence so far divided by SILENCE_PART, within these bounds.
SILENCE_PART, PROBE_PAUSE_MIN_S, PROBE_PAUSE_MAX_S = 8, 0.005, 1.0
# How long a probed node may take to accept, and then to answer. A new leader is silent until the
# old one's lease has ended.
PROBE_CONNECT_S, PROBE_ANSWER_S = 0.1, 0.25
# How long a node may take to answer the Terminate of a client that closes.
FAREWELL_S = 1.0

_log = logging.getLogger("gavel")


@dataclass(eq=False)
class _Connection:
    node: Node
    link: Link
    # The deadline for the connection to open or, for a probe, to be answered.
    due: float
    is_open: bool = False
    unread: bytearray = field(default_factory=bytearray)
    inquiry: Inquiry | None = None
    tls: Tls | None = None
    # True while the first byte of the first frame has been sent, and its rest has not.
    is_byte_ahead: bool = False

    @property
    def venue(self) -> bytes:
        return self.tls.venue if self.tls else b""


class Connector(Machine):
    def __init__(
        self, addresses: Sequence[Address], session_id: uuid.UUID, options: Options
    ) -> None:
        super().__init__()
        self.session = Session(session_id, options)
        self._options = options
        self._trust = Trust(options.fingerprints, options.key)
        self._route = Route(addresses, options.follow, session_id.int)
        self._main: _Connection | None = None
        self._probe: _Connection | None = None
        self._dial_at = -math.inf
        self._probe_at = self._silent_since = self._closing_until = math.inf
        # Since when the session has not been established; None until `step` is called.
        self._lost_at: float | None = None
        self._served_since: float | None = None
        # How the last connection to each address ended, since the session was lost.
        self._failures: dict[Address, str] = {}

    @property
    def address(self) -> Address | None:
        """The node at which the session is established."""
        is_established = self._main and self.session.state is State.ESTABLISHED
        return self._main.node.address if self._main and is_established else None

    @property
    def is_halted(self) -> bool:
        return bool(self.stopped or self.session.rollback or self.session.is_backlogged)

    def take_settled(self) -> Sequence[object]:
        settled, self.session.settled = self.session.settled, []
        return settled

    def confirm_rollback(self) -> None:
        self.session.confirm_rollback()
        self._lost_at, self._dial_at = None, -math.inf

    def _leave(self, now: Now, leaving: Leaving) -> None:
        """Ends the connection once all requests are answered, or the time for that is over."""
        session, kinds = self.session, m.CancelOnDisconnectType
        cancels = self._options.cancel_on_disconnect
        # A program that has failed leaves in the way that makes the venue cancel its orders.
        terminates = leaving.how is Exit.ORDERLY or (
            leaving.how is Exit.FAILED and cancels is not kinds.CANCEL_ON_DISCONNECT_ONLY
        )
        decides = cancels in (kinds.CANCEL_ON_DISCONNECT_ONLY, kinds.CANCEL_ON_TERMINATE_ONLY)
        must_reconnect = terminates and decides and session.has_begun and not self.address
        is_waiting = now.mono < leaving.until and not session.rollback
        if is_waiting and (session.pending or must_reconnect):
            return
        if session.pending:
            _log.warning("the client closes with %d requests unanswered", len(session.pending))
        if self._main and self.address:
            self._flush(self._main)
        if not (terminates and self.address):
            self._stop(CLOSED)
        else:
            finished = m.TerminationCode.FINISHED
            self.session.say(now, m.Terminate(session_id=self.session.id, code=finished))
            self._closing_until = now.mono + FAREWELL_S
            self._drop_probe()

    def on_open(self, now: Now, link: Link, peer: Address) -> None:
        for connection in (self._main, self._probe):
            if connection and connection.link is link:
                connection.is_open, connection.node.peer = True, peer
                self._greet(connection, peer)
        if self._main and self._main.link is link:
            self.session.on_connected(now, link.address)
        elif self._probe and self._probe.link is link:
            self._probe.due = now.mono + PROBE_ANSWER_S
            if not self._options.key:
                self._inquire(now, self._probe, bytes(32))

    def _greet(self, connection: _Connection, peer: Address) -> None:
        """Sends the first byte, which tells the node whether its Challenge goes into TLS."""
        encryption = self._options.encryption
        if encryption.applies_to(peer.host, is_pinned=bool(self._options.fingerprints)):
            connection.tls = Tls(self._trust)
            self._send(connection, b"")
        elif self._options.key:
            # Every frame begins with this byte.
            self.send(connection.link, b"\0")
            connection.is_byte_ahead = True

    def _send(self, connection: _Connection, frames: bytes) -> None:
        if connection.tls:
            frames = connection.tls.seal(frames)
        elif connection.is_byte_ahead:
            frames, connection.is_byte_ahead = frames[1:], False
        if frames:
            self.send(connection.link, frames)

    def _receive(self, connection: _Connection, received: bytes) -> None:
        if connection.tls:
            received = connection.tls.open(received)
            self._send(connection, b"")
        connection.unread += received

    def on_bytes(self, now: Now, link: Link, received: bytes) -> None:
        if self._main and self._main.link is link:
            self._silent_since = math.inf
            self._read(now, self._main, received)
        elif self._probe and self._probe.link is link:
            self._read_probe(now, self._probe, received)

    def on_lost(self, now: Now, link: Link, reason: str) -> None:
        if self._main and self._main.link is link:
            tls = self._main.tls
            self._lose(now, Ending(NO_TLS if tls and tls.is_unanswered else reason))
        elif self._probe and self._probe.link is link:
            self._probe_later(now)

    def step(self, now: Now) -> float:
        if self._lost_at is None:
            self._lost_at = now.mono
        if now.mono >= self._closing_until:
            self._stop(CLOSED)
        elif now.mono >= self._give_up_at():
            self._give_up()
        if self._main and self._closing_until == math.inf:
            self._step_main(now, self._main)
        if self.leaving and not self.stopped and self._closing_until == math.inf:
            self._leave(now, self.leaving)
        due = self._step_connections(now)
        return (
            min(due, self.leaving.until) if self.leaving and now.mono < self.leaving.until else due
        )

    def _step_connections(self, now: Now) -> float:
        if self.stopped or self.session.rollback:
            return math.inf
        if not self._main and now.mono >= self._dial_at:
            node = self._route.next(now.mono)
            patience_s = node.patience_s if len(self._route.nodes) > 1 else math.inf
            self._main = self._dial(
                node, now.mono + min(patience_s, self._options.answer_timeout_s)
            )
        if not self._main:
            return min(self._dial_at, self._give_up_at())
        if not self._main.is_open:
            return min(self._main.due, self._give_up_at())
        self._flush(self._main)
        if self._closing_until < math.inf:
            return self._closing_until
        return min(self.session.deadline(), self._step_probe(now, self._main), self._give_up_at())

    def _step_main(self, now: Now, main: _Connection) -> None:
        try:
            if main.is_open:
                self.session.on_timer(now)
            elif now.mono >= main.due:
                raise Ending("the connection timed out", Next.AVOID)
        except Ending as ending:
            self._lose(now, ending)

    def _dial(self, node: Node, due: float) -> _Connection:
        return _Connection(node, self.dial(Link(node.address)), due)

    def _flush(self, main: _Connection) -> None:
        if self.session.out:
            self._send(main, bytes(self.session.out))
            self.session.out.clear()

    def _read(
        self, now: Now, main: _Connection, received: bytes, first: Message | None = None
    ) -> None:
        try:
            self._receive(main, received)
            self.session.venue = main.venue
            while message := first or m.SCHEMA.take(main.unread):
                first = None
                self.session.on_message(now, message)
                if self._served_since is None and self.session.state is State.ESTABLISHED:
                    self._served_since = now.mono
                    self._failures.clear()
                    if main.tls:
                        main.tls.on_established()
        except DecodeError as error:
            reason = f"this is not the order port of a Gavel node: {error}"
            self._lose(now, Ending(reason, farewell=m.TerminationCode.UNRECOGNIZED))
        except Ending as ending:
            self._lose(now, ending)

    def _lose(self, now: Now, ending: Ending, answer: Message | None = None) -> None:
        """Ends the main connection, and switches to the probe if it can.

        `answer` is the probe's reply to Establish, if it has one.
        """
        main, session = self._main, self.session
        assert main, "only a connection that exists is lost"
        if self._closing_until < math.inf:
            self._stop(CLOSED)
            return
        if ending.farewell and main.is_open:
            farewell = m.Terminate(session_id=session.id, code=ending.farewell)
            self._send(main, m.SCHEMA.frame(farewell))
        self.hang_up(main.link)
        self._main, session.state, self._silent_since = None, State.OFFLINE, math.inf
        is_newly_replaced = ending.reason == REPLACED and REPLACED not in self._failures.values()
        self._failures[main.node.address] = ending.reason
        served_s = None if self._served_since is None else now.mono - self._served_since
        if served_s is not None or self._lost_at is None:
            self._lost_at, self._served_since = now.mono, None
            session.events.append(Disconnected(main.node.address, ending.reason))
        elif is_newly_replaced:
            session.events.append(Disconnected(main.node.address, ending.reason))
        if ending.then is Next.STOP:
            self._stop(f"{main.node.address}: {ending.reason}")
        elif ending.then is Next.HALT:
            self._route.named = main.node
            self._drop_probe()
        else:
            away_s = now.mono - self._lost_at
            self._dial_at = now.mono + self._route.after(
                main.node, ending, served_s=served_s, away_s=away_s, now=now.mono
            )
            self._go_over(now, ending.leader, answer)

    def _go_over(self, now: Now, leader: Address | None, answer: Message | None) -> None:
        """Makes the probe the main connection, unless it is out of date or another node leads."""
        probe = self._probe
        is_current = probe and probe.inquiry and self.session.is_current(probe.inquiry)
        if not probe or not is_current or (leader and not probe.node.is_at(leader)):
            self._drop_probe()
            return
        self._main, self._probe, self._route.named = probe, None, None
        probe.node.asked += 1
        self.session.on_connected(now, probe.node.address, probe.inquiry)
        self._read(now, probe, b"", answer)

    def _step_probe(self, now: Now, main: _Connection) -> float:
        if len(self._route.nodes) == 1 or not self.session.awaits_answer:
            self._silent_since = math.inf
            self._drop_probe()
            return math.inf
        if self._silent_since == math.inf:
            # A new wait for an answer begins, so the result of an earlier probe is out of date.
            self._silent_since, self._probe_at = now.mono, now.mono + QUIET_S
            self._drop_probe()
        if self._probe and now.mono >= self._probe.due:
            self._probe_later(now)
        if not self._probe and now.mono >= self._probe_at:
            node = self._route.beside(main.node)
            if node is None:
                return math.inf
            self._probe = self._dial(node, now.mono + PROBE_CONNECT_S)
        return self._probe.due if self._probe else self._probe_at

    def _inquire(self, now: Now, probe: _Connection, nonce: bytes) -> None:
        probe.inquiry, frames = self.session.inquire(now, nonce, probe.venue)
        self._send(probe, frames)

    def _read_probe(self, now: Now, probe: _Connection, received: bytes) -> None:
        try:
            self._receive(probe, received)
            while isinstance(answer := m.SCHEMA.take(probe.unread), m.Challenge):
                if self._options.key and not probe.inquiry:
                    self._inquire(now, probe, answer.nonce)
        except (DecodeError, Ending):
            self._probe_later(now)
            return
        match answer:
            case None:
                return
            case m.Redirect() | m.NewLeaderEvent() if self._names_successor(answer):
                self._drop_probe()
                self._lose(now, self.session.on_leader_named(answer))
            case m.EstablishmentAck() | m.EstablishmentReject() if self._leads(probe, answer):
                leader = probe.node.address
                self._lose(
                    now, Ending(f"the leader is {leader}", Next.LEADER, None, leader), answer
                )
            case _:
                self._probe_later(now)

    def _names_successor(self, named: m.Redirect | m.NewLeaderEvent) -> bool:
        # Ignore a redirect to the silent node: if it was re-elected, it will close our connection.
        leader = Address(named.primary_address, named.primary_port)
        is_other = self._main is not None and not self._main.node.is_at(leader)
        return is_other and self.session.outranks(named.primary_term, named.generation)

    def _leads(
        self, probe: _Connection, answer: m.EstablishmentAck | m.EstablishmentReject
    ) -> bool:
        if not (probe.inquiry and answer.term_runs and self.session.is_current(probe.inquiry)):
            return False
        term = answer.term_runs[-1].run_term
        return self.session.outranks(term, term // TERMS_PER_GENERATION)

    def _probe_later(self, now: Now) -> None:
        self._drop_probe()
        pause_s = (now.mono - self._silent_since) / SILENCE_PART
        self._probe_at = now.mono + min(max(pause_s, PROBE_PAUSE_MIN_S), PROBE_PAUSE_MAX_S)

    def _drop_probe(self) -> None:
        if self._probe:
            self.hang_up(self._probe.link)
            self._probe = None

    def _patience_s(self) -> float:
        options = self._options
        if self.session.has_begun:
            return options.give_up_after_s
        # The wait that tells a deposed leader from older data is not a failure to connect.
        doubt_s = options.answer_timeout_s if self.session.doubts_leader else 0
        return options.connect_timeout_s + doubt_s

    def _give_up_at(self) -> float:
        if self._lost_at is None or self.address or self.session.rollback or self.stopped:
            return math.inf
        return self._lost_at + self._patience_s()

    def _give_up(self) -> None:
        if self._main:
            reason = self.session.overdue if self._main.is_open else "the connection timed out"
            self._failures.setdefault(self._main.node.address, reason)
        failures = "; ".join(f"{address}: {reason}" for address, reason in self._failures.items())
        self._stop(f"no session after {self._patience_s():g} s. {failures}")

    def _stop(self, reason: str) -> None:
        self.stopped = self.stopped or reason
        self.session.state = State.OFFLINE
        self._drop_probe()
        if self._main:
            self.hang_up(self._main.link)
            self._main = None
