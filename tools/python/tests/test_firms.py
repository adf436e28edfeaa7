"""What a firm asks of a real node, and what becomes of its requests in an outage."""

import asyncio
import dataclasses
from collections.abc import Callable
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest

import gavel
import venues
from gavel import messages as m
from gavel.codec import Application
from gavel.config import Mark
from gavel.core.stale_orders import prepare_for_repeat, redirect_after_rollback, withdraw

BUY, SELL = gavel.Side.BUY, gavel.Side.SELL
Script = Callable[[gavel.Instrument, m.NewOrderSingle], list[Application]]


def after_outage(folder: Path, script: Script, **options: Any) -> list[str]:
    """The answers to requests that are submitted while the node is down, and a bid at 1 rests."""
    with venues.node(folder) as address:
        client = gavel.Client(address, gavel.Options(**options))
        gvl1 = client.instrument("GVL1")
        bid = gvl1.order(BUY, 1, 1)
        client.request(bid)
    venues.eventually(lambda: client.address is None, "the client notices the outage")
    requests = [client.submit(message) for message in script(gvl1, bid)]
    with venues.node(folder, listen=address), client:
        client.request(gvl1.book())
    return [type(request.answer).__name__.removeprefix("ExecutionReport") for request in requests]


def cancelled_order(gvl1: gavel.Instrument, _: m.NewOrderSingle) -> list[Application]:
    order = gvl1.order(BUY, 1, 2)
    return [order, gvl1.order(BUY, 1, 3), gavel.cancel(order)]


def cancelled_replaces(_: gavel.Instrument, bid: m.NewOrderSingle) -> list[Application]:
    first = gavel.replace(bid, price=2)
    second = gavel.replace(first, price=3)
    return [first, second, gavel.cancel(second)]


def replace_taken_back(_: gavel.Instrument, bid: m.NewOrderSingle) -> list[Application]:
    first = gavel.replace(bid, price=3)
    return [first, gavel.replace(first, price=2)]


def raised_bid(_: gavel.Instrument, bid: m.NewOrderSingle) -> list[Application]:
    return [gavel.replace(bid, price=2)]


def mass_cancel(gvl1: gavel.Instrument, _: m.NewOrderSingle) -> list[Application]:
    orders = [gvl1.order(BUY, 1, 2), gvl1.order(SELL, 1, 9)]
    return [*orders, gavel.cancel_all(side=BUY), gvl1.order(BUY, 1, 2)]


def hedge_and_pull(gvl1: gavel.Instrument, bid: m.NewOrderSingle) -> list[Application]:
    hedge = gvl1.order(SELL, 1, 9, time_in_force=m.TimeInForce.IOC)
    return [gvl1.order(BUY, 1, 2), hedge, gavel.replace(bid, price=2), gavel.cancel_all(account=7)]


def cancel_by_order_id(_: gavel.Instrument, bid: m.NewOrderSingle) -> list[Application]:
    return [gavel.replace(bid, price=2), dataclasses.replace(gavel.cancel(bid), order_id=1 << 32)]


def firm_cancel_of_replace(_: gavel.Instrument, bid: m.NewOrderSingle) -> list[Application]:
    replace = gavel.replace(bid, price=2)
    cancel = dataclasses.replace(gavel.cancel_firm_orders(), orig_cl_ord_id=replace.cl_ord_id)
    return [replace, cancel]


def firm_cancel_by_order_id(_: gavel.Instrument, bid: m.NewOrderSingle) -> list[Application]:
    cancel = dataclasses.replace(gavel.cancel_firm_orders(), order_id=1 << 32)
    return [gavel.replace(bid, price=2), cancel]


def firm_cancel_of_old_id(_: gavel.Instrument, bid: m.NewOrderSingle) -> list[Application]:
    cancel = dataclasses.replace(gavel.cancel_firm_orders(), orig_cl_ord_id=bid.cl_ord_id)
    return [gavel.replace(bid, price=2), cancel]


def pull_from_full_queue(gvl1: gavel.Instrument, _: m.NewOrderSingle) -> list[Application]:
    return [gvl1.order(BUY, 1, 2), gvl1.order(BUY, 1, 3), gavel.cancel_all()]


def kill_in_full_queue(gvl1: gavel.Instrument, _: m.NewOrderSingle) -> list[Application]:
    return [gvl1.order(BUY, 1, 2), gavel.quotes.kill_switch(on=True)]


def release_of_kill_switch(gvl1: gavel.Instrument, _: m.NewOrderSingle) -> list[Application]:
    return [gavel.quotes.kill_switch(on=False), gvl1.order(BUY, 1, 2)]


def cancel_in_full_queue(gvl1: gavel.Instrument, _: m.NewOrderSingle) -> list[Application]:
    order = gvl1.order(BUY, 1, 2)
    return [order, gavel.cancel(order)]


def cancel_of_first_id(_: gavel.Instrument, bid: m.NewOrderSingle) -> list[Application]:
    first = gavel.replace(bid, price=2)
    return [first, gavel.replace(first, price=3), gavel.cancel(bid)]


