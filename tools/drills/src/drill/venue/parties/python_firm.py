"""The Python firm of `gavel lab drill venue`. Its arguments are the nodes and a key file.

Each line of its input is a limit order. It prints `answered` for each, and a line for each fill.
"""

import sys
import threading
from decimal import Decimal

import gavel
from gavel import messages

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
            print(f"execution {event.exec_id}: {event.order_id} {event.last_qty} {price}")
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
        for line in sys.stdin:
            symbol, side, qty, price = line.split()
            instrument = gavel.Instrument(int(symbol))
            client.submit(instrument.order(gavel.Side[side.upper()], int(qty), Decimal(price)))


main()
