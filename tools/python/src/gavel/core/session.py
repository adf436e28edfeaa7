"""The client's side of FIXP, on one connection at a time: messages and times in, bytes out.

    OFFLINE -> (UNCHALLENGED) -> (NEGOTIATING) -> ESTABLISHING -> ESTABLISHED -> OFFLINE

A request stays pending until its answer is delivered, so even a retransmitted answer finds it.
Establish carries the oldest pending number, and the client resends every pending request that the
node lacks, even if an earlier leader had it. A method raises `Ending` to end the connection.
"""

import itertools
import math
import time
import uuid
from collections import deque
from enum import Enum, auto
from typing import NamedTuple

from gavel import messages as m
from gavel.address import Address
from gavel.codec import Application, Message
from gavel.config import Checkpoint, Mark, Options
from gavel.core.answers import fits, is_answer, is_cancel, is_listed, is_of_side, skips
from gavel.core.catalog import Catalog
from gavel.core.ending import Ending, Next, broken, silent
from gavel.core.history import History, is_in_log
from gavel.core.inflow import Inflow
from gavel.core.link import Now
from gavel.core.past_fills import PastFills
from gavel.core.stale_orders import prepare_for_repeat, redirect_after_rollback, withdraw
from gavel.events import Established, Event, HistoryLost, Request, RolledBack

# A node that is silent for this many keepalive intervals is given up.
SILENCE_INTERVALS = 2
TERMS_PER_GENERATION = 2**32
# Terms that are this far apart belong to different histories.
TERMS_PER_HISTORY = 2**16
# The newest mass cancels, which may have overtaken a call that waits for room.
MASS_CANCELS_KEPT = 1_024
_MassCancel = m.OrderMassActionRequest | m.FirmCancelRequest | m.KillSwitchRequest
REPLACED = (
    "the node has a history that a newer one has replaced. If the venue has gone back to it, "
    "reconcile, and start the client again without a checkpoint"
)

_FATAL_CODES = (m.TerminationCode.UNRECOGNIZED, m.TerminationCode.INVALID_STATE)
_EXPIRED = "the venue has forgotten the session, which had no live order: begin a new one"
_ADVICE = {
    "CREDENTIALS": (
        ". Give a key that the venue knows, and that may open this session."
        " From another host, a key needs TLS unless the operator allows it plain text"
    ),
    "KEEPALIVE_INTERVAL": ". Choose a keepalive_s within the venue's bounds",
    "COD_TIMEOUT_WINDOW": ". Choose a shorter cancel_window_s",
    "NO_ROOM": (
        ". Live orders keep sessions: one client with cancel_only=True can cancel them."
        " A second such client gets in only when the first has closed"
    ),
    "SESSION_BLOCKED": (
        ". The firm has all the connections of its quota: close one."
        " If it has not, the venue has blocked this session: ask its operator"
    ),
}


class SubmitCall(NamedTuple):
    """When a call of `submit` began, and how far its session had come by then."""

    began: float
    reconnections: int
    next_seq: int


class State(Enum):
    OFFLINE = auto()
    UNCHALLENGED = auto()
    NEGOTIATING = auto()
    ESTABLISHING = auto()
    ESTABLISHED = auto()


class Inquiry(NamedTuple):
    """An Establish that was sent, with the challenge that it signed."""

    establish: m.Establish
    nonce: bytes


