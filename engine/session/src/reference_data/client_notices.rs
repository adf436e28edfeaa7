//! Notices: the list of instruments, news of their changes, and busts.
//!
//! Inputs -> outputs: a request for instruments, a changed symbol, a Bust step -> reports.
//! Invariants: only a FIX session, or one whose last Establish named schema version 3 or later,
//! gets a notice. Subscribers are notified of a change by the same record that makes it.
//! Limits: a change of a symbol costs a report for each subscriber.

use super::halt_publication::{Pass, shown_phase};
use crate::sessions::report_numbering::Numbering;
use crate::sessions::timers::Pause;
use crate::{Session, Sessioned};
use alloc::vec::Vec;
use gavel_contract::{Amendment, BustedFill, OrderMachine, Outbox, StepResult};
use gavel_types::{
    AuctionCause, BustSide, Contract, ExecBust, FirmId, InstrumentNotice, InstrumentQuery,
    InstrumentStatus, InstrumentsEnd, Listing, LogRecord, MarketDataQuery, Name, Report,
    SessionSlot, Side, Stamp, SymbolId, TrdMatchId, planted,
};

/// Most instruments that are listed between two pauses. A pause can end the executor's duty cycle,
/// so the reports of earlier records leave while a long list is made.
const INSTRUMENTS_PER_CALL: usize = 16;

/// The most slots that an instrument's status and definition take.
const REPORTS_PER_INSTRUMENT: usize = 1 + InstrumentNotice::PARTS_MAX;

/// The notices of the current record that are not made yet.
#[derive(Debug)]
pub(crate) struct Notices {
    /// False only if no session has subscribed.
    pub(crate) may_have_subscribers: bool,
    /// False only if no session has subscribed to instruments or to balances.
    pub(crate) may_have_audience: bool,
    /// The slots of the subscribers, ascending, and of some sessions that have ceased to be one.
    subscribers: Vec<SessionSlot>,
    /// A symbol that has changed, and of which subscribers have not been told yet.
    pub(crate) changed: Option<SymbolId>,
    pub(super) pass: Option<Pass>,
    /// The symbol that subscribers are being told of, and the next one's place in `subscribers`.
    telling: Option<(SymbolId, usize)>,
    /// The number of instruments listed so far for the current request.
    pub(crate) listed: Option<usize>,
    /// The slot at which telling FIX sessions of a symbol that has left goes on.
    departure_at: usize,
}

impl Notices {
    pub(crate) fn new(places: usize) -> Self {
        let subscribers = Vec::with_capacity(places);
        Self {
            may_have_subscribers: false,
            may_have_audience: false,
            subscribers,
            changed: None,
            pass: None,
            telling: None,
            listed: None,
            departure_at: 0,
        }
    }

    /// Finds the subscribers among restored sessions.
    pub(super) fn rebuild(&mut self, sessions: &[Session]) {
        let slots = (0..).map(SessionSlot).zip(sessions);
        self.subscribers.extend(slots.filter(|(_, it)| it.is_subscribed).map(|(slot, _)| slot));
        self.may_have_subscribers = !self.subscribers.is_empty();
        self.may_have_audience = true;
    }
}

impl<M: OrderMachine> Sessioned<M> {
    /// Tells sessions of the instruments and balances that a record has changed.
    #[inline(never)]
    pub(crate) fn tell_all(&mut self, stamp: Stamp, out: &mut impl Outbox) -> StepResult {
        let has_listeners = !self.balance_notifier.listeners.is_empty();
        self.notices.may_have_audience = self.notices.may_have_subscribers || has_listeners;
        match self.tell(stamp, out) {
            StepResult::Done if has_listeners => self.tell_balances(stamp, out),
            progress => progress,
        }
    }

    /// Sends subscribers a notice of each changed symbol. On Paused, the caller sets `self.pause`.
    pub(crate) fn tell(&mut self, stamp: Stamp, out: &mut impl Outbox) -> StepResult {
        while self.notices.may_have_subscribers {
            let next = self.notices.telling.take().or_else(|| {
                let changed = self.notices.changed.take();
                let halted = self.machine.take_halted();
                self.notices.changed = changed.and(halted).filter(|it| Some(*it) != changed);
                let of_pass = || self.notices.pass.take().and_then(|pass| self.next_of_pass(pass));
                Some((changed.or(halted).or_else(of_pass)?, 0))
            });
            let Some((symbol, first)) = next else { break };
            let Some(notice) = self.instrument_notice(symbol) else { continue };
            let product = self.machine.product(symbol).unwrap_or_default();
            for nth in first..self.notices.subscribers.len() {
                let slot = self.notices.subscribers[nth];
                if !self.sessions[slot.0 as usize].is_subscribed {
                    continue;
                }
                if out.free() < REPORTS_PER_INSTRUMENT {
                    self.notices.telling = Some((symbol, nth));
                    return StepResult::Paused;
                }
                if self.sessions[slot.0 as usize].hears_status {
                    self.tell_status(stamp, slot, &notice, out);
                }
                notice.parts(&product, stamp, slot).for_each(|part| self.push(part, out));
            }
            self.notices.subscribers.retain(|slot| self.sessions[slot.0 as usize].is_subscribed);
            self.notices.may_have_subscribers = !self.notices.subscribers.is_empty();
        }
        StepResult::Done
    }

