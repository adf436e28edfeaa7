//! Checks disconnected sessions. Cancel-on-disconnect fires on a timer record, never early, and
//! cancels every order. Only a disconnected session without live orders expires or is evicted.
//!
//! A naive model of the session timers. It derives connections, cancel-on-disconnect types, windows
//! and live orders from records and reports, and never reads the machine's deadlines.
//!
//! - Accepted Establish: the session's timer stops.
//! - Disconnect: the timer starts, if the session's type covers the cause.
//! - AdminStart: the timer restarts, if it ran or the session was connected with type 1 or 3.
//!   From version 6 of the rules on, a window of 0 ends with that record.
//! - Tick: the orders of sessions that are due are condemned. They are cancelled within
//!   [`TICKS_MAX`] Ticks, and no others. Until then they trade only in an uncross.
//! - Negotiate into a used slot: a timer record must have found the old session expired, or all
//!   slots must be taken and the old session be disconnected and without live orders.
//!
//! Inputs -> outputs: records and their reports in log order -> verdicts.
//! Source: SAFETY 21; the cancel-on-disconnect types are those of the B3 exchange.

use super::{Verdict, Violation};
use gavel_session::HANDOVER_GRACE_NS;
use gavel_types::{
    AdminStart, Body, CancelReason, ConnId, DisconnectCause, EstablishSession, ExecTrade, Feature,
    LogRecord, Nanos, Report, ReportBody, SessionSlot, TrdMatchId,
};
use std::collections::{BTreeMap, BTreeSet};

const CHECKER: &str = "absence";

/// A finished session expires after it has been disconnected this long.
const LINGER_NS: u64 = 60_000_000_000;
/// How late a timer record may be, since agents are paused and clocks step.
const LATE_NS: u64 = 20_000_000_000;
/// The timer records within which condemned orders end, however short the steps.
const TICKS_MAX: u64 = 5_000;

#[derive(Clone, Copy, Debug, Default)]
struct Known {
    conn: Option<ConnId>,
    cod_type: u8,
    window_ns: u64,
    due: Option<Nanos>,
    away_since: Nanos,
    is_finished: bool,
    /// A timer record found the session disconnected long enough and without live orders, so it may
    /// expire.
    may_be_gone: bool,
}

/// The checker of cancel-on-disconnect and session expiry.
#[derive(Debug, Default)]
pub struct Absence {
    sessions: BTreeMap<u32, Known>,
    /// The number of slots; `None` if no session may be evicted.
    sessions_max: Option<usize>,
    /// Live orders: OrderID -> session.
    live: BTreeMap<u64, u32>,
    /// The OrderIDs of the quotes among them.
    quotes: BTreeSet<u64>,
    idle_expiry_ns: u64,
    /// The time of the record that is being applied.
    time: Nanos,
    asked: Option<EstablishSession>,
    /// The live orders that were condemned: OrderID -> the count of timer records then, and the
    /// time.
    condemned: BTreeMap<u64, (u64, Nanos)>,
    ticks: u64,
    /// The last trade that had an aggressor.
    aggressed: Option<TrdMatchId>,
    violation: Option<Violation>,
}

impl Absence {
    /// A checker for a venue with this many session slots.
    #[must_use]
    pub fn new(sessions_max: usize) -> Self {
        Self { sessions_max: Some(sessions_max), ..Self::default() }
    }

