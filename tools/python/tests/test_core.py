"""The pure core on virtual time. Each test plays the nodes' side of the connections."""

import dataclasses
import uuid
from typing import Any, TypeVar

import pytest

import gavel
from gavel import messages as m
from gavel.address import Address
from gavel.codec import Message
from gavel.config import Mark
from gavel.core.connector import Connector
from gavel.core.link import Dial, Link, Now, Send

M = TypeVar("M")
SESSION = uuid.UUID(int=7)
A, B, C = (Address("127.0.0.1", port) for port in (1, 2, 3))


def new(number: int, cl_ord_id: int, term: int = 1) -> m.ExecutionReportNew:
    """An order's acknowledgement: report `number`, at log index 10 * `number`."""
    return m.ExecutionReportNew(
        **{"msg_seq_num": number, "log_index": 10 * number, "log_term": term, "sender_term": term},
        **{"transact_time": 0, "commit_index": 0, "order_id": 1, "exec_id": 1, "security_id": 1},
        **{"cl_ord_id": cl_ord_id, "order_qty": 1, "leaves_qty": 1, "cum_qty": 0},
        ack_rule=m.AckRule.LOCAL,
        poss_resend=False,
        price=None,
        side=m.Side.BUY,
        ord_status=m.OrdStatus.NEW,
        exec_type=m.ExecType.NEW,
    )


def runs(*pairs: tuple[int, int]) -> tuple[m.TermRun, ...]:
    return tuple(m.TermRun(run_term=term, first_index=first) for term, first in pairs)


FIRST_TERM = runs((1, 1))


class Stage:
    """A connector, its clock, and what it has sent on each link that is open."""

    def __init__(self, *addresses: Address, **options: Any) -> None:
        self.connector = Connector(addresses, SESSION, gavel.Options(**options))
        self.session = self.connector.session
        self.time = self.deadline = 0.0
        self.sent: dict[Link, bytearray] = {}
        self.dialled: list[Link] = []
        self.step()

    @property
    def now(self) -> Now:
        return Now(self.time, int(self.time * 1e9) + 1)

    def step(self) -> None:
        self.deadline = self.connector.step(self.now)
        for action in self.connector.actions:
            if isinstance(action, Dial):
                self.sent[action.link] = bytearray()
                self.dialled.append(action.link)
            elif isinstance(action, Send):
                self.sent[action.link] += action.payload
            else:
                del self.sent[action.link]
        self.connector.actions.clear()

    def wake(self) -> None:
        assert self.deadline > self.time, "a deadline that has passed would spin"
        self.time = self.deadline
        self.step()

    def next_dial(self) -> Link:
        while not self.dialled:
            self.wake()
        return self.dialled.pop(0)

    def accept(self, address: Address) -> Link:
        link = self.next_dial()
        assert link.address == address
        self.connector.on_open(self.now, link, address)
        self.step()
        return link

    def cut(self, link: Link) -> None:
        self.connector.on_lost(self.now, link, "cut")
        self.step()

    def say(self, link: Link, *messages: Message) -> None:
        for byte in b"".join(map(m.SCHEMA.frame, messages)):
            self.connector.on_bytes(self.now, link, bytes([byte]))
        self.step()

    def hear(self, link: Link, kind: type[M]) -> M:
        message = m.SCHEMA.take(self.sent[link])
        assert isinstance(message, kind)
        return message

    def orders_heard(self, link: Link) -> list[int]:
        messages = iter(lambda: m.SCHEMA.take(self.sent[link]), None)
        return [order.cl_ord_id for order in messages if isinstance(order, m.NewOrderSingle)]

    def negotiate(self, link: Link) -> None:
        echo = self.hear(link, m.Negotiate).timestamp
        flow = m.FlowType.RECOVERABLE
        self.say(
            link,
            m.NegotiationResponse(session_id=SESSION, request_timestamp=echo, server_flow=flow),
        )

    def ack(
        self, link: Link, report: int, expected: int, log: tuple[m.TermRun, ...] = FIRST_TERM
    ) -> m.Establish:
        asked = self.hear(link, m.Establish)
        ack = m.EstablishmentAck(
            session_id=SESSION,
            request_timestamp=asked.timestamp,
            keepalive_interval=asked.keepalive_interval,
            next_seq_no=report,
            next_expected_seq_no=expected,
            term_runs=log,
        )
        self.say(link, ack)
        return asked

    def reject(
        self, link: Link, code: str, report: int = 0, end: int = 0, log: tuple[m.TermRun, ...] = ()
    ) -> None:
        reject = m.EstablishmentReject(
            session_id=SESSION,
            request_timestamp=self.hear(link, m.Establish).timestamp,
            code=m.EstablishmentRejectCode[code],
            next_seq_no=report,
            next_expected_seq_no=report,
            log_index=end,
            term_runs=log,
        )
        self.say(link, reject)

    def grant(self, link: Link, first: int, count: int) -> None:
        asked = self.hear(link, m.RetransmitRequest)
        assert (asked.from_seq_no, asked.count) == (first, count)
        echo = asked.timestamp
        self.say(
            link,
            m.Retransmission(
                session_id=SESSION, request_timestamp=echo, next_seq_no=first, count=count
            ),
        )

    def refuse(self, link: Link, code: str, oldest: int) -> None:
        echo, why = self.hear(link, m.RetransmitRequest).timestamp, m.RetransmitRejectCode[code]
        self.say(
            link,
            m.RetransmitReject(
                session_id=SESSION, request_timestamp=echo, oldest_seq_no=oldest, code=why
            ),
        )

    def begin(self, orders: int = 0, answered: int = 0) -> Link:
        """Establishes the session at A, submits `orders` orders, answers the first `answered`."""
        link = self.accept(A)
        self.negotiate(link)
        self.ack(link, 1, 1)
        gvl1, names = gavel.Instrument(1), range(1, orders + 1)
        self.requests = [
            self.session.submit(gvl1.order(m.Side.BUY, 1, 1, cl_ord_id=n)) for n in names
        ]
        self.step()
        assert self.orders_heard(link) == list(names)
        self.say(link, *(new(n, n) for n in names[:answered]))
        return link

    def events(self, kind: type[M]) -> list[M]:
        return [event for event in self.session.events if isinstance(event, kind)]

    def numbers(self) -> list[int]:
        return [report.msg_seq_num for report in self.events(m.Report)]