    /// Tells each FIX session that a symbol has left with its orders, because a gateway knows
    /// orders only by their session's reports. Such a session gets no other notice of an
    /// instrument, and older gateways ignore this one. On Paused, the caller sets `self.pause`.
    pub(crate) fn tell_departure(
        &mut self,
        stamp: Stamp,
        symbol: SymbolId,
        out: &mut impl Outbox,
    ) -> StepResult {
        let Some(notice) = self.instrument_notice(symbol) else { return StepResult::Done };
        for at in core::mem::take(&mut self.notices.departure_at)..self.sessions.len() {
            let session = &self.sessions[at];
            if !session.is_negotiated() || !self.is_fix(&session.uuid) {
                continue;
            }
            if out.free() == 0 {
                self.notices.departure_at = at;
                return StepResult::Paused;
            }
            self.push(Report::instrument(stamp, SessionSlot(at as u32), &notice), out);
        }
        StepResult::Done
    }

    /// Answers a request for instruments. Called again after each pause.
    pub(crate) fn list(
        &mut self,
        record: &LogRecord,
        logged: &MarketDataQuery,
        out: &mut impl Outbox,
    ) -> StepResult {
        let query = InstrumentQuery::of(logged).expect("it asks for instruments");
        let wants_status = InstrumentQuery::wants_status(logged);
        let stamp = record.stamp;
        let slot = record.command.session;
        // A failure in a query is no reason to halt the instrument that it names.
        self.machine.probe().inspect(|probe| probe.turn_to(None));
        let mut listed = self.notices.listed.take().unwrap_or(0);
        let mut next_row = 0;
        for _ in 0..INSTRUMENTS_PER_CALL {
            if out.free() < REPORTS_PER_INSTRUMENT {
                break;
            }
            let symbol = match query.symbol {
                Some(symbol) => (listed == 0).then_some(symbol),
                None => self.machine.nth_symbol(listed),
            };
            let Some(notice) = symbol.and_then(|symbol| self.notice_at(symbol, &mut next_row))
            else {
                let end = InstrumentsEnd { request_id: query.request_id, count: listed as u64 };
                self.push(Report::instruments_end(stamp, slot, &end), out);
                if let Some(is_on) = query.subscribes {
                    self.subscribe(slot, is_on);
                    let session = &mut self.sessions[slot.0 as usize];
                    session.hears_status = is_on && (wants_status || session.hears_status);
                }
                return StepResult::Done;
            };
            if wants_status {
                self.tell_status(stamp, slot, &notice, out);
            }
            match &self.machine.product(notice.symbol) {
                Some(it) if it.contract != Contract::default() || !it.ticks.rows().is_empty() => {
                    notice.parts(it, stamp, slot).for_each(|part| self.push(part, out));
                }
                _ => self.push(Report::instrument(stamp, slot, &notice), out),
            }
            listed += 1;
        }
        self.notices.listed = Some(listed);
        self.pause = Some(Pause::Waiting(*record));
        StepResult::Paused
    }

    /// Sends the status that precedes this definition. It has the phase that the definition shows.
    fn tell_status(
        &mut self,
        stamp: Stamp,
        to: SessionSlot,
        notice: &InstrumentNotice,
        out: &mut impl Outbox,
    ) {
        let Some(status) = self.machine.instrument_status(notice.symbol) else { return };
        let cause = if status.phase == notice.phase { status.cause } else { AuctionCause::None };
        let status = InstrumentStatus { phase: notice.phase, cause, ..status };
        self.push(Report::instrument_status(stamp, to, &status), out);
    }

    fn subscribe(&mut self, slot: SessionSlot, is_on: bool) {
        self.sessions[slot.0 as usize].is_subscribed = is_on;
        if is_on && let Err(at) = self.notices.subscribers.binary_search(&slot) {
            self.notices.subscribers.insert(at, slot);
        }
        // Halts that were noted while nobody subscribed are dropped, because a machine that is
        // restored from a snapshot would not have them.
        (self.notices.changed, self.notices.pass, _) = (None, None, self.machine.take_halted());
        self.notices.may_have_subscribers |= is_on;
        self.notices.may_have_audience = true;
    }

