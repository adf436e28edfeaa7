//! Applies records to the session layer: dispatch by kind, client sequence numbers, permissions.

use super::sessions::report_numbering::Numbering;
use super::sessions::timers::Pause;
use super::{Sessioned, TERM_RUNS_MAX};
use gavel_contract::{
    ApplyProbe, BadState, CopyRuleAt, DynOutbox, Machine, OrderMachine, Outbox, StateSink,
    StateSource, StepResult,
};
use gavel_types::limits::BURST;
use gavel_types::{
    Body, ClOrdId, Command, CommandKind, Feature, Index, LogRecord, Memo, Nanos, RejectedMessage,
    Report, SeqNo, SessionSlot, SessionUuid, Stamp, TermRun,
};
use gavel_wire::client::{MASS_QUOTE_TEMPLATE, business_reject, template_of};

impl<M: OrderMachine> Machine for Sessioned<M> {
    fn apply(&mut self, record: &LogRecord, out: &mut impl Outbox) -> StepResult {
        assert!(self.pause.is_none(), "a paused record is finished before the next enters");
        if M::HAS_VENUE && self.feed.is_on {
            return self.step_published(Some(record), out);
        }
        self.step_unpublished(Some(record), out)
    }

    fn resume(&mut self, out: &mut impl Outbox) -> StepResult {
        if M::HAS_VENUE && self.feed.is_on {
            return self.step_published(None, out);
        }
        self.step_unpublished(None, out)
    }

    /// # Panics
    /// Always: time may only advance through records, so that replay reproduces it.
    fn advance(&mut self, _stamp: Stamp, _out: &mut impl Outbox) -> StepResult {
        panic!("time passes by records")
    }

    #[inline]
    fn prefetch(&self, records: &[LogRecord]) {
        self.machine.prefetch(records);
    }

    #[inline]
    fn probe(&self) -> Option<&ApplyProbe> {
        self.machine.probe()
    }

    fn due(&self) -> Nanos {
        self.deadlines.due().min(self.machine.due()).min(self.transitions.next).min(self.feed.due())
    }

    fn save(&self, out: &mut impl StateSink) {
        assert!(self.pause.is_none(), "a paused record is finished before the state is saved");
        self.save_sessions(out);
        self.machine.save(out);
        if self.has_feed() {
            self.feed.save(self.feed_works_in_steps(), out);
        }
        if self.has_feed() && self.has(Feature::ExecutablePrices) {
            self.feed.save_recheck(out);
        }
    }

    fn restore(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        self.restore_sessions(from)?;
        self.machine.restore(from)?;
        self.await_expiries();
        self.review_halts();
        if self.has_feed() {
            self.feed.restore(self.feed_works_in_steps(), from)?;
        }
        if self.has_feed() && self.has(Feature::ExecutablePrices) {
            self.feed.restore_recheck(from)?;
        }
        self.set_firm_quotas();
        self.check_machine()
    }

    fn digest(&self, _session_key: &dyn Fn(SessionSlot) -> u64) -> u64 {
        self.book_digest()
    }

    fn memory_bytes(&self) -> usize {
        self.machine.memory_bytes()
            + self.sessions.capacity() * size_of::<super::Session>()
            + self.by_uuid.capacity() * size_of::<(SessionUuid, SessionSlot)>()
            + self.by_conn.capacity() * size_of::<(gavel_types::ConnId, SessionSlot)>()
            + self.free.capacity() * size_of::<SessionSlot>()
            + self.deadlines.memory_bytes()
            + self.moves.memory_bytes()
            + self.reference_data.memory_bytes()
            + self.order_quotas.memory_bytes()
            + self.feed.memory_bytes()
            + self.balance_notifier.memory_bytes()
            + self.transfer_texts.memory_bytes()
            + self.mass_quotes.memory_bytes()
            + crate::rollbacks::Rollbacks::MEMORY_BYTES
            + self.term_runs.capacity() * size_of::<TermRun>()
    }
}

fn parse(command: &Command) -> Body<'_> {
    command.parse().expect("the log holds only commands that this build can read")
}

/// The permission that a client's message needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Right {
    /// To query market data and order status.
    Ask,
    /// To enter, change and cancel orders.
    Trade,
    /// To change symbols, phases and limits.
    Steer,
}