def redirect(to: Address, term: int, generation: int = 0) -> m.Redirect:
    return m.Redirect(
        session_id=SESSION,
        primary_address=to.host,
        primary_port=to.port,
        primary_term=term,
        generation=generation,
    )


def test_only_what_the_next_node_lacks_is_sent_again_and_missed_answers_find_their_requests() -> (
    None
):
    stage = Stage(A, B)
    stage.cut(stage.begin(orders=4, answered=1))
    link = stage.accept(B)
    asked = stage.ack(link, report=4, expected=4)
    assert (asked.next_seq_no, asked.last_seq_num, asked.last_index) == (2, 1, 10)
    assert stage.hear(link, m.Sequence).next_seq_no == 4
    stage.grant(link, 2, 2)
    assert stage.orders_heard(link) == [4]
    stage.say(link, new(4, 4), new(1, 1), new(2, 2), new(2, 2), new(3, 3))
    assert stage.numbers() == [1, 2, 3, 4]
    assert [request.answer for request in stage.requests] == stage.events(m.Report)
    assert stage.events(gavel.Established)[1] == gavel.Established(B, resent=1, missing=2)


def test_a_request_that_one_leader_had_handled_is_sent_to_the_next_that_lacks_it() -> None:
    stage = Stage(A)
    stage.cut(stage.begin(orders=2))
    link = stage.accept(A)
    stage.ack(link, report=3, expected=3)
    stage.cut(link)
    link = stage.accept(A)
    assert stage.ack(link, report=2, expected=2).next_seq_no == 1
    assert stage.orders_heard(link) == [2]


@pytest.mark.parametrize(
    ("kept", "named", "surviving"), [(9, [2, 3], 1), (2, [2, 3], 1), (1, [3], 0)]
)
def test_a_rollback_names_what_is_lost_and_halts_until_it_is_confirmed(
    kept: int, named: list[int], surviving: int
) -> None:
    stage = Stage(A, history_max=kept)
    stage.cut(stage.begin(orders=4, answered=3))
    # The node's log is long enough, but its records from index 15 on are of another term.
    log = runs((1, 1), (2, 15))
    stage.reject(stage.accept(A), "ROLLED_BACK", report=9, end=99, log=log)
    [rollback] = stage.events(gavel.RolledBack)
    assert [request.seq for request in rollback.requests] == named
    assert (rollback.surviving.number, rollback.is_complete) == (surviving, bool(surviving))
    assert (stage.sent, stage.deadline) == ({}, float("inf"))
    stage.connector.confirm_rollback()
    stage.step()
    link = stage.accept(A)
    assert stage.ack(link, report=2, expected=2, log=log).last_seq_num == surviving
    assert (stage.orders_heard(link), stage.requests[3].seq) == ([4], 2)


