"""Makes the messages that a trader sends, with defaults in the fields that they do not use.

Which fields go together is for the venue to check. It names the reason in its reject.
"""

import itertools
import math
import os
import secrets
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from fractions import Fraction
from typing import Any, Protocol, SupportsIndex, TypeVar, overload

from gavel import messages as m
from gavel.codec import PRICE_DECIMALS, as_decimal, as_integer, to_decimal, to_mantissa
from gavel.codec import Number as Number
from gavel.core.catalog import UNCHANGED, BookRequest, security_mark, tick_at
from gavel.process import is_worker

T = TypeVar("T")

# The bits of ExecInst.
POST_ONLY, POST_ONLY_SLIDE, ALL_OR_NONE, REQUEUE, AT_OPEN, AT_CLOSE = 1, 2, 4, 8, 16, 32
PROTECTED = 64

_EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)
# The counter of ids by process id, so that the child of a fork begins its own.
_ids: dict[int, Iterator[int]] = {}


def next_id() -> int:
    """An id for an order or a request that this process has not given before."""
    if (pid := os.getpid()) not in _ids:
        # Counting from the time in microseconds keeps the ids above those of an earlier process.
        # Workers start together, so each counts from a random number that a float still holds.
        first = 2**52 + secrets.randbits(51) if is_worker() else time.time_ns() // 1_000
        _ids.setdefault(pid, itertools.count(first))
    return next(_ids[pid])


class NamedOrder(Protocol):
    """What names an order: the message that entered or last replaced it, or its newest report."""

    @property
    def cl_ord_id(self) -> int | None: ...
    @property
    def security_id(self) -> int: ...
    @property
    def side(self) -> m.Side: ...


class Order(NamedOrder, Protocol):
    """A `NamedOrder` that always has a ClOrdID, which a status report may lack."""

    @property
    def cl_ord_id(self) -> int: ...


class PricedOrder(NamedOrder, Protocol):
    """A `NamedOrder` that tells its price and its quantity."""

    @property
    def price(self) -> Decimal | None: ...
    @property
    def order_qty(self) -> int: ...


