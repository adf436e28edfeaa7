"""The Python firm of `gavel lab drill venue`. Its arguments are the nodes and a key file.

Each line of its input is a limit order. It prints `answered` for each, and a line for each fill.
"""

import sys
import threading
from decimal import Decimal

import gavel
from gavel import messages

# The firm looks an instrument up once in this many orders, so some orders have an old mark.
LOOKS_UP_ONE_IN = 3
ANSWERS = (
    messages.ExecutionReportNew,
    messages.ExecutionReportRejected,
    messages.BusinessMessageReject,
)


def listen(client: gavel.Client) -> None:
    for event in client.events():
        if isinstance(event, ANSWERS):
            print("answered")
        elif isinstance(event, messages.ExecutionReportTrade):
            price = int(event.last_px.scaleb(9))
            fee = " "
            if isinstance(event, messages.ExecutionReportFundedTrade):
                fee = f"{event.fee.normalize():f} {event.quote_asset}"
            print(f"execution {event.exec_id}: {event.order_id} {event.last_qty} {price} {fee}")
        elif isinstance(event, gavel.RolledBack):
            for report in event.reports:
                if isinstance(report, messages.ExecutionReportTrade):
                    print(f"void execution {report.exec_id}")
            client.confirm_rollback()
            print("RolledBack")
        elif isinstance(event, gavel.HistoryLost):
            print("HistoryLost")


def main() -> None:
    options = gavel.Options(key=gavel.Key.read(sys.argv[2]), connect_timeout_s=60)
    with gavel.Client(sys.argv[1], options) as client:
        threading.Thread(target=listen, args=(client,), daemon=True).start()
        known = {it.id: it for it in client.instruments()}
        for count, line in enumerate(sys.stdin):
            cl_ord_id, symbol, side, units, price = line.split()
            if count % LOOKS_UP_ONE_IN == 0:
                known[int(symbol)] = client.instrument(int(symbol))
            instrument = known[int(symbol)]
            terms = gavel.Side[side.upper()], instrument.qty(units), Decimal(price)
            client.submit(instrument.order(*terms, cl_ord_id=int(cl_ord_id)))


main()
