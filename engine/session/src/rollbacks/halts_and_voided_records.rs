//! What a new history begins with, from version 6 of the rules on: a closed venue, funded
//! instruments that wait for reconciliation, or a voided poison record.
//!
//! Invariants: the halts begin before the history's first record fires any timer. Only that record
//! can begin one, so no failover and no client can.
//! Not here: what a recovery halt does to an instrument (the book).

use super::blocked_requests::void_blocks;
use super::voided_transfers::VoidedTransfers;
use crate::Sessioned;
use crate::reference_data::AuditText;
use gavel_contract::{Amendment, Discard, HaltCause, OrderMachine, Outbox, StepResult};
use gavel_types::{
    AdminStart, Body, BusinessRejectReason, Command, CommandKind, Feature, InstrumentQuery,
    KillScope, LogRecord, OrderRejectReason, Quarantine, RejectedMessage, SeqNo, SessionSlot,
    Stamp, SymbolId, Term, VoidRecord,
};
use gavel_wire::client::{refusal, template_of};

/// How the audit trail's note of a voided record begins.
pub const VOID_NOTE: &str = "An operator has voided record ";

/// How a record has failed.
#[derive(Clone, Copy, Debug)]
pub struct Poison {
    /// The instrument in which it has failed, unless `quarantine` is `None`.
    pub symbol: SymbolId,
    pub quarantine: Quarantine,
    /// False only in the voids of release 0.5.0, which could claim that no client had a report.
    pub is_rollback: bool,
}

impl Poison {
    /// The record that takes the place of the one that has failed.
    #[must_use]
    pub fn void(self, failed: &LogRecord, closes_venue: bool) -> LogRecord {
        let LogRecord { stamp, command } = failed;
        let reason = BusinessRejectReason::Other;
        let is_request = CommandKind::from_code(command.kind).and_then(template_of).is_some();
        let rejection = match command.parse() {
            Ok(Body::Rejected(rejection)) => Some(*rejection),
            _ => is_request.then(|| refusal(command, reason)),
        };
        let none = RejectedMessage { ref_template: 0, reason, reserved: 0, ref_tag: 0, ref_id: 0 };
        let transfer_hash = match command.parse() {
            // A timer of an instrument may fail at any record, and the transfer is then harmless.
            Ok(Body::Transfer(transfer)) if self.quarantine == Quarantine::None => {
                VoidedTransfers::hash(transfer)
            }
            _ => 0,
        };
        let body = VoidRecord {
            rejection: rejection.unwrap_or(none),
            term: stamp.term,
            transfer_hash,
            logon: command.logon().unwrap_or_default(),
            symbol: self.symbol,
            quarantine: self.quarantine,
            kind: command.kind,
            closes_venue,
            reserved: 0,
        };
        let command = match rejection {
            Some(_) => Command::void(command.session, command.client_seq, &body),
            None => Command::void(SessionSlot::NONE, SeqNo(0), &body),
        };
        let variant = 2 * self.quarantine.code() + u8::from(closes_venue);
        let term = stamp.term.after_void(!self.is_rollback, variant);
        LogRecord { stamp: Stamp { term, ..*stamp }, command }
    }
}

impl<M: OrderMachine> Sessioned<M> {
    /// Begins the halts of a venue that `first` has restored or switched to another site. `last`
    /// is the term of the record before it.
    pub(super) fn halt_after_rollback(&mut self, last: Term, first: &LogRecord) {
        if let Ok(Body::Void(void)) = first.command.parse()
            && void.term.follows_rollback(last)
        {
            // The voided record was the first of a restored venue.
            self.halt(first.stamp, HaltCause::Unreconciled);
        }
        let Ok(Body::AdminStart(start)) = first.command.parse() else { return };
        if !M::HAS_VENUE || !start.regime.rules.has(Feature::RecoveryHalts) {
            return;
        }
        self.halt(first.stamp, HaltCause::Unreconciled);
        if start.incarnation & AdminStart::CLOSED != 0 {
            self.halt(first.stamp, HaltCause::Closed);
        }
    }