impl Right {
    /// The right that a message for the inner machine needs; None for records that the session
    /// layer handles.
    #[inline(always)]
    fn of(body: &Body<'_>) -> Option<Self> {
        match body {
            Body::MarketData(_) | Body::OrderStatus(_) => Some(Self::Ask),
            Body::NewOrder(_)
            | Body::Cancel(_)
            | Body::Replace(_)
            | Body::Reduce(_)
            | Body::FirmCancel(_)
            | Body::QuoteCancel(_)
            | Body::MassAction(_) => Some(Self::Trade),
            Body::DefineSymbol(_)
            | Body::SetPhase(_)
            | Body::SetBands(_)
            | Body::SetRisk(_)
            | Body::Kill(_) => Some(Self::Steer),
            Body::AdminStart(_)
            | Body::Negotiate(_)
            | Body::Establish(_)
            | Body::Disconnect(_)
            | Body::Finish(_)
            | Body::SetAck(_)
            | Body::Operator(_)
            | Body::Move(_)
            | Body::Venue(_)
            | Body::Feed(_)
            | Body::Void(_)
            | Body::Fragment(_)
            | Body::Memo(_)
            | Body::OpenOrders(_)
            | Body::Transfer(_)
            | Body::TransferText(_)
            | Body::Balances(_)
            | Body::Limits(_)
            | Body::QuoteEntries(_)
            | Body::MassQuote(_)
            | Body::Protection(_)
            | Body::KillSwitch(_)
            | Body::Tick
            | Body::Skip(_)
            | Body::Rejected(_) => None,
        }
    }
}

impl<M: OrderMachine> Sessioned<M> {
    /// Applies `record`, or resumes the paused one, in the copy of the code that serves `out`.
    #[inline(always)]
    pub(crate) fn step_unpublished<O: Outbox>(
        &mut self,
        record: Option<&LogRecord>,
        out: &mut O,
    ) -> StepResult {
        match record {
            _ if !O::HAS_OWN_CODE => self.step_shared(record, DynOutbox::new(out)),
            Some(record) => self.apply_unpublished(record, out),
            None => self.resume_unpublished(out),
        }
    }

    #[inline(never)]
    fn step_shared(&mut self, record: Option<&LogRecord>, mut out: DynOutbox<'_>) -> StepResult {
        match record {
            Some(record) => self.apply_unpublished(record, &mut out),
            None => self.resume_unpublished(&mut out),
        }
    }

    /// Applies a record, apart from what the feed publishes of it.
    #[inline(always)]
    fn apply_unpublished(&mut self, record: &LogRecord, out: &mut impl Outbox) -> StepResult {
        assert!(record.stamp.index == self.applied.next(), "records are applied in log order");
        if self.term_runs.last().is_none_or(|run| run.term != record.stamp.term) {
            self.begin_term(record);
            if record.command.kind == CommandKind::Void.code() {
                return self.apply_void(record, out);
            }
        }
        let progress = if record.stamp.time < self.transitions.next {
            self.dispatch(record, out)
        } else {
            self.transition_then(record, out)
        };
        self.finish(record.stamp, progress, out)
    }

    #[cold]
    #[inline(never)]
    fn apply_void(&mut self, record: &LogRecord, out: &mut impl Outbox) -> StepResult {
        if let Body::Void(void) = parse(&record.command) {
            self.void(record, void, out);
        }
        self.finish(record.stamp, StepResult::Done, out)
    }

    /// Continues what [`Self::apply_unpublished`] has paused.
    fn resume_unpublished(&mut self, out: &mut impl Outbox) -> StepResult {
        let pause = self.pause.take().expect("only a paused record is resumed");
        let is_inside = match pause {
            Pause::Machine(..) | Pause::Ending(_) | Pause::Cancelling(_) => true,
            Pause::Waiting(_) | Pause::Sweep(_) | Pause::Telling(_) => false,
            Pause::Turning { is_inside, .. } => is_inside,
            Pause::Publishing => false,
            Pause::Quoting(record) => {
                if self.resume_entry(&record, out) == StepResult::Paused {
                    self.pause = Some(pause);
                    return StepResult::Paused;
                }
                false
            }
        };
        if is_inside {
            let received = if let Pause::Machine(_, time) = pause { time } else { Nanos(0) };
            let mut numbering = Numbering::answering(out, &mut self.sessions, received);
            if self.machine.resume(&mut numbering) == StepResult::Paused {
                self.pause = Some(pause);
                return StepResult::Paused;
            }
        }
        let (stamp, progress) = match pause {
            Pause::Machine(stamp, _) | Pause::Telling(stamp) => (stamp, StepResult::Done),
            Pause::Cancelling(stamp) | Pause::Sweep(stamp) => (stamp, self.tick(stamp, out)),
            Pause::Ending(record) | Pause::Waiting(record) | Pause::Quoting(record) => {
                (record.stamp, self.handle_with_room(&record, &parse(&record.command), out))
            }
            Pause::Turning { record, .. } => (record.stamp, self.transition_then(&record, out)),
            Pause::Publishing => unreachable!("only the feed pauses so, and it resumes itself"),
        };
        self.finish(stamp, progress, out)
    }

