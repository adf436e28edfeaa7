//! The optional fast path of new orders, cancels and replaces: one function each. It handles only
//! *plain* orders: Day, Gtc or Ioc limit orders without optional fields.
//!
//! Inputs -> outputs: as new_order.rs, sweep.rs, cancel.rs and replace.rs.
//! Invariants: every result equals that of the general path in those files. **If you change a rule
//! there, change it here**: engine/book/README.md has the table. Whatever is not plain
//! goes to the general path before anything changed, or between two trades.
//! Not here: every other order; trades (cross.rs); quotes (quotes.rs).
//!
//! An incoming order gets its slot, and so its OrderID, at once. It enters the table of ClOrdIDs
//! and its session's list only if it rests; most do not.

mod cross;
mod quotes;

use crate::book::{Book, Step};
use crate::instrument::symbol_book::SymbolBook;
use crate::matching::field_combinations::is_plain;
use crate::reports::Emit;
use crate::risk::order_exposure::Then;
use crate::tables::book_and_ladder_ids::{BookIndex, resting};
use crate::tables::cl_ord_ids::Vacancy;
use crate::tables::ended_orders::EndedOrder;
use crate::tables::levels::LevelId;
use crate::tables::orders::OrderView;
use crate::tables::orders::order_of;
use crate::tables::orders::{Node, Order, Slot, flag, handle};
use crate::tables::session_orders::about;
use core::hint::cold_path;
use core::mem::offset_of;
use gavel_contract::{Outbox, StepResult};
use gavel_types::{
    CancelOrder, CancelReason, Command, CommandKind, EventKind, LogRecord, NewOrder, OrdStatus,
    OrdType, Price, Qty, ReplaceOrder, SessionSlot, Side, SymbolId, TimeInForce, TradingPhase,
    exec_inst,
};
use zerocopy::{Immutable, KnownLayout, TryFromBytes};

const NEW: u8 = CommandKind::NewOrder.code();
const CANCEL: u8 = CommandKind::Cancel.code();
const REPLACE: u8 = CommandKind::Replace.code();

#[inline(always)]
fn body_of<T: TryFromBytes + Immutable + KnownLayout>(command: &Command) -> Option<&T> {
    T::try_ref_from_prefix(&command.body).ok().map(|(body, _)| body)
}

/// The command's order, if it is plain. Two codes are compared first, which also validates them.
#[inline(always)]
fn plain_order(command: &Command) -> Option<&NewOrder> {
    let lasts = command.body[offset_of!(NewOrder, time_in_force)];
    let may_be_plain = command.body[offset_of!(NewOrder, ord_type)] == OrdType::Limit.code()
        && (TimeInForce::Day.code()..=TimeInForce::Ioc.code()).contains(&lasts);
    if may_be_plain { body_of(command).filter(|asked| is_plain(asked)) } else { None }
}

/// An incoming order on the fast path.
struct Incoming {
    slot: Slot,
    /// The limit price, in ticks.
    ticks: u64,
    /// The lane reserved for the ClOrdID; `None` once the order is indexed.
    vacancy: Option<Vacancy>,
}

impl SymbolBook {
    /// True if plain orders can use the fast path: trading is continuous, and there are no
    /// all-or-none orders or stops.
    #[inline(always)]
    fn is_quiet(&self) -> bool {
        self.all_or_none | self.stop_levels() == 0 && self.phase == TradingPhase::Continuous
    }

    /// True if an order at this price neither crosses nor needs a check of the price ranges, which
    /// only a new best price can leave. That check stays in cross.rs: a call here would cost every
    /// order its registers.
    #[inline(always)]
    fn rests_unchecked(&self, side: Side, ticks: u64) -> bool {
        if self.has_range {
            cold_path();
            if !self.side(side).reaches(ticks) {
                return false;
            }
        }
        !self.other(side).reaches(ticks)
    }
}

impl Book {
    /// For tests: from here on every record takes the general path.
    #[cfg(feature = "test-hooks")]
    pub fn take_general_path_always(&mut self) {
        self.activity.disable_fast_path();
    }

    /// Applies a record on the fast path. No order may be due to expire, and no work be left.
    #[inline(always)]
    pub(crate) fn apply_by_kind<const RISK: bool, const FUNDS: bool>(
        &mut self,
        record: &LogRecord,
        out: &mut impl Outbox,
    ) -> StepResult {
        match record.command.kind {
            NEW => self.apply_kind::<NEW, RISK, FUNDS>(record, out),
            CANCEL => self.apply_kind::<CANCEL, RISK, FUNDS>(record, out),
            REPLACE => {
                cold_path();
                self.apply_kind::<REPLACE, RISK, FUNDS>(record, out)
            }
            _ => self.fall_back(record, out),
        }
    }

