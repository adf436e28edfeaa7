"""The words of a `RejectedError`: the venue's reason, the field at fault, and the cure."""

import dataclasses

from gavel.codec import Application, Code, as_decimal
from gavel.core.catalog import Catalog, tick_at
from gavel.messages import (
    FirmCancelRequest,
    NewOrderSingle,
    NotApplied,
    OrderCancelReject,
    Report,
    TransferRequest,
)

# Symbol and QtyScale, for which a SecurityMark stands.
_MARKED_TAGS = (55, 20_042)
_CURES = {
    "UNKNOWN_SYMBOL": "Take the instrument from client.instrument(name)",
    "EXCHANGE_CLOSED": "Wait for a phase of the instrument that takes this order",
    "TOO_LATE_TO_ENTER": "Give an expire_time in the future",
    "DUPLICATE_ORDER": "Give a cl_ord_id that no live order has: make a new message",
    "DUPLICATE_CL_ORD_ID": "Give a cl_ord_id that no live order has: make a new message",
    "UNKNOWN_ORDER": "Name the order by one of its reports, in the session that entered it",
    "TOO_LATE_TO_CANCEL": "The order has ended: gavel.status(order) says how",
    "PRICE_EXCEEDS_BAND": "Give a price within the instrument's band",
    "THROTTLE_LIMIT_EXCEEDED": "Send fewer requests a second",
    "CONDITIONALLY_REQUIRED_FIELD_MISSING": "Give that field",
    "VALUE_INCORRECT": "Give a value that goes with the other fields, or leave it out",
    "NOT_AUTHORIZED": "Use a key that may do this, an account of its firm, and no cancel_only",
    "ORDER_EXCEEDS_LIMIT": "Insufficient funds: name an account that can pay for the order and "
    "its fee, and that owes nothing",
}
_TRANSFER_CURES = {
    "NOT_AUTHORIZED": "Use a custodian's key",
    "VALUE_INCORRECT": "Make it with gavel.ledger, from texts without control characters",
    "UNKNOWN_ASSET": "Name one of the venue's assets, under a new id",
    "BAD_AMOUNT": "Give an amount above 0 within the asset's decimals, under a new id",
    "BAD_ACCOUNT": "Give an account above 0, and two for a move, under a new id",
    "INSUFFICIENT_FUNDS": "Give at most what is available, under a new id",
    "OWES": "The account owes or is frozen: once that has ended, use a new id",
    "UNKNOWN_RESERVATION": "Name an open reservation of this account and asset, under a new id",
    "NOT_AS_RESERVED": "Give the reserved amount, under a new id",
    "NO_ID": "Give an id",
    "ID_REUSED": "Another transfer has this id: give a new one",
    "TOO_OLD": "The venue has forgotten this number's outcome: look in its postings",
    "UNRECONCILED": "Send it again once an operator has reconciled the ledger",
    "BALANCES_FULL": "Ask the venue to raise book.balances_max",
    **dict.fromkeys(
        ("IDS_FULL", "SENDERS_FULL", "RESERVATIONS_FULL"),
        "Ask the venue to raise book.transfer_ids_max",
    ),
}


def explain(message: Application, answer: Report, reason: Code, catalog: Catalog) -> str:
    if isinstance(answer, NotApplied):
        return (
            f"the client withdrew {type(message).__name__}, which had not reached the venue: it "
            "was cancelled during an outage, or was older than order_age_max_s"
        )
    text = f"the venue rejected {type(message).__name__}: {reason!r}"
    if tag := getattr(answer, "ref_tag_id", 0):
        text += f", tag {tag}"
        for field, own in zip(dataclasses.fields(message), message.TAGS, strict=False):
            if own == tag:
                text += f" ({field.name}={getattr(message, field.name)!r})"
    cure = (_TRANSFER_CURES if isinstance(message, TransferRequest) else _CURES).get(reason.name)
    it = catalog.find(getattr(message, "security_id", 0))
    if tag in _MARKED_TAGS:
        cure = outdated(message, catalog)
    elif reason.name == "TOO_LATE_TO_CANCEL" and not getattr(answer, "order_id", 0):
        cure = "The venue has forgotten that ClOrdID. The order may be live: see open_orders()"
    elif reason.name == "UNKNOWN_ORDER" and isinstance(message, FirmCancelRequest):
        cure = "The order is not live: gavel.status(order) says how it has ended"
        if not message.order_id:
            cure = "No live order has that ClOrdID now: find the order with open_orders()"
    elif reason.name == "INVALID_PRICE_INCREMENT":
        cure = "Give a price that is a multiple of the tick"
        if it:
            lowest, highest = it.start_tick_price_range, it.end_tick_price_range
            prices = [getattr(message, name, None) for name in ("price", "stop_px")]
            ticks = [f"{tick_at(it, as_decimal(own)):f}" for own in prices if own is not None]
            cure += (
                f" {', for stop_px '.join(dict.fromkeys(ticks))}, from {lowest:f} to {highest:f}"
            )
    elif reason.name == "INCORRECT_QUANTITY" and _is_by_amount(message):
        cure = "Give an amount that pays for a lot, in a funded instrument"
    elif reason.name == "INCORRECT_QUANTITY":
        cure = "Give a qty above 0 that is a multiple of the lot"
        if it:
            cure += f" {it.round_lot}, at most {it.max_trade_vol}"
            cure += f", at least {it.min_trade_vol}" if it.min_trade_vol else ""
            cure += f", worth at least {it.min_trade_value:f}" if it.min_trade_value else ""
    elif reason.name.startswith("RISK_"):
        cure = "Stay within that risk limit, or ask the venue to raise it"
        is_replace = isinstance(answer, OrderCancelReject)
        if reason.name == "RISK_NOTIONAL" and is_replace and (not it or it.base_asset):
            cure += ". In a funded instrument, this also means insufficient funds"
    return f"{text}. {cure}" if cure else text


def _is_by_amount(message: Application) -> bool:
    return isinstance(message, NewOrderSingle) and bool(
        message.cash_order_qty and not message.order_qty
    )


def outdated(message: Application, catalog: Catalog) -> str:
    """The cure for a request that was made from an `Instrument` that is out of date."""
    security_id = getattr(message, "security_id", 0)
    it = catalog.find(security_id)
    present = f" (id {security_id} is {it.symbol!r}, scale {it.qty_scale})" if it else ""
    return (
        f"The instrument's name or scale has changed{present}: make the request from a new "
        f"client.instrument(name), or from client.instrument({security_id}) if it was only renamed"
    )
