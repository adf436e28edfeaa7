"""The client without its I/O: bytes and times in; bytes, connections to make, and events out.

| module | owns |
|---|---|
| `connector` | which connections exist, and the probe of another node while one is silent |
| `route` | which node to connect to next, and when |
| `session` | FIXP: the handshake, heartbeats, resending, rollbacks |
| `inflow` | the reports in order, and requests for those that are missing |
| `answers` | which report answers which request |
| `catalog` | the instruments, and each order's time in force |
| `history` | the newest reports, and which of them a rollback has lost |
| `tls` | one connection's records, and the check of the venue's fingerprint |
| `ending` | why a connection ends |
| `link` | what the owner of the sockets is told to do |

The rules are those of docs/clients/order-entry.md.
"""