    /// Call before a record is applied.
    pub fn on_record(&mut self, record: &LogRecord) {
        self.time = record.stamp.time;
        self.asked = None;
        let now = record.stamp.time;
        match record.command.parse() {
            Ok(Body::AdminStart(start)) => {
                self.idle_expiry_ns = start.idle_expiry_ms.saturating_mul(1_000_000);
                let is_handover = start.incarnation & AdminStart::HANDOVER != 0;
                for known in self.sessions.values_mut() {
                    let is_lost = known.conn.take().is_some() && known.cod_type & 1 != 0;
                    let grace_ns = if is_lost && is_handover { HANDOVER_GRACE_NS } else { 0 };
                    if is_lost || known.due.is_some() {
                        let window_ns = known.window_ns.max(grace_ns);
                        known.due = Some(Nanos(now.0.saturating_add(window_ns)));
                    }
                    known.away_since = now;
                }
                self.condemn_quotes(|_| true);
                if start.regime.rules.has(Feature::OutageAuctions) {
                    self.condemn_due();
                }
            }
            Ok(Body::Establish(ask)) => self.asked = Some(*ask),
            Ok(Body::Disconnect(gone)) => {
                let bit = if gone.cause == DisconnectCause::Terminated { 2 } else { 1 };
                let mut sessions = self.sessions.iter_mut();
                if let Some((&slot, known)) = sessions.find(|it| it.1.conn == Some(gone.conn)) {
                    known.conn = None;
                    known.away_since = now;
                    if known.cod_type & bit != 0 {
                        known.due = Some(Nanos(now.0.saturating_add(known.window_ns)));
                    }
                    self.condemn_quotes(|owner| owner == slot);
                }
            }
            Ok(Body::Finish(finish)) => {
                let slot = record.command.session.0;
                if let Some(known) = self.sessions.get_mut(&slot) {
                    known.is_finished |= known.conn.is_some();
                    let is_own = known.conn == Some(finish.conn);
                    self.condemn_quotes(|owner| is_own && owner == slot);
                }
            }
            Ok(Body::Tick) => {
                self.ticks += 1;
                self.condemn_due();
            }
            _ => {}
        }
    }

    fn condemn_due(&mut self) {
        for (slot, known) in &mut self.sessions {
            if known.due.take_if(|due| *due <= self.time).is_some() {
                for (order, _) in self.live.iter().filter(|(_, owner)| *owner == slot) {
                    self.condemned.entry(*order).or_insert((self.ticks, self.time));
                }
            }
        }
    }

    /// Quotes end with their connection or with FinishedSending, whatever their session asked for.
    fn condemn_quotes(&mut self, is_gone: impl Fn(u32) -> bool) {
        self.quotes.retain(|quote| self.live.contains_key(quote));
        for quote in self.quotes.iter().filter(|quote| is_gone(self.live[quote])) {
            self.condemned.entry(*quote).or_insert((self.ticks, self.time));
        }
    }

    /// Call for each report of the current record.
    pub fn on_report(&mut self, report: &Report) {
        let slot = report.session;
        match report.parse() {
            Ok(ReportBody::NegotiationAccepted(accepted)) => self.on_negotiated(accepted.slot),
            Ok(ReportBody::EstablishmentAccepted(accepted)) => {
                let Some(ask) = self.asked else {
                    return self
                        .fail(format!("session {} is established without an Establish", slot.0));
                };
                let known = self.sessions.entry(slot.0).or_default();
                known.conn = Some(accepted.conn);
                known.cod_type = ask.cod_type;
                known.due = None;
                known.may_be_gone = false;
                known.window_ns = ask.cod_window_ms.saturating_mul(1_000_000);
            }
            Ok(ReportBody::New(exec)) if exec.order.leaves_qty.0 > 0 => {
                self.live.insert(exec.order.order_id.0, slot.0);
                self.quotes.extend(exec.order.cl_ord_id.quote().map(|_| exec.order.order_id.0));
            }
            Ok(ReportBody::Trade(exec)) => self.on_trade(exec),
            Ok(ReportBody::Canceled(exec)) => {
                self.live.remove(&exec.order.order_id.0);
                let why = CancelReason::from_code(exec.order.detail);
                let for_absence = why == Some(CancelReason::CancelOnDisconnect);
                if self.condemned.remove(&exec.order.order_id.0).is_none() && for_absence {
                    let order = exec.order.order_id;
                    let known = self.sessions.get(&slot.0);
                    self.fail(format!(
                        "order {order} of session {} is cancelled for its absence at {:?}, and \
                         nothing was due: {known:?}",
                        slot.0, report.stamp
                    ));
                }
            }
            _ => {}
        }
    }

