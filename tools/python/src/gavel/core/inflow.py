"""A session's reports, put in order: every number once, ascending, without a gap.

At most one RetransmitRequest is outstanding (*open*). Reports from a node in a lower term than the
highest seen are dropped.
"""

import math
from dataclasses import dataclass

from gavel import messages as m
from gavel.config import Mark
from gavel.core.ending import Ending, broken
from gavel.events import HistoryLost

# The most reports that one request asks for.
REQUEST_MAX = 65_536
# The most reports that are buffered behind a gap. Further ones are dropped, and requested later.
EARLY_MAX = 65_536
# The pause after RequestLimitExceeded, in seconds.
RETRY_S = 0.01


@dataclass
class _Open:
    first: int
    until: int
    # When the request was sent, or last made progress.
    since: float
    is_granted: bool = False


class Inflow:
    def __init__(self, last: Mark) -> None:
        self.last = last
        self.term = last.term
        # The number of the next report to deliver.
        self.next = last.number + 1
        # One more than the highest number that is known to exist.
        self._end = self.next
        self._early: dict[int, m.Report] = {}
        self._open: _Open | None = None
        self._request_max = REQUEST_MAX
        self._retry_at = 0.0

    @property
    def missing(self) -> int:
        return self._end - self.next

    @property
    def waiting_since(self) -> float:
        """When the open request last made progress; infinite without one."""
        return self._open.since if self._open else math.inf

    @property
    def request_at(self) -> float:
        """When the next request is due; infinite if none is needed or one is open."""
        return self._retry_at if self.missing and not self._open else math.inf

    def on_established(self, next_live: int) -> None:
        if next_live < self.next:
            raise broken("it has fewer reports than it has sent")
        self._end, self._open, self._retry_at = next_live, None, 0.0
        self._request_max = REQUEST_MAX
        self._early.clear()

    def on_sequence(self, next_live: int) -> None:
        self._end = max(self._end, next_live)

    def on_report(self, report: m.Report) -> None:
        """Keeps a report for `take`, unless it is a duplicate or comes from a deposed leader."""
        if report.sender_term < self.term:
            return
        self.term, number = report.sender_term, report.msg_seq_num
        self._end = max(self._end, number + 1)
        if number == self.next or (number > self.next and len(self._early) < EARLY_MAX):
            self._early[number] = report

    def take(self, now: float) -> m.Report | None:
        """The next report, if it has come."""
        report = self._early.pop(self.next, None)
        if report is None:
            return None
        self.next += 1
        self.last = Mark.of(report)
        if self._open:
            self._open.since = now
            if self.next >= self._open.until:
                self._open = None
                self._request_max = min(2 * self._request_max, REQUEST_MAX)
        return report

    def _gap_end(self) -> int:
        return min(self._early, default=self._end)

    def request(self, now: float) -> tuple[int, int]:
        """Notes a RetransmitRequest for the gap as sent, and returns its first number and count."""
        count = min(self._gap_end() - self.next, self._request_max)
        self._open = _Open(self.next, self.next + count, now)
        return self.next, count

    def on_granted(self, now: float, grant: m.Retransmission) -> None:
        asked, until = self._open, grant.next_seq_no + grant.count
        if not asked or asked.is_granted or not asked.first == grant.next_seq_no < until:
            raise broken("a retransmission that was not asked for")
        asked.is_granted, asked.until, asked.since = True, min(until, asked.until), now
        if self.next >= asked.until:
            self._open = None

    def on_refused(self, now: float, reject: m.RetransmitReject) -> HistoryLost | None:
        asked, self._open = self._open, None
        if asked and reject.code is m.RetransmitRejectCode.REQUEST_LIMIT_EXCEEDED:
            self._request_max = max(self._request_max // 2, 1)
            self._retry_at = now + RETRY_S
            return None
        is_too_old = reject.code is m.RetransmitRejectCode.OUT_OF_RANGE
        if asked and is_too_old and reject.oldest_seq_no > self.next:
            first, self.next = self.next, min(reject.oldest_seq_no, self._gap_end())
            return HistoryLost(first, self.next - first)
        raise Ending("the node refused to retransmit", farewell=m.TerminationCode.INVALID_STATE)
