//! SecurityStatusRequest: changes a symbol's trading phase.
//!
//! Inputs -> outputs: [`SetPhase`] -> trades of the uncross, day orders that expire, one
//! SteeringReport.
//! Invariants: the book is uncrossed when it leaves a call phase, so continuous trading never
//! starts on a crossed book.
//! Limits: pauses when the outbox has no room; [`LOOKED_AT_MAX`] orders a step.
//! Not here: the auction's price (auction.rs).

use crate::auction::Uncross;
use crate::book::{Book, Step, Task};
use crate::orders::Slot;
use crate::reports::{Emit, Steered};
use crate::session_orders::about;
use crate::symbol::{BIDS, BookIndex, LadderIndex};
use alloc::vec;
use alloc::vec::Vec;
use gavel_contract::Outbox;
use gavel_types::limits::BURST;
use gavel_types::{
    CancelReason, CommandKind, Event, EventKind, Nanos, Price, RulesVersion, SessionSlot, SetPhase,
    SteeringResult, SymbolId, TimeInForce, TradingPhase,
};

/// Maximum number of orders examined per step: a large book may have few day orders.
const LOOKED_AT_MAX: usize = BURST;

/// Progress of a symbol's phase change.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Leaving {
    book: BookIndex,
    to: TradingPhase,
    steered: Steered,
    stage: Stage,
    /// Day orders that expired so far.
    expired: u64,
    /// True if this change starts continuous trading.
    begins: bool,
    /// True if this change ends the trading day.
    ends: bool,
    /// True if, at the end of the day, the last trade price becomes the reference price.
    turns: bool,
}

#[derive(Clone, Copy, Debug)]
enum Stage {
    /// The book is uncrossed.
    Uncross(Uncross),
    /// The phase is set.
    Move,
    /// Day orders expire; `at` is the next order to examine in `ladder`.
    DayEnd { ladder: LadderIndex, at: Slot },
    /// The SteeringReport is sent.
    Answer,
}

impl Book {
    /// Begins a phase change for a session, or for trading hours if `is_by_hours`.
    pub(crate) fn set_phase(
        &mut self,
        (session, is_by_hours): (SessionSlot, bool),
        asked: &SetPhase,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let (command, request_id) = (CommandKind::SetPhase, asked.request_id);
        let steered = Steered { session, command, request_id };
        let Some(place) = self.book_of(asked.symbol) else {
            emit.steered(steered, SteeringResult::UnknownSymbol, 0);
            return Step::Done;
        };
        // The trading schedule opens only closed symbols; it never lifts a halt.
        let phase = self.books[place.index()].phase;
        if is_by_hours && asked.phase != TradingPhase::Closed && phase != TradingPhase::Closed {
            return self.finish_symbol(place);
        }
        if asked.reference < Price(1) {
            emit.steered(steered, SteeringResult::ValueIncorrect, 0);
            return self.finish_symbol(place);
        }
        let book = &mut self.books[place.index()];
        let turns = emit.rules >= RulesVersion::TRADING_DAYS;
        if asked.reference != Price::NULL {
            book.reference = asked.reference;
            // The new reference price supersedes the last trade price.
            book.last = if turns { Price::NULL } else { book.last };
        }
        let continuous = TradingPhase::Continuous;
        let begins = asked.phase == continuous && book.phase != continuous;
        let uncrosses = book.phase.is_collecting() && !asked.phase.is_collecting();
        let stage = match self.auction(place) {
            Some(auction) if uncrosses => Stage::Uncross(Uncross::at(auction.ticks)),
            _ => Stage::Move,
        };
        let ends = asked.phase == TradingPhase::Closed && phase != TradingPhase::Closed;
        let stays = is_by_hours && phase == TradingPhase::Halt;
        let (to, expired) = (if stays { phase } else { asked.phase }, 0);
        self.continue_with(Task::Leaving(Leaving {
            book: place,
            to,
            steered,
            stage,
            expired,
            begins,
            ends,
            turns,
        }))
    }

    /// Continues a phase change until it is done or pauses.
    pub(crate) fn leave(&mut self, mut leaving: Leaving, emit: &mut Emit<'_, impl Outbox>) -> Step {
        let book = leaving.book;
        let mut looked_at = 0;
        loop {
            let needed = if matches!(leaving.stage, Stage::Uncross(_)) { 2 } else { 1 };
            if looked_at == LOOKED_AT_MAX || !emit.has_room(needed) {
                return self.pause(Task::Leaving(leaving));
            }
            looked_at += 1;
            leaving.stage = match leaving.stage {
                Stage::Uncross(mut uncross) => {
                    if self.uncross(book, &mut uncross, emit) {
                        Stage::Uncross(uncross)
                    } else {
                        Stage::Move
                    }
                }
                Stage::Move => {
                    self.move_to(book, leaving.to, emit);
                    if leaving.ends && leaving.turns {
                        self.books[book.index()].turn_prices();
                    }
                    let at = self.first_in(book, BIDS);
                    if leaving.ends { Stage::DayEnd { ladder: BIDS, at } } else { Stage::Answer }
                }
                Stage::DayEnd { ladder, at } => self.end_day(&mut leaving, ladder, at, emit),
                Stage::Answer => {
                    emit.steered(leaving.steered, SteeringResult::Done, leaving.expired);
                    if leaving.begins && self.books[book.index()].all_or_none > 0 {
                        return self.retry_all_aon(book);
                    }
                    return self.finish_symbol(book);
                }
            };
        }
    }

    /// Expires the order at `at` if it is a day order; returns the next stage.
    fn end_day(
        &mut self,
        leaving: &mut Leaving,
        ladder: LadderIndex,
        at: Slot,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Stage {
        if at == Slot::NIL {
            return match ladder.next() {
                None => Stage::Answer,
                Some(ladder) => Stage::DayEnd { ladder, at: self.first_in(leaving.book, ladder) },
            };
        }
        let next = self.following(at);
        let order = self.orders.order(at);
        if order.time_in_force == TimeInForce::Day {
            let own_name = order.cl_ord_id;
            self.cancel_resting(at, CancelReason::Expired, own_name, emit);
            leaving.expired += 1;
        }
        Stage::DayEnd { ladder, at: next }
    }

    /// The number of live Day orders entered before `time`, per symbol, in symbol order.
    pub(crate) fn day_orders_before(&self, time: Nanos) -> Vec<(SymbolId, u64)> {
        let mut counts = vec![0; self.books.len()];
        for slot in self.orders.live_slots() {
            let order = self.orders.order(slot);
            let is_meant = order.time_in_force == TimeInForce::Day
                && self.session_orders.entered(slot) < about(time);
            counts[order.book.index()] += u64::from(is_meant);
        }
        let books = self.by_symbol().into_iter().map(BookIndex::index);
        let counts = books.map(|book| (self.books[book].rules.symbol, counts[book]));
        counts.filter(|(_, count)| *count > 0).collect()
    }

    /// Sets a symbol's phase and publishes the change.
    pub(crate) fn move_to(
        &mut self,
        book: BookIndex,
        phase: TradingPhase,
        emit: &mut Emit<'_, impl Outbox>,
    ) {
        self.books[book.index()].phase = phase;
        let (kind, flags) = (EventKind::Phase.code(), phase.code());
        self.publish_event(book, emit, Event { kind, flags, ..Event::default() });
    }
}
