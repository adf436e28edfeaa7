//! Mass cancels: OrderMassActionRequest, FirmCancelRequest, cancel-on-disconnect, kill switches.
//!
//! Inputs -> outputs: a scope -> a Canceled for every order in it, then the asker's answer.
//! Invariants: a mass cancel *condemns* the orders in its scope that are live when it begins, and
//! no later one. A condemned order does not trade: its symbol is *cleaned* of it first. A refused
//! request changes nothing but the count of reports.
//! Limits: a mass cancel reads the orders of its session and symbol, as far as it names them.
//! Not here: deciding to cancel on disconnect (the session layer), kill switch state
//! (admin/symbol_and_risk_commands.rs).

use crate::book::{Book, Step, Task};
use crate::quotes::protected_orders::Protected;
use crate::reports::{Emit, Steered};
use crate::scheduler::work_budget::{ACTIONS_PER_PAUSE, MASS_CANCELS_MAX};
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::orders::{Node, Order, Slot};
use crate::work_limits::LOOKS_PER_REPORT;
use gavel_contract::Outbox;
use gavel_types::limits::firm_accounts_max;
use gavel_types::{
    Account, CancelReason, ClOrdId, CommandKind, ExecCanceled, Feature, FirmId, Kill, KillScope,
    MassAction, MassActionRejectReason, MassActionScope, MassActionType, OrderId, OrderSelection,
    Participant, SessionSlot, SteeringResult, SymbolId,
};
use zerocopy::{Immutable, IntoBytes, TryFromBytes};

/// The mass cancels of other symbols that a cleaning passes over for one look.
const PASSED_PER_LOOK: usize = 16;

/// A place in the sessions' lists of orders.
#[derive(Clone, Copy, Debug, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub(crate) struct Cursor {
    pub(crate) session: SessionSlot,
    /// The session's last order that was examined and stays; NIL if there is none.
    pub(crate) kept: Slot,
}

impl Cursor {
    pub(crate) const START: Self = Self { session: SessionSlot(0), kept: Slot::NIL };
}

/// The kinds of orders in a mass cancel's scope. The values are part of the snapshot format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable)]
#[repr(u8)]
enum Kinds {
    All = 0,
    /// Quotes and the other protected orders, after a trip.
    Protected = 1,
    Quotes = 2,
}

/// A mass cancel that is under way. It is also a row of a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub(crate) struct MassCancel {
    pub(crate) serial: u64,
    /// The ClOrdID of an OrderMassActionRequest, or the request id of a kill switch.
    request_id: u64,
    /// Counts only with `has_participant`.
    participant: Participant,
    /// The ids that an order in scope has; 0 for any.
    order_id: OrderId,
    cl_ord_id: ClOrdId,
    pub(crate) cursor: Cursor,
    /// The scope. Each part is NONE (for the side, 0) if it takes in all.
    pub(crate) session: SessionSlot,
    pub(crate) book: BookIndex,
    firm: FirmId,
    /// Counts only with `has_account`.
    account: Account,
    /// The session that gets the answer, or NONE.
    pub(crate) answer_to: SessionSlot,
    /// The number of orders cancelled so far.
    pub(crate) affected: u32,
    why: CancelReason,
    side: u8,
    has_account: bool,
    has_participant: bool,
    /// Its reports name a split as their cause.
    is_for_split: bool,
    kinds: Kinds,
    reserved: [u8; 2],
}

impl MassCancel {
    /// A mass cancel of the venue's orders, without an answer.
    pub(crate) const fn of_all(why: CancelReason) -> Self {
        Self {
            serial: 0,
            request_id: 0,
            participant: Participant { firm: 0, key_id: 0 },
            order_id: OrderId(0),
            cl_ord_id: ClOrdId(0),
            cursor: Cursor::START,
            session: SessionSlot::NONE,
            book: BookIndex::NONE,
            firm: FirmId::NONE,
            account: Account(0),
            answer_to: SessionSlot::NONE,
            affected: 0,
            why,
            side: 0,
            has_account: false,
            has_participant: false,
            is_for_split: false,
            kinds: Kinds::All,
            reserved: [0; 2],
        }
    }

    pub(crate) const fn of_session(session: SessionSlot, why: CancelReason) -> Self {
        Self { session, ..Self::of_all(why) }
    }

    pub(crate) const fn of_account(account: Account) -> Self {
        Self { account, has_account: true, ..Self::of_all(CancelReason::Killed) }
    }

    pub(crate) const fn of_firm(firm: FirmId) -> Self {
        Self { firm, ..Self::of_all(CancelReason::Killed) }
    }

