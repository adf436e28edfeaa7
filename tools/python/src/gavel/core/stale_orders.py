"""Withdraws the queued orders that their owner no longer wants, when a connection is back.

An order that has waited through an outage would trade at its stale price, just before the cancel
that follows it in the queue. A cancel is always sent, and names its order as the venue knows it.
"""

import dataclasses
import itertools
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from decimal import Decimal
from typing import Literal

from gavel import messages as m
from gavel.config import Options
from gavel.events import Request, RolledBack

# As a cancel's OrderID: its OrigClOrdID must be an order's present ClOrdID, and not a former one.
PRESENT_ID_ONLY = 2**64 - 1
# The fields in which a report has a ClOrdID.
_NAMES = ("cl_ord_id", "orig_cl_ord_id")

# One order, however a request names it: by its OrderID, by the number of its queued request, or by
# the first ClOrdID under which the queue has it.
_Order = tuple[Literal["id", "queued", "named"], int]
# An instrument or None, and the name of a side.
_Scope = tuple[int | None, str]
# A cancel takes the place of a replace if neither its terms nor the order's old ones are surely
# wanted.
_Fate = Literal["sent", "withdrawn", "cancels order"]
_Entry = m.NewOrderSingle | m.OrderCancelReplaceRequest
_Change = m.OrderCancelRequest | m.OrderCancelReplaceRequest | m.OrderReduceRequest


def _orders_named(requests: Sequence[Request], order_ids: Mapping[int, int]) -> list[list[_Order]]:
    """The orders that each request names."""
    given: dict[int, _Order] = {}

    def find(order_id: int | None, name: int | None) -> list[_Order]:
        by_id: list[_Order] = [("id", order_id)] if order_id and order_id != PRESENT_ID_ONLY else []
        if not name:
            return by_id
        earlier: _Order = ("id", order_ids[name]) if name in order_ids else ("named", name)
        named = given.get(name, earlier)
        return by_id if by_id and named[0] != "named" else [*by_id, named]

    result = []
    for request in requests:
        orders: list[_Order] = []
        match request.message:
            case m.NewOrderSingle():
                orders = [("queued", request.seq)]
            case it if isinstance(it, _Change | m.FirmCancelRequest):
                orders = find(it.order_id, it.orig_cl_ord_id)
        if isinstance(request.message, _Entry) and orders:
            given[request.message.cl_ord_id] = orders[0]
        result.append(orders)
    return result


class _Cancelled:
    """What the requests after some place in the queue cancel, wholly or in part."""

    def __init__(self) -> None:
        # The accounts that cancels name, 0 for all. A mass cancel has no order.
        self._accounts: defaultdict[tuple[_Order | None, _Scope], set[int]] = defaultdict(set)
        # The scopes of the cancels that have only an OrderID.
        self._by_id_alone: set[_Scope] = set()
        # The scopes of the cancels that have only a ClOrdID, whose OrderID is not known.
        self._by_unknown_name: set[_Scope] = set()
        # The ClOrdIDs that a firm's cancels name.
        self._by_name_in_firm: set[int | None] = set()
        # The least aggressive terms that the replaces of each order have.
        self._replaces: dict[_Order, m.OrderCancelReplaceRequest] = {}
        self._reduced: set[_Order] = set()
        # The firm's kill switch is turned on, which the venue may refuse.
        self._has_kill_switch = False

    def note(self, request: Request, orders: list[_Order]) -> None:
        match request.message:
            case m.OrderCancelRequest() as cancel:
                scope: _Scope = (cancel.security_id, cancel.side.name)
                account = 0
                if not cancel.orig_cl_ord_id:
                    self._by_id_alone.add(scope)
                if _lacks_id(orders):
                    self._by_unknown_name.add(scope)
            case m.OrderMassActionRequest() | m.FirmCancelRequest() as mass:
                is_of_one = mass.mass_action_scope is m.MassActionScope.SECURITY
                scope = (mass.security_id if is_of_one else None, mass.side.name)
                account = mass.account
                if isinstance(mass, m.FirmCancelRequest) and not mass.order_id:
                    self._by_name_in_firm.add(mass.orig_cl_ord_id)
            case m.KillSwitchRequest() as switch:
                self._has_kill_switch |= switch.is_on
                return
            case m.OrderReduceRequest():
                self._reduced.update(orders)
                return
            case _:
                return
        meant: Sequence[_Order | None] = orders
        for order in meant or [None]:
            self._accounts[order, scope].add(account)

    def note_replace(self, replace: m.OrderCancelReplaceRequest, orders: list[_Order]) -> None:
        for order in orders:
            self._replaces[order] = _tightest(self._replaces.get(order, replace), replace)

    def _accounts_of(self, order: _Order | None, entry: _Entry) -> set[int]:
        """The accounts that the cancels of this order name, or without one the mass cancels."""
        scopes = itertools.product((None, entry.security_id), ("BOTH", entry.side.name))
        return {account for it in scopes for account in self._accounts.get((order, it), ())}

    def _has(self, order: _Order | None, entry: _Entry, account: int) -> bool:
        """An order that names no account may be in any: the client does not know the default."""
        accounts = self._accounts_of(order, entry)
        return bool(accounts & {0, account} if account else accounts)

    def takes_order(self, entry: m.NewOrderSingle, order: _Order) -> bool:
        replace = self._replaces.get(order)
        is_lowered = order in self._reduced or (replace is not None and _exceeds(entry, replace))
        is_in_scope = self._has_kill_switch or self._has(None, entry, entry.account)
        return self._has(order, entry, entry.account) or (
            (is_lowered or is_in_scope) and not _is_immediate(entry)
        )

    def fate_of_replace(self, replace: m.OrderCancelReplaceRequest, orders: list[_Order]) -> _Fate:
        # A firm's cancel cannot be redirected: other sessions may use the earlier ClOrdID.
        if replace.cl_ord_id in self._by_name_in_firm:
            return "cancels order"
        of_mass_cancels = self._accounts_of(None, replace)
        if 0 in of_mass_cancels or any(self._accounts_of(it, replace) for it in orders):
            return "withdrawn"
        scope = (replace.security_id, replace.side.name)
        may_have_the_id = (_lacks_id(orders) and scope in self._by_id_alone) or (
            not replace.orig_cl_ord_id and scope in self._by_unknown_name
        )
        later = (self._replaces[it] for it in orders if it in self._replaces)
        is_lowered = self._reduced.intersection(orders) or any(
            _exceeds(replace, it) for it in later
        )
        may_be_cancelled = may_have_the_id or of_mass_cancels or self._has_kill_switch
        return "cancels order" if may_be_cancelled or is_lowered else "sent"


