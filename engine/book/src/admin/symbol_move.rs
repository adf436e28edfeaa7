//! A symbol's move between clusters. The source *freezes* its book, the target *stages* a copy that
//! does not trade yet, and then one of them opens its book and the other deletes it.
//! A *ladder* is a symbol's sorted price levels for its bids, asks, buy stops or sell stops.
//!
//! Inputs -> outputs: steps of a move -> a Restated for each order that arrives.
//! Invariants: a staged order holds its slot, level and ClOrdID, so opening cannot fail; no order
//! of a moving symbol expires.
//! Limits: [`BURST`] orders, accounts or sessions between two pauses.
//! Not here: the order of steps, and refusing requests for the symbol (the session layer).
//! Source: RULES.md, "Moves".

mod export;
mod import;
pub(crate) mod rows;

pub use export::Export;
pub use rows::{moves_guards, moves_protected_orders, moving_account};

use crate::book::{Book, Step, Task};
use crate::instrument::move_state::MoveState;
use crate::reports::Emit;
use crate::risk::{AccountIndex, Party};
use crate::tables::book_and_ladder_ids::{BIDS, BookIndex};
use crate::tables::orders::{Order, Slot};
use gavel_contract::{MoveRefusal, MoveRow, Outbox};
use gavel_types::limits::BURST;
use gavel_types::{CancelReason, EventKind, MoveStep, SessionSlot, TradingPhase};

/// Progress of a move step that opens or deletes a symbol's state.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Handover {
    book: BookIndex,
    step: MoveStep,
    stage: Stage,
}

#[derive(Clone, Copy, Debug)]
enum Stage {
    Orders(Slot),
    Positions(AccountIndex),
    History(SessionSlot),
}

pub(crate) fn require(holds: bool, refusal: MoveRefusal) -> Result<(), MoveRefusal> {
    if holds { Ok(()) } else { Err(refusal) }
}

impl Book {
    #[cold]
    pub(crate) fn move_step(&mut self, row: &MoveRow) -> Result<Step, MoveRefusal> {
        assert!(self.is_between_records(), "a paused record is finished before another one enters");
        // A step of a move reads the symbol's orders in one record.
        self.scheduler.stop_metering();
        let is_funded = self.book_of(row.symbol).is_some_and(|it| self.is_funded(it));
        require(!is_funded, MoveRefusal::Funded)?;
        let is_halted =
            self.book_of(row.symbol).map_or(self.is_closed(), |it| self.has_halt_cause(it));
        let gives_up = matches!(row.step, MoveStep::Thaw | MoveStep::Discard);
        require(!is_halted || gives_up, MoveRefusal::Killed)?;
        if row.step == MoveStep::Definition {
            self.import_definition(row)?;
        }
        let place = self.book_of(row.symbol).ok_or(MoveRefusal::UnknownSymbol)?;
        let is_condemned = |book: &Self| {
            let mut is_any = false;
            book.for_each_of(place, |slot| is_any |= book.is_condemned(slot));
            is_any
        };
        let is_outdated =
            row.step == MoveStep::Release && !self.activity.is_idle() && is_condemned(self);
        let book = &mut self.books[place.index()];
        let not_killed =
            require(!book.is_killed && !self.risk.is_venue_killed, MoveRefusal::Killed);
        book.move_state = match row.step {
            MoveStep::Freeze => {
                not_killed?;
                self.lift_budget();
                return Ok(self.first_then(Task::Work(place), Task::Freeze(place)));
            }
            MoveStep::Seal => return not_killed.map(|()| Step::Done),
            MoveStep::Release => {
                not_killed.and(require(
                    book.move_state == MoveState::Frozen && !is_outdated,
                    MoveRefusal::Changed,
                ))?;
                MoveState::Own
            }
            MoveStep::Thaw | MoveStep::Open | MoveStep::Discard => MoveState::Own,
            MoveStep::Definition => MoveState::Staged,
            _ => return self.import(place, row).map(|()| Step::Done),
        };
        if row.step == MoveStep::Open {
            // Mass cancels that began before now have passed over the staged orders.
            self.scheduler.exempt_from_mass_cancels(place);
        }
        self.timers
            .suspend(place, row.step == MoveStep::Definition || self.recovery.of(place).is_on);
        let stage = Stage::Orders(self.first_from(place, Some(BIDS)));
        Ok(self.continue_with(Task::Handover(Handover { book: place, step: row.step, stage })))
    }

