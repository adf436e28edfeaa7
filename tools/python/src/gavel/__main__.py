"""`python -m gavel HOST:PORT[,...]`: sends a buy and a sell that trade with each other.

Exit status: 0 they traded, 1 they did not, 2 it could not be tried.
"""

import argparse
import math
import sys
from decimal import Decimal

import gavel
from gavel import messages as m

LOTS = 10
USUAL_PRICE = Decimal(100)
TIMEOUT_S = 10


class NoTradeError(Exception):
    """The venue was reached, but the two orders did not fill each other."""


def choose(client: gavel.Client, name: str | None) -> gavel.Instrument:
    """The instrument that was named, or else the first that trades."""
    if name:
        return client.instrument(name, TIMEOUT_S)
    try:
        instruments = client.instruments(TIMEOUT_S)
    except gavel.RejectedError:
        # A cluster that is not upgraded yet cannot list its instruments.
        return gavel.Instrument(1)
    for instrument in instruments:
        it = instrument.definition
        is_listed = it and it.security_status is m.SecurityStatus.LISTED
        if it and is_listed and it.security_trading_status is m.TradingPhase.CONTINUOUS:
            return instrument
    raise NoTradeError("no instrument is in continuous trading")


def free_price(client: gavel.Client, instrument: gavel.Instrument) -> Decimal:
    """A price inside the spread, so that the two orders meet no other."""
    book = client.request(instrument.book(1), TIMEOUT_S)
    it = instrument.definition
    unit = it.tick_increment if it else Decimal("0.01")
    above = [level.md_entry_px + unit for level in book.bids]
    below = [level.md_entry_px - unit for level in book.asks]
    lowest = max([*above, it.start_tick_price_range if it else unit])
    highest = min([*below, it.end_tick_price_range if it else Decimal("Infinity")])
    price = min(max(USUAL_PRICE, lowest), highest)
    tick = instrument.tick(price) if it else unit
    price = math.floor(price / tick) * tick
    if price < lowest:
        price += tick
    if not lowest <= price <= highest:
        raise NoTradeError(f"{instrument.name} has no price between its best bid and its best ask")
    return price


def trade(client: gavel.Client, name: str | None) -> None:
    instrument = choose(client, name)
    it = instrument.definition
    lots = max(LOTS, -(-(it.min_trade_vol or 0) // it.round_lot)) if it else LOTS
    qty = min(lots, it.max_trade_vol // it.round_lot) * it.round_lot if it else LOTS
    price = free_price(client, instrument)
    shown = f"{instrument.units(qty):f}" if it else qty
    print(f"sending: buy and sell {shown} of {instrument.name!r} at {price.normalize():f}")
    allow, ioc = m.SMPInstruction.ALLOW, m.TimeInForce.IOC
    buy = instrument.order(m.Side.BUY, qty, price, self_trade=allow)
    sell = instrument.order(m.Side.SELL, qty, price, self_trade=allow, time_in_force=ioc)
    requests = [client.submit(order, TIMEOUT_S) for order in (buy, sell)]
    # Cancel what is left of the buy. The answer arrives after all reports of both orders.
    client.request(gavel.cancel_all(instrument), TIMEOUT_S)
    client.finish(TIMEOUT_S)
    for request in requests:
        client.answer(request)
    filled = 0
    for event in client.events(timeout=0):
        if isinstance(event, m.ExecutionReportTrade):
            filled += event.last_qty
            shown = f"{instrument.units(event.last_qty):f}" if it else event.last_qty
            print(f"  the {event.side.name.lower()} trades {shown} at {event.last_px:f}")
    if filled != 2 * qty:
        raise NoTradeError("the orders did not fill each other")
    print("done: both orders are filled")


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python -m gavel",
        description="Sends a buy and a sell that trade with each other.",
        epilog="Exit status: 0 they traded, 1 they did not, 2 it could not be tried.",
    )
    parser.add_argument("addresses", metavar="HOST:PORT[,...]", help="the nodes' order ports")
    parser.add_argument("--key", metavar="FILE", help="the secret key, if the venue has keys")
    parser.add_argument("--instrument", metavar="NAME", help="default: the first that trades")
    parser.add_argument(
        "--wait", metavar="SECONDS", type=float, default=5, help="how long to try to connect"
    )
    kinds = gavel.Encryption
    encryption = parser.add_mutually_exclusive_group()
    for flag, kind, text in [
        ("--tls", kinds.ALWAYS, "use TLS on loopback too"),
        (
            "--plaintext",
            kinds.PLAINTEXT,
            "use no TLS; from another host, the key must be allowed to",
        ),
    ]:
        encryption.add_argument(
            flag, dest="encryption", action="store_const", const=kind, help=text
        )
    parser.add_argument(
        "--fingerprint",
        metavar="HEX[,...]",
        default=(),
        help="the venue's; default: that in the file KEY.venue, or else the first, written there",
    )
    arguments = parser.parse_args()
    try:
        key = gavel.Key.read(arguments.key) if arguments.key else None
        options = gavel.Options(
            key=key,
            encryption=arguments.encryption or kinds.BEYOND_LOOPBACK,
            fingerprints=arguments.fingerprint,
            connect_timeout_s=arguments.wait,
        )
        with gavel.Client(arguments.addresses, options) as client:
            venue = f" in TLS, fingerprint {client.fingerprint}" if client.fingerprint else ""
            print(f"connected to {client.address}{venue}")
            trade(client, arguments.instrument)
    except (NoTradeError, gavel.RejectedError) as error:
        print(f"gavel: {error}", file=sys.stderr)
        return 1
    except (gavel.GavelError, LookupError, OSError, ValueError) as error:
        print(f"gavel: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main())