@dataclass(frozen=True)
class Instrument:
    """Something to trade. `Client.instrument` gives one by name; an id is enough to send orders.

    Quantities are whole numbers of the instrument's smallest unit, as they are on the wire.
    """

    id: int
    definition: m.SecurityDefinition | None = None

    @property
    def name(self) -> str:
        return (self.definition and self.definition.symbol) or str(self.id)

    def qty(self, units: Number) -> int:
        """Converts an amount such as "0.25" to the whole number that messages carry."""
        return _named("qty", lambda it: to_mantissa(it, self._scale()), units)

    def units(self, qty: SupportsIndex) -> Decimal:
        """Converts a message's whole-number quantity to an amount such as 0.25."""
        return to_decimal(_named("qty", as_integer, qty), self._scale())

    def tick(self, price: Number) -> Decimal:
        """The tick of which this price must be a multiple."""
        return tick_at(self._known("tick"), _named("price", as_decimal, price))

    def price_above(self, price: Number) -> Decimal | None:
        """The lowest legal price above `price`; None if there is none."""
        return self._next_price(price, 1)

    def price_below(self, price: Number) -> Decimal | None:
        """The highest legal price below `price`; None if there is none."""
        return self._next_price(price, -1)

    def _next_price(self, price: Number, sign: int) -> Decimal | None:
        # Ticks are the same on both sides of 0, so the way down is the mirror of the way up.
        it = self._known("tick")
        bounds = it.start_tick_price_range, it.end_tick_price_range
        first, last = sorted(sign * to_mantissa(bound) for bound in bounds)
        exact = sign * Fraction(_named("price", as_decimal, price)) * 10**PRICE_DECIMALS
        found = max(math.floor(exact) + 1, first)
        found += -found % to_mantissa(tick_at(it, to_decimal(found)))
        if found == 0 and it.base_asset:  # A funded instrument has no price 0.
            return self._next_price(0, sign)
        return to_decimal(sign * found) if found <= last else None

    def _known(self, term: str) -> m.SecurityDefinition:
        if self.definition is None:
            raise ValueError(
                f"the {term} of instrument {self.id} is unknown: use Client.instrument"
            )
        return self.definition

    def _scale(self) -> int:
        return self._known("unit").qty_scale

    def _mark(self) -> int | None:
        return security_mark(self.definition) if self.definition else None

    def order(
        self,
        side: m.Side,
        qty: SupportsIndex,
        price: Number | None = None,
        *,
        stop_px: Number | None = None,
        time_in_force: m.TimeInForce | None = None,
        expire_time: datetime | SupportsIndex | None = None,
        display_qty: SupportsIndex | None = None,
        min_qty: SupportsIndex | None = None,
        cash_order_qty: Number | None = None,
        post_only: bool = False,
        post_only_slide: bool = False,
        all_or_none: bool = False,
        at_open: bool = False,
        at_close: bool = False,
        protected: bool = False,
        account: SupportsIndex = 0,
        self_trade: m.SMPInstruction = m.SMPInstruction.DEFAULT,
        smp_id: SupportsIndex | None = None,
        cl_ord_id: SupportsIndex | None = None,
    ) -> m.NewOrderSingle:
        """A limit order, or a market order if `price` is None. `stop_px` makes it a stop order."""
        if stop_px is None:
            ord_type = m.OrdType.MARKET if price is None else m.OrdType.LIMIT
        else:
            ord_type = m.OrdType.STOP if price is None else m.OrdType.STOP_LIMIT
        usual = m.TimeInForce.DAY if expire_time is None else m.TimeInForce.GTD
        bits = {POST_ONLY: post_only, POST_ONLY_SLIDE: post_only_slide, ALL_OR_NONE: all_or_none}
        bits |= {AT_OPEN: at_open, AT_CLOSE: at_close, PROTECTED: protected}
        return m.NewOrderSingle(
            cl_ord_id=_id(cl_ord_id),
            security_id=self.id,
            side=side,
            ord_type=ord_type,
            time_in_force=time_in_force or usual,
            exec_inst=sum(bit for bit, is_set in bits.items() if is_set),
            price=_optional("price", as_decimal, price),
            order_qty=_named("qty", as_integer, qty),
            stop_px=_optional("stop_px", as_decimal, stop_px),
            min_qty=_optional("min_qty", as_integer, min_qty),
            display_qty=_optional("display_qty", as_integer, display_qty),
            expire_time=_nanos(expire_time),
            smp_id=_optional("smp_id", as_integer, smp_id),
            account=_named("account", as_integer, account),
            smp_instruction=self_trade,
            cash_order_qty=_optional("cash_order_qty", as_decimal, cash_order_qty),
            security_mark=self._mark(),
        )

    def order_by_amount(
        self,
        side: m.Side,
        amount: Number,
        *,
        account: SupportsIndex = 0,
        time_in_force: m.TimeInForce | None = None,
        cl_ord_id: SupportsIndex | None = None,
    ) -> m.NewOrderSingle:
        """A market order that spends or receives at most `amount`, fees included.

        A rebate comes on top. The instrument must be funded. The answer's `order_qty` is the
        quantity.
        """
        return self.order(
            side,
            0,
            cash_order_qty=amount,
            account=account,
            time_in_force=time_in_force,
            cl_ord_id=cl_ord_id,
        )

    def quote(
        self,
        bid: tuple[SupportsIndex, Number | None] | None = None,
        ask: tuple[SupportsIndex, Number | None] | None = None,
    ) -> m.QuoteEntry:
        """An entry for `gavel.quotes.mass_quote`. A side is the size that shall rest, and a price.

        The size 0 cancels a side's quote. A side that is None stays as it is.
        """
        (bid_size, bid_px), (ask_size, ask_px) = bid or (None, None), ask or (None, None)
        return m.QuoteEntry(
            bid_px=_optional("bid", as_decimal, bid_px),
            bid_size=_optional("bid", as_integer, bid_size),
            offer_px=_optional("ask", as_decimal, ask_px),
            offer_size=_optional("ask", as_integer, ask_size),
            security_id=self.id,
            security_mark=self._mark(),
        )

    def book(self, depth: SupportsIndex = 10) -> m.MarketDataRequest:
        """A request for the best `depth` levels of each side, 64 at most."""
        return BookRequest(
            md_req_id=next_id(),
            security_id=self.id,
            market_depth=_named("depth", as_integer, depth),
            security_mark=self._mark(),
        )


