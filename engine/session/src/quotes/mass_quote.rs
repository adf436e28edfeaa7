//! Collects the entries of a mass quote from their records, and applies them at its own.
//!
//! Inputs -> outputs: QuoteEntries records and a MassQuote -> fills, and one MassQuoteAck.
//! Invariants: a mass quote is applied whole within one record, or not at all. If it is refused
//! whole, all of its session's quotes end, because the prices that it was to replace are stale.
//! Not here: what becomes of each side (the book).

use super::report_folding::Folding;
use crate::Sessioned;
use crate::apply::Right;
use crate::reference_data::permissions::TAG_ACCOUNT;
use crate::sessions::report_numbering::Numbering;
use crate::sessions::timers::Pause;
use crate::symbol_move::MoveState;
use alloc::vec::Vec;
use gavel_contract::{BadState, OrderMachine, Outbox, Quote, StateSink, StateSource, StepResult};
use gavel_types::limits::{BURST, QUOTE_ENTRIES_MAX};
use gavel_types::{
    Account, BusinessRejectReason, CancelReason, ClOrdId, Command, Feature, LogRecord, MassQuote,
    MassQuoteAck, Nanos, NewOrder, Price, Qty, QuoteEntries, QuoteEntry, QuoteRejectReason,
    QuoteSide, RejectedMessage, SessionSlot, Side, Stamp, quote_option,
};
use gavel_wire::client::refusal;
use zerocopy::{IntoBytes, TryFromBytes};

#[derive(Debug)]
pub(crate) struct MassQuotes {
    /// The session whose entries were logged last, and those entries.
    session: SessionSlot,
    entries: Vec<QuoteEntry>,
    /// The number of entries that the machine was given; `None` between mass quotes.
    begun: Option<usize>,
    /// The options and the answer so far of the mass quote that is being applied.
    options: u8,
    ack: MassQuoteAck,
}

impl MassQuotes {
    pub(crate) fn new() -> Self {
        Self {
            session: SessionSlot::NONE,
            entries: Vec::with_capacity(QUOTE_ENTRIES_MAX),
            begun: None,
            options: 0,
            ack: MassQuoteAck::new(0, Account(0), 0),
        }
    }

    pub(crate) fn clear(&mut self) {
        self.session = SessionSlot::NONE;
        self.entries.clear();
        self.begun = None;
    }

    /// Keeps the entries of a record, if they follow those that are kept.
    pub(crate) fn add(&mut self, session: SessionSlot, part: &QuoteEntries) {
        let kept = self.entries.len();
        if (session, part.position) != (self.session, kept as u64) || kept == QUOTE_ENTRIES_MAX {
            self.clear();
        }
        if part.position == self.entries.len() as u64 {
            self.session = session;
            self.entries.extend(part.entries);
        }
    }

    /// True if all entries of this mass quote are kept.
    fn has_all(&self, session: SessionSlot, asked: &MassQuote) -> bool {
        let logged = usize::from(asked.count).next_multiple_of(2);
        logged == 0 || (self.session, self.entries.len()) == (session, logged)
    }

    /// The outbox for the entry that the machine was given last.
    fn folding<O>(&mut self, out: O) -> Folding<'_, O> {
        let begun = self.begun.expect("an entry is being applied");
        let sends_changes = self.options & quote_option::REPORTS != 0;
        Folding { out, reasons: &mut self.ack.reasons[begun - 1], sends_changes }
    }

    pub(crate) fn save(&self, out: &mut impl StateSink) {
        out.put([self.session.0, self.entries.len() as u32].as_bytes());
        out.put(self.entries.as_bytes());
    }

    pub(crate) fn restore(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        let bad = BadState::new("the entries of an unfinished mass quote are invalid");
        let mut head = [0_u32; 2];
        from.take(head.as_mut_bytes())?;
        let [session, count] = head;
        if count as usize > QUOTE_ENTRIES_MAX || !count.is_multiple_of(2) {
            return Err(bad);
        }
        self.session = SessionSlot(session);
        for _ in 0..count {
            let mut bytes = [0; size_of::<QuoteEntry>()];
            from.take(&mut bytes)?;
            self.entries.push(QuoteEntry::try_read_from_bytes(&bytes).map_err(|_| bad)?);
        }
        Ok(())
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.entries.capacity() * size_of::<QuoteEntry>()
    }
}