class Session:
    def __init__(self, session_id: uuid.UUID, options: Options) -> None:
        start = options.resume or Checkpoint()
        self.id = session_id
        self.options = options
        self.state = State.OFFLINE
        # The fingerprint that the connection has shown, for the logon to sign; empty in plain text.
        self.venue = b""
        # Outputs for the caller: bytes to send, events, and requests whose answer came or was lost.
        self.out = bytearray()
        self.events: deque[Event] = deque()
        self.settled: list[Request] = []
        self.catalog = Catalog(options.history_max)
        self.pending: deque[Request] = deque()
        # The lists of fills that are wanted. The first is being fetched.
        self.fills: deque[PastFills] = deque()
        self.next_seq = start.next_seq
        self.inflow = Inflow(start.last)
        # A rollback that the application has not confirmed yet.
        self.rollback: RolledBack | None = None
        # True from the first EstablishmentAck on: requests can be numbered.
        self.has_begun = False
        self.is_finishing = False
        self._history = History(start.last, options.history_max)
        self._must_negotiate = options.resume is None
        self._must_renumber = False
        # The number of the next request to send on this connection.
        self._unsent = self.next_seq
        # Only reports from this number on are matched with pending requests.
        self._answers_from = 0
        # From the last EstablishmentAck: the numbers of the node's next report and next request.
        self._acked = (0, 0)
        # From FinishedReceiving: the session is over once all reports below this number have come.
        self._finished_at: int | None = None
        self._generation = 0
        # The term of the node that answered Establish last.
        self._serving_term = 0
        # The term of the node that accepted Establish last.
        self._established_in = 0
        # How often the session was established after the first time.
        self._reconnections = 0
        self._mass_cancels: deque[Request] = deque(maxlen=MASS_CANCELS_KEPT)
        # A term of the history in which the pending requests got their numbers.
        self._numbered_in = 0
        # A term of the history that a confirmed rollback described; None once established again.
        self._confirmed_in: int | None = None
        # Since when only a deposed leader has answered.
        self._doubts_since = math.inf
        self._reset_connection(Address("", 0), 0.0)

    def _reset_connection(self, address: Address, now: float) -> None:
        self.out.clear()
        self._address = address
        self._nonce = bytes(32)
        self._has_negotiated = self._has_said_finished = False
        self._heard = self._spoke = self._asked_at = now
        self._keepalive_s = self.options.keepalive_s
        # The Timestamp of the last session-layer request. Its answer must repeat it.
        self._timestamp = 0
        self._asked_seq = 0

    @property
    def is_finished(self) -> bool:
        return self._finished_at is not None and self.inflow.next >= self._finished_at

    @property
    def takes_requests(self) -> bool:
        """False until a node has said where numbers begin, or that a confirmation still holds."""
        return self.has_begun and self._confirmed_in is None

    @property
    def doubts_leader(self) -> bool:
        """True while the node that answers may be a deposed leader, or may have older data."""
        return self._doubts_since < math.inf

    @property
    def is_backlogged(self) -> bool:
        return len(self.events) >= self.options.unread_max

    @property
    def _defers_gaps(self) -> bool:
        """True if missed reports are not asked for yet. A cancel's answer may be behind them."""
        return self.is_backlogged and not any(is_cancel(it.message) for it in self.pending)

    @property
    def awaits_answer(self) -> bool:
        """True if the node owes an answer, to the handshake or to a request."""
        if self.state is State.ESTABLISHED:
            return bool(self.pending)
        return self.state is not State.OFFLINE

    @property
    def overdue(self) -> str:
        """The error text for a node that does not go on with the handshake."""
        if self.state is State.UNCHALLENGED:
            return "the node sent no Challenge. If the venue has no keys, use no key"
        return "the node did not answer"

    def begin_submit(self) -> SubmitCall:
        """Notes the state at the start of a call that may have to wait for room."""
        return SubmitCall(time.monotonic(), self._reconnections, self.next_seq)

    def submit(self, message: Application, call: SubmitCall | None = None) -> Request:
        assert self.has_begun, "requests are numbered once the node has said where to begin"
        message = self.catalog.complete(message, self.pending)
        request = Request(message, 0, m.SCHEMA.frame(message))
        if call:
            request.submitted = call.began
            self._withdraw_if_stale(request, call)
        # No interrupt can come between these lines, because only the last one makes a call.
        request.seq = self.next_seq
        self.next_seq += 1
        self.pending.append(request)
        if isinstance(message, _MassCancel):
            self._mass_cancels.append(request)
        return request

    def _withdraw_if_stale(self, request: Request, call: SubmitCall) -> None:
        """Treats a request whose call has waited through an outage like one that was queued."""
        if call.reconnections != self._reconnections:
            overtaking = [it for it in self._mass_cancels if it.seq >= call.next_seq]
            now = time.monotonic()
            withdraw([request, *overtaking], 0, self.catalog.order_ids, self.options, now)

    def confirm_rollback(self) -> None:
        assert self.rollback, "only a rollback is confirmed"
        # Forget the highest term seen: after the rollback, the log may have only lower terms.
        self._generation = self._known_generation()
        self.inflow = Inflow(self.rollback.surviving)
        self.inflow.term = 0
        self.rollback, self._finished_at, self._must_renumber = None, None, True
        self._confirmed_in = self._serving_term
        self.catalog.forget()

    def on_connected(self, now: Now, address: Address, inquiry: Inquiry | None = None) -> None:
        """Begins the handshake, or awaits the answer to `inquiry` if that was sent already."""
        self._reset_connection(address, now.mono)
        if inquiry:
            self._nonce = inquiry.nonce
            self._await_establishment(now, inquiry.establish)
        elif self.options.key:
            self.state = State.UNCHALLENGED
        else:
            self._open(now)

    def _open(self, now: Now) -> None:
        if self._must_negotiate:
            self._negotiate(now)
        else:
            self._establish(now)

    def _credentials(
        self, now: Now, nonce: bytes, venue: bytes, template: int
    ) -> tuple[bytes, bytes]:
        if key := self.options.key:
            return key.public, key.sign(nonce, self.id, now.utc_ns, template, venue)
        return b"", b""

    def _negotiate(self, now: Now) -> None:
        public_key, signature = self._credentials(
            now, self._nonce, self.venue, m.Negotiate.TEMPLATE
        )
        negotiate = m.Negotiate(
            session_id=self.id,
            timestamp=now.utc_ns,
            client_flow=m.FlowType.IDEMPOTENT,
            public_key=public_key,
            signature=signature,
        )
        self.say(now, negotiate)
        self.state, self._has_negotiated = State.NEGOTIATING, True
        self._asked_at, self._timestamp = now.mono, now.utc_ns

    def _opening(self) -> tuple[int, Mark]:
        """What an Establish says now: the oldest pending request's number, and the last report."""
        oldest = self.pending[0].seq if self.pending else self.next_seq
        return 1 if self._must_renumber else oldest, self.inflow.last

    def inquire(self, now: Now, nonce: bytes, venue: bytes = b"") -> tuple[Inquiry, bytes]:
        """An Establish for the session as it stands, and the bytes to send for it."""
        public_key, signature = self._credentials(now, nonce, venue, m.Establish.TEMPLATE)
        next_seq, last = self._opening()
        establish = m.Establish(
            session_id=self.id,
            timestamp=now.utc_ns,
            keepalive_interval=round(self.options.keepalive_s * 1_000),
            next_seq_no=next_seq,
            cancel_on_disconnect_type=self.options.cancel_on_disconnect,
            cod_timeout_window=round(self.options.cancel_window_s * 1_000),
            last_term=last.term,
            last_index=last.log_index,
            last_seq_num=last.number,
            public_key=public_key,
            signature=signature,
        )
        rule = self.options.ack
        before = b"" if rule is None else m.SCHEMA.frame(m.AckRuleRequest(ack_rule=rule))
        return Inquiry(establish, nonce), before + m.SCHEMA.frame(establish)

    def is_current(self, inquiry: Inquiry) -> bool:
        """True if an Establish sent now would name the same request and report as `inquiry`."""
        said = inquiry.establish
        last = Mark(said.last_term, said.last_index, said.last_seq_num)
        return (said.next_seq_no, last) == self._opening()

    def _establish(self, now: Now) -> None:
        inquiry, frames = self.inquire(now, self._nonce, self.venue)
        self.out += frames
        self._await_establishment(now, inquiry.establish)

    def _await_establishment(self, now: Now, said: m.Establish) -> None:
        self.state, self._asked_at = State.ESTABLISHING, now.mono
        self._timestamp, self._asked_seq = said.timestamp, said.next_seq_no

    def say(self, now: Now, message: Message) -> None:
        self.out += m.SCHEMA.frame(message)
        self._spoke = now.mono

    def on_message(self, now: Now, message: Message) -> None:
        self._heard = now.mono
        match self.state, message:
            case State.ESTABLISHED, m.Report() as report:
                self.inflow.on_report(report)
                self._deliver(now)
            case _, m.Terminate(code=code):
                then = Next.STOP if code in _FATAL_CODES else Next.OTHERS
                reason = f"the node ended the connection: {code.name}"
                raise Ending(reason, then, m.TerminationCode.FINISHED)
            case _, (m.Redirect() | m.NewLeaderEvent()) as named:
                raise self.on_leader_named(named)
            case State.ESTABLISHED, _:
                self._on_flow(now, message)
            case State.UNCHALLENGED, m.Challenge(nonce=nonce):
                self._nonce = nonce
                self._open(now)
            case _, m.Challenge():
                pass  # The client has no key, or the node has repeated its Challenge.
            case State.NEGOTIATING, (m.NegotiationResponse() | m.NegotiationReject()) as answer:
                self._check_echo(answer.session_id, answer.request_timestamp)
                is_known = m.NegotiationRejectCode.DUPLICATE_ID
                if isinstance(answer, m.NegotiationReject) and answer.code is not is_known:
                    raise _refused(answer.code.name)
                self._establish(now)
            case State.ESTABLISHING, (m.EstablishmentAck() | m.EstablishmentReject()) as answer:
                self._check_echo(answer.session_id, answer.request_timestamp)
                self._check_leader(now, answer.term_runs)
                if isinstance(answer, m.EstablishmentAck):
                    self._on_established(now, answer)
                else:
                    self._on_refused(now, answer)
            case _:
                raise broken(f"{type(message).__name__} answers no request")

    def _check_echo(self, session_id: uuid.UUID, timestamp: int) -> None:
        if (session_id, timestamp) != (self.id, self._timestamp):
            raise broken("an answer does not repeat SessionID and Timestamp of its request")

    def _known_generation(self) -> int:
        return max(self._generation, self.inflow.term // TERMS_PER_GENERATION)

    def outranks(self, term: int, generation: int) -> bool:
        """True if a leader of this term is worth leaving the present connection for."""
        served = max(self.inflow.term, self._serving_term)
        is_newer = term > served or (term == served and self.state is not State.ESTABLISHED)
        return is_newer and generation >= self._known_generation()

    def on_leader_named(self, named: m.Redirect | m.NewLeaderEvent) -> Ending:
        if named.generation < self._known_generation() or named.primary_term < self.inflow.term:
            return Ending("the node names a deposed leader")
        self._generation, self.inflow.term = named.generation, named.primary_term
        leader = Address(named.primary_address, named.primary_port)
        return Ending(f"the leader is {leader}", Next.LEADER, leader=leader)

    def _check_leader(self, now: Now, runs: tuple[m.TermRun, ...]) -> None:
        """Refuses the answer of a deposed leader.

        Such a node falls silent when its lease ends. One that is still the only node to answer
        after the timeout had its log restored from an older copy, and is accepted.
        """
        if not runs:
            return
        term = runs[-1].run_term
        # Two histories that began within about an hour may have the same generation.
        is_replaced = (
            term // TERMS_PER_GENERATION < self._known_generation()
            or term + TERMS_PER_HISTORY <= max(self.inflow.term, self._serving_term)
        )
        if is_replaced or term < self.inflow.term:
            self._doubts_since = min(self._doubts_since, now.mono)
            if is_replaced or now.mono - self._doubts_since <= self.options.answer_timeout_s:
                raise Ending(REPLACED if is_replaced else "the node is a deposed leader")
            self.inflow.term = 0
        self._doubts_since, self._serving_term = math.inf, term

    def _on_refused(self, now: Now, reject: m.EstablishmentReject) -> None:
        codes, last = m.EstablishmentRejectCode, self.inflow.last
        is_unknown = reject.code is codes.UNNEGOTIATED
        if reject.code is codes.ALREADY_ESTABLISHED:
            raise Ending("the session is established on another connection", Next.SAME)
        if is_unknown and last.number and is_in_log(last, reject):
            raise Ending(_EXPIRED, Next.STOP)
        if last.number and (is_unknown or reject.code is codes.ROLLED_BACK):
            self.rollback = self._history.roll_back(reject, tuple(self.pending))
            redirect_after_rollback(self.rollback)
            prepare_for_repeat(self.rollback, self._history.reports())
            self.events.append(self.rollback)
            raise Ending("the venue has lost reports that it had sent", Next.HALT)
        if not is_unknown or self._has_negotiated:
            raise _refused(reject.code.name)
        # The node does not know the session. Before the first report, that may mean either expiry
        # or a rollback. Requests that were sent may have been applied, so they must not be sent
        # again.
        if not self._must_renumber and self.pending and self.pending[0].seq < self._unsent:
            raise Ending(_EXPIRED, Next.STOP)
        self._must_renumber = self.has_begun
        self._negotiate(now)

    def _check_numbers(self, ack: m.EstablishmentAck) -> None:
        """Halts the session if a restore may have brought back requests that a rollback lost."""
        ahead = [run.run_term - self._numbered_in for run in ack.term_runs]
        # A node names only its newest terms, so the list must reach back far enough.
        is_foreign = min(ahead, default=0) < 0 and min(map(abs, ahead)) >= TERMS_PER_HISTORY
        keeps_numbers = self.has_begun and not self._must_renumber
        term, expected = self._confirmed_in, ack.next_expected_seq_no
        is_outdated = term is not None and abs(self._serving_term - term) >= TERMS_PER_HISTORY
        if is_outdated and not is_foreign:
            # This history may also have handled requests whose answers never came.
            self._give_up_answers(min(expected, self._unsent))
        if is_outdated or (is_foreign and keeps_numbers and expected > self._asked_seq):
            self.rollback = self._history.revise(ack, tuple(self.pending), self.inflow.last)
            self.events.append(self.rollback)
            raise Ending("the venue has gone back to another history", Next.HALT)
        if is_foreign or not keeps_numbers:
            self._numbered_in = self._serving_term

    def _on_established(self, now: Now, ack: m.EstablishmentAck) -> None:
        self._check_numbers(ack)
        # If Establish named a higher number than the node expected, those between are skipped.
        expected = max(ack.next_expected_seq_no, self._asked_seq)
        self.inflow.on_established(ack.next_seq_no)
        self._history.on_established()
        self._confirmed_in = None
        if self._must_renumber or not self.has_begun:
            for seq, request in enumerate(self.pending, expected):
                request.seq = seq
            self.next_seq = self._unsent = expected + len(self.pending)
            self._answers_from = ack.next_seq_no
        elif expected > self.next_seq:
            raise broken("it expects a number that was never given. Is the session used twice?")
        resent = max(self._unsent - expected, 0)
        self._answers_from = min(self._answers_from, ack.next_seq_no)
        self._unsent, self._acked = expected, (ack.next_seq_no, expected)
        self._reconnections += self._established_in != 0
        self.has_begun, self._must_negotiate, self._must_renumber = True, False, False
        self.state, self._keepalive_s = State.ESTABLISHED, ack.keepalive_interval / 1_000
        withdraw(list(self.pending), expected, self.catalog.order_ids, self.options, now.mono)
        if self.fills:
            distance = abs(self._serving_term - self._established_in)
            self.fills[0].on_established(is_other_history=distance >= TERMS_PER_HISTORY)
        self._established_in = self._serving_term
        if expected != self._asked_seq or expected != ack.next_expected_seq_no:
            self.say(now, m.Sequence(next_seq_no=expected))
        self.events.append(Established(self._address, resent, self.inflow.missing))

    def _on_flow(self, now: Now, message: Message) -> None:
        match message:
            case m.Sequence():
                self.inflow.on_sequence(message.next_seq_no)
            case m.Retransmission():
                self._check_echo(message.session_id, message.request_timestamp)
                self.inflow.on_granted(now.mono, message)
            case m.RetransmitReject():
                self._check_echo(message.session_id, message.request_timestamp)
                if lost := self.inflow.on_refused(now.mono, message):
                    self._on_history_lost(lost)
                    self._deliver(now)
            case m.FinishedReceiving():
                self._check_echo(message.session_id, self._timestamp)
                self._finished_at = self._finished_at or message.next_seq_no
            case m.TradeCaptureReport() | m.TradeCaptureReportEnd() if self.fills:
                self.fills[0].on_message(now.mono, message)
                if self.fills[0].is_done:
                    self.fills.popleft()
            case m.IntakeStatus():
                self.events.append(message)
            case m.UnsequencedHeartbeat():
                pass
            case _:
                raise broken(f"{type(message).__name__} answers no request")

    def _on_history_lost(self, lost: HistoryLost) -> None:
        """Reports lost history, and fails the pending requests whose answers may lie in it."""
        self.events.append(lost)
        self.catalog.is_subscribed = False
        self._history.miss(lost.first + lost.count - 1)
        if lost.first + lost.count <= self._answers_from:
            return
        self._answers_from, handled_until = self._acked
        self._give_up_answers(handled_until)

    def _give_up_answers(self, handled_until: int) -> None:
        while self.pending and self.pending[0].seq < handled_until:
            self.pending[0].is_answer_lost = True
            self.settled.append(self.pending.popleft())

    def _deliver(self, now: Now) -> None:
        while report := self.inflow.take(now.mono):
            request = None
            oldest = self.pending[0] if self.pending else None
            is_awaited = is_answer(report) and not is_of_side(report, oldest)
            is_awaited |= bool(oldest and skips(report, oldest))
            if report.msg_seq_num >= self._answers_from and is_awaited:
                request = oldest
                if not request or request.seq >= self._unsent or not fits(report, request):
                    raise broken(f"{type(report).__name__} answers no request that is under way")
                request.answer = report
                request.is_outdated = self.catalog.is_outdated(request.message)
                self.settled.append(self.pending.popleft())
            self.catalog.on_report(report, request.message if request else None)
            self._history.add(report, request)
            if not is_listed(report):
                self.events.append(report)
            elif self.pending and report.msg_seq_num >= self._answers_from:
                self.pending[0].listed += (report,)

    def deadline(self) -> float:
        """When `on_timer` has something to do, unless a message comes first."""
        if self.state is not State.ESTABLISHED:
            return self._asked_at + self.options.answer_timeout_s
        return min(
            self._heard + SILENCE_INTERVALS * self._keepalive_s,
            self.inflow.waiting_since + self.options.answer_timeout_s,
            self._spoke + self._keepalive_s / 2,
            math.inf if self._defers_gaps else self.inflow.request_at,
            self.fills[0].due if self.fills else math.inf,
        )

    def on_timer(self, now: Now) -> None:
        """Checks the timeouts, and sends what is due: requests, and a heartbeat."""
        if self.state is not State.ESTABLISHED:
            if now.mono >= self.deadline():
                raise silent(self.overdue)
            return
        if now.mono >= self._heard + SILENCE_INTERVALS * self._keepalive_s:
            raise silent("the node was silent for longer than the keepalive allows")
        if now.mono >= self.inflow.waiting_since + self.options.answer_timeout_s:
            raise silent("the node did not retransmit")
        if now.mono >= self.inflow.request_at and not self._defers_gaps:
            first, count = self.inflow.request(now.mono)
            self._timestamp = now.utc_ns
            request = m.RetransmitRequest(
                session_id=self.id, timestamp=now.utc_ns, from_seq_no=first, count=count
            )
            self.say(now, request)
        if count := self.next_seq - self._unsent:
            newest = list(itertools.islice(reversed(self.pending), count))
            self.out += b"".join(map(_frame, reversed(newest)))
            self._unsent, self._spoke = self.next_seq, now.mono
        if self.fills and now.mono >= self.fills[0].due:
            self.say(now, self.fills[0].ask())
        is_idle = now.mono >= self._spoke + self._keepalive_s / 2
        # FinishedSending serves as the heartbeat until it is answered.
        if self.is_finishing and not self._finished_at and (is_idle or not self._has_said_finished):
            self._has_said_finished = True
            self.say(now, m.FinishedSending(session_id=self.id, last_seq_no=self.next_seq - 1))
        elif is_idle:
            self.say(now, m.Sequence(next_seq_no=self._unsent))


def _frame(request: Request) -> bytes:
    """The request's bytes, or those that skip its number. The node answers these by NotApplied."""
    if request.is_withdrawn:
        return m.SCHEMA.frame(m.Sequence(next_seq_no=request.seq + 1))
    return request.frame


def _refused(code: str) -> Ending:
    return Ending(f"the venue refused the session: {code}{_ADVICE.get(code, '')}", Next.STOP)