@overload
def cancel(  # type: ignore[overload-overlap]
    order: m.OpenOrder, *, cl_ord_id: SupportsIndex | None = None
) -> m.FirmCancelRequest: ...
@overload
def cancel(
    order: NamedOrder, *, cl_ord_id: SupportsIndex | None = None
) -> m.OrderCancelRequest: ...
def cancel(
    order: NamedOrder, *, cl_ord_id: SupportsIndex | None = None
) -> m.OrderCancelRequest | m.FirmCancelRequest:
    """Cancels an order. One from `Client.open_orders` may be of any of the firm's sessions.

    While a replace is under way, name the order by a report: that works whatever becomes of it.
    """
    if isinstance(order, m.OpenOrder):
        return m.FirmCancelRequest(
            request_id=_id(cl_ord_id), order_id=order.order_id, **_selection(None, None, 0)
        )
    return m.OrderCancelRequest(
        cl_ord_id=_id(cl_ord_id),
        orig_cl_ord_id=_name(order),
        order_id=getattr(order, "order_id", None) or None,
        security_id=order.security_id,
        side=order.side,
    )


def reduce(
    order: NamedOrder, by: SupportsIndex, *, cl_ord_id: SupportsIndex | None = None
) -> m.OrderReduceRequest:
    """Takes `by` from an order's open quantity. The order keeps its ClOrdID and its place."""
    return m.OrderReduceRequest(
        cl_ord_id=_id(cl_ord_id),
        orig_cl_ord_id=_name(order),
        order_id=_listed_id(order),
        reduce_qty=_named("by", as_integer, by),
        security_id=order.security_id,
        side=order.side,
    )


def replace(
    order: PricedOrder,
    *,
    qty: SupportsIndex | None = None,
    price: Number | None = None,
    stop_px: Number | None = None,
    time_in_force: m.TimeInForce | None = None,
    requeue: bool = False,
    cl_ord_id: SupportsIndex | None = None,
) -> m.OrderCancelReplaceRequest:
    """Changes an order; what is not named is as in `order`. `qty` includes what has filled.

    Once the venue has accepted the returned request, name the order by it or by its answer.
    """
    return m.OrderCancelReplaceRequest(
        cl_ord_id=_id(cl_ord_id),
        orig_cl_ord_id=_name(order),
        order_id=_listed_id(order),
        price=order.price if price is None else _named("price", as_decimal, price),
        order_qty=order.order_qty if qty is None else _named("qty", as_integer, qty),
        security_id=order.security_id,
        side=order.side,
        time_in_force=time_in_force or getattr(order, "time_in_force", UNCHANGED),
        exec_inst=REQUEUE if requeue else 0,
        stop_px=_optional("stop_px", as_decimal, stop_px),
    )


def status(order: NamedOrder) -> m.OrderStatusRequest:
    """Asks how an order stands, or how it ended."""
    return m.OrderStatusRequest(
        cl_ord_id=_name(order),
        order_id=_listed_id(order),
        security_id=order.security_id,
        side=order.side,
    )


def cancel_all(
    instrument: Instrument | None = None,
    *,
    side: m.Side | None = None,
    account: SupportsIndex = 0,
    cl_ord_id: SupportsIndex | None = None,
) -> m.OrderMassActionRequest:
    """Cancels the session's live orders: all, or those of an instrument, a side or an account."""
    return m.OrderMassActionRequest(
        cl_ord_id=_id(cl_ord_id),
        mass_action_type=m.MassActionType.CANCEL_ORDERS,
        **_selection(instrument, side, account),
    )


def cancel_firm_orders(
    instrument: Instrument | None = None, *, side: m.Side | None = None, account: SupportsIndex = 0
) -> m.FirmCancelRequest:
    """As `cancel_all`, for all of the firm's sessions."""
    return m.FirmCancelRequest(request_id=next_id(), **_selection(instrument, side, account))


