"""Programs as people write them: their exits, notebooks, worker processes and numpy.

mypy checks this file strictly, and so checks that each answer has the type of its request.
"""

import asyncio
import multiprocessing
import os
import pickle
import shutil
import sys
import uuid
from collections.abc import Iterator
from decimal import Decimal
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import numpy as np
import pytest

import gavel
import venues
from gavel import messages as m
from gavel.core.catalog import UNCHANGED, Catalog
from test_node import python

BUY, GVL1 = gavel.Side.BUY, gavel.Instrument(1)
PRELUDE = """
import asyncio, atexit, multiprocessing, os, sys, threading, uuid
last_handlers, process = [], multiprocessing.current_process()
atexit.register(lambda: [handler() for handler in last_handlers])
import gavel
address, session, cancels = sys.argv[1:]
cancels = gavel.CancelOnDisconnectType[cancels]
options = gavel.Options(session=uuid.UUID(session), cancel_on_disconnect=cancels)
order = gavel.Instrument(1).order(gavel.Side.BUY, 1, 1)
client = gavel.Client(address, options)
def enter(): client.request(order)
def retract(): enter(); client.submit(gavel.cancel(order))
def outlast(): threading.main_thread().join(); client.submit(gavel.cancel(order))
def hand_over(): enter(); threading.Thread(target=outlast).start()
def by_name():
    with gavel.Client("localhost:" + address.split(":")[1], options) as late:
        late.request(order); late.submit(gavel.cancel(order))
def spawn(line):
    program = sys.orig_argv[sys.orig_argv.index("-c") + 1].rpartition("spawn(")[0] + line
    multiprocessing.get_context("spawn").Process(target=exec, args=(program, {})).start()
async def awaiting(*messages):
    async with gavel.AsyncClient(address, options) as client:
        for message in messages: await client.submit(message)
        raise KeyboardInterrupt
"""
NEVER, ON_LOSS = "DO_NOT_CANCEL", "CANCEL_ON_DISCONNECT_ONLY"


@pytest.fixture
def address(tmp_path: Path) -> Iterator[str]:
    with venues.node(tmp_path) as address:
        yield address


@pytest.mark.parametrize(
    ("program", "cancels", "rests"),
    [
        ("with client: retract(); raise KeyboardInterrupt", NEVER, False),
        ("retract(); client.close(0)", NEVER, False),
        ("enter(); client.close(None)", ON_LOSS, True),
        ("enter(); last_handlers += [lambda: client.submit(gavel.cancel(order))]", NEVER, False),
        ("multiprocessing.get_context('fork').Process(target=hand_over).start()", NEVER, False),
        ("retract()", NEVER, False),
        ("retract(); del client", NEVER, False),
        ("process.daemon = True; retract(); del client; os._exit(0)", NEVER, False),
        ("atexit.register(by_name)", NEVER, False),
        ("spawn('enter(); atexit.register(client.request, gavel.cancel(order))')", NEVER, False),
        ("multiprocessing.get_context('fork').Process(target=retract).start()", NEVER, False),
        ("asyncio.run(awaiting(order, gavel.cancel(order)))", NEVER, False),
        ("with client: enter(); 1 / 0", NEVER, True),
        ("with client: enter(); 1 / 0", "CANCEL_ON_TERMINATE_ONLY", False),
        ("with client: enter(); 1 / 0", ON_LOSS, False),
        ("with client: enter(); sys.exit(1)", ON_LOSS, False),
        ("try: enter(); 1 / 0\nfinally: client.close()", ON_LOSS, False),
        ("atexit.register(client.close); enter(); 1 / 0", ON_LOSS, False),
        ("asyncio.run(awaiting(order))", ON_LOSS, False),
        ("with client: enter(); sys.exit()", ON_LOSS, True),
        ("with client: enter()", ON_LOSS, True),
    ],
)
def test_however_a_program_ends_its_order_fares_as_agreed(
    address: str, program: str, cancels: str, rests: bool
) -> None:
    session = uuid.uuid4()
    python("-c", PRELUDE + program, address, session, cancels)
    with gavel.Client(address) as other:
        venues.eventually(lambda: rests or not other.request(GVL1.book()).bids, "the cancel")
    with gavel.Client(address, gavel.Options(session=session)) as client:
        assert bool(client.request(GVL1.book()).bids) == rests
        assert any(isinstance(event, m.ExecutionReportNew) for event in client.events(0))