def reused_id(gvl1: gavel.Instrument, bid: m.NewOrderSingle) -> list[Application]:
    order = gvl1.order(BUY, 1, 3, cl_ord_id=bid.cl_ord_id)
    return [gavel.replace(bid, price=2), order, gavel.cancel(order)]


def reduce_behind_replace(_: gavel.Instrument, bid: m.NewOrderSingle) -> list[Application]:
    replace = gavel.replace(bid, price=2)
    return [replace, gavel.reduce(replace, 1)]


@pytest.mark.parametrize(
    ("script", "options", "answers"),
    [
        (cancelled_order, {}, ["NotApplied", "New", "OrderCancelReject"]),
        (cancelled_order, {"send_cancelled_orders": True}, ["New", "New", "Canceled"]),
        (cancelled_order, {"order_age_max_s": 1e-6}, ["NotApplied"] * 2 + ["OrderCancelReject"]),
        (cancelled_replaces, {}, ["NotApplied", "NotApplied", "Canceled"]),
        (mass_cancel, {}, ["NotApplied", "New", "OrderMassActionReport", "New"]),
        (hedge_and_pull, {}, ["NotApplied", "New", "Canceled", "OrderMassActionReport"]),
        (replace_taken_back, {}, ["Canceled", "OrderCancelReject"]),
        (raised_bid, {"order_age_max_s": 1e-6}, ["Canceled"]),
        (cancel_by_order_id, {}, ["NotApplied", "Canceled"]),
        (firm_cancel_of_replace, {}, ["Canceled", "OrderMassActionReport"]),
        (firm_cancel_by_order_id, {}, ["NotApplied", "OrderMassActionReport"]),
        (firm_cancel_of_old_id, {}, ["NotApplied", "OrderMassActionReport"]),
        (
            pull_from_full_queue,
            {"in_flight_max": 2},
            ["NotApplied", "NotApplied", "OrderMassActionReport"],
        ),
        # The kill switch reaches the node, which refuses it because this session has no firm.
        (kill_in_full_queue, {"in_flight_max": 1}, ["NotApplied", "BusinessMessageReject"]),
        (release_of_kill_switch, {}, ["NotApplied", "New"]),
        (cancel_in_full_queue, {"in_flight_max": 1}, ["NotApplied", "OrderCancelReject"]),
        (cancel_of_first_id, {}, ["NotApplied", "NotApplied", "Canceled"]),
        (reused_id, {}, ["Replaced", "NotApplied", "OrderCancelReject"]),
        (reduce_behind_replace, {}, ["Canceled", "OrderCancelReject"]),
    ],
)
def test_what_is_cancelled_in_an_outage_is_withdrawn(
    tmp_path: Path, script: Script, options: dict[str, Any], answers: list[str]
) -> None:
    assert after_outage(tmp_path, script, **options) == answers


def test_a_cancel_succeeds_only_if_it_has_cancelled(tmp_path: Path) -> None:
    with venues.node(tmp_path) as address, gavel.Client(address) as client:
        gvl1 = client.instrument("GVL1")
        bid = gvl1.order(BUY, 1, 1)
        client.submit(bid)
        client.submit(gavel.replace(bid, price=2))
        assert client.request(gavel.cancel(bid)).price == 2
        client.request(gvl1.order(BUY, 1, 1))
        [listed] = client.open_orders()
        client.request(gvl1.order(SELL, 1, 1))
        with pytest.raises(gavel.RejectedError, match="not live"):
            client.request(gavel.cancel(listed))


def test_a_cancel_by_a_report_finds_an_order_whose_former_id_is_forgotten(tmp_path: Path) -> None:
    with venues.node(tmp_path) as address, gavel.Client(address) as client:
        order = client.instrument("GVL1").order(BUY, 1, 1)
        first = client.request(order)
        replace = gavel.replace(order, price=2)
        for _ in range(600):
            client.submit(replace)
            replace = gavel.replace(replace, price=2)
        with pytest.raises(gavel.RejectedError, match="may be live"):
            client.request(gavel.cancel(order))
        assert client.request(gavel.cancel(first)).order_id == first.order_id


def test_a_cancel_withdraws_the_orders_of_tasks_that_wait_for_room(tmp_path: Path) -> None:
    async def answers() -> list[str]:
        with venues.node(tmp_path) as address:
            client = gavel.AsyncClient(address, gavel.Options(in_flight_max=2))
            gvl1 = await client.instrument("GVL1")
        venues.eventually(lambda: client.address is None, "the client notices the outage")
        messages: list[Application] = [gvl1.order(BUY, 1, 2) for _ in range(20)]
        submits = (client.submit(it, timeout=10) for it in [*messages, gavel.cancel_all()])
        requests = await asyncio.gather(*submits)
        with venues.node(tmp_path, listen=address):
            await client.request(gvl1.book())
            await client.close()
        return [type(request.answer).__name__ for request in requests]

    assert asyncio.run(answers()) == ["NotApplied"] * 20 + ["OrderMassActionReport"]


