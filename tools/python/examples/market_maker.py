"""A small market maker: it quotes around a price, and resets its protection after a trip.

python market_maker.py 127.0.0.1:9010 GVL1 100 --account 7
"""

import argparse
import time
from decimal import Decimal

import gavel
from gavel import messages as m
from gavel import quotes

SIZE = 10


def main() -> None:
    parser = argparse.ArgumentParser(description="Quotes one instrument around a price.")
    parser.add_argument("addresses", help="the venue's order ports, as HOST:PORT,HOST:PORT")
    parser.add_argument("instrument")
    parser.add_argument("price", type=Decimal, help="the price around which to begin")
    parser.add_argument("--account", type=int, default=0)
    parser.add_argument("--seconds", type=float, default=60, help="for how long to quote")
    args = parser.parse_args()
    end = time.monotonic() + args.seconds

    with gavel.Client(args.addresses) as client:
        instrument = client.instrument(args.instrument)
        try:
            client.request(quotes.protect(args.account, volume_max=2 * SIZE, window_ms=1_000))
        except gavel.RejectedError as error:
            parser.exit(1, f"{error}: name an account, and keep within the venue's limits\n")

        def quote_around(price: Decimal) -> None:
            bid, ask = instrument.price_below(price), instrument.price_above(price)
            entry = instrument.quote(bid=(SIZE, bid), ask=(SIZE, ask))
            client.submit(quotes.mass_quote([entry], account=args.account, post_only=True))

        price = args.price
        while (left := end - time.monotonic()) > 0:
            match event := next(client.events(timeout=left), None):
                # Quotes end with their connection, so each new one begins with a mass quote.
                case gavel.Established():
                    quote_around(price)
                case m.ExecutionReportTrade():
                    print(f"{event.side.name} {event.last_qty} at {event.last_px}", flush=True)
                    price = event.last_px
                    quote_around(price)
                case m.MassQuoteAck():
                    print(f"quoted, {len(event.rejected_entries)} entries refused", flush=True)
                case m.ProtectionReport(request_id=None):
                    print(f"trip {event.trip_number}: {event.trip_cause.name}", flush=True)
                    client.submit(quotes.reset(event))
                    quote_around(price)


if __name__ == "__main__":
    main()
