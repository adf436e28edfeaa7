"""Withdraws the queued orders that their owner no longer wants, when a connection is back.

An order that has waited through an outage would trade at its stale price, just before the cancel
that follows it in the queue. A cancel is always sent, and names its order as the venue knows it.
"""

import dataclasses
import itertools
from collections import defaultdict
from collections.abc import Sequence

from gavel import messages as m
from gavel.config import Options
from gavel.events import Request

# An instrument or None for all, the name of a side or "BOTH", and an account or 0 for all.
_Scope = tuple[int | None, str, int]
_Entry = m.NewOrderSingle | m.OrderCancelReplaceRequest


def _scope(asked: m.OrderMassActionRequest | m.FirmCancelRequest) -> _Scope:
    is_of_one = asked.mass_action_scope is m.MassActionScope.SECURITY
    return asked.security_id if is_of_one else None, asked.side.name, asked.account


class _Cancelled:
    """What the requests after some place in the queue cancel."""

    def __init__(self) -> None:
        self._by_name: defaultdict[int, list[Request]] = defaultdict(list)
        self._by_id: set[int] = set()
        # The scopes of mass cancels, each with the ClOrdID that it names, or None.
        self._in_mass: set[tuple[int | None, _Scope]] = set()

    def note(self, request: Request) -> None:
        match request.message:
            case m.OrderCancelRequest() | m.FirmCancelRequest() as it if it.order_id:
                self._by_id.add(it.order_id)
            case m.OrderCancelRequest(orig_cl_ord_id=name):
                self._by_name[name or 0].append(request)
            case m.FirmCancelRequest() as it:
                self._in_mass.add((it.orig_cl_ord_id or None, _scope(it)))
            case m.OrderMassActionRequest() as it:
                self._in_mass.add((None, _scope(it)))

    def covers(self, entry: _Entry) -> bool:
        names: list[int | None] = [entry.cl_ord_id]
        account = 0
        if isinstance(entry, m.NewOrderSingle):
            account = entry.account
        elif entry.order_id in self._by_id:
            return True
        elif not entry.order_id:
            names.append(entry.orig_cl_ord_id)
        cancels = (it.message for name in names for it in self._by_name.get(name or 0, ()))
        terms = (entry.security_id, entry.side)
        scopes = itertools.product(
            (None, entry.security_id), ("BOTH", entry.side.name), (0, account)
        )
        return any(
            isinstance(it, m.OrderCancelRequest) and (it.security_id, it.side) == terms
            for it in cancels
        ) or not self._in_mass.isdisjoint(itertools.product((None, *names), scopes))

    def redirect(self, replace: m.OrderCancelReplaceRequest) -> None:
        """Lets the cancels that name a withdrawn replace name the order that it was to change."""
        for request in self._by_name.pop(replace.cl_ord_id, ()):
            assert isinstance(request.message, m.OrderCancelRequest), "only cancels have a name"
            request.message = dataclasses.replace(
                request.message, orig_cl_ord_id=replace.orig_cl_ord_id, order_id=replace.order_id
            )
            request.frame = m.SCHEMA.frame(request.message)
            self.note(request)


def withdraw(requests: Sequence[Request], options: Options, now: float) -> None:
    """Marks requests as withdrawn. The venue must have none of them."""
    cancelled = _Cancelled()
    for request in reversed(requests):
        entry = request.message
        if not isinstance(entry, _Entry):
            cancelled.note(request)
            continue
        is_old = now - request.submitted > options.order_age_max_s
        if is_old or (not options.send_cancelled_orders and cancelled.covers(entry)):
            request.is_withdrawn = True
        if request.is_withdrawn and isinstance(entry, m.OrderCancelReplaceRequest):
            cancelled.redirect(entry)