@pytest.mark.parametrize(
    ("answered", "end", "is_rollback"), [(1, 10, False), (1, 9, True), (0, 9, False)]
)
def test_an_unknown_session_has_expired_unless_the_log_lacks_its_report(
    answered: int, end: int, is_rollback: bool
) -> None:
    stage = Stage(A)
    stage.cut(stage.begin(orders=2, answered=answered))
    stage.reject(stage.accept(A), "UNNEGOTIATED", end=end, log=FIRST_TERM)
    assert bool(stage.session.rollback) == is_rollback
    assert ("forgotten the session" in (stage.connector.stopped or "")) != is_rollback


def test_lost_history_is_named_and_later_answers_still_match() -> None:
    stage = Stage(A)
    stage.cut(stage.begin(orders=3))
    link = stage.accept(A)
    stage.ack(link, report=3, expected=3)
    stage.hear(link, m.Sequence)
    stage.refuse(link, "REQUEST_LIMIT_EXCEEDED", 1)
    assert stage.orders_heard(link) == [3]
    stage.wake()
    stage.refuse(link, "OUT_OF_RANGE", 2)
    stage.grant(link, 2, 1)
    stage.say(link, new(2, 2), new(3, 3))
    assert stage.events(gavel.HistoryLost) == [gavel.HistoryLost(first=1, count=1)]
    assert [request.is_answer_lost for request in stage.requests] == [True, True, False]
    assert (stage.numbers(), stage.requests[2].answer) == ([2, 3], new(3, 3))


def test_an_answer_to_another_request_stops_the_client() -> None:
    stage = Stage(A)
    stage.say(stage.begin(orders=2), new(1, 2))
    assert "answers no request" in (stage.connector.stopped or "")
    assert (stage.numbers(), stage.sent) == ([], {})


def test_a_report_from_a_lower_term_is_dropped() -> None:
    stage = Stage(A)
    stage.say(stage.begin(orders=2), dataclasses.replace(new(1, 1), sender_term=2), new(2, 2))
    assert stage.numbers() == [1]


def test_an_idle_client_sends_heartbeats_and_leaves_a_silent_node() -> None:
    stage = Stage(A, keepalive_s=1)
    link = stage.begin()
    stage.wake()
    assert (stage.time, stage.hear(link, m.Sequence).next_seq_no) == (0.5, 1)
    stage.next_dial()
    assert 2 <= stage.time < 2.01
    assert "silent" in stage.events(gavel.Disconnected)[0].reason


def test_a_silent_node_is_left_only_for_a_newer_leader() -> None:
    stage = Stage(A, B, C)
    first = stage.begin(orders=1)
    stage.say(stage.accept(B), redirect(A, term=1))
    assert (stage.time, stage.connector.address, list(stage.sent)) == (0.03, A, [first])
    probe = stage.accept(C)
    stage.ack(probe, report=1, expected=1, log=runs((1, 1), (2, 5)))
    assert (stage.connector.address, list(stage.sent)) == (C, [probe])
    assert stage.orders_heard(probe) == [1]


def test_a_probed_node_may_name_the_new_leader() -> None:
    stage = Stage(A, B, C)
    stage.begin(orders=1)
    stage.say(stage.accept(B), redirect(C, term=2))
    assert list(stage.sent) == [stage.accept(C)]


def test_a_deposed_leader_is_believed_only_when_no_other_node_answers() -> None:
    stage = Stage(A, answer_timeout_s=1)
    stage.say(stage.begin(), redirect(A, term=5))
    while not stage.connector.address:
        stage.ack(stage.accept(A), report=1, expected=1)
    assert 1 < stage.time < 1.2


def test_a_program_that_resumes_at_an_old_image_is_told_with_the_default_timeouts() -> None:
    stage = Stage(A, session=SESSION, resume=gavel.Checkpoint(7, Mark(5, 60, 6)))
    while not stage.session.rollback:
        stage.reject(stage.accept(A), "ROLLED_BACK", report=3, end=25, log=FIRST_TERM)
    assert "cannot list them all" in str(gavel.RolledBackError(stage.session.rollback))


@pytest.mark.parametrize("follow", [True, False])
def test_a_redirect_to_a_dead_node_does_not_keep_the_client_busy(follow: bool) -> None:
    stage, dials = Stage(A, follow=follow, connect_timeout_s=2), []
    while not stage.connector.stopped:
        if not stage.dialled:
            stage.wake()
        elif stage.dialled[0].address == A:
            stage.say(stage.accept(A), redirect(B, term=1))
        else:
            dials.append(stage.time)
            stage.cut(stage.next_dial())
    assert 20 < len(dials) < 150 if follow else not dials
    assert stage.connector.stopped.startswith(f"no session after 2 s. {A}: the leader is {B}")


def test_a_node_that_does_not_accept_is_left_out_for_a_while() -> None:
    stage = Stage(A, B)
    stage.next_dial()
    for _ in range(5):
        link = stage.next_dial()
        assert (link.address, stage.time >= 0.1) == (B, True)
        stage.cut(link)