    /// Compiled once per command kind: plain, with risk checks, and with the ledger too. So each
    /// copy gets its own register allocation.
    #[inline(never)]
    fn apply_kind<const KIND: u8, const RISK: bool, const FUNDS: bool>(
        &mut self,
        record: &LogRecord,
        out: &mut impl Outbox,
    ) -> StepResult {
        let mut emit = Emit::begin(out, &record.stamp);
        match self.try_kind::<KIND, RISK, FUNDS>(&record.command, &mut emit) {
            Some(Step::Done) => StepResult::Done,
            Some(step) => {
                cold_path();
                emit.lend(|emit| self.run(step, emit))
            }
            None => self.fall_back(record, out),
        }
    }

    /// A cold call tells the compiler that every check of the fast path usually passes. Otherwise
    /// it takes the code behind thirty checks for rare, and gives that no registers.
    #[cold]
    #[inline(never)]
    fn fall_back(&mut self, record: &LogRecord, out: &mut impl Outbox) -> StepResult {
        self.apply_general(record, out)
    }

    // Not `inline(always)`: rustc would inline it before LLVM, and drop the fact that stores to the
    // slabs cannot change `self`. For the same reason the cold functions it calls are `#[inline]`.
    #[inline]
    fn try_kind<const KIND: u8, const RISK: bool, const FUNDS: bool>(
        &mut self,
        command: &Command,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Option<Step> {
        match KIND {
            NEW => self.enter_fast::<RISK, FUNDS>(command.session, plain_order(command)?, emit),
            CANCEL => self.cancel_fast::<RISK, FUNDS>(command.session, body_of(command)?, emit),
            _ => self.replace_fast::<RISK, FUNDS>(command.session, body_of(command)?, emit),
        }
    }

    /// The fast path of a new order. Returns `None`, with nothing changed, if the general path is
    /// needed.
    #[inline(always)]
    fn enter_fast<const RISK: bool, const FUNDS: bool>(
        &mut self,
        session: SessionSlot,
        asked: &NewOrder,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Option<Step> {
        let place = self.symbol_index.find_or_none(asked.symbol);
        let book = self.books.get(place.index())?;
        if !book.is_quiet() {
            return None;
        }
        let ticks = book.legal(asked.qty, asked.price)?;
        let vacancy = self.cl_ord_ids.vacancy_at_home(session, asked.cl_ord_id)?;
        let has_room = self.is_roomy(book.side(asked.side));
        if self.orders.is_full() || !has_room {
            return None;
        }
        let stays = asked.time_in_force != TimeInForce::Ioc;
        let rests = stays & book.rests_unchecked(asked.side, ticks);
        let is_funded = FUNDS && book.rules.pair.is_funded();
        if is_funded && self.hold_narrow(place, asked).is_none() {
            self.hold_plain(session, place, asked)?;
        }
        let mut flags = 0;
        if RISK && (!FUNDS || self.risk.is_armed) {
            if FUNDS {
                cold_path();
            }
            match self.check_new(&order_of(session, place, asked, 0), asked, Then::Accept) {
                Ok(known) => flags = known,
                Err(reason) => {
                    if is_funded {
                        self.drop_hold(session, place, asked);
                    }
                    emit.lend(|emit| self.reject(session, asked, reason, emit));
                    return Some(Step::Done);
                }
            }
        }
        let slot = self.orders.next_slot();
        if !rests {
            cold_path();
            let order = order_of(session, place, asked, flags);
            self.accept_fast(&order, asked.symbol, (LevelId::NIL, Slot::NIL), emit);
            let mut incoming = Incoming { slot, ticks, vacancy: Some(vacancy) };
            return Some(emit.lend(|emit| self.cross::<FUNDS>(&mut incoming, emit)));
        }
        // This does the work of `index_live` and `rest_fast`, but stores the order only once.
        let book = &mut self.books[place.index()];
        let ladder = resting(asked.side);
        self.cl_ord_ids.insert(vacancy, slot);
        book.live += 1;
        let level = book.open_level(&mut self.levels, &mut self.pages, ladder, ticks, place);
        let before = self.levels.push(level, slot, asked.qty);
        self.session_orders.append((session, place), slot, about(self.now));
        self.orders.account_tags.add(slot, asked.account);
        let order = order_of(session, place, asked, flags);
        self.accept_fast(&order, asked.symbol, (level, before), emit);
        if order.is(flag::RISK_TRACKED) {
            self.count_live(slot, 1, (Qty(0), order.qty));
        }
        self.publish_order(slot, EventKind::Add, order.qty, emit);
        Some(Step::Done)
    }

    /// Stores a new order behind `before` in its level, and reports it.
    #[inline(always)]
    fn accept_fast(
        &mut self,
        order: &Order,
        symbol: SymbolId,
        (level, before): (LevelId, Slot),
        emit: &mut Emit<'_, impl Outbox>,
    ) {
        let id = self.orders.take_linked(order, level, before);
        emit.accepted(self.counters.exec(), OrderView { order, id, symbol, open: order.qty });
    }

    /// Puts an order at the end of the queue at its price, which ends the record.
    #[inline(always)]
    fn rest_fast(
        &mut self,
        slot: Slot,
        (place, side, ticks): (BookIndex, Side, u64),
        leaves: Qty,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let book = &mut self.books[place.index()];
        let level = book.open_level(&mut self.levels, &mut self.pages, resting(side), ticks, place);
        let before = self.levels.push(level, slot, leaves);
        self.orders.link(slot, level, before);
        self.publish_order(slot, EventKind::Add, leaves, emit);
        Step::Done
    }

    /// The fast path of a cancel. Returns `None`, with nothing changed, if the general path is
    /// needed.
    #[inline(always)]
    fn cancel_fast<const RISK: bool, const FUNDS: bool>(
        &mut self,
        session: SessionSlot,
        asked: &CancelOrder,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Option<Step> {
        let names = (asked.order_id, asked.orig_cl_ord_id);
        let (slot, node, spot) = self.cl_ord_ids.named_at_home(&self.orders, session, names)?;
        let order = &node.order;
        let Order { book: place, leaves, flags, .. } = *order;
        let book = &mut self.books[place.index()];
        let is_meant = book.rules.symbol == asked.symbol && order.side == asked.side;
        if !is_meant || !order.is_plain() {
            return None;
        }
        let shown = OrderView {
            order,
            id: handle(node.generation, slot),
            symbol: asked.symbol,
            open: leaves,
        };
        let is_funded = FUNDS && book.rules.pair.is_funded();
        self.cl_ord_ids.clear(spot);
        book.live -= 1;
        emit.canceled(self.counters.exec(), shown, CancelReason::Requested, asked.cl_ord_id);
        self.ended.push(session, EndedOrder::of(shown, Some(OrdStatus::Canceled)));
        self.session_orders.remove(session, slot);
        self.publish_order(slot, EventKind::Delete, leaves, emit);
        if RISK && flags & flag::RISK_TRACKED != 0 {
            self.uncount_live(slot);
        }
        if is_funded {
            self.release_hold(slot);
        }
        self.release_resting(slot);
        Some(Step::Done)
    }

    /// Takes a plain order out of its queue, and frees its slot.
    #[inline(always)]
    fn release_resting(&mut self, slot: Slot) {
        let leaves = self.orders.order(slot).leaves;
        let (level, is_empty) = self.levels.take_out(&mut self.orders, slot, leaves);
        self.orders.release_plain(slot);
        if is_empty {
            let place = self.levels.level(level).ladder.book();
            self.books[place.index()].close_level(&mut self.levels, &mut self.pages, level);
        }
    }

    /// The fast path of a replace that requeues the order. Returns `None`, with nothing changed, if
    /// the general path is needed.
    #[inline(always)]
    fn replace_fast<const RISK: bool, const FUNDS: bool>(
        &mut self,
        session: SessionSlot,
        asked: &ReplaceOrder,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Option<Step> {
        let is_plain = matches!(asked.time_in_force, TimeInForce::Day | TimeInForce::Gtc)
            && asked.exec_inst & !exec_inst::REQUEUE == 0
            && asked.stop_px == Price(0);
        if !is_plain || self.conventions.refuse_replace_that_trades {
            return None;
        }
        let names = (asked.order_id, asked.orig_cl_ord_id);
        let (slot, node, spot) = self.cl_ord_ids.named_at_home(&self.orders, session, names)?;
        let old = &node.order;
        let book = &self.books[old.book.index()];
        let is_meant = book.rules.symbol == asked.symbol && old.side == asked.side;
        let filled = old.qty.0 - old.leaves.0;
        let moves = is_meant
            && old.is_plain()
            && book.is_quiet()
            && self.is_roomy(book.side(old.side))
            && asked.qty.0 > filled
            && (asked.price != old.price || !self.keeps_place(slot, old, asked));
        if !moves {
            return None;
        }
        let ticks = book.legal(asked.qty, asked.price)?;
        let vacancy = match asked.cl_ord_id == old.cl_ord_id {
            true => None,
            false => Some(self.cl_ord_ids.vacancy_at_home(session, asked.cl_ord_id)?),
        };
        let open = Qty(asked.qty.0 - filled);
        let is_funded = FUNDS && book.rules.pair.is_funded();
        if RISK && (!FUNDS || self.risk.is_armed)
            || is_funded && self.rehold_narrow(slot, asked, open).is_none()
        {
            if FUNDS {
                cold_path();
            }
            self.admit_move(slot, asked, open, is_funded)?;
        }
        if let Some(vacancy) = vacancy {
            self.cl_ord_ids.clear(spot);
            self.cl_ord_ids.insert(vacancy, slot);
            let shown = self.shown_as(slot, self.orders.order(slot));
            self.ended.push(session, EndedOrder::of(shown, None));
        }
        Some(self.move_fast::<RISK, FUNDS>(slot, asked, ticks, emit))
    }

    /// Checks a replace against funds and risk limits, and changes its hold. `None` if it fails.
    #[inline(always)]
    fn admit_move(
        &mut self,
        slot: Slot,
        asked: &ReplaceOrder,
        leaves: Qty,
        is_funded: bool,
    ) -> Option<()> {
        let ReplaceOrder { price, qty, time_in_force, .. } = *asked;
        let new = Order { price, qty, leaves, time_in_force, ..*self.orders.order(slot) };
        (!is_funded || self.can_replace(slot, &new, Price::NULL)).then_some(())?;
        if self.risk.is_armed {
            // A failed check takes no rate token, so the general path can repeat and report it.
            self.check_replace(slot, (&new, asked), Then::Accept).ok()?;
        }
        if is_funded && self.rehold_narrow(slot, asked, leaves).is_none() {
            self.hold(slot, &new, Price::NULL, false);
        }
        Some(())
    }

    /// Removes a replaced order from its queue, then matches or rests it at the new price.
    #[inline(always)]
    fn move_fast<const RISK: bool, const FUNDS: bool>(
        &mut self,
        slot: Slot,
        asked: &ReplaceOrder,
        ticks: u64,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let Order { book: place, side, .. } = *self.orders.order(slot);
        let leaves = self.take_out_replaced::<RISK>(slot, asked, emit);
        if !self.books[place.index()].rests_unchecked(side, ticks) {
            self.orders.link(slot, LevelId::NIL, Slot::NIL);
            return emit.lend(|emit| {
                self.cross::<FUNDS>(&mut Incoming { slot, ticks, vacancy: None }, emit)
            });
        }
        self.rest_fast(slot, (place, side, ticks), leaves, emit)
    }

    /// Gives an order its new terms, reports that, and takes it out of its queue. Returns its new
    /// open quantity.
    #[inline(always)]
    fn take_out_replaced<const RISK: bool>(
        &mut self,
        slot: Slot,
        asked: &ReplaceOrder,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Qty {
        let Order { cl_ord_id, qty, leaves: before, book: place, flags, .. } =
            *self.orders.order(slot);
        self.publish_order(slot, EventKind::Replace, before, emit);
        let leaves = Qty(asked.qty.0 - (qty.0 - before.0));
        let Node { order, generation, .. } = self.orders.node_mut(slot);
        order.cl_ord_id = asked.cl_ord_id;
        order.price = asked.price;
        order.qty = asked.qty;
        order.leaves = leaves;
        order.time_in_force = asked.time_in_force;
        let id = handle(*generation, slot);
        let shown = OrderView { order, id, symbol: asked.symbol, open: leaves };
        emit.replaced(self.counters.exec(), shown, cl_ord_id);
        let (level, is_empty) = self.levels.take_out(&mut self.orders, slot, before);
        if is_empty {
            self.books[place.index()].close_level(&mut self.levels, &mut self.pages, level);
        }
        if RISK && flags & flag::RISK_TRACKED != 0 {
            self.opened(slot, before, leaves);
        }
        leaves
    }
}