    /// Applies a record once no calendar has a transition due.
    #[inline(always)]
    pub(super) fn dispatch(&mut self, record: &LogRecord, out: &mut impl Outbox) -> StepResult {
        const NEW: u8 = CommandKind::NewOrder.code();
        const CANCEL: u8 = CommandKind::Cancel.code();
        const REPLACE: u8 = CommandKind::Replace.code();
        match record.command.kind {
            NEW => self.dispatch_order::<NEW>(record, out),
            CANCEL => self.dispatch_order::<CANCEL>(record, out),
            REPLACE => self.dispatch_order::<REPLACE>(record, out),
            _ => self.dispatch_any(record, out),
        }
    }

    /// Does what [`Self::dispatch_any`] does. It is compiled once for each frequent kind of
    /// command, so that no check has to ask for the kind again.
    #[inline]
    fn dispatch_order<const KIND: u8>(
        &mut self,
        record: &LogRecord,
        out: &mut impl Outbox,
    ) -> StepResult {
        if record.command.kind == KIND
            && let Ok(body) = record.command.parse()
            && self.enters(&record.command, &body)
        {
            return self.application(record, &body, out);
        }
        self.dispatch_any(record, out)
    }

    #[inline(never)]
    fn dispatch_any(&mut self, record: &LogRecord, out: &mut impl Outbox) -> StepResult {
        let body = parse(&record.command);
        if self.enters(&record.command, &body) {
            self.handle(record, &body, out)
        } else {
            self.end_due_then(record, &body, out)
        }
    }

    /// Ends a record that is done, once subscribers are told what it has changed.
    #[inline(always)]
    fn finish(&mut self, stamp: Stamp, progress: StepResult, out: &mut impl Outbox) -> StepResult {
        if progress == StepResult::Paused {
            return progress;
        }
        if self.notices.may_have_audience && self.tell_all(stamp, out) == StepResult::Paused {
            self.pause = Some(Pause::Telling(stamp));
            return StepResult::Paused;
        }
        self.applied = stamp.index;
        progress
    }

    /// True if the record will reach the inner machine, which then fires its own due timers.
    #[inline(always)]
    fn enters(&self, command: &Command, body: &Body<'_>) -> bool {
        let Some(right) = Right::of(body) else { return false };
        self.sessions.get(command.session.0 as usize).is_some_and(|session| {
            session.may(right) && command.client_seq >= session.expected_seq && !session.is_finished
        })
    }

    /// Fires the machine's due timers before a session record is handled, as for any other record.
    fn end_due_then(
        &mut self,
        record: &LogRecord,
        body: &Body<'_>,
        out: &mut impl Outbox,
    ) -> StepResult {
        if matches!(body, Body::AdminStart(_)) {
            self.note_break(record);
        }
        let room = out.free();
        let mut numbering = Numbering::new(out, &mut self.sessions);
        if self.machine.advance(record.stamp, &mut numbering) == StepResult::Paused {
            self.pause = Some(Pause::Ending(*record));
            return StepResult::Paused;
        }
        if out.free() == room {
            return self.handle(record, body, out);
        }
        self.handle_with_room(record, body, out)
    }

    /// Handles a record after timers have produced reports. Pauses until the outbox has space for
    /// the most reports that one step can make.
    fn handle_with_room(
        &mut self,
        record: &LogRecord,
        body: &Body<'_>,
        out: &mut impl Outbox,
    ) -> StepResult {
        if out.free() < BURST {
            self.pause = Some(Pause::Waiting(*record));
            return StepResult::Paused;
        }
        self.handle(record, body, out)
    }