def _lacks_id(orders: list[_Order]) -> bool:
    return [kind for kind, _ in orders] == ["named"]


def _tightest(
    a: m.OrderCancelReplaceRequest, b: m.OrderCancelReplaceRequest
) -> m.OrderCancelReplaceRequest:
    """A replace with the lower quantity, and the less aggressive prices, of the two."""
    of_limits, of_stops = (min, max) if a.side is m.Side.BUY else (max, min)
    return dataclasses.replace(
        a,
        order_qty=min(a.order_qty, b.order_qty),
        price=of_limits((it.price for it in (a, b) if it.price is not None), default=None),
        stop_px=of_stops((it.stop_px for it in (a, b) if it.stop_px is not None), default=None),
    )


def _is_immediate(order: m.NewOrderSingle) -> bool:
    """True if the order ends before any later request is handled, so no mass cancel means it."""
    is_at_once = order.time_in_force in (m.TimeInForce.IOC, m.TimeInForce.FOK)
    return order.stop_px is None and (order.price is None or is_at_once)


def _exceeds(entry: _Entry, later: m.OrderCancelReplaceRequest) -> bool:
    """True if the entry could trade more, at a worse price or sooner than a replace allows."""

    def is_beyond(a: Decimal | None, b: Decimal | None) -> bool:
        return a is not None and b is not None and (a > b if entry.side is m.Side.BUY else a < b)

    return (
        entry.order_qty > later.order_qty
        or is_beyond(entry.price, later.price)
        or is_beyond(later.stop_px, entry.stop_px)
    )


def withdraw(
    requests: Sequence[Request],
    expected: int,
    order_ids: Mapping[int, int],
    options: Options,
    now: float,
) -> None:
    """Marks unanswered requests as withdrawn. The venue has those before number `expected`."""
    cancelled = _Cancelled()
    named = zip(requests, _orders_named(requests, order_ids), strict=True)
    unsent = [(request, orders) for request, orders in named if request.seq >= expected]
    fate: _Fate
    turned: set[int] = set()
    for request, orders in reversed(unsent):
        match request.message:
            case m.MassQuote():
                # Quotes end with their connection.
                request.is_withdrawn = True
                continue
            case m.KillSwitchRequest(is_on=False):
                # Another of the firm's sessions may have turned the switch on in the meantime.
                request.is_withdrawn = True
                continue
            case m.NewOrderSingle() as order:
                fate = "withdrawn" if cancelled.takes_order(order, orders[0]) else "sent"
            case m.OrderCancelReplaceRequest() as replace:
                fate = cancelled.fate_of_replace(replace, orders)
                cancelled.note_replace(replace, orders)
            case _:
                cancelled.note(request, orders)
                continue
        if options.send_cancelled_orders:
            fate = "sent"
        if fate == "sent" and now - request.submitted > options.order_age_max_s:
            is_new = isinstance(request.message, m.NewOrderSingle)
            fate = "withdrawn" if is_new else "cancels order"
        if fate == "withdrawn":
            request.is_withdrawn = True
        elif fate == "cancels order" and not request.is_withdrawn:
            turned.add(request.seq)
    _redirect([request for request, _ in unsent], turned)