impl<M: OrderMachine> Sessioned<M> {
    /// Applies a MassQuote record. Called again after each pause.
    #[inline(never)]
    pub(crate) fn mass_quote(
        &mut self,
        record: &LogRecord,
        asked: &MassQuote,
        out: &mut impl Outbox,
    ) -> StepResult {
        let LogRecord { stamp, command } = record;
        if self.mass_quotes.begun.is_none() {
            if !self.take_seq(record, out) {
                self.mass_quotes.clear();
                return StepResult::Done;
            }
            let account = match self.admit_mass_quote(command, asked) {
                Ok(account) => account,
                Err(why) => return self.refuse_mass_quote(record, &why, out),
            };
            let ack = MassQuoteAck::new(asked.quote_id, account, asked.count);
            self.mass_quotes.ack = MassQuoteAck { received: command.received, ..ack };
            self.mass_quotes.options = asked.options;
            self.mass_quotes.begun = Some(0);
        }
        loop {
            self.name_trip();
            // An entry may halt its symbol, and the machine remembers only the last such symbol.
            if self.tell(*stamp, out) == StepResult::Paused || out.free() < BURST {
                self.pause = Some(Pause::Waiting(*record));
                return StepResult::Paused;
            }
            let Some(next) = self.mass_quotes.begun.filter(|it| *it < asked.count.into()) else {
                return self.answer_mass_quote(*stamp, command.session, out);
            };
            if self.apply_entry(record, next, out) == StepResult::Paused {
                self.pause = Some(Pause::Quoting(*record));
                return StepResult::Paused;
            }
        }
    }

    /// Continues the entry at which the machine has paused.
    pub(crate) fn resume_entry(&mut self, record: &LogRecord, out: &mut impl Outbox) -> StepResult {
        let numbering = Numbering::answering(out, &mut self.sessions, record.command.received);
        self.machine.resume(&mut self.mass_quotes.folding(numbering))
    }

    /// The account of a mass quote that may be applied.
    fn admit_mass_quote(
        &self,
        command: &Command,
        asked: &MassQuote,
    ) -> Result<Account, RejectedMessage> {
        use BusinessRejectReason::{NotAuthorized, Other, UnsupportedMessageType};
        let session = &self.sessions[command.session.0 as usize];
        if !self.has(Feature::Quotes) {
            return Err(refusal(command, UnsupportedMessageType));
        }
        if !session.may(Right::Trade) || self.is_cancel_only(&session.uuid) {
            return Err(refusal(command, NotAuthorized));
        }
        if !self.mass_quotes.has_all(command.session, asked) {
            return Err(refusal(command, Other));
        }
        let foreign =
            || RejectedMessage { ref_tag: TAG_ACCOUNT, ..refusal(command, NotAuthorized) };
        self.account_for(session, asked.account).ok_or_else(foreign)
    }

    /// Answers a mass quote with a BusinessMessageReject, and ends its session's quotes.
    pub(crate) fn refuse_mass_quote(
        &mut self,
        record: &LogRecord,
        why: &RejectedMessage,
        out: &mut impl Outbox,
    ) -> StepResult {
        self.mass_quotes.clear();
        self.refuse(record, why, out);
        self.end_quotes(record.stamp, record.command.session, CancelReason::Killed, out)
    }