@pytest.mark.parametrize("held_by", ["nothing", "a cycle", "a notebook"])
def test_a_cell_that_is_run_again_gets_its_session(
    address: str, held_by: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    options, outputs = gavel.Options(session=uuid.uuid4()), []
    for number in (1, 2, 3):
        client = gavel.AsyncClient(address, options)
        assert asyncio.run(client.request(GVL1.book())).msg_seq_num == number
        if held_by == "a cycle":
            vars(client)["owner"] = client
        elif held_by == "a notebook":
            monkeypatch.setattr(sys, "ps1", ">>> ", raising=False)
            outputs.append(client)
    asyncio.run(client.close())


def test_closing_an_unused_client_starts_no_thread_and_ends_no_other(
    address: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sys, "ps1", ">>> ", raising=False)
    options = gavel.Options(session=uuid.uuid4())
    with gavel.Client(address, options) as client:
        monkeypatch.delattr("threading.Thread")
        gavel.Client(address, options).close()
        assert not client.request(GVL1.book()).bids


@pytest.mark.filterwarnings("ignore:.*use of fork")
def test_a_forked_child_neither_uses_nor_holds_its_parent_s_connection(address: str) -> None:
    options = gavel.Options(session=uuid.uuid4(), keepalive_s=60)
    ours, theirs = multiprocessing.Pipe()
    clients = [gavel.Client(address, options)]

    def work() -> None:
        with pytest.raises(gavel.SessionError) as refused, clients[0]:
            pass
        theirs.send((str(refused.value), GVL1.book().md_req_id))
        theirs.recv()

    clients[0].request(GVL1.book())
    child = multiprocessing.get_context("fork").Process(target=work, daemon=True)
    child.start()
    said, child_s_id = ours.recv()
    assert "make one in each process" in said
    assert clients.pop().request(GVL1.book()).md_req_id != child_s_id
    with gavel.Client(address, options) as successor:
        assert successor.request(GVL1.book()).msg_seq_num == 3
    ours.send(None)
    child.join()


def test_errors_and_options_reach_another_process(address: str) -> None:
    with gavel.Client(address) as client:
        request = client.submit(GVL1.order(BUY, 1, "1.00001"))
        with pytest.raises(gavel.RejectedError) as rejected:
            client.answer(request)
        report = rejected.value.report
        with pytest.raises(TypeError, match="make one in each process"):
            pickle.dumps(client)
    for error in [
        gavel.RejectedError("no", report, m.OrdRejReason(222)),
        gavel.RolledBackError(gavel.RolledBack((), (report,), (), client.checkpoint().last, True)),
        gavel.AnswerLostError(request),
        gavel.WaitTimeoutError("late", request),
        gavel.UnreadError("many", request),
    ]:
        twin = pickle.loads(pickle.dumps(error))
        assert (repr(twin), repr(vars(twin))) == (repr(error), repr(vars(error)))
    options = gavel.Options(key=gavel.Key(os.urandom(32)))
    assert repr(pickle.loads(pickle.dumps(options))) == repr(options)


def test_a_block_confirms_the_rollback_that_it_meets_on_entry(tmp_path: Path) -> None:
    with venues.node(tmp_path) as address, gavel.Client(address) as client:
        client.request(GVL1.order(BUY, 1, 1))
        list(client.events(0))
    shutil.rmtree(tmp_path / "data")
    options = gavel.Options(session=client.session, resume=client.checkpoint())
    with venues.node(tmp_path) as address, gavel.Client(address, options) as client:
        with pytest.raises(gavel.RolledBackError, match="cannot list them all"):
            client.request(GVL1.book())
        client.confirm_rollback()
        assert not client.request(GVL1.book()).bids


def test_unread_events_hold_back_no_cancel(address: str) -> None:
    with gavel.Client(address, gavel.Options(unread_max=3)) as client:
        first, _ = [client.request(GVL1.order(BUY, 1, price)) for price in (1, 2)]
        client.request(gavel.cancel(first))
        assert client.request(gavel.cancel_all()).total_affected_orders == 1


def test_an_instrument_follows_its_name_and_its_scale(address: str, tmp_path: Path) -> None:
    with gavel.Client(address) as client:
        assert client.instrument("GVL1").qty(1) == 1
        for line in ("change GVL1 --name OLD", "add GVL1 --tick 1 --lot 0.1 --qty-scale 3"):
            venues.run("gavel", "venue", "instrument", *line.split(), "--admin", tmp_path / "data")
        client.request(GVL1.book())
        assert (client.instrument("GVL1").qty(1), client.instrument("OLD").id) == (1_000, 1)


def test_a_kept_instrument_serves_until_its_scale_changes_or_its_name_passes_on(
    address: str, tmp_path: Path
) -> None:
    def change(line: str) -> None:
        venues.run("gavel", "venue", "instrument", *line.split(), "--admin", tmp_path / "data")
        client.request(GVL1.book())

    with gavel.Client(address) as client:
        renamed, rescaled = client.instrument("GVL1"), client.instrument("GVL2")
        change("change GVL1 --name OLD")
        client.request(renamed.order(BUY, 1, 1))
        assert client.request(renamed.book()).bids
        with gavel.Client(address) as later:
            with pytest.raises(
                gavel.RejectedError, match=r"instrument\(1\) if it was only renamed"
            ):
                later.request(renamed.order(BUY, 1, 1))
            with pytest.raises(LookupError, match="id 1 is 'OLD'"):
                later.request(pickle.loads(pickle.dumps(renamed.book())))
            assert later.request(later.instrument(1).book()).bids
            assert later.request(rescaled.book()).security_id == rescaled.id
        change("add GVL1 --tick 1")
        change("change GVL2 --qty-scale 3")
        for kept in (renamed, rescaled):
            with pytest.raises(gavel.RejectedError, match="name or scale has changed"):
                client.request(kept.order(BUY, 1_000, 1))
            with pytest.raises(LookupError, match="name or scale has changed"):
                client.request(kept.book())
        assert client.request(gavel.cancel_all(renamed)).total_affected_orders == 1


def test_a_replace_by_a_report_keeps_the_time_in_force_or_asks_for_it(address: str) -> None:
    with gavel.Client(address) as client:
        new = client.request(GVL1.order(BUY, 10, 5, time_in_force=m.TimeInForce.GTC))
        first = gavel.replace(client.request(gavel.reduce(new, 3)), price=6)
        client.submit(first)
        request = client.submit(gavel.replace(first, price=7))
        assert isinstance(request.message, m.OrderCancelReplaceRequest)
        assert request.message.time_in_force is m.TimeInForce.GTC
        moved = client.answer(request)
        assert (moved.price, moved.leaves_qty) == (Decimal(7), 7)
        client.request(gavel.cancel(moved))
        with pytest.raises(gavel.RejectedError, match="TOO_LATE"):
            client.request(gavel.replace(moved, qty=1))
    with gavel.Client(address) as later, pytest.raises(ValueError, match="a time_in_force"):
        later.submit(gavel.replace(moved, qty=1))


def test_numpy_s_integers_trade_and_errors_name_field_and_cure(address: str) -> None:
    with gavel.Client(address) as client:
        gvl1 = client.instrument(np.str_("GVL1"))
        new = client.request(gvl1.order(BUY, gvl1.qty(np.uint8(200)), np.int32(99)))
        assert (new.price, gvl1.units(np.uint8(new.order_qty))) == (Decimal(99), Decimal(200))
        cases: list[tuple[dict[str, Any], str]] = [
            ({"price": np.float64(1.5)}, "price: .* give a Decimal"),
            ({"qty": np.float64(1)}, "qty: .* give an integer"),
            ({"qty": np.int8(-1)}, "qty: -1 is out of range: give 0 to"),
            ({"expire_time": np.datetime64("2030-01-01")}, "expire_time: give a datetime"),
            ({"side": "buy"}, "side: .* Side.BUY, Side.SELL"),
            ({"price": "1.00001"}, "price that is a multiple of the tick 0.0"),
            ({"price": None, "post_only": True}, r"\(exec_inst=1\)\. Give a value"),
        ]
        usual: dict[str, Any] = {"side": BUY, "qty": 1, "price": 1}
        for change, said in cases:
            with pytest.raises((TypeError, ValueError, gavel.RejectedError), match=said):
                client.request(gvl1.order(**usual | change))


def test_a_restarted_program_lists_and_cancels_its_orders_without_its_session(address: str) -> None:
    with gavel.Client(address) as first:
        for name in range(1, 601):
            first.submit(GVL1.order(BUY, 1, 1, cl_ord_id=name))

    async def listed() -> list[int]:
        async with gavel.AsyncClient(address) as client:
            return [order.cl_ord_id for order in await client.open_orders()]

    assert asyncio.run(listed()) == list(range(1, 601))
    with gavel.Client(address, gavel.Options(unread_max=100)) as again:
        (order,) = again.open_orders(gavel.firm_orders(again.instrument(1), cl_ord_id=7))
        namesake = again.request(GVL1.order(BUY, 1, 1, cl_ord_id=7))
        with pytest.raises(gavel.RejectedError):
            again.request(gavel.replace(order, qty=2))
        assert again.request(gavel.cancel(order)).total_affected_orders == 1
        assert again.request(gavel.status(namesake)).leaves_qty == 1
    with gavel.Client(address, gavel.Options(cancel_only=True)) as again:
        with pytest.raises(gavel.RejectedError, match="NOT_AUTHORIZED"):
            again.request(GVL1.order(BUY, 1, 1))
        assert len(again.open_orders()) == 600
        assert again.request(gavel.cancel_firm_orders()).total_affected_orders == 600
        assert again.open_orders() == []


def test_a_replace_takes_no_time_in_force_from_a_lost_history() -> None:
    catalog, order = Catalog(1), GVL1.order(BUY, 1, 1, time_in_force=m.TimeInForce.GTC)
    report = Mock(spec=m.ExecutionReportNew, cl_ord_id=order.cl_ord_id)
    catalog.on_report(report, order)
    replace = gavel.replace(order, time_in_force=UNCHANGED)
    assert catalog.complete(replace, []) != replace
    catalog.forget()
    with pytest.raises(ValueError, match="rollback"):
        catalog.complete(replace, [])