    fn on_trade(&mut self, exec: &ExecTrade) {
        let order = exec.order.order_id;
        if exec.order.detail == b'Y' {
            self.aggressed = Some(exec.trd_match_id);
        }
        if self.aggressed == Some(exec.trd_match_id) && self.condemned.contains_key(&order.0) {
            self.fail(format!("order {order} trades although its session was due"));
        }
        if exec.order.leaves_qty.0 == 0 {
            self.live.remove(&order.0);
            self.condemned.remove(&order.0);
        }
    }

    fn on_negotiated(&mut self, slot: SessionSlot) {
        let is_full = self.sessions_max.is_some_and(|most| self.sessions.len() >= most);
        let may_evict = is_full && !self.has_live(slot.0);
        let may_go = |known: &Known| known.may_be_gone || (may_evict && known.conn.is_none());
        let before =
            self.sessions.insert(slot.0, Known { away_since: self.time, ..Known::default() });
        if let Some(before) = before.filter(|before| !may_go(before)) {
            self.fail(format!("the session in slot {} is forgotten: {before:?}", slot.0));
        }
    }

    /// After a timer record: marks the sessions that may now expire.
    fn forget(&mut self) {
        let idle_ns = if self.idle_expiry_ns == 0 { u64::MAX } else { self.idle_expiry_ns };
        let live: BTreeSet<u32> = self.live.values().copied().collect();
        for (slot, known) in &mut self.sessions {
            let timeout_ns = if known.is_finished { idle_ns.min(LINGER_NS) } else { idle_ns };
            let away_ns = self.time.since(known.away_since);
            known.may_be_gone |=
                known.conn.is_none() && away_ns >= timeout_ns && !live.contains(slot);
        }
    }

    fn has_live(&self, slot: u32) -> bool {
        self.live.values().any(|owner| *owner == slot)
    }

    /// Call after a record is applied.
    pub fn on_applied(&mut self, record: &LogRecord) -> Verdict {
        if matches!(record.command.parse(), Ok(Body::Tick)) {
            self.forget();
        }
        if let Some((order, _)) =
            self.condemned.iter().find(|(_, it)| it.0 + TICKS_MAX < self.ticks)
        {
            self.fail(format!("order {order} is live {TICKS_MAX} Ticks after its session was due"));
        }
        self.violation.take().map_or(Ok(()), Err)
    }

    /// Final check at this log time: no session timer or cancel is long overdue.
    pub fn finish(&self, now: Nanos) -> Verdict {
        if let Some((order, _)) = self.condemned.iter().find(|(_, it)| now.since(it.1) > LATE_NS) {
            return Err(Violation::new(CHECKER, format!("order {order} outlives its session")));
        }
        let late =
            |known: &Known| known.due.is_some_and(|due| due.0.saturating_add(LATE_NS) < now.0);
        match self.sessions.iter().find(|(_, known)| late(known)) {
            None => Ok(()),
            Some((slot, known)) => Err(Violation::new(
                CHECKER,
                format!("session {slot} is overdue at {now}: {known:?}"),
            )),
        }
    }