    /// Cancels a session's quotes, as the last thing that a record does.
    pub(crate) fn end_quotes(
        &mut self,
        stamp: Stamp,
        session: SessionSlot,
        why: CancelReason,
        out: &mut impl Outbox,
    ) -> StepResult {
        let mut numbering = Numbering::new(out, &mut self.sessions);
        let progress = self.machine.cancel_quotes(stamp, session, why, &mut numbering);
        if progress == StepResult::Paused {
            self.pause = Some(Pause::Machine(stamp, Nanos(0)));
        }
        progress
    }

    fn apply_entry(
        &mut self,
        record: &LogRecord,
        position: usize,
        out: &mut impl Outbox,
    ) -> StepResult {
        let LogRecord { stamp, command } = record;
        let mut entry = self.mass_quotes.entries[position];
        self.mass_quotes.begun = Some(position + 1);
        let closure = self.closure_of(&entry);
        if let Some(reason) = closure.or_else(|| self.mismatch_of(command, &entry)) {
            let reasons = &mut self.mass_quotes.ack.reasons[position];
            for (side, noted) in [&mut entry.bid, &mut entry.ask].into_iter().zip(reasons) {
                if !side.is_left_out() {
                    *side = QuoteSide::CANCEL;
                    *noted = reason;
                }
            }
        }
        if closure.is_some() {
            return StepResult::Done;
        }
        let resting = NewOrder::limit(ClOrdId(0), entry.symbol, Side::Buy, Qty(1), Price(1));
        let quote = Quote {
            entry,
            account: self.mass_quotes.ack.account,
            options: self.mass_quotes.options,
            may_add: !self.reference_data.has_firms || !self.exceeds_quota(record, &resting),
        };
        let numbering = Numbering::answering(out, &mut self.sessions, command.received);
        self.machine.quote(
            *stamp,
            command.session,
            &quote,
            &mut self.mass_quotes.folding(numbering),
        )
    }

    /// Why no request may reach an entry's symbol, if that is so. It then has no quotes.
    fn closure_of(&self, entry: &QuoteEntry) -> Option<QuoteRejectReason> {
        if self.may_be_halted && self.refuses_entry(entry.symbol) {
            return Some(QuoteRejectReason::ExchangeClosed);
        }
        let is_away = self.move_state(entry.symbol).0 != MoveState::Open;
        is_away.then_some(QuoteRejectReason::UnknownSymbol)
    }

    /// The reason to refuse an entry whose mark does not fit its instrument.
    fn mismatch_of(&self, command: &Command, entry: &QuoteEntry) -> Option<QuoteRejectReason> {
        let mark = Some(entry.mark).filter(|it| it.value() != 0)?;
        Some(match self.compare_mark(command, entry.symbol, mark)?.reason {
            BusinessRejectReason::UnknownSymbol => QuoteRejectReason::UnknownSymbol,
            _ => QuoteRejectReason::IncorrectQuantity,
        })
    }

    /// Tells a trip apart from a kill switch in the last entry. The book refuses both as Killed.
    fn name_trip(&mut self) {
        let MassQuotes { begun, ack, .. } = &mut self.mass_quotes;
        let Some(last) = begun.and_then(|it| it.checked_sub(1)) else { return };
        for reason in ack.reasons[last].iter_mut().filter(|it| **it == QuoteRejectReason::Killed) {
            if self.machine.protection(ack.account).is_tripped() {
                *reason = QuoteRejectReason::ProtectionTripped;
            }
        }
    }

    fn answer_mass_quote(
        &mut self,
        stamp: Stamp,
        to: SessionSlot,
        out: &mut impl Outbox,
    ) -> StepResult {
        let protection = self.machine.protection(self.mass_quotes.ack.account);
        let trip = if protection.is_tripped() { protection.trip } else { 0 };
        let ack = MassQuoteAck { trip, ..self.mass_quotes.ack };
        ack.parts(stamp, to).for_each(|part| self.push(part, out));
        self.mass_quotes.clear();
        StepResult::Done
    }
}
