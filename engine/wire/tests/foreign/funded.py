"""A client of an older schema trades a funded instrument: python funded.py HOST PORT SECURITY_ID

Account 1 must have the base asset, account 2 the quote asset, and account 3 nothing.
"""

import argparse
import sys
import uuid

from session import Connection, begin, enter, need, order


def main(host: str, port: str, security_id: str) -> None:
    node, session = Connection(host, int(port), 60), uuid.uuid4().bytes
    terms = argparse.Namespace(security_id=int(security_id), price=10**9, qty=1)
    begin(node, session)
    order(node, 1, "Sell", terms, Account=1)
    order(node, 2, "Buy", terms, Account=2)
    fills = [node.expect("ExecutionReportTrade") for _ in range(2)]
    enter(node, 3, "Buy", terms, Account=3)
    refusal = node.expect("ExecutionReportRejected")
    need(refusal["OrdRejReason"] == "OrderExceedsLimit", "the account cannot pay", refusal)
    node.next_number = fills[0]["MsgSeqNum"]
    node.send("RetransmitRequest", SessionID=session, Timestamp=1, FromSeqNo=3, Count=2)
    node.expect("Retransmission")
    for fill in fills:
        again = node.expect("ExecutionReportTrade")
        need(again["ExecID"] == fill["ExecID"], "the fill comes again", again)


if __name__ == "__main__":
    main(*sys.argv[1:])
