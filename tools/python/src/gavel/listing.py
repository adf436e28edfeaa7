"""Gathers the pages of a list of the firm's open orders, or of balances."""

import dataclasses
from typing import Generic, SupportsIndex, TypeVar

from gavel import messages as m
from gavel.codec import as_integer
from gavel.errors import RejectedError
from gavel.events import Request
from gavel.orders import firm_orders, next_id

Entry = TypeVar("Entry")

# Seconds before a page that the throttle has refused is asked for again.
THROTTLE_PAUSE_S = 0.05


class Listing(Generic[Entry]):
    def __init__(self, first: m.OpenOrdersRequest | m.BalanceRequest, kind: type[Entry]) -> None:
        # The request for the next page; None once the list is complete.
        self.wanted: m.OpenOrdersRequest | m.BalanceRequest | None = first
        self.entries: list[Entry] = []
        self._kind = kind

    def add(self, request: Request, end: m.Report) -> None:
        """Takes a page. One of which the venue has lost a part stays wanted."""
        assert isinstance(end, m.OpenOrdersEnd | m.BalancesEnd), "an answer fits its request"
        if self.wanted and len(request.listed) == end.tot_num_reports:
            self.entries += [it for it in request.listed if isinstance(it, self._kind)]
            self.wanted = (
                dataclasses.replace(self.wanted, cursor=end.cursor) if end.cursor else None
            )
        request.listed = ()


def of_orders(selection: m.OpenOrdersRequest | None) -> Listing[m.OpenOrder]:
    if not isinstance(selection, m.OpenOrdersRequest | None):
        raise TypeError("selection: give gavel.firm_orders(...), or None for all")
    return Listing(selection or firm_orders(), m.OpenOrder)


def of_balances(account: SupportsIndex, subscribe: bool | None) -> Listing[m.BalanceReport]:
    kind = "SNAPSHOT" if subscribe is None else "SUBSCRIBE" if subscribe else "UNSUBSCRIBE"
    first = m.BalanceRequest(
        request_id=next_id(),
        account=as_integer(account),
        subscription_request_type=m.SubscriptionRequestType[kind],
    )
    return Listing(first, m.BalanceReport)


def is_throttled(error: RejectedError) -> bool:
    return error.reason is m.BusinessRejectReason.THROTTLE_LIMIT_EXCEEDED
