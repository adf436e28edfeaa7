"""Withdraws the queued orders that their owner no longer wants, when a connection is back.

An order that has waited through an outage would trade at its stale price, just before the cancel
that follows it in the queue. A cancel is always sent, and names its order as the venue knows it.
"""

import dataclasses
import itertools
from collections import defaultdict
from collections.abc import Mapping, Sequence

from gavel import messages as m
from gavel.config import Options
from gavel.events import Request

# A ClOrdID or None, with its order's instrument and side.
_Name = tuple[int | None, int, m.Side]
# The ClOrdID that a mass cancel names or None, its instrument or None, and the name of its side.
_Scope = tuple[int | None, int | None, str]
_Entry = m.NewOrderSingle | m.OrderCancelReplaceRequest


class _Cancelled:
    """What the requests after some place in the queue cancel."""

    def __init__(self, order_ids: Mapping[int, int], new_names: set[int]) -> None:
        # The OrderIDs of earlier ClOrdIDs, and the ClOrdIDs that the queue gives out anew.
        self._order_ids = order_ids
        self._new_names = new_names
        # What the cancels without an OrderID name, and what those with one name besides.
        self._by_name: set[_Name] = set()
        self._beside_id: set[_Name] = set()
        self._by_id: set[int] = set()
        # The ClOrdIDs that a firm's cancels name.
        self.by_name_in_firm: set[int | None] = set()
        # The accounts that mass cancels name; 0 stands for all.
        self._in_mass: defaultdict[_Scope, set[int]] = defaultdict(set)

    def _id_of(self, name: int | None) -> int | None:
        return None if name in self._new_names else self._order_ids.get(name or 0)

    def note(self, request: Request) -> None:
        match request.message:
            case m.OrderCancelRequest() as it if it.order_id:
                self._by_id.add(it.order_id)
                self._beside_id.add((it.orig_cl_ord_id or None, it.security_id, it.side))
            case m.OrderCancelRequest() as it:
                self._by_name.add((it.orig_cl_ord_id, it.security_id, it.side))
                if known := self._id_of(it.orig_cl_ord_id):
                    self._by_id.add(known)
            case m.FirmCancelRequest() as it if it.order_id:
                self._by_id.add(it.order_id)
            case m.FirmCancelRequest() as it:
                self.by_name_in_firm.add(it.orig_cl_ord_id)
                self._note_mass(it.orig_cl_ord_id or None, it)
            case m.OrderMassActionRequest() as it:
                self._note_mass(None, it)

    def _note_mass(
        self, name: int | None, asked: m.OrderMassActionRequest | m.FirmCancelRequest
    ) -> None:
        is_of_one = asked.mass_action_scope is m.MassActionScope.SECURITY
        scope = (name, asked.security_id if is_of_one else None, asked.side.name)
        self._in_mass[scope].add(asked.account)

    def _is_in_mass(self, name: int | None, entry: _Entry, account: int) -> bool:
        """An order that names no account may be in any: the client does not know the default."""
        scopes = itertools.product([name], (None, entry.security_id), ("BOTH", entry.side.name))
        named = (self._in_mass[scope] for scope in scopes if scope in self._in_mass)
        return any(not account or 0 in accounts or account in accounts for accounts in named)

    def takes_order(self, order: m.NewOrderSingle) -> bool:
        """True if the order is cancelled. Earlier orders with its ClOrdID are not."""
        name = (order.cl_ord_id, order.security_id, order.side)
        is_named = name in self._by_name
        self._by_name.discard(name)
        return (
            is_named
            or self._is_in_mass(order.cl_ord_id, order, order.account)
            or (self._is_in_mass(None, order, order.account) and not _is_immediate(order))
        )

    def takes_replace(self, replace: m.OrderCancelReplaceRequest) -> bool:
        """True if the order that this replace changes is cancelled, or may be."""
        terms = (replace.security_id, replace.side)
        orig = (replace.orig_cl_ord_id, *terms)
        is_named = (replace.cl_ord_id, *terms) in self._by_name
        if is_named and not replace.order_id:
            self._by_name.add(orig)
        is_named_as_before = orig in self._by_name or orig in self._beside_id
        order_id = replace.order_id or self._id_of(replace.orig_cl_ord_id)
        return (
            is_named
            or order_id in self._by_id
            or (bool(replace.orig_cl_ord_id) and is_named_as_before)
            or (not order_id and (None, *terms) in self._beside_id)
            or self._is_in_mass(None, replace, 0)
        )


def _is_immediate(order: m.NewOrderSingle) -> bool:
    """True if the order ends before any later request is handled, so no mass cancel means it."""
    is_at_once = order.time_in_force in (m.TimeInForce.IOC, m.TimeInForce.FOK)
    return order.stop_px is None and (order.price is None or is_at_once)


def withdraw(
    requests: Sequence[Request], order_ids: Mapping[int, int], options: Options, now: float
) -> None:
    """Marks requests as withdrawn. The venue must have none of them."""
    first_replaces: dict[int | None, int] = {}
    for request in requests:
        if isinstance(request.message, m.OrderCancelReplaceRequest):
            first_replaces.setdefault(request.message.orig_cl_ord_id, request.seq)
    entries = (it.message for it in requests if isinstance(it.message, _Entry))
    cancelled = _Cancelled(order_ids, {it.cl_ord_id for it in entries})
    for request in reversed(requests):
        match request.message:
            case m.NewOrderSingle() as order:
                # Without this order, its cancel would find the one that had its ClOrdID.
                reuses_id = first_replaces.get(order.cl_ord_id, request.seq) < request.seq
                is_cancelled = cancelled.takes_order(order) and not reuses_id
            case m.OrderCancelReplaceRequest(cl_ord_id=name) if name in cancelled.by_name_in_firm:
                # A firm's cancel cannot be redirected: other sessions may use the earlier ClOrdID.
                continue
            case m.OrderCancelReplaceRequest() as replace:
                is_cancelled = cancelled.takes_replace(replace)
            case _:
                cancelled.note(request)
                continue
        is_old = now - request.submitted > options.order_age_max_s
        if is_old or (is_cancelled and not options.send_cancelled_orders):
            request.is_withdrawn = True
    _redirect(requests)


def _redirect(requests: Sequence[Request]) -> None:
    """Lets the requests that name a withdrawn replace name the order that it was to change."""
    renamed: dict[int | None, m.OrderCancelReplaceRequest] = {}
    for request in requests:
        match request.message:
            case (
                m.OrderCancelRequest() | m.OrderCancelReplaceRequest() | m.OrderReduceRequest()
            ) as it if not it.order_id and it.orig_cl_ord_id in renamed:
                known = renamed[it.orig_cl_ord_id]
                request.message = dataclasses.replace(
                    it, orig_cl_ord_id=known.orig_cl_ord_id, order_id=known.order_id
                )
                request.frame = m.SCHEMA.frame(request.message)
        match request.message:
            case m.OrderCancelReplaceRequest() as replace if request.is_withdrawn:
                renamed[replace.cl_ord_id] = replace
            case m.OrderCancelReplaceRequest(cl_ord_id=name) | m.NewOrderSingle(cl_ord_id=name):
                renamed.pop(name, None)