def firm_orders(
    instrument: Instrument | None = None,
    *,
    side: m.Side | None = None,
    account: SupportsIndex = 0,
    order_id: SupportsIndex | None = None,
    cl_ord_id: SupportsIndex | None = None,
) -> m.OpenOrdersRequest:
    """Selects among the live orders of all of the firm's sessions, for `Client.open_orders`."""
    return m.OpenOrdersRequest(
        request_id=next_id(),
        order_id=_optional("order_id", as_integer, order_id),
        orig_cl_ord_id=_optional("cl_ord_id", as_integer, cl_ord_id),
        **_selection(instrument, side, account),
    )


def _selection(instrument: object, side: object, account: object) -> dict[str, Any]:
    """The fields by which a request for many orders selects them."""
    if not isinstance(instrument, Instrument | None):
        raise TypeError(f"instrument: give client.instrument({instrument!r}), or None for all")
    if not isinstance(side, m.Side | m.SideOrBoth | None):
        raise TypeError(f"side: {side!r} is not a Side: give Side.BUY, Side.SELL or None")
    # There is no mark: a kept `Instrument` must cancel its orders even if its name has passed on.
    return {
        "mass_action_scope": m.MassActionScope["SECURITY" if instrument else "ALL_ORDERS"],
        "security_id": instrument.id if instrument else 0,
        "account": _named("account", as_integer, account),
        "side": m.SideOrBoth[side.name if side else "BOTH"],
    }


def list_instruments(*, subscribe: bool = False) -> m.SecurityListRequest:
    """Asks for every instrument's SecurityDefinition; with `subscribe`, for their changes too."""
    return m.SecurityListRequest(
        security_req_id=next_id(),
        security_id=0,
        security_list_request_type=m.SecurityListRequestType.ALL_SECURITIES,
        subscription_request_type=m.SubscriptionRequestType[
            "SUBSCRIBE" if subscribe else "SNAPSHOT"
        ],
    )


def list_statuses(
    instrument: Instrument | None = None, *, subscribe: bool = False
) -> m.SecurityMassStatusRequest:
    """As `list_instruments`, and an InstrumentStatus comes before each SecurityDefinition."""
    return m.SecurityMassStatusRequest(
        security_req_id=next_id(),
        security_id=instrument.id if instrument else 0,
        security_list_request_type=m.SecurityListRequestType[
            "SYMBOL" if instrument else "ALL_SECURITIES"
        ],
        subscription_request_type=list_instruments(subscribe=subscribe).subscription_request_type,
    )


def limits(instrument: Instrument, account: SupportsIndex = 0) -> m.LimitsRequest:
    """Asks for the fee rates and risk limits of an account; 0 is the firm's default account."""
    return m.LimitsRequest(
        request_id=next_id(),
        security_id=instrument.id,
        account=_named("account", as_integer, account),
    )


def _name(order: NamedOrder) -> int | None:
    """The order's ClOrdID. In a cancel's report, `cl_ord_id` may be the cancel request's id."""
    if not all(hasattr(order, field) for field in ("cl_ord_id", "security_id", "side")):
        raise TypeError(f"order: {order!r} is no order. Give the order's message, or its report")
    return order.orig_cl_ord_id if isinstance(order, m.ExecutionReportCanceled) else order.cl_ord_id


def _listed_id(order: NamedOrder) -> int | None:
    """A listed order's OrderID. In this session, its ClOrdID may name another order."""
    return order.order_id if isinstance(order, m.OpenOrder) else None


def _id(given: SupportsIndex | None) -> int:
    return next_id() if given is None else _named("cl_ord_id", as_integer, given)


def _named(name: str, convert: Callable[[Any], T], value: object) -> T:
    """Converts an argument, and names it in the error."""
    try:
        return convert(value)
    except (TypeError, ValueError) as error:
        raise type(error)(f"{name}: {error}") from None


def _optional(name: str, convert: Callable[[Any], T], value: object) -> T | None:
    return None if value is None else _named(name, convert, value)


def _nanos(moment: datetime | SupportsIndex | None) -> int | None:
    if not isinstance(moment, datetime):
        if moment is not None and not isinstance(moment, SupportsIndex):
            raise TypeError(f"expire_time: give a datetime or whole nanoseconds, not {moment!r}")
        return _optional("expire_time", as_integer, moment)
    if moment.utcoffset() is None:
        raise ValueError(f"expire_time {moment} has no time zone: give it one")
    return (moment - _EPOCH) // timedelta(microseconds=1) * 1_000