    pub(crate) const fn of_symbol(book: BookIndex) -> Self {
        Self { book, ..Self::of_all(CancelReason::Killed) }
    }

    pub(crate) const fn of_split(book: BookIndex, names_cause: bool) -> Self {
        Self { is_for_split: names_cause, ..Self::of_symbol(book) }
    }

    pub(crate) const fn of_quotes(session: SessionSlot, why: CancelReason) -> Self {
        Self { kinds: Kinds::Quotes, ..Self::of_session(session, why) }
    }

    /// The mass cancel of a trip, which is reported to `answer_to`.
    pub(crate) const fn of_trip(account: Account, answer_to: SessionSlot) -> Self {
        Self { kinds: Kinds::Protected, answer_to, ..Self::of_account(account) }
    }

    /// Lets one order expire.
    pub(crate) const fn of_order(session: SessionSlot, book: BookIndex, order_id: OrderId) -> Self {
        Self { book, order_id, ..Self::of_session(session, CancelReason::Expired) }
    }

    /// Where a walk over its orders begins.
    fn start(&self) -> Cursor {
        let is_of_all = self.session == SessionSlot::NONE;
        if is_of_all { Cursor::START } else { Cursor { session: self.session, ..Cursor::START } }
    }

    fn covers(&self, book: BookIndex) -> bool {
        self.book == BookIndex::NONE || self.book == book
    }
}

impl Book {
    /// Starts the mass cancel of an OrderMassActionRequest, or refuses the request. With `of_firm`,
    /// it covers all sessions of the participant.
    pub(crate) fn mass_action(
        &mut self,
        session: SessionSlot,
        asked: &MassAction,
        of_firm: Option<&OrderSelection>,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let Some(own) = self.scope_of(session, asked, emit) else { return Step::Done };
        let Some(selection) = of_firm else { return self.begin_mass_cancel(own) };
        let participant = self.participants[session.0 as usize];
        let OrderSelection { order_id, cl_ord_id, .. } =
            self.resolve_former_id(participant, selection);
        self.begin_mass_cancel(MassCancel {
            session: SessionSlot::NONE,
            participant,
            has_participant: true,
            order_id,
            cl_ord_id,
            ..own
        })
    }

    /// Starts the mass cancel of a QuoteCancel, or refuses the request.
    pub(crate) fn quote_cancel(
        &mut self,
        session: SessionSlot,
        asked: &MassAction,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let Some(own) = self.scope_of(session, asked, emit) else { return Step::Done };
        self.begin_mass_cancel(MassCancel { kinds: Kinds::Quotes, ..own })
    }

