"""Fetches the firm's fills of the day, a page at a time.

A page counts only when it is whole, so a reconnection repeats no fill.
"""

import math

from gavel import messages as m
from gavel.core.ending import broken

# Seconds before a page that the node was too busy for is asked for again.
RETRY_S = 0.005


class PastFills:
    def __init__(self, request_id: int) -> None:
        self.fills: list[m.TradeCaptureReport] = []
        self.is_done = False
        # True if fills may be missing.
        self.has_gap = False
        # When the next page is to be asked for; never while one is awaited.
        self.due = 0.0
        self._request_id = request_id
        self._cursor = (0, 0)
        self._page: list[m.TradeCaptureReport] = []

    def ask(self) -> m.TradeCaptureReportRequest:
        self.due = math.inf
        index, position = self._cursor
        return m.TradeCaptureReportRequest(
            request_id=self._request_id, cursor_index=index, cursor_position=position
        )

    def on_established(self, is_other_history: bool) -> None:
        self.due, self._page = 0.0, []
        if is_other_history:
            self.fills, self._cursor, self.has_gap = [], (0, 0), False

    def on_message(
        self, now: float, message: m.TradeCaptureReport | m.TradeCaptureReportEnd
    ) -> None:
        if message.request_id != self._request_id or self.due != math.inf:
            raise broken("it has sent fills that were not asked for")
        if isinstance(message, m.TradeCaptureReport):
            self._page.append(message)
            return
        cursor = (message.cursor_index, message.cursor_position)
        self.due = now + RETRY_S if cursor == self._cursor else now
        self.fills += self._page
        self._page, self._cursor = [], cursor
        self.is_done = message.is_last
        self.has_gap |= message.has_gap
