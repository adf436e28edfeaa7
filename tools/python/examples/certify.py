"""The shell around the client that `gavel lab certify` drives: see docs/clients/certify.md.

gavel lab certify -- python tools/python/examples/certify.py
"""

import dataclasses
import os
import sys
import threading
from collections import deque
from decimal import Decimal

import gavel
from gavel import messages as m

INSTRUMENT = gavel.Instrument(1)
ACCOUNT = 1
PRICE_DECIMALS = 9
SIDES = {"buy": gavel.Side.BUY, "sell": gavel.Side.SELL}
# The longest time between two looks for a command.
COMMAND_POLL_S = 0.002


def request(line: str) -> m.NewOrderSingle | m.OrderCancelRequest:
    match line.split():
        case ["buy" | "sell" as side, cl_ord_id, qty, price]:
            return INSTRUMENT.order(
                SIDES[side],
                int(qty),
                Decimal(price).scaleb(-PRICE_DECIMALS),
                time_in_force=m.TimeInForce.GTC,
                account=ACCOUNT,
                cl_ord_id=int(cl_ord_id),
            )
        case ["cancel", cl_ord_id, order, side]:
            return m.OrderCancelRequest(
                cl_ord_id=int(cl_ord_id),
                orig_cl_ord_id=int(order),
                security_id=INSTRUMENT.id,
                side=SIDES[side],
            )
    raise ValueError(f"{line!r} is no command")


def say(*words: object) -> None:
    print(*words, flush=True)


def handle(client: gavel.Client, event: object) -> None:
    match event:
        case m.ExecutionReportNew():
            say("accepted", event.msg_seq_num, event.cl_ord_id)
        case m.ExecutionReportRejected() | m.OrderCancelReject():
            say("rejected", event.msg_seq_num, event.cl_ord_id)
        case m.BusinessMessageReject():
            say("rejected", event.msg_seq_num, event.business_reject_ref_id)
        case m.ExecutionReportCanceled():
            say("canceled", event.msg_seq_num, event.orig_cl_ord_id)
        case m.ExecutionReportTrade():
            price = int(event.last_px.scaleb(PRICE_DECIMALS))
            trade = event.trd_match_id
            say("fill", event.msg_seq_num, event.cl_ord_id, event.last_qty, price, trade)
        case m.ExecutionReportTradeCancel():
            say("bust", event.msg_seq_num, event.trd_match_id)
        case gavel.RolledBack():
            say("rollback", event.surviving.number)
            client.confirm_rollback()


def main() -> None:
    commands: deque[str] = deque()

    def read_commands() -> None:
        for line in sys.stdin:
            commands.append(line)

    reader = threading.Thread(target=read_commands, daemon=True)
    reader.start()
    options = gavel.Options(key=gavel.Key.read(os.environ["GAVEL_KEY"]), keepalive_s=0.5)
    if venue := os.environ.get("GAVEL_FINGERPRINT"):
        options = dataclasses.replace(
            options, encryption=gavel.Encryption.ALWAYS, fingerprints=venue
        )
    with gavel.Client(os.environ["GAVEL_CONNECT"], options) as client:
        say("ready")
        while reader.is_alive() or commands:
            for event in client.events(timeout=COMMAND_POLL_S):
                handle(client, event)
            try:
                while commands:
                    client.submit(request(commands[0]))
                    commands.popleft()
            except gavel.RolledBackError:
                # The command waits until the next events have confirmed the rollback.
                continue


if __name__ == "__main__":
    main()