    /// Freezes a symbol that has no work left.
    pub(crate) fn freeze(&mut self, book: BookIndex) -> Step {
        self.books[book.index()].move_state = MoveState::Frozen;
        self.timers.suspend(book, true);
        Step::Done
    }

    /// Opens a symbol, or deletes its orders, positions and history.
    #[cold]
    pub(crate) fn hand_over(
        &mut self,
        mut task: Handover,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        self.publish_replaced(emit);
        let book = task.book;
        let opens = matches!(task.step, MoveStep::Thaw | MoveStep::Open);
        for _ in 0..BURST {
            if !emit.has_room(2) {
                break;
            }
            task.stage = match task.stage {
                Stage::Orders(Slot::NIL) if opens => {
                    self.move_to(book, self.books[book.index()].phase, emit);
                    self.schedule_out_of_band(book);
                    // Orders that fell due during the move expire now.
                    return self.continue_with(Task::Begin);
                }
                Stage::Orders(Slot::NIL) => Stage::Positions(AccountIndex(0)),
                Stage::Orders(slot) => {
                    let next = self.next_of_symbol(slot);
                    match opens {
                        true => self.open_order(slot, task.step, emit),
                        false => self.delete_order(slot, task.step, emit),
                    }
                    Stage::Orders(next)
                }
                Stage::Positions(account) if account.index() < self.risk.accounts.len() => {
                    let key = self.risk.key(account, book);
                    self.risk.positions.find_mut(key).into_iter().for_each(|it| it.net = 0);
                    Stage::Positions(AccountIndex(account.0 + 1))
                }
                Stage::Positions(_) => Stage::History(SessionSlot(0)),
                Stage::History(session) if session.0 < self.session_orders.sessions_max() => {
                    self.ended.forget_symbol(session, self.books[book.index()].rules.symbol);
                    Stage::History(SessionSlot(session.0 + 1))
                }
                Stage::History(_) => {
                    self.drop_call(book);
                    self.move_to(book, TradingPhase::Closed, emit);
                    return Step::Done;
                }
            };
        }
        self.pause(Task::Handover(task))
    }

    fn open_order(&mut self, slot: Slot, step: MoveStep, emit: &mut Emit<'_, impl Outbox>) {
        let order = *self.orders.order(slot);
        if step == MoveStep::Open {
            emit.restated(self.counters.exec(), self.view(slot));
            self.publish_order(slot, EventKind::Add, order.leaves, emit);
            if self.is_under_switch(&order) || self.is_tripped(slot) {
                self.cancel_resting(slot, CancelReason::Killed, order.cl_ord_id, emit);
            }
        }
    }

    fn delete_order(&mut self, slot: Slot, step: MoveStep, emit: &mut Emit<'_, impl Outbox>) {
        if step == MoveStep::Release {
            emit.spend(1);
            self.publish_order(slot, EventKind::Delete, self.orders.order(slot).leaves, emit);
        }
        self.remove_from_level(slot);
        self.remove_live(slot);
    }

    /// True if the order's symbol is frozen or staged.
    pub(crate) fn is_moving(&self, slot: Slot) -> bool {
        self.books[self.orders.order(slot).book.index()].move_state != MoveState::Own
    }

    /// An order's session, and its account if risk tracks it.
    fn parties_of(&self, order: &Order) -> [Option<&Party>; 2] {
        let account = self.risk.account(order.account).map(|at| &self.risk.accounts[at.index()].1);
        [self.risk.sessions.get(order.session.0 as usize), account]
    }

    fn has_limits(&self, order: &Order) -> [bool; 2] {
        self.parties_of(order).map(|party| party.is_some_and(Party::has_limits))
    }

    fn is_under_switch(&self, order: &Order) -> bool {
        self.risk.is_venue_killed
            || self.books[order.book.index()].is_killed
            || self.parties_of(order).iter().flatten().any(|party| party.is_killed)
            || self.risk.firms.firm(self.risk.firms.of(order.account)).party.is_killed
            || self.has_own_kill_switch(self.risk.firms.of(order.account))
    }
}