    /// Applies the record that replaces a poison record. It fires no timer, because one of those
    /// may be what has failed.
    #[cold]
    pub(crate) fn void(&mut self, record: &LogRecord, void: &VoidRecord, out: &mut impl Outbox) {
        let stamp = record.stamp;
        let mut note = AuditText::new();
        note.add(format_args!("{VOID_NOTE}{}, at which the engine failed.", stamp.index));
        if let Some(kind) = CommandKind::from_code(void.kind) {
            note.add(format_args!(" Its kind was {kind:?}."));
            if void_blocks(kind, void.quarantine, self.regime.rules) {
                let sender = self.sender_of(&record.command).unwrap_or(void.logon);
                self.rollbacks.blocked_requests.block(sender, kind);
                self.may_be_halted = true;
            }
        }
        if self.take_seq(record, out) {
            self.refuse(record, &void.rejection, out);
            let uuid = self.sessions[record.command.session.0 as usize].uuid;
            let number = record.command.client_seq;
            note.add(format_args!(" Request {number} of session {uuid} is rejected."));
        }
        if void.transfer_hash != 0 {
            self.rollbacks.voided_transfers.push(void.transfer_hash);
        }
        if void.quarantine != Quarantine::None {
            self.halt(stamp, HaltCause::Poison(void.symbol, void.quarantine));
            note.add(format_args!(" Instrument {} is halted.", void.symbol));
        }
        if void.closes_venue {
            self.halt(stamp, HaltCause::Closed);
            note.add(format_args!(" The venue is closed."));
        }
        self.reference_data.add_note(stamp, note.as_bytes());
    }

    fn halt(&mut self, stamp: Stamp, cause: HaltCause) {
        let progress = self.machine.amend(stamp, &Amendment::RecoveryHalt(cause), &mut Discard);
        assert!(progress == StepResult::Done, "a recovery halt changes no order");
        self.may_be_halted |= cause != HaltCause::Unreconciled;
        // The feed needs no event: a new history begins a new session of it.
        match cause {
            HaltCause::Poison(symbol, _) => {
                self.note_switch((KillScope::Symbol, symbol.0), &mut Discard);
            }
            _ => self.notify_of_blocks(),
        }
    }

    /// How far a symbol is kept from the code in which a poison record has failed.
    #[must_use]
    pub fn quarantine(&self, symbol: SymbolId) -> Quarantine {
        self.machine.symbol_state(symbol).map_or(Quarantine::None, |it| it.quarantine)
    }

    /// True if no order or quote may reach a symbol.
    pub(crate) fn refuses_entry(&self, symbol: SymbolId) -> bool {
        self.machine.symbol_state(symbol).is_some_and(|it| {
            it.quarantine != Quarantine::None
                || it.is_venue_closed && self.has(Feature::ClosedRefusals)
        })
    }

    /// Finds out whether requests must be checked for a halt. Only a symbol can tell that the venue
    /// is open.
    pub(crate) fn review_halts(&mut self) {
        let symbols = (0..).map_while(|nth| self.machine.nth_symbol(nth));
        let mut states = symbols.filter_map(|it| self.machine.symbol_state(it)).peekable();
        let may_be_halted = !self.rollbacks.blocked_requests.is_empty()
            || M::HAS_VENUE && states.peek().is_none()
            || states.any(|it| it.is_venue_closed || it.quarantine != Quarantine::None);
        self.may_be_halted = may_be_halted;
    }

    /// Refuses an order of a closed venue or a blocked session, and a request for a quarantined
    /// instrument, before any other check, since its sender may be repeating the poison record.
    /// False if it may go on.
    #[cold]
    #[inline(never)]
    pub(crate) fn refuses_halted(&mut self, record: &LogRecord, out: &mut impl Outbox) -> bool {
        let command = &record.command;
        if self.is_blocked_request(command) {
            self.refuse(record, &refusal(command, BusinessRejectReason::Other), out);
            return true;
        }
        let Some((symbol, body)) = command.symbol().zip(command.parse().ok()) else { return false };
        match (self.quarantine(symbol), body) {
            (_, Body::NewOrder(order)) if self.refuses_entry(symbol) => {
                self.reject_order(record, order, OrderRejectReason::ExchangeClosed, out);
            }
            (Quarantine::None, _)
            | (Quarantine::CancelOnly, Body::Cancel(_) | Body::OrderStatus(_)) => return false,
            (_, Body::MarketData(query)) if InstrumentQuery::of(query).is_some() => return false,
            _ => self.refuse(record, &refusal(command, BusinessRejectReason::Other), out),
        }
        true
    }
}