def test_the_end_of_a_session_is_repeated_and_waits_for_earlier_reports() -> None:
    stage = Stage(A)
    link = stage.begin(orders=1)
    stage.session.is_finishing = True
    stage.cut(link)
    link = stage.accept(A)
    stage.ack(link, report=1, expected=1)
    stage.hear(link, m.NewOrderSingle)
    assert stage.hear(link, m.FinishedSending).last_seq_no == 1
    stage.say(link, m.FinishedReceiving(session_id=SESSION, next_seq_no=2))
    was_finished = stage.session.is_finished
    stage.say(link, new(1, 1))
    assert (was_finished, stage.session.is_finished) == (False, True)


@pytest.mark.parametrize("answered", [2, 3])
def test_a_restore_that_brings_lost_requests_back_is_a_rollback(answered: int) -> None:
    stage = Stage(A)
    stage.cut(stage.begin(orders=answered + 1, answered=answered))
    first, second = runs((1, 1), (2**20, 15)), runs((1, 1), (2**21, 35))
    stage.reject(stage.accept(A), "ROLLED_BACK", report=2, end=16, log=first)
    stage.connector.confirm_rollback()
    stage.step()
    link = stage.accept(A)
    stage.ack(link, report=2, expected=2, log=first)
    stage.cut(link)
    stage.ack(stage.accept(A), report=answered + 1, expected=answered + 1, log=second)
    assert [len(it.reports) for it in stage.events(gavel.RolledBack)] == [answered - 1, 0]
    stage.connector.confirm_rollback()
    stage.step()
    link = stage.accept(A)
    stage.ack(link, report=answered + 1, expected=answered + 1, log=second)
    assert stage.hear(link, m.Sequence).next_seq_no == answered + 1
    stage.grant(link, 2, answered - 1)
    assert stage.orders_heard(link) == [answered + 1]


def confirmed_restore() -> Stage:
    """A restore has lost requests 2 and 3, request 4 is unanswered, and the loss is confirmed."""
    stage = Stage(A)
    stage.cut(stage.begin(orders=4, answered=3))
    stage.reject(stage.accept(A), "ROLLED_BACK", report=2, end=16, log=runs((1, 1), (2**20, 15)))
    stage.connector.confirm_rollback()
    stage.step()
    assert not stage.session.takes_requests
    return stage


@pytest.mark.parametrize(
    ("kept", "lost", "unanswered"),
    [(0, [1, 2, 3], [4]), (1, [2, 3], [4]), (2, [3], [4]), (3, [], [4]), (4, [], [])],
)
def test_a_confirmation_does_not_hold_for_another_history(
    kept: int, lost: list[int], unanswered: list[int]
) -> None:
    stage = confirmed_restore()
    log = runs((1, 1), (2**21, 10 * kept + 5))
    if kept:
        stage.ack(stage.accept(A), report=kept + 1, expected=kept + 1, log=log)
    else:
        stage.reject(stage.accept(A), "ROLLED_BACK", report=1, end=6, log=log)
    [_, again] = stage.events(gavel.RolledBack)
    assert [request.seq for request in again.requests] == lost
    assert [request.seq for request in again.unanswered] == unanswered
    assert (stage.sent, len(again.reports)) == ({}, 0 if kept else 1)
    stage.connector.confirm_rollback()
    stage.step()
    link = stage.accept(A)
    stage.ack(link, report=kept + 1, expected=kept + 1, log=log)
    assert (stage.orders_heard(link), stage.session.takes_requests) == (unanswered, True)


def test_a_confirmation_holds_across_a_failover() -> None:
    stage = confirmed_restore()
    link = stage.accept(A)
    stage.ack(link, report=2, expected=2, log=runs((1, 1), (2**20, 15), (2**20 + 1, 18)))
    assert (stage.orders_heard(link), stage.session.takes_requests) == ([4], True)


@pytest.mark.parametrize("term", [2**20, 2**32])
def test_a_replaced_history_is_named_once(term: int) -> None:
    stage = Stage(A)
    stage.say(stage.begin(), redirect(A, term=term, generation=term // 2**32))
    for _ in range(3):
        stage.ack(stage.accept(A), report=1, expected=1)
    assert ["replaced" in it.reason for it in stage.events(gavel.Disconnected)] == [False, True]


@pytest.mark.parametrize("ack", [m.AckRule.QUORUM, m.AckRule.MEMORY])
def test_a_session_asks_for_the_rule_of_its_options(ack: m.AckRule) -> None:
    stage = Stage(A, ack=ack)
    _, frames = stage.session.inquire(stage.now, bytes(32))
    assert m.SCHEMA.take(bytearray(frames)) == m.AckRuleRequest(ack_rule=ack)
