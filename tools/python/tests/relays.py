"""A relay on loopback that does to a node's connections what a network may do."""

import contextlib
import select
import socket
import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass

import venues
from gavel.address import Address

Change = Callable[[bytes], bytes]


@dataclass
class Relay:
    address: str = ""
    # Every byte is sent by itself.
    cuts: bool = False
    # A client's bytes wait until the node has spoken.
    delays_client: bool = False
    # What happens to the bytes in each direction.
    to_node: Change = bytes
    to_client: Change = bytes
    connections: int = 0

    def serve(self, client: socket.socket, node: socket.socket) -> None:
        for end in (client, node):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if self.delays_client:
            node.recv(1, socket.MSG_PEEK)
        while True:
            for source in select.select([client, node], [], [])[0]:
                received = source.recv(1 << 16)
                if not received:
                    return
                sink, change = (
                    (node, self.to_node) if source is client else (client, self.to_client)
                )
                changed = change(received)
                size = 1 if self.cuts else max(len(changed), 1)
                for start in range(0, len(changed), size):
                    sink.sendall(changed[start : start + size])


@contextlib.contextmanager
def relay(node: str) -> Iterator[Relay]:
    """Serves one connection at a time."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        own = Relay(str(Address(*listener.getsockname())))

        def accept() -> None:
            with contextlib.suppress(OSError):  # The listener is shut down.
                while client := listener.accept()[0]:
                    own.connections += 1
                    with (
                        contextlib.suppress(ConnectionError),
                        client,
                        socket.create_connection(Address.parse(node)) as far,
                    ):
                        own.serve(client, far)

        thread = threading.Thread(target=accept, daemon=True)
        thread.start()
        try:
            yield own
        finally:
            listener.shutdown(socket.SHUT_RDWR)
            thread.join(venues.PATIENCE_S)
