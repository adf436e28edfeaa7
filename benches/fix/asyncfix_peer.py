"""The firm of days.py on the engine asyncfix: `asyncfix_peer.py END HOST:PORT...`.

Like `peer initiator`, it sends each input line and prints what its application gets. The engine has
no schedule and knows one address, so this program resets it at the Unix time END, and makes a new
one on the same journal for each connection.
"""

import asyncio
import contextlib
import itertools
import os
import sys
import threading
import time

from asyncfix import AsyncFIXClient, ConnectionState, FIXMessage, Journaler
from asyncfix.protocol import FIXProtocol44


class Session(AsyncFIXClient):
    async def read_message(self, _: int) -> bytes:
        """Reads a whole message, because the engine drops some that arrive in two parts."""
        reader = self._socket_reader
        assert reader
        try:
            return bytes(await reader.readuntil(b"\x0110=") + await reader.readexactly(4))
        except asyncio.IncompleteReadError:
            return b""

    async def send_msg(self, message: FIXMessage) -> None:
        """Moves a resend's header fields to the front, because the engine puts them at the end."""
        header = {tag: message.tags[tag] for tag in ("43", "122") if tag in message.tags}
        message.tags = header | message.tags
        await super().send_msg(message)

    async def on_connect(self) -> None:
        self._socket_reader.read = self.read_message  # type: ignore[method-assign, union-attr]
        await self.send_msg(FIXMessage("A", {98: 0, 108: self.heartbeat_period, 554: "password"}))

    async def on_message(self, message: FIXMessage) -> None:
        fields = "".join(f"{tag}={value}\x01" for tag, value in message.tags.items())
        os.write(sys.stdout.fileno(), f"{fields}\n".encode())


async def serve(session: Session, lines: list[str], end: float) -> None:
    """Sends the lines that come, until the connection or the day ends."""
    await session.connect()
    while session.connection_state > ConnectionState.DISCONNECTED_BROKEN_CONN:
        # After a reset of its connection, the engine stays in the state that it had.
        if not session._socket_writer or session._socket_writer.is_closing():
            return
        if time.time() >= end:
            await session.disconnect(ConnectionState.DISCONNECTED_WCONN_TODAY, "")
        elif lines and session.connection_state == ConnectionState.ACTIVE:
            kind, text = lines.pop(0).split()
            fields = dict(field.split("=") for field in text.split("|"))
            fields["60"] = time.strftime("%Y%m%d-%H:%M:%S", time.gmtime())
            await session.send_msg(FIXMessage(kind, dict(fields.items())))
        await asyncio.sleep(0.02)


def keep_up(name: str, lines: list[str]) -> None:
    journal, end = Journaler(f"{name}.sqlite"), float(sys.argv[1])
    journal.conn.execute("PRAGMA synchronous = OFF")
    for address in itertools.cycle(sys.argv[2:]):
        host, port = address.split(":")
        session = Session(FIXProtocol44(), name, "GAVEL", journal, host, port, heartbeat_period=5)
        if time.time() >= end:
            asyncio.run(session.reset_seq_num())
            end += 86_400
        with contextlib.suppress(OSError):
            asyncio.run(serve(session, lines, end))
        time.sleep(0.5)


def main() -> None:
    orders: list[str] = []
    for args in (("FIRM", orders), ("COPY", [])):
        threading.Thread(target=keep_up, args=args, daemon=True).start()
    for line in sys.stdin:
        orders.append(line)


if __name__ == "__main__":
    main()
