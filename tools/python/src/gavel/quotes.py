"""Makes the messages of a market maker: mass quotes, their protection, and its kill switch.

    ack = client.request(quotes.mass_quote([gvl1.quote(bid=(10, "99"), ask=(10, "101"))]))
    print(ack.rejected_entries)

Quotes end with the connection, and a mass quote is never sent on a later one.
"""

import dataclasses
from collections.abc import Iterable
from decimal import Decimal
from typing import SupportsIndex

from gavel import messages as m
from gavel.codec import Number, as_decimal, as_integer
from gavel.orders import Instrument, cancel_all, next_id

ENTRIES_MAX = 100
# The bits of QuoteOptions.
POST_ONLY, UNTIL_AUCTION, REPORTS = 1, 2, 4


def mass_quote(
    entries: Iterable[m.QuoteEntry],
    *,
    account: SupportsIndex = 0,
    post_only: bool = False,
    until_auction: bool = False,
    reports: bool = False,
) -> m.MassQuote:
    """Replaces the session's quotes in some instruments. `Instrument.quote` makes an entry.

    The answer names the refused sides. With `reports`, each other side gets a report before it.
    """
    given = tuple(entries)
    if len(given) > ENTRIES_MAX:
        raise ValueError(f"entries: {len(given)} are more than {ENTRIES_MAX}: send two messages")
    bits = {POST_ONLY: post_only, UNTIL_AUCTION: until_auction, REPORTS: reports}
    return m.MassQuote(
        quote_id=next_id(),
        account=as_integer(account),
        quote_options=sum(bit for bit, is_set in bits.items() if is_set),
        quote_entries=given,
    )


def cancel(
    instrument: Instrument | None = None, *, side: m.Side | None = None, account: SupportsIndex = 0
) -> m.QuoteCancel:
    """Cancels the session's quotes: all, or those of an instrument, a side or an account."""
    which = cancel_all(instrument, side=side, account=account)
    return m.QuoteCancel(
        cl_ord_id=which.cl_ord_id,
        mass_action_scope=which.mass_action_scope,
        security_id=which.security_id,
        account=which.account,
        side=which.side,
    )


def protection(account: SupportsIndex = 0) -> m.ProtectionRequest:
    """Asks for the state of an account's protection; 0 is the firm's default account."""
    return m.ProtectionRequest(
        request_id=next_id(),
        account=as_integer(account),
        protection_action=m.ProtectionAction.STATUS,
        trip_number=0,
        volume_max=Decimal(0),
        net_max=Decimal(0),
        fills_max=0,
        window=0,
    )


def protect(
    account: SupportsIndex = 0,
    *,
    window_ms: SupportsIndex,
    volume_max: Number = 0,
    net_max: Number = 0,
    fills_max: SupportsIndex = 0,
) -> m.ProtectionRequest:
    """Replaces the firm's limits of an account. Quantities are whole units, and 0 is no limit."""
    return dataclasses.replace(
        protection(account),
        protection_action=m.ProtectionAction.SET,
        volume_max=as_decimal(volume_max),
        net_max=as_decimal(net_max),
        fills_max=as_integer(fills_max),
        window=as_integer(window_ms),
    )


def reset(trip: m.ProtectionReport | m.MassQuoteAck) -> m.ProtectionRequest:
    """Ends the trip that a report names, and no later one."""
    return dataclasses.replace(
        protection(trip.account),
        protection_action=m.ProtectionAction.RESET,
        trip_number=trip.trip_number,
    )


def kill_switch(*, on: bool) -> m.KillSwitchRequest:
    """Turns the firm's own kill switch on, which cancels all of its orders, or off."""
    return m.KillSwitchRequest(request_id=next_id(), is_on=on)