    #[inline]
    fn handle(&mut self, record: &LogRecord, body: &Body<'_>, out: &mut impl Outbox) -> StepResult {
        let stamp = record.stamp;
        let slot = record.command.session;
        if !self.rollbacks.blocked_requests.is_empty() && self.refuses_blocked(record, out) {
            return StepResult::Done;
        }
        match body {
            Body::AdminStart(start) => self.start(stamp, start, out),
            Body::Negotiate(negotiate) => self.negotiate(stamp, negotiate, out),
            Body::Establish(establish) => self.establish(stamp, establish, out),
            Body::Disconnect(gone) => self.disconnect(stamp, gone, out),
            Body::Finish(finish) => self.finish_sending(stamp, slot, finish, out),
            Body::SetAck(ack) => {
                self.ack = Some(CopyRuleAt { index: stamp.index, rule: (**ack).into() });
                self.rollbacks.note_rule((**ack).into());
                StepResult::Done
            }
            // It counts only as the first record of a term.
            Body::Void(_) => StepResult::Done,
            Body::Tick => {
                self.delay_auctions_after_stall(record);
                self.delay_overdue_auctions(stamp, self.machine.due());
                self.tick(stamp, out)
            }
            Body::Skip(skip) => self.skip(stamp, slot, skip.until, out),
            Body::Rejected(rejected) => self.rejected(record, rejected, out),
            Body::Memo(memo) => self.memo(record, memo, out),
            Body::OpenOrders(asked) => self.list_orders(record, asked, out),
            Body::Transfer(asked) => self.transfer(record, asked, out),
            Body::TransferText(part) => self.take_transfer_text(part),
            Body::Balances(asked) => self.list_balances(record, asked, out),
            Body::Limits(asked) => self.tell_limits(record, asked, out),
            Body::QuoteEntries(part) => {
                self.mass_quotes.add(slot, part);
                StepResult::Done
            }
            Body::MassQuote(asked) => self.mass_quote(record, asked, out),
            Body::Protection(asked) => self.protection(record, asked, out),
            Body::KillSwitch(asked) => self.kill_switch(record, asked, out),
            Body::Move(step) => self.move_step(record, step, out),
            Body::Venue(step) => self.venue_step(record, step, out),
            Body::Feed(command) => self.ask_feed(stamp, command),
            Body::SetPhase(hours) if slot == SessionSlot::NONE => {
                if self.reference_data.settings().is_some() || self.moves.defer(hours) {
                    return StepResult::Done;
                }
                self.notices.changed = Some(hours.symbol);
                self.pass_on(record, out)
            }
            Body::Operator(_) | Body::Fragment(_) => {
                if let Body::Operator(command) = body {
                    self.note_control(command, out);
                }
                self.pass_on(record, out)
            }
            Body::MarketData(query) if self.notices.listed.is_some() => {
                self.list(record, query, out)
            }
            Body::MarketData(_)
            | Body::OrderStatus(_)
            | Body::NewOrder(_)
            | Body::Cancel(_)
            | Body::Replace(_)
            | Body::Reduce(_)
            | Body::MassAction(_)
            | Body::FirmCancel(_)
            | Body::QuoteCancel(_)
            | Body::DefineSymbol(_)
            | Body::SetPhase(_)
            | Body::SetBands(_)
            | Body::SetRisk(_)
            | Body::Kill(_) => self.application(record, body, out),
        }
    }

    /// Passes a record to the inner machine.
    #[inline(always)]
    pub(super) fn pass_on(&mut self, record: &LogRecord, out: &mut impl Outbox) -> StepResult {
        let mut numbering = Numbering::answering(out, &mut self.sessions, record.command.received);
        let progress = self.machine.apply(record, &mut numbering);
        if progress == StepResult::Paused {
            self.pause = Some(Pause::Machine(record.stamp, record.command.received));
        }
        progress
    }

    /// Notes the first record of a term.
    #[cold]
    fn begin_term(&mut self, record: &LogRecord) {
        let stamp = record.stamp;
        let last = self.term_runs.last().map(|run| run.term);
        assert!(last.is_none_or(|term| term < stamp.term), "terms never fall along the log");
        if self.term_runs.len() == TERM_RUNS_MAX {
            self.term_runs.remove(0);
            self.term_runs[0].first_index = Index(1);
        }
        self.term_runs.push(TermRun { term: stamp.term, first_index: stamp.index });
        self.note_break(record);
        match last {
            Some(last) if last.is_of_other_history(stamp.term) => {
                self.note_new_history(last, record);
            }
            Some(last) => self.note_failover(last, record),
            None => {}
        }
    }