    fn fail(&mut self, what: String) {
        self.violation.get_or_insert(Violation::new(CHECKER, what));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::{
        AdminStart, CancelOrder, ClOrdId, Command, DisconnectSession, EstablishmentAccepted,
        ExecCanceled, ExecId, ExecNew, Index, KeyRole, NegotiationAccepted, OrdStatus, OrderId,
        OrderState, Price, Qty, ReportNo, SeqNo, SessionUuid, Side, Stamp, SymbolId, Term,
        TerminationCode,
    };

    const SLOT: SessionSlot = SessionSlot(0);
    const CONN: ConnId = ConnId(7);
    const S: u64 = 1_000_000_000;

    fn stamp(at: u64) -> Stamp {
        Stamp { index: Index(1), term: Term(1), time: Nanos(at) }
    }

    /// Applies a record with this time and these reports.
    fn apply(absence: &mut Absence, at: u64, command: Command, reports: &[Report]) -> Verdict {
        let record = LogRecord { stamp: stamp(at), command };
        absence.on_record(&record);
        reports.iter().for_each(|report| absence.on_report(report));
        absence.on_applied(&record)
    }

    fn order() -> OrderState {
        OrderState {
            order_id: OrderId(5),
            cl_ord_id: ClOrdId(1),
            price: Price(10),
            qty: Qty(1),
            leaves_qty: Qty(1),
            cum_qty: Qty(0),
            symbol: SymbolId(1),
            side: Side::Buy,
            ord_status: OrdStatus::New,
            detail: 0,
            reserved: 0,
        }
    }

    fn canceled() -> Report {
        let order = OrderState {
            leaves_qty: Qty(0),
            detail: CancelReason::CancelOnDisconnect.code(),
            ..order()
        };
        let exec_id = ExecId(2);
        let request_cl_ord_id = ClOrdId(1);
        Report::exec_canceled(stamp(0), SLOT, &ExecCanceled { order, exec_id, request_cl_ord_id })
    }

    fn negotiated(slot: SessionSlot) -> Report {
        let uuid = SessionUuid([1; 16]);
        let conn = CONN;
        let timestamp = Nanos(0);
        let body = NegotiationAccepted { uuid, conn, timestamp, slot, reserved: [0; 4] };
        Report::negotiation_accepted(stamp(0), SessionSlot::NONE, &body)
    }

    fn establish(absence: &mut Absence, at: u64) {
        let uuid = SessionUuid([1; 16]);
        let conn = CONN;
        let timestamp = Nanos(0);
        let ask = EstablishSession {
            uuid,
            conn,
            timestamp,
            next_seq: SeqNo(1),
            last_term: Term(0),
            last_index: Index(0),
            last_number: ReportNo(0),
            keepalive_ms: 1_000,
            cod_type: 1,
            role: KeyRole::Trade,
            reads_notices: 0,
            reserved: 0,
            cod_window_ms: 2_000,
            key_id: 0,
        };
        let body = EstablishmentAccepted {
            uuid,
            conn,
            timestamp,
            next_number: ReportNo(1),
            expected_seq: SeqNo(1),
            client_next_seq: SeqNo(1),
            keepalive_ms: 1_000,
            finished: 0,
            takes_memos: 0,
            reserved: [0; 2],
        };
        let command = Command::establish(SessionSlot::NONE, SeqNo(0), &ask);
        let accepted = Report::establishment_accepted(stamp(0), SLOT, &body);
        assert_eq!(apply(absence, at, command, &[accepted]), Ok(()));
    }

    fn lose(absence: &mut Absence, at: u64) {
        let body = DisconnectSession {
            conn: CONN,
            cause: DisconnectCause::PeerClosed,
            code: TerminationCode::UnspecifiedError,
            said: TerminationCode::UnspecifiedError,
            reserved: [0; 5],
        };
        let command = Command::disconnect(SLOT, SeqNo(0), &body);
        assert_eq!(apply(absence, at, command, &[]), Ok(()));
    }

    /// A session with type 1, a window of 2 s and a live order, that lost its connection at 10 s.
    fn lost() -> Absence {
        let mut absence = Absence::default();
        let start = AdminStart {
            incarnation: 1,
            configuration: 0,
            idle_expiry_ms: 0,
            regime: <_>::default(),
        };
        let start = Command::admin_start(SessionSlot::NONE, SeqNo(0), &start);
        assert_eq!(apply(&mut absence, 0, start, &[negotiated(SLOT)]), Ok(()));
        establish(&mut absence, S);
        let cancel = CancelOrder {
            cl_ord_id: ClOrdId(1),
            orig_cl_ord_id: ClOrdId(1),
            order_id: OrderId(0),
            symbol: SymbolId(1),
            side: Side::Buy,
            reserved: [0; 3],
        };
        let new = ExecNew { order: order(), exec_id: ExecId(1) };
        let new = Report::exec_new(stamp(0), SLOT, &new);
        let command = Command::cancel(SLOT, SeqNo(1), &cancel);
        assert_eq!(apply(&mut absence, 2 * S, command, &[new]), Ok(()));
        lose(&mut absence, 10 * S);
        absence
    }

    #[test]
    fn orders_end_from_the_tick_that_is_due_and_not_before() {
        assert_eq!(apply(&mut lost(), 12 * S, Command::tick(), &[canceled()]), Ok(()));
        assert_eq!(apply(&mut lost(), 11 * S, Command::tick(), &[]), Ok(()));
        assert!(apply(&mut lost(), 11 * S, Command::tick(), &[canceled()]).is_err(), "too early");
        let mut idle = lost();
        let ticks = (0..2 * TICKS_MAX)
            .position(|_| apply(&mut idle, 12 * S, Command::tick(), &[]).is_err());
        assert_eq!(ticks, Some(TICKS_MAX as usize + 1), "none is left");
        assert!(idle.finish(Nanos(12 * S + LATE_NS + 1)).is_err(), "the work has stopped");
        assert!(lost().finish(Nanos(11 * S)).is_ok());
        assert!(lost().finish(Nanos(12 * S + LATE_NS + 1)).is_err(), "nobody ticks");
    }

    #[test]
    fn a_window_of_zero_ends_at_a_start_under_the_rules_that_say_so() {
        for (rules, is_right) in [(5, false), (6, true)] {
            let mut absence = lost();
            absence.sessions.get_mut(&SLOT.0).unwrap().window_ns = 0;
            let mut regime = gavel_types::StoredRegime::default();
            regime.rules = gavel_types::RulesVersion(rules);
            let start = AdminStart { incarnation: 2, configuration: 0, idle_expiry_ms: 0, regime };
            let start = Command::admin_start(SessionSlot::NONE, SeqNo(0), &start);
            assert_eq!(apply(&mut absence, 11 * S, start, &[canceled()]).is_ok(), is_right);
        }
    }

    #[test]
    fn a_reconnected_session_keeps_its_orders() {
        let mut absence = lost();
        establish(&mut absence, 11 * S);
        assert!(apply(&mut absence, 12 * S, Command::tick(), &[canceled()]).is_err());
    }

    #[test]
    fn a_session_is_evicted_only_from_a_full_table_and_without_live_orders() {
        let evicts = |sessions_max, reports: &[Report]| {
            let mut absence = Absence { sessions_max: Some(sessions_max), ..lost() };
            apply(&mut absence, 12 * S, Command::tick(), reports).is_ok()
        };
        assert!(evicts(1, &[canceled(), negotiated(SLOT)]));
        assert!(!evicts(2, &[canceled(), negotiated(SLOT)]));
        assert!(!evicts(1, &[negotiated(SLOT), canceled()]));
    }

    #[test]
    fn only_an_expired_sessions_slot_is_reused() {
        let mut absence = lost();
        let tick = Command::tick();
        assert!(apply(&mut absence, 3_600 * S, tick, &[canceled(), negotiated(SLOT)]).is_err());
        let mut idle = Absence::default();
        let start = AdminStart {
            incarnation: 1,
            configuration: 0,
            idle_expiry_ms: 1_000,
            regime: <_>::default(),
        };
        let start = Command::admin_start(SessionSlot::NONE, SeqNo(0), &start);
        assert_eq!(apply(&mut idle, 0, start, &[negotiated(SLOT)]), Ok(()));
        assert_eq!(apply(&mut idle, S, Command::tick(), &[]), Ok(()));
        assert_eq!(apply(&mut idle, 2 * S, Command::tick(), &[negotiated(SLOT)]), Ok(()));
    }
}
