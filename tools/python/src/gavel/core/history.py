"""The newest reports, kept to name what a rollback has lost."""

from collections import deque

from gavel.config import Mark
from gavel.events import Request, RolledBack
from gavel.messages import EstablishmentAck, EstablishmentReject, Report, TermRun


def _fits_terms(mark: Mark, runs: tuple[TermRun, ...]) -> bool:
    terms = [run.run_term for run in runs if run.first_index <= mark.log_index]
    return terms[-1:] in ([], [mark.term])


def is_in_log(mark: Mark, reject: EstablishmentReject) -> bool:
    """True if the log that `reject` describes has the record that made a report."""
    return mark.log_index <= reject.log_index and _fits_terms(mark, reject.term_runs)


def _survives(mark: Mark, reject: EstablishmentReject) -> bool:
    return not mark.number or (mark.number < reject.next_seq_no and is_in_log(mark, reject))


class History:
    """The newest reports, oldest first, each with the request that it answered."""

    def __init__(self, before: Mark, reports_max: int) -> None:
        self._reports: deque[tuple[Report, Request | None]] = deque()
        self._reports_max = reports_max
        # The report before the oldest one that is kept.
        self._before = before
        # The number of the newest report that never came, because the venue had lost it.
        self._missed = 0
        # The requests that rollbacks have named since the session was last established, each with
        # its answer's position, and whether those are all that were lost.
        self._named: list[tuple[Mark, Request]] = []
        self._has_named_all = True

    def add(self, report: Report, answered: Request | None) -> None:
        self._reports.append((report, answered))
        if len(self._reports) > self._reports_max:
            self._before = Mark.of(self._reports.popleft()[0])

    def reports(self) -> list[Report]:
        return [report for report, _ in self._reports]

    def miss(self, newest: int) -> None:
        self._missed = newest

    def roll_back(self, reject: EstablishmentReject, unanswered: tuple[Request, ...]) -> RolledBack:
        """Removes and returns the reports that the node's log has lost, according to `reject`."""
        lost: deque[tuple[Report, Request | None]] = deque()
        while self._reports and not _survives(Mark.of(self._reports[-1][0]), reject):
            lost.appendleft(self._reports.pop())
        surviving = Mark.of(self._reports[-1][0]) if self._reports else self._before
        is_complete = self._missed <= surviving.number
        if not _survives(surviving, reject):
            surviving = self._before = Mark()
            is_complete = False
        self._missed = min(self._missed, surviving.number)
        # A withdrawn request was never entered, so it is not lost.
        self._named[:0] = [(Mark.of(at), it) for at, it in lost if it and not it.is_withdrawn]
        self._has_named_all &= is_complete
        return RolledBack(
            requests=tuple(request for _, request in self._named),
            reports=tuple(report for report, _ in lost),
            unanswered=unanswered,
            surviving=surviving,
            is_complete=self._has_named_all,
        )

    def revise(
        self, ack: EstablishmentAck, unanswered: tuple[Request, ...], last: Mark
    ) -> RolledBack:
        """The rollback to another history that has every report up to `last`."""
        still_lost = tuple(
            request
            for mark, request in self._named
            if mark.number >= ack.next_seq_no or not _fits_terms(mark, ack.term_runs)
        )
        return RolledBack(still_lost, (), unanswered, last, self._has_named_all)

    def on_established(self) -> None:
        self._named, self._has_named_all = [], True
