"""What a client raises."""

from typing import Any

from gavel.codec import Code
from gavel.events import Request, RolledBack
from gavel.messages import Report, TransferReport, TransferRequest


class GavelError(Exception):
    """The base of all errors here."""

    def __reduce__(self) -> tuple[Any, ...]:
        return _unpickle, (type(self), self.args), vars(self)


def _unpickle(kind: type[GavelError], args: tuple[object, ...]) -> GavelError:
    """Makes an error without its `__init__`, whose parameters are not its `args`."""
    error = kind.__new__(kind)
    error.args = args
    return error


class SessionError(GavelError):
    """The client has stopped for good: it was refused, gave up, or was closed."""


class RejectedError(GavelError):
    """The venue has rejected a request. `reason` is the code in `report` that says why."""

    def __init__(self, text: str, report: Report, reason: Code) -> None:
        super().__init__(text)
        self.report = report
        self.reason = reason


class BatchError(GavelError):
    """Not all transfers of a batch are done. `done` and `failed` are by place in the batch."""

    def __init__(self, done: dict[int, TransferReport], failed: dict[int, GavelError]) -> None:
        at, total = min(failed), len(done) + len(failed)
        super().__init__(f"only {len(done)} of {total} transfers are done. At {at}: {failed[at]}")
        self.done = done
        self.failed = failed


class WaitTimeoutError(GavelError, TimeoutError):
    """A call has timed out. If `request` is set, it was submitted and may still be applied."""

    def __init__(self, text: str, request: Request | None = None) -> None:
        super().__init__(text)
        self.request = request


class AnswerLostError(GavelError):
    """The venue has handled `request`, and does not have its answer any more."""

    def __init__(self, request: Request) -> None:
        is_transfer = isinstance(request.message, TransferRequest)
        cure = "send it again under the same id" if is_transfer else "ask for the order's status"
        super().__init__(f"the answer to request {request.seq} is lost: {cure}")
        self.request = request


class RolledBackError(GavelError):
    """The client is halted by `rollback`, until `confirm_rollback` is called."""

    def __init__(self, rollback: RolledBack) -> None:
        lost = (
            f"{len(rollback.reports)} reports, and {len(rollback.requests)} "
            "requests that it had answered"
            if rollback.is_complete
            else "reports, and this client cannot list them all"
        )
        super().__init__(
            f"the venue has lost {lost}: look at `rollback`, then call confirm_rollback()"
        )
        self.rollback = rollback


class FeedError(GavelError):
    """A feed cannot be joined, or has sent a message that does not fit its books."""


class UnreadError(GavelError):
    """Too many events are unread. If `request` is set, it was submitted and may be applied."""

    def __init__(self, text: str, request: Request | None = None) -> None:
        super().__init__(text)
        self.request = request