    /// An instrument as clients see it. One that has moved to another cluster counts as delisted.
    #[must_use]
    pub fn instrument_notice(&self, symbol: SymbolId) -> Option<InstrumentNotice> {
        self.notice_at(symbol, &mut 0)
    }

    /// As [`Self::instrument_notice`]. `guess` is the entry's likely position in the reference
    /// data.
    fn notice_at(&self, symbol: SymbolId, guess: &mut usize) -> Option<InstrumentNotice> {
        use crate::symbol_move::MoveState::{Discarded, Released};
        let state = self.machine.symbol_state(symbol)?;
        let entry = self.reference_data.instrument_at(symbol, guess);
        let definition = state.definition;
        let has_left = matches!(self.move_state(symbol).0, Released | Discarded);
        let listing = entry.as_ref().map_or(Listing::Listed, |it| it.listing);
        Some(InstrumentNotice {
            tick: definition.tick,
            price_min: definition.price_min,
            price_max: definition.price_max,
            lot: definition.lot,
            qty_max: definition.qty_max,
            protection: definition.protection,
            symbol,
            qty_scale: definition.qty_scale,
            stp: definition.stp,
            phase: shown_phase(state.phase, self.shows_block(&state)),
            listing: if has_left { Listing::Delisted } else { listing },
            name: Name::cut(entry.as_ref().map_or("", |it| it.name.as_str())),
        })
    }

    /// Applies a Bust step: corrects positions and balances, and reports to both sides.
    pub(super) fn bust(&mut self, stamp: Stamp, trade: TrdMatchId, out: &mut impl Outbox) {
        let Some((entry, sides)) = self.reference_data.bust(trade) else { return };
        self.tell_feed_of_bust(trade, &entry, out);
        let funded = self.reference_data.bust_funds(trade);
        if let Some((funds, _)) = funded {
            let progress =
                self.amend(stamp, &Amendment::Reverse(funds, sides.map(|it| it.account)), out);
            assert!(progress == StepResult::Done, "a bust changes no order");
        }
        let told = if planted!(self, BustTellsBuyerOnly) { 1 } else { 2 };
        for (nth, (side, of)) in [Side::Buy, Side::Sell].into_iter().zip(sides).enumerate() {
            let symbol = entry.symbol;
            let qty = entry.qty;
            let account = of.account;
            let fill = BustedFill { trade, symbol, side, qty, account, firm: of.firm };
            if !planted!(self, BustKeepsPositions) {
                let progress = self.amend(stamp, &Amendment::Unwind(fill), out);
                assert!(progress == StepResult::Done, "a bust changes no order");
            }
            let Some(slot) = self.reader_of(&of).filter(|_| nth < told) else { continue };
            let report = ExecBust {
                order_id: of.order_id,
                cl_ord_id: of.cl_ord_id,
                exec_id: self.machine.take_exec_id(),
                exec_ref_id: of.exec_id,
                trd_match_id: trade,
                last_px: entry.price,
                last_qty: qty,
                symbol,
                account,
                side,
                reserved: [0; 7],
            };
            let session = &mut self.sessions[slot.0 as usize];
            session.unread_fill = session.next_number;
            session.is_overdue = false;
            let report = Report::exec_bust(stamp, slot, &report);
            match funded.map(|(funds, assets)| funds.opposite().settlement(side, account, assets)) {
                Some(settled) => {
                    settled.parts(report).into_iter().for_each(|it| self.push(it, out))
                }
                None => self.push(report, out),
            }
        }
    }

    /// The session that is told of a bust: the one that traded. If that has ended, has lost its key
    /// or reads no notices, another session of the firm that reads notices, preferably one with a
    /// valid key and a connection. A FIX session is told of its own busts only.
    fn reader_of(&self, side: &BustSide) -> Option<SessionSlot> {
        let reads = |it: &Session| it.reads_notices && !(it.is_finished && it.conn.is_none());
        let is_of_firm = |it: &Session| side.firm != FirmId::NONE && it.firm == side.firm;
        let has_key = |it: &Session| self.role_of(&it.uuid, it.key_id, it.role).is_some();
        let own = self.slot(&side.session).filter(|slot| {
            let session = &self.sessions[slot.0 as usize];
            let is_same = session.key_id == side.key_id || is_of_firm(session);
            reads(session) && (has_key(session) && is_same || self.is_fix(&session.uuid))
        });
        let others = (0..)
            .map(SessionSlot)
            .zip(&self.sessions)
            .filter(|(_, it)| reads(it) && is_of_firm(it) && !self.is_fix(&it.uuid));
        own.or_else(|| {
            others.min_by_key(|(_, it)| (!has_key(it), it.conn.is_none())).map(|(slot, _)| slot)
        })
    }

    pub(crate) fn push(&mut self, report: Report, out: &mut impl Outbox) {
        Numbering::new(out, &mut self.sessions).push(report);
    }
}
