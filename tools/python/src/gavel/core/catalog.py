"""What a session has learned from its reports: the instruments, and its orders' times in force."""

import dataclasses
from collections import OrderedDict
from collections.abc import Iterable, Reversible
from decimal import Decimal

from gavel import messages as m
from gavel.codec import Application
from gavel.core.answers import InstrumentsRequest
from gavel.events import Request

# Stands in a replace for the order's own time in force, which reports do not carry.
UNCHANGED = m.TimeInForce("=")

_Entry = m.NewOrderSingle | m.OrderCancelReplaceRequest

# A SecurityMark is a multiple of this number that stands for the name, plus the scale plus 1.
_SCALES = 32


def name_mark(definition: m.SecurityDefinition) -> int:
    """The part of a SecurityMark by which the venue checks an instrument's name."""
    name = int.from_bytes(definition.symbol.encode(), "little")
    return name and _SCALES * (1 + name % 524_099)


def security_mark(definition: m.SecurityDefinition) -> int:
    return name_mark(definition) + definition.qty_scale + 1


def tick_at(definition: m.SecurityDefinition, price: Decimal) -> Decimal:
    rules = [it for it in definition.tick_rules if it.start_tick_price_range <= price.copy_abs()]
    return rules[-1].tick_increment if rules else definition.tick_increment


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class BookRequest(m.MarketDataRequest):
    """A MarketDataRequest with a mark. The wire has no field for it, so the client checks it."""

    security_mark: int | None = dataclasses.field(metadata={"is_local": True})


class Catalog:
    def __init__(self, ended_max: int) -> None:
        self.definitions: dict[int, m.SecurityDefinition] = {}
        self.statuses: dict[int, m.InstrumentStatus] = {}
        # True if the venue tells every change of an instrument, and none of those was lost.
        self.is_subscribed = False
        self._ids: dict[str, int] = {}
        # The instrument that last had each name, by `name_mark`.
        self._marked: dict[int, int] = {}
        # Times in force by ClOrdID. Those of ended orders serve a replace that comes too late.
        self._live: dict[int, m.TimeInForce] = {}
        self._ended: OrderedDict[int, m.TimeInForce] = OrderedDict()
        self._ended_max = ended_max
        # The OrderIDs of the newest ClOrdIDs, former ones included.
        self.order_ids: OrderedDict[int, int] = OrderedDict()

    def on_report(self, report: m.Report, asked: Application | None) -> None:
        match report:
            case m.ExecutionReportNew() | m.ExecutionReportReplaced() if isinstance(asked, _Entry):
                if isinstance(report, m.ExecutionReportReplaced):
                    self._end(report.orig_cl_ord_id)
                self._live[report.cl_ord_id] = asked.time_in_force
                self.order_ids[report.cl_ord_id] = report.order_id
                if len(self.order_ids) > self._ended_max:
                    self.order_ids.popitem(last=False)
            case m.ExecutionReportTrade(leaves_qty=0):
                self._end(report.cl_ord_id)
            case m.ExecutionReportCanceled():
                self._end(report.orig_cl_ord_id)
            case m.SecurityDefinition():
                self.definitions[report.security_id] = report
                self._ids[_name(report)] = report.security_id
                self._marked[name_mark(report)] = report.security_id
            case m.InstrumentStatus():
                self.statuses[report.security_id] = report
            case m.SecurityListEnd() if isinstance(asked, InstrumentsRequest):
                kind, kinds = asked.subscription_request_type, m.SubscriptionRequestType
                if kind is not kinds.SNAPSHOT:
                    self.is_subscribed = kind is kinds.SUBSCRIBE and not asked.security_id

    def _end(self, cl_ord_id: int) -> None:
        if cl_ord_id in self._live:
            self._ended[cl_ord_id] = self._live.pop(cl_ord_id)
            if len(self._ended) > self._ended_max:
                self._ended.popitem(last=False)

    def forget(self) -> None:
        """After a rollback, an id or a ClOrdID may name something else."""
        self._live, self._ended, self.statuses = {}, OrderedDict(), {}
        self.order_ids.clear()
        self.definitions, self._ids, self._marked, self.is_subscribed = {}, {}, {}, False

    def find(self, name: str | int) -> m.SecurityDefinition | None:
        """The newest definition of the instrument that has this name or id."""
        if not isinstance(name, str):
            return self.definitions.get(name)
        found = self.definitions.get(self._ids.get(name, -1))
        return found if found and _name(found) == name else None

    def _renamed(self, security_id: int, mark: int) -> int:
        """Lets a mark follow a rename that the session saw, unless the name has passed on."""
        if self._marked.get(mark - mark % _SCALES) != security_id:
            return mark
        return name_mark(self.definitions[security_id]) + mark % _SCALES

    def is_outdated(self, asked: Application) -> bool:
        """True if a book was asked for by an `Instrument` whose orders the venue would reject."""
        if not (isinstance(asked, BookRequest) and asked.security_mark):
            return False
        own = self.definitions.get(asked.security_id)
        mark = self._renamed(asked.security_id, asked.security_mark)
        return own is not None and mark not in (security_mark(own), security_mark(own) % _SCALES)

    def needs_list(self, message: Application, pending: Iterable[Request]) -> bool:
        """True if `is_outdated` cannot judge `message` unless the instruments are listed first."""
        if self.is_subscribed or not (isinstance(message, BookRequest) and message.security_mark):
            return False
        asked = (request.message for request in pending)
        return not any(isinstance(it, m.SecurityListRequest) and not it.security_id for it in asked)

    def complete(self, message: Application, pending: Reversible[Request]) -> Application:
        """Updates a new order's mark, and gives a replace by a report its time in force."""
        match message:
            case m.NewOrderSingle() if mark := message.security_mark:
                if (new := self._renamed(message.security_id, mark)) != mark:
                    return dataclasses.replace(message, security_mark=new or None)
            case m.OrderCancelReplaceRequest() if message.time_in_force is UNCHANGED:
                kept = self._time_in_force(message.orig_cl_ord_id or 0, pending)
                return dataclasses.replace(message, time_in_force=kept)
        return message

    def _time_in_force(self, cl_ord_id: int, pending: Reversible[Request]) -> m.TimeInForce:
        if known := self._live.get(cl_ord_id) or self._ended.get(cl_ord_id):
            return known
        for request in reversed(pending):
            if isinstance(request.message, _Entry) and request.message.cl_ord_id == cl_ord_id:
                return request.message.time_in_force
        raise ValueError(
            f"time_in_force: this client has not entered order {cl_ord_id} since its start or a "
            "rollback, and its report does not tell. Give replace() a time_in_force"
        )


def _name(definition: m.SecurityDefinition) -> str:
    return definition.symbol or str(definition.security_id)