def test_a_request_whose_answer_is_lost_links_a_later_replace_to_its_order() -> None:
    bid = m.OrderCancelReplaceRequest(
        cl_ord_id=2,
        orig_cl_ord_id=1,
        price=Decimal(2),
        order_qty=1,
        security_id=1,
        side=BUY,
        time_in_force=m.TimeInForce.DAY,
        exec_inst=0,
    )
    cancel = dataclasses.replace(gavel.cancel(bid), orig_cl_ord_id=1)
    messages: list[Application] = [bid, gavel.replace(bid, price=3), cancel]
    requests = [gavel.Request(it, seq, b"") for seq, it in enumerate(messages, 1)]
    withdraw(requests, 2, {}, gavel.Options(), requests[0].submitted)
    assert [it.is_withdrawn for it in requests] == [False, True, False]


def test_an_order_is_withdrawn_if_a_later_request_takes_some_of_it_back(tmp_path: Path) -> None:
    with venues.node(tmp_path) as address, gavel.Client(address) as client:
        order = client.instrument("GVL1").order(BUY, 5, 2)
    changes: list[tuple[Application, bool]] = [
        (gavel.reduce(order, 1), True),
        (gavel.replace(order, qty=4), True),
        (gavel.replace(order, price=1), True),
        (gavel.quotes.kill_switch(on=True), True),
        (gavel.replace(order, qty=6, price=3), False),
    ]
    for change, is_withdrawn in changes:
        requests = [gavel.Request(order, 1, b""), gavel.Request(change, 2, b"")]
        withdraw(requests, 1, {}, gavel.Options(), requests[0].submitted)
        assert [it.is_withdrawn for it in requests] == [is_withdrawn, False], change


def test_a_cancel_by_a_forgotten_id_may_mean_the_order_of_a_replace(tmp_path: Path) -> None:
    with venues.node(tmp_path) as address, gavel.Client(address) as client:
        order = client.instrument("GVL1").order(BUY, 5, 2)
    by_id = dataclasses.replace(gavel.replace(order, price=3), orig_cl_ord_id=None, order_id=9)
    requests = [gavel.Request(by_id, 1, b""), gavel.Request(gavel.cancel(order), 2, b"")]
    withdraw(requests, 1, {}, gavel.Options(), requests[0].submitted)
    assert isinstance(requests[0].message, m.OrderCancelRequest)


def test_a_lost_cancel_of_a_lost_order_can_be_submitted_again_behind_it(tmp_path: Path) -> None:
    with venues.node(tmp_path) as address, gavel.Client(address) as client:
        gvl1 = client.instrument("GVL1")
        lost, kept = (client.request(gvl1.order(BUY, 1, 1)) for _ in range(2))
    repeated = gavel.Request(gavel.cancel(lost), 1, b"")
    rollback = gavel.RolledBack((repeated,), (lost,), (), Mark.of(kept), True)
    namesake = dataclasses.replace(kept, cl_ord_id=lost.cl_ord_id)
    for survivor, order_id in [(kept, None), (namesake, lost.order_id)]:
        repeated.message = gavel.cancel(lost)
        prepare_for_repeat(rollback, [survivor])
        assert repeated.message.order_id == order_id


def test_a_queued_cancel_finds_the_order_whose_replace_a_rollback_has_lost(tmp_path: Path) -> None:
    with venues.node(tmp_path) as address, gavel.Client(address) as client:
        order = client.instrument("GVL1").order(BUY, 1, 2)
        new = client.request(order)
        replace = gavel.replace(order, price=1)
        lost = client.request(replace)
    second = gavel.replace(replace, qty=2)
    requests = (
        gavel.Request(second, 3, b""),
        queued := gavel.Request(gavel.cancel(second), 4, b""),
    )
    redirect_after_rollback(gavel.RolledBack((), (lost,), requests, Mark.of(new), True))
    withdraw(requests, 3, {}, gavel.Options(), queued.submitted)
    assert isinstance(queued.message, m.OrderCancelRequest)
    assert queued.message.order_id == new.order_id
    assert queued.frame == m.SCHEMA.frame(queued.message)


def test_a_new_session_learns_prices_limits_and_the_fills_of_the_day(tmp_path: Path) -> None:
    admin = ["--admin", tmp_path / "data"]
    with venues.node(tmp_path) as address:
        venues.run("gavel", "venue", "bands", "GVL1", "--high", "20", *admin)
        venues.run("gavel", "venue", "limits", "7", "--orders-max", "5", *admin)
        with gavel.Client(address) as first:
            gvl1 = first.instrument("GVL1")
            for side in gavel.Side:
                first.request(gvl1.order(side, 3, "10.5", account=7))
        with gavel.Client(address) as client:
            status = client.instrument_status(gvl1)
            limits = client.request(gavel.limits(gvl1, 7)).limits
            fills = client.fills()
    assert (status.low_limit_price, status.high_limit_price) == (None, Decimal(20))
    assert (status.last_px, status.auction_cause) == (Decimal("10.5"), m.AuctionCause.NONE)
    assert [it.open_orders_max for it in limits] == [0, 5, 0]
    assert [(it.side, it.last_qty, it.session_id) for it in fills] == [
        (side, 3, first.session) for side in gavel.Side
    ]
