"""A client's options, and the checkpoint from which it resumes after a restart."""

import math
import struct
import uuid
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from gavel.key import Key
from gavel.messages import AckRule, CancelOnDisconnectType, Report
from gavel.trust import Encryption, parse_fingerprint

_CHECKPOINT = struct.Struct("<4Q")


class Mark(NamedTuple):
    """A report's place in the log and in its session. All zeros means no report yet."""

    term: int = 0
    log_index: int = 0
    number: int = 0

    @classmethod
    def of(cls, report: Report) -> "Mark":
        return cls(report.log_term, report.log_index, report.msg_seq_num)


@dataclass(frozen=True)
class Checkpoint:
    """Where to resume a session. It is stored in the same format as the Rust SDK's."""

    next_seq: int = 1  # the number of the next message
    last: Mark = field(default_factory=Mark)  # the last report that the application has taken

    def to_bytes(self) -> bytes:
        return _CHECKPOINT.pack(self.next_seq, *self.last)

    @classmethod
    def from_bytes(cls, raw: bytes) -> "Checkpoint":
        if len(raw) != _CHECKPOINT.size:
            raise ValueError(f"a checkpoint has {_CHECKPOINT.size} bytes, not {len(raw)}")
        next_seq, *last = _CHECKPOINT.unpack(raw)
        if not next_seq or any(last) != all(last):
            raise ValueError("these bytes are not a checkpoint")
        return cls(next_seq, Mark(*last))


@dataclass(frozen=True, kw_only=True)
class Options:
    """What a client may choose. Times are in seconds."""

    # The session's id; a new one by default. No two clients may use one at a time.
    session: uuid.UUID | None = None
    # Where an earlier process stopped in that session. Without it, all its reports come again.
    resume: Checkpoint | None = None
    # Whether the new session enters no orders. Such a session finds room in a full venue.
    cancel_only: bool = False
    # The key to sign on with, in a venue that has keys.
    key: Key | None = None
    # When the client uses TLS.
    encryption: Encryption = Encryption.BEYOND_LOOPBACK
    # The venues that are trusted in TLS, as a list or with commas between them. By default they are
    # those in the file KEY.venue beside the key, or else the first, which is then written there.
    fingerprints: Sequence[str] = ()
    # The acknowledgement rule for this session's reports, if stricter than the cluster's. Only
    # with MEMORY does the session get reports of orders that are on no disk yet.
    ack: AckRule | None = None
    # When the venue cancels the session's live orders, and how long it waits before it does.
    cancel_on_disconnect: CancelOnDisconnectType = CancelOnDisconnectType.DO_NOT_CANCEL
    cancel_window_s: float = 0
    # Whether the client follows a redirect to an address that it was not given.
    follow: bool = True
    # The longest time for which the client or the node may send nothing, not even a heartbeat.
    keepalive_s: float = 5
    # How long a node may take to answer a session message.
    answer_timeout_s: float = 10
    # How long the client tries to get its first connection, and each later one.
    connect_timeout_s: float = 10
    give_up_after_s: float = 60
    # The most requests that wait for their answers; `submit` waits for room.
    in_flight_max: int = 1_024
    # How many of the newest reports are kept, so that `RolledBack` can list the lost ones.
    history_max: int = 65_536
    # The most events that the application may leave unread.
    unread_max: int = 1_048_576
    # When a connection is back, the client withdraws each order or replace that has not reached the
    # venue, if a later request cancels it or if it is older than `order_age_max_s`.
    send_cancelled_orders: bool = False
    order_age_max_s: float = math.inf

    def __post_init__(self) -> None:
        times = ("keepalive_s", "answer_timeout_s", "connect_timeout_s", "give_up_after_s")
        for name in (*times, "in_flight_max", "history_max", "unread_max", "order_age_max_s"):
            if not getattr(self, name) > 0:
                raise ValueError(f"{name} must be above 0")
        for name in (*times, "cancel_window_s"):
            # A clock's time plus a float32 of numpy would be a float32, which is too coarse.
            object.__setattr__(self, name, float(getattr(self, name)))
        if not (0.001 <= self.keepalive_s <= 86_400 and 0 <= self.cancel_window_s <= 86_400):
            raise ValueError("keepalive_s and cancel_window_s are seconds, up to a day")
        for name, kind in [
            ("session", uuid.UUID),
            ("resume", Checkpoint),
            ("key", Key),
            ("encryption", Encryption),
            ("ack", AckRule),
            ("cancel_on_disconnect", CancelOnDisconnectType),
        ]:
            value = getattr(self, name)
            if value is not None and not isinstance(value, kind):
                raise TypeError(f"{name} must be a {kind.__name__}, not a {type(value).__name__}")
        given = self.fingerprints
        texts = given.split(",") if isinstance(given, str) else given
        object.__setattr__(self, "fingerprints", tuple(parse_fingerprint(it).hex() for it in texts))
        if self.fingerprints and self.encryption is Encryption.PLAINTEXT:
            raise ValueError("plain text cannot check fingerprints: leave out one of the two")
        if self.resume and not self.session:
            raise ValueError("resume needs the session that the checkpoint was taken from")
        if self.cancel_only and self.session:
            raise ValueError("cancel_only begins a new session: leave out session")


def session_id(options: Options) -> uuid.UUID:
    """The id of the session that the options name, or a new one."""
    if options.cancel_only:
        return uuid.UUID(bytes=b"GAVELCXL" + uuid.uuid4().bytes[8:])
    return options.session or uuid.uuid4()