def redirect_after_rollback(rollback: RolledBack) -> None:
    """Keeps the queued requests on their orders, if they name a ClOrdID that is taken back.

    That of a lost replace is joined by the OrderID. That of a lost order must not count as a former
    ClOrdID.
    """
    order_ids: dict[int | None, int] = {}
    for answer in [*rollback.reports, *(request.answer for request in rollback.requests)]:
        if isinstance(answer, m.ExecutionReportReplaced):
            order_ids[answer.cl_ord_id] = answer.order_id
        elif isinstance(answer, m.ExecutionReportNew):
            order_ids[answer.cl_ord_id] = PRESENT_ID_ONLY
    for request in rollback.unanswered:
        it = request.message
        if isinstance(it, _Change) and not it.order_id and it.orig_cl_ord_id in order_ids:
            order_id = order_ids[it.orig_cl_ord_id]
            if order_id != PRESENT_ID_ONLY or isinstance(it, m.OrderCancelRequest):
                _rewrite(request, dataclasses.replace(it, order_id=order_id))
        if isinstance(it, _Entry):
            order_ids.pop(it.cl_ord_id, None)


def _rewrite(request: Request, message: _Change) -> None:
    request.message = message
    request.frame = m.SCHEMA.frame(message)


def prepare_for_repeat(rollback: RolledBack, surviving: Iterable[m.Report]) -> None:
    """Lets the lost requests for lost orders be submitted again behind those orders.

    They name them by the ClOrdID alone. If a surviving order has had that too, they keep the lost
    OrderID, which finds no order.
    """
    answers = [*rollback.reports, *(request.answer for request in rollback.requests)]
    lost = {it.order_id for it in answers if isinstance(it, m.ExecutionReportNew)}
    reports = itertools.chain(surviving, rollback.reports)
    of_survivors = (it for it in reports if (own := getattr(it, "order_id", 0)) and own not in lost)
    taken = {getattr(it, name, None) for it in of_survivors for name in _NAMES}
    for request in rollback.requests:
        if not isinstance(it := request.message, _Change) or not it.orig_cl_ord_id:
            continue
        if it.order_id in lost:
            by_name = it.orig_cl_ord_id not in taken
        else:
            by_name = not rollback.is_complete and it.order_id != PRESENT_ID_ONLY
        if by_name:
            request.message = dataclasses.replace(it, order_id=None)


def _redirect(requests: Sequence[Request], turned: set[int]) -> None:
    """Lets the requests that name a withdrawn one name its order as the venue knows it.

    The replaces whose numbers are in `turned` become cancels.
    """
    # The ClOrdIDs that withdrawn requests were to give out, with the ids to use in their place.
    renamed: dict[int | None, tuple[int | None, int | None]] = {}
    for request in requests:
        ids: tuple[int | None, int | None] = (None, None)
        asked = request.message
        if isinstance(asked, m.OrderCancelReplaceRequest) and request.seq in turned:
            fields = dataclasses.fields(m.OrderCancelRequest)
            _rewrite(
                request, m.OrderCancelRequest(**{f.name: getattr(asked, f.name) for f in fields})
            )
        match request.message:
            case (
                m.OrderCancelRequest() | m.OrderCancelReplaceRequest() | m.OrderReduceRequest()
            ) as it:
                ids = (it.orig_cl_ord_id, it.order_id)
                if not it.order_id and it.orig_cl_ord_id in renamed:
                    ids = name, order_id = renamed[it.orig_cl_ord_id]
                    # Only a cancel could find an order by a former ClOrdID.
                    if order_id == PRESENT_ID_ONLY and not isinstance(it, m.OrderCancelRequest):
                        order_id = None
                    _rewrite(
                        request, dataclasses.replace(it, orig_cl_ord_id=name, order_id=order_id)
                    )
            case m.NewOrderSingle() as order:
                ids = (order.cl_ord_id, PRESENT_ID_ONLY)
        if isinstance(asked, _Entry):
            renamed.pop(asked.cl_ord_id, None)
            if request.is_withdrawn or request.seq in turned:
                renamed[asked.cl_ord_id] = ids