    /// The mass cancel of a session's own orders that a request asks for. `None` if it is refused.
    fn scope_of(
        &mut self,
        session: SessionSlot,
        asked: &MassAction,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Option<MassCancel> {
        match asked.action {
            MassActionType::CancelOrders => {}
        }
        let book = match asked.scope {
            MassActionScope::AllOrders => Some(BookIndex::NONE),
            MassActionScope::Security => self.book_of(asked.symbol),
        };
        let Some(book) = book else {
            let why = MassActionRejectReason::UnknownSecurity;
            let report_id = self.counters.mass();
            emit.mass_action(report_id, session, asked, Err(why));
            return None;
        };
        Some(MassCancel {
            request_id: asked.cl_ord_id.0,
            book,
            account: asked.account,
            has_account: asked.account != Account(0),
            side: asked.side,
            answer_to: session,
            ..MassCancel::of_session(session, CancelReason::MassAction)
        })
    }

    /// Starts to cancel the orders in the scope of a kill switch. A symbol that it names exists.
    pub(crate) fn begin_kill(&mut self, kill: &Kill, answer_to: SessionSlot) -> Step {
        let all = MassCancel::of_all(CancelReason::Killed);
        let scoped = match kill.scope {
            KillScope::Venue => all,
            KillScope::Account => MassCancel::of_account(Account(kill.target)),
            KillScope::Session => MassCancel { session: SessionSlot(kill.target), ..all },
            KillScope::Symbol => {
                MassCancel::of_symbol(self.book_of(SymbolId(kill.target)).expect("it was checked"))
            }
        };
        self.begin_mass_cancel(MassCancel { request_id: kill.request_id, answer_to, ..scoped })
    }

    /// Condemns the orders in scope, and cancels as many as the budget allows.
    pub(crate) fn begin_mass_cancel(&mut self, mass: MassCancel) -> Step {
        let at = self.scheduler.cancels.len();
        self.queue_mass_cancel(mass);
        if at >= MASS_CANCELS_MAX {
            self.lift_budget();
        }
        self.continue_with(Task::MassCancel(at))
    }

    /// Condemns the orders in scope, and leaves them to later work.
    pub(crate) fn queue_mass_cancel(&mut self, mass: MassCancel) {
        let serial = self.next_serial();
        self.scheduler.cancels.push_back(MassCancel { serial, cursor: mass.start(), ..mass });
        self.scheduler.owe(mass.answer_to, 1);
        self.activity.set_busy();
    }

    /// Continues the mass cancel at this place of the list, until it is done or out of budget.
    pub(crate) fn mass_cancel(&mut self, at: usize, emit: &mut Emit<'_, impl Outbox>) -> Step {
        for _ in 0..ACTIONS_PER_PAUSE {
            if !self.has_budget() {
                return Step::Done;
            }
            let mass = self.scheduler.cancels[at];
            let mut cursor = mass.cursor;
            let (slot, looks) = self.next_in_walk(&mass, mass.book, &mut cursor);
            let is_silent = slot == Slot::NIL && mass.answer_to == SessionSlot::NONE;
            // The trades of an uncross were decided when the call ended, so they come first.
            let book = (slot != Slot::NIL).then(|| self.orders.order(slot).book);
            let uncrossing = book.filter(|it| self.backlog(*it).leaving.is_uncrossing());
            if !is_silent && !emit.has_room(uncrossing.map_or(1, |_| self.trade_slots())) {
                break;
            }
            self.look(looks);
            if slot == Slot::NIL {
                self.end_mass_cancel(at, emit);
                return Step::Done;
            }
            self.scheduler.cancels[at].cursor = cursor;
            if let Some(book) = uncrossing.filter(|_| self.condemns(&mass, slot)) {
                self.leave(book, emit);
            } else if !self.cancel_if_condemned(at, slot, emit) {
                (self.scheduler.cancels[at].cursor.kept, self.scheduler.has_cursors) = (slot, true);
            }
        }
        self.pause(Task::MassCancel(at))
    }

    /// Looks at one order of a symbol, for the oldest mass cancel that it is not clean of.
    pub(crate) fn clean(&mut self, book: BookIndex, emit: &mut Emit<'_, impl Outbox>) {
        let cancels = &self.scheduler.cancels;
        let backlog = self.backlog(book);
        let first = cancels.partition_point(|it| it.serial <= backlog.cleaned);
        let passed = cancels.range(first..).take_while(|it| !it.covers(book)).count();
        let Some(&mass) = cancels.get(first + passed) else {
            self.scheduler.backlog_mut(book).cleaned = self.scheduler.serial;
            return self.look(1 + (passed / PASSED_PER_LOOK) as u64);
        };
        let mut cursor =
            if backlog.cleaning == mass.serial { backlog.cursor } else { mass.start() };
        let (slot, looks) = self.next_in_walk(&mass, book, &mut cursor);
        self.look(looks + (passed / PASSED_PER_LOOK) as u64);
        if slot != Slot::NIL && !self.cancel_if_condemned(first + passed, slot, emit) {
            cursor.kept = slot;
        }
        let backlog = self.scheduler.backlog_mut(book);
        (backlog.cleaned, backlog.cleaning, backlog.cursor) = match slot {
            Slot::NIL => (mass.serial, 0, Cursor::START),
            _ => (mass.serial - 1, mass.serial, cursor),
        };
    }

    /// Moves a walk to its next order, within a symbol unless `book` is NONE. Returns that order or
    /// NIL, and the looks that it took: one, and one for each further session that has orders.
    fn next_in_walk(&self, mass: &MassCancel, book: BookIndex, cursor: &mut Cursor) -> (Slot, u64) {
        if mass.order_id != OrderId(0) {
            let named = self.orders.find(mass.order_id).filter(|slot| {
                cursor.kept == Slot::NIL
                    && [BookIndex::NONE, self.orders.order(*slot).book].contains(&book)
            });
            cursor.session = named.map_or(cursor.session, |slot| self.orders.order(slot).session);
            return (named.unwrap_or(Slot::NIL), 1);
        }
        let lists = &self.session_orders;
        let end = if mass.session == SessionSlot::NONE { lists.used } else { 0 };
        let is_next = |it: &SessionSlot| lists.count(*it) > 0 && self.takes_in(mass, *it);
        let mut looks = 0;
        loop {
            looks += 1;
            let slot = match (book, cursor.kept) {
                _ if !self.takes_in(mass, cursor.session) => Slot::NIL,
                (BookIndex::NONE, Slot::NIL) => lists.first(cursor.session),
                (BookIndex::NONE, kept) => lists.after(kept),
                (book, kept) => self.next_in_symbol((cursor.session, book), kept),
            };
            let mut later = (cursor.session.0 + 1..end).map(SessionSlot);
            match (slot == Slot::NIL).then(|| later.find(is_next)).flatten() {
                Some(session) => *cursor = Cursor { session, kept: Slot::NIL },
                None => return (slot, looks),
            }
        }
    }

    /// True if a session may have orders in a mass cancel's scope.
    fn takes_in(&self, mass: &MassCancel, session: SessionSlot) -> bool {
        [SessionSlot::NONE, session].contains(&mass.session)
            && (mass.kinds == Kinds::All || self.protected.count(session) > 0)
            && (!mass.has_participant
                || self.participants[session.0 as usize] == mass.participant
                || self.may_be_for_firm(mass.participant, session))
    }

    /// True if the order is in a mass cancel's scope, and was live when that began.
    fn condemns(&self, mass: &MassCancel, slot: Slot) -> bool {
        let node = self.orders.node(slot);
        self.last_exempting_serial(slot, node) < mass.serial
            && self.is_in_scope(mass, slot, &node.order)
    }

    /// The mass cancels up to this serial number do not concern the order.
    fn last_exempting_serial(&self, slot: Slot, node: &Node) -> u64 {
        if node.is_deferred() {
            self.deferral(slot).after()
        } else {
            self.backlog(node.order.book).cleaned
        }
    }

    fn is_in_scope(&self, mass: &MassCancel, slot: Slot, order: &Order) -> bool {
        mass.covers(order.book)
            && self.takes_in(mass, order.session)
            && match mass.kinds {
                Kinds::All => true,
                Kinds::Protected => self.protected_as(slot) != Protected::No,
                Kinds::Quotes => self.is_quote(slot),
            }
            && (!mass.has_participant || self.belongs_to(mass.participant, order))
            && [OrderId(0), self.orders.id(slot)].contains(&mass.order_id)
            && [ClOrdId(0), order.cl_ord_id].contains(&mass.cl_ord_id)
            && (mass.side == 0 || mass.side == order.side.code())
            && (!mass.has_account || mass.account == order.account)
            && (mass.firm == FirmId::NONE
                || mass.firm == self.risk.firms.of(order.account)
                || self.scheduler.disowned.binary_search(&(order.account, mass.firm)).is_ok())
    }

    /// Keeps an account's orders condemned, if its firm loses it during a mass cancel.
    pub(crate) fn note_disowned(&mut self, account: Account, firm: FirmId) {
        let most = firm_accounts_max(self.regime.limits.accounts_max) as usize;
        if self.is_cancelling(firm)
            && self.scheduler.disowned.len() < most
            && let Err(at) = self.scheduler.disowned.binary_search(&(account, firm))
        {
            self.scheduler.disowned.insert(at, (account, firm));
        }
    }

    /// True if a mass cancel of this firm's orders is under way.
    pub(crate) fn is_cancelling(&self, firm: FirmId) -> bool {
        firm != FirmId::NONE && self.scheduler.cancels.iter().rev().any(|mass| mass.firm == firm)
    }

    /// True if a session waits for the answer to a mass action that names this symbol.
    pub(crate) fn is_named_by_mass_action(&self, book: BookIndex) -> bool {
        self.scheduler
            .cancels
            .iter()
            .any(|it| it.book == book && it.why == CancelReason::MassAction)
    }

    /// True if any mass cancel is still to cancel the order.
    pub(crate) fn is_condemned(&self, slot: Slot) -> bool {
        self.note_effort((self.scheduler.cancels.len() / PASSED_PER_LOOK) as u64);
        let node = self.orders.node(slot);
        let exempting = self.last_exempting_serial(slot, node);
        let mut later = self.scheduler.cancels.iter().filter(|mass| exempting < mass.serial);
        later.any(|mass| self.is_in_scope(mass, slot, &node.order))
    }

    /// Cancels an order if the mass cancel at this place of the list condemns it. Returns whether.
    fn cancel_if_condemned(
        &mut self,
        at: usize,
        slot: Slot,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> bool {
        let mass = self.scheduler.cancels[at];
        let order = *self.orders.order(slot);
        let ends = self.condemns(&mass, slot)
            && !self.recovery.is_frozen(order.book)
            && self.books[order.book.index()].move_state.admit_cancel();
        if ends {
            if let Some(probe) = &self.probe {
                probe.mass_cancel_in(self.books[order.book.index()].rules.symbol);
            }
            self.failpoint("mass-cancel");
            let is_request = mass.why == CancelReason::MassAction && !mass.has_participant;
            let request = if is_request { ClOrdId(mass.request_id) } else { order.cl_ord_id };
            match mass.kinds {
                _ if mass.is_for_split => self.cancel_marked(slot, ExecCanceled::SPLIT, emit),
                Kinds::Protected => self.cancel_marked(slot, ExecCanceled::PROTECTION, emit),
                Kinds::All | Kinds::Quotes => self.cancel_resting(slot, mass.why, request, emit),
            }
            self.scheduler.cancels[at].affected += 1;
        }
        ends
    }

    /// Removes a mass cancel that is done, and sends its answer with the number of its orders.
    fn end_mass_cancel(&mut self, at: usize, emit: &mut Emit<'_, impl Outbox>) {
        let mass = self.scheduler.cancels.remove(at).expect("it is under way");
        let MassCancel { serial, request_id, answer_to: session, affected, account, side, .. } =
            mass;
        self.scheduler.has_cursors &= !self.scheduler.cancels.is_empty();
        if mass.firm != FirmId::NONE && !self.is_cancelling(mass.firm) {
            self.scheduler.disowned.retain(|(_, firm)| *firm != mass.firm);
        }
        self.scheduler.owe(session, -1);
        self.scheduler.finished(serial, affected);
        self.count_cancelled(serial, affected);
        self.look(LOOKS_PER_REPORT);
        if mass.kinds == Kinds::Protected {
            return self.report_trip(session, account, affected, emit);
        }
        if mass.why != CancelReason::MassAction || session == SessionSlot::NONE {
            let steered = Steered { session, command: CommandKind::Kill, request_id };
            return emit.steered(steered, SteeringResult::Done, affected.into());
        }
        let (scope, symbol) = match self.books.get(mass.book.index()) {
            Some(book) => (MassActionScope::Security, book.rules.symbol),
            None => (MassActionScope::AllOrders, SymbolId(0)),
        };
        let cl_ord_id = ClOrdId(request_id);
        let action = MassActionType::CancelOrders;
        let asked =
            MassAction { cl_ord_id, symbol, account, action, scope, side, reserved: [0; 5] };
        let names_order = mass.order_id != OrderId(0) || mass.cl_ord_id != ClOrdId(0);
        let has_missed = names_order && affected == 0 && self.has(Feature::NamedFirmCancels);
        // Released clients know no reason for this.
        let outcome = if has_missed { Err(MassActionRejectReason::None) } else { Ok(affected) };
        emit.mass_action(self.counters.mass(), session, &asked, outcome);
    }

    /// Moves the walks that have kept an order back to the one before it, because it ends.
    #[cold]
    #[inline(never)]
    pub(crate) fn step_walks_back(&mut self, slot: Slot) {
        let lists = &self.session_orders;
        let book = self.orders.order(slot).book;
        let before = |within: BookIndex| {
            let mut before = if within == BookIndex::NONE {
                lists.before(slot)
            } else {
                lists.before_in_symbol(slot)
            };
            while before != Slot::NIL
                && ![BookIndex::NONE, self.orders.order(before).book].contains(&within)
            {
                before = lists.before_in_symbol(before);
            }
            before
        };
        let cursor = &mut self.scheduler.backlogs[book.index()].cursor;
        if cursor.kept == slot {
            cursor.kept = before(book);
        }
        if self.scheduler.has_cursors {
            for mass in self.scheduler.cancels.iter_mut().filter(|mass| mass.cursor.kept == slot) {
                mass.cursor.kept = before(mass.book);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_fixtures::plan;
    use alloc::vec::Vec;
    use gavel_contract::Machine;
    use gavel_types::*;

    #[test]
    fn an_order_is_read_once_however_many_mass_cancels_are_under_way() {
        let mut book = Book::new(&plan(8));
        let stamp = Stamp { index: Index(1), term: Term(1), time: Nanos(1) };
        let ask = NewOrder::limit(ClOrdId(1), SymbolId(1), Side::Sell, Qty(2), Price(100));
        let command = Command::new_order(SessionSlot(0), SeqNo(1), &ask);
        book.apply_whole(&LogRecord { stamp, command }, &mut Vec::<Report>::new());
        let ask = book.cl_ord_ids.find(&book.orders, SessionSlot(0), ClOrdId(1)).unwrap();
        let of_another = MassCancel::of_session(SessionSlot(1), CancelReason::CancelOnDisconnect);
        (0..MASS_CANCELS_MAX).for_each(|_| book.queue_mass_cancel(of_another));

        let before = book.reads();
        assert!(!book.is_condemned(ask));
        assert_eq!(book.reads() - before, 1);
    }
}