    fn skip(
        &mut self,
        stamp: Stamp,
        slot: SessionSlot,
        until: SeqNo,
        out: &mut impl Outbox,
    ) -> StepResult {
        if self.sessions.get(slot.0 as usize).is_some_and(|session| !session.is_finished) {
            self.burn_until(stamp, slot, until, out);
        }
        StepResult::Done
    }

    /// Consumes the record's client sequence number. Returns false and changes nothing for a
    /// duplicate, or if the client has finished sending.
    #[inline(always)]
    pub(super) fn take_seq(&mut self, record: &LogRecord, out: &mut impl Outbox) -> bool {
        let slot = record.command.session;
        let seq = record.command.client_seq;
        let Some(session) = self.sessions.get_mut(slot.0 as usize) else { return false };
        if seq == session.expected_seq && !session.is_finished {
            session.expected_seq = SeqNo(seq.0.saturating_add(1));
            return true;
        }
        if seq < session.expected_seq || session.is_finished {
            return false;
        }
        self.burn_until(record.stamp, slot, seq, out);
        self.sessions[slot.0 as usize].expected_seq = SeqNo(seq.0.saturating_add(1));
        true
    }

    fn rejected(
        &mut self,
        record: &LogRecord,
        why: &RejectedMessage,
        out: &mut impl Outbox,
    ) -> StepResult {
        if !self.take_seq(record, out) {
            return StepResult::Done;
        }
        if why.ref_template == MASS_QUOTE_TEMPLATE {
            return self.refuse_mass_quote(record, why, out);
        }
        self.refuse(record, why, out);
        StepResult::Done
    }

    /// Returns a memo to its session as a report, whatever the session's role.
    #[cold]
    #[inline(never)]
    fn memo(&mut self, record: &LogRecord, memo: &Memo, out: &mut impl Outbox) -> StepResult {
        if self.take_seq(record, out) {
            self.note_memo(record, memo);
            let report = Report::memo(record.stamp, record.command.session, memo);
            Numbering::new(out, &mut self.sessions).push(report);
        }
        StepResult::Done
    }

    pub(super) fn refuse(
        &mut self,
        record: &LogRecord,
        why: &RejectedMessage,
        out: &mut impl Outbox,
    ) {
        let names_order = [CommandKind::NewOrder, CommandKind::Replace].map(template_of);
        if names_order.contains(&Some(why.ref_template)) {
            self.machine.note_refused_id(record.command.session, ClOrdId(why.ref_id));
        }
        let body = business_reject(record.command.client_seq, why);
        let report = Report::business_reject(record.stamp, record.command.session, &body);
        Numbering::answering(out, &mut self.sessions, record.command.received).push(report);
    }

    /// Passes an application message to the machine, if the session's key may send it.
    #[inline(always)]
    fn application(
        &mut self,
        record: &LogRecord,
        body: &Body<'_>,
        out: &mut impl Outbox,
    ) -> StepResult {
        if !self.take_seq(record, out) || self.may_be_halted && self.refuses_halted(record, out) {
            return StepResult::Done;
        }
        let session = &self.sessions[record.command.session.0 as usize];
        let (right, is_allowed) = if matches!(body, Body::NewOrder(_)) {
            (Right::Trade, session.may(Right::Trade) && !self.is_cancel_only(&session.uuid))
        } else {
            let right = Right::of(body).expect("the machine answers it");
            (right, session.may(right))
        };
        if !is_allowed {
            self.refuse_role(record, right, out);
            return StepResult::Done;
        }
        if right != Right::Trade
            && self.has_reference_data()
            && let Some(progress) = self.consult(record, body, out)
        {
            return progress;
        }
        if self.moves.may_concern(&record.command)
            && let Some(why) = self.check_route(record)
        {
            self.refuse(record, &why, out);
            return StepResult::Done;
        }
        if let Some(why) = self.check_mark(&record.command, body) {
            self.refuse(record, &why, out);
            return StepResult::Done;
        }
        if self.reference_data.has_firms {
            match body {
                Body::NewOrder(order) if self.exceeds_quota(record, order) => {
                    return self.reject_for_quota(record, order, out);
                }
                Body::NewOrder(order) if !self.is_for_own_account(record, order) => {
                    return self.enter_for_other(record, order, out);
                }
                Body::Replace(replace) if self.names_stray(record, replace) => {
                    return self.refuse_account(record, out);
                }
                _ => {}
            }
        }
        self.pass_on(record, out)
    }
}
