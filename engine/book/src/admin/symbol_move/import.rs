//! Imports the rows of a symbol that is moving here from another cluster. Its orders are *staged*:
//! they are in the book, but do not trade until the move completes.
//!
//! Invariants: rows are untrusted; after each, the book passes invariants.rs and can be restored.

use super::require;
use super::rows::{
    DefinitionRow, HistoryRow, MarketRow, OrderProtection, OrderRow, PositionRow, SessionRow, read,
};
use crate::book::Book;
use crate::instrument::definition::Rules;
use crate::instrument::symbol_book::Bands;
use crate::quotes::protected_orders::Protected;
use crate::tables::book_and_ladder_ids::{BookIndex, resting, waiting};
use crate::tables::orders::{Extra, Order, Slot, flag};
use crate::tables::session_orders::about;
use gavel_contract::{MoveRefusal as No, MoveRow};
use gavel_types::{ClOrdId, Feature, MoveStep, Price, SessionSlot, Side, TradingPhase};

/// Larger counters and positions could outgrow what a snapshot may hold.
const COUNTER_MAX: u64 = 1 << 59;
const NET_MAX: u128 = 1 << 119;

impl Book {
    pub(super) fn import_definition(&mut self, row: &MoveRow) -> Result<(), No> {
        let asked = read::<DefinitionRow>(row)?.command(row.symbol);
        let limits = self.regime.limits;
        let rules = Rules::new(&asked, &self.kept_product(&asked), 1);
        let rules =
            rules.filter(|it| self.has(Feature::Products) || !it.is_signed()).ok_or(No::Damaged)?;
        require(rules.goes_with(limits.orders_max), No::NoRoom("qty_max times book.orders_max"))?;
        if let Some(place) = self.book_of(row.symbol) {
            require(self.is_idle(place), No::OrdersLive)?;
            self.set_rules(place, &rules);
        } else {
            require(self.has_symbol_room(), No::NoRoom("book.symbols_max"))?;
            self.add_symbol(rules, TradingPhase::Closed);
        }
        Ok(())
    }

    pub(super) fn import(&mut self, book: BookIndex, row: &MoveRow) -> Result<(), No> {
        match row.step {
            MoveStep::Market => self.import_market(book, &read(row)?)?,
            MoveStep::Session => {
                if read::<SessionRow>(row)?.has_forgotten {
                    self.ended.begin_late(row.owner);
                }
            }
            MoveStep::Position => {
                let PositionRow { account, net } = read(row)?;
                let net = i128::from_le_bytes(net);
                require(net.unsigned_abs() <= NET_MAX, No::Damaged)?;
                let at = self.risk.account(account).ok_or(No::AccountLimits(account.0))?;
                let position = self.position_of(at, book, Slot::NIL);
                position.ok_or(No::NoRoom("book.positions_max"))?.net = net;
            }
            MoveStep::Order => self.import_order(book, row.owner, &read(row)?)?,
            MoveStep::Queue => {
                let slot = self.staged(book, row.owner, read(row)?)?;
                let level = self.orders.node(slot).level;
                self.levels.requeue(&mut self.orders, level, slot);
            }
            MoveStep::History => {
                let HistoryRow { mut order, live_as } = read(row)?;
                require(order.is_sound() && order.symbol == row.symbol, No::Damaged)?;
                if order.end().is_none() {
                    order.order_id = self.orders.id(self.staged(book, row.owner, live_as)?);
                }
                self.ended.push(row.owner, order);
            }
            _ => return Err(No::Damaged),
        }
        Ok(())
    }

    fn staged(&self, book: BookIndex, owner: SessionSlot, name: ClOrdId) -> Result<Slot, No> {
        let slot = self.cl_ord_ids.find(&self.orders, owner, name);
        slot.filter(|slot| self.orders.order(*slot).book == book).ok_or(No::Damaged)
    }

    fn import_market(&mut self, place: BookIndex, row: &MarketRow) -> Result<(), No> {
        let MarketRow { reference, last, low, high, dynamic, action, .. } = *row;
        let guards = row.guards(self.has(Feature::VolatilityAuctions))?;
        let book = &mut self.books[place.index()];
        let bands = Bands { low, high, dynamic, action };
        let are_prices = book.rules.takes_reference(reference.min(last))
            && bands.are_valid(book.rules.is_signed());
        let are_counters = row.exec.max(row.trd_match) <= COUNTER_MAX;
        require(book.live == 0 && are_prices && are_counters, No::Damaged)?;
        book.phase = row.phase;
        book.reference = reference;
        book.last = last;
        book.keep_reference_as_close();
        book.bands = bands;
        book.interruptions.halt = None;
        book.interruptions.call = None;
        self.set_guards(place, guards);
        // Advance the ExecID counter too: a snapshot is valid only with two ExecIDs per TrdMatchID.
        let skipped = row.trd_match.saturating_sub(self.counters.trd_match);
        self.counters.trd_match += skipped;
        self.counters.exec = row.exec.max(self.counters.exec + 2 * skipped);
        Ok(())
    }

    fn import_order(
        &mut self,
        book: BookIndex,
        session: SessionSlot,
        row: &OrderRow,
    ) -> Result<(), No> {
        let OrderRow { cl_ord_id, price, qty, leaves, account, side, time_in_force, stp, .. } =
            *row;
        let OrderRow { stop_px, display, hidden, expire_time, smp_id, call, .. } = *row;
        let is_tracked = self.risk.parties_of(account) != [None; 2];
        let flags = row.flags() | if is_tracked { flag::RISK_TRACKED } else { 0 };
        let order = Order {
            cl_ord_id,
            price,
            qty,
            leaves,
            session,
            account,
            book,
            side,
            time_in_force,
            flags,
            stp,
        };
        let is_sound = row.is_consistent()
            && self.is_sound_call(&order, call, stop_px)
            && !(call.is_active() && self.is_continuous(book))
            && row.is_legal(&self.books[book.index()].rules);
        require(is_sound && !self.is_executable(&order, stop_px), No::Damaged)?;
        require(!self.is_under_switch(&order), No::Killed)?;
        let [of_session, of_account] = self.has_limits(&order);
        require(of_session || !row.has_limits[0], No::SessionLimits)?;
        require(of_account || !row.has_limits[1], No::AccountLimits(account.0))?;
        let protected = self.admit_protection(row)?;
        // Refuse an order that is already staged, as after rows were resent for a lost reply.
        require(self.staged(book, session, cl_ord_id).is_err(), No::Damaged)?;
        let vacancy = self.cl_ord_ids.vacancy(&self.orders, session, cl_ord_id);
        let vacancy = vacancy.ok_or(No::DuplicateOrder)?;
        require(!self.orders.is_full(), No::NoRoom("book.orders_max"))?;
        let (ladder, at) = if order.is(flag::WAITS) {
            (waiting(side), call.queue(side, stop_px))
        } else {
            (resting(side), price)
        };
        require(
            self.has_level_at(book, ladder, at, 0),
            No::NoRoom("book.levels_max or book.pages_max"),
        )?;

        let slot = self.orders.take(&order);
        self.cl_ord_ids.insert(vacancy, slot);
        if order.is(flag::EXTRA) {
            self.insert_extra(
                slot,
                &Extra {
                    display,
                    hidden,
                    stop_px,
                    expire_time,
                    smp_id,
                    call,
                    protected,
                    ..Extra::NONE
                },
            );
        }
        self.index_live(slot, &order);
        self.session_orders.note_entered(slot, row.entered.min(about(self.now)));
        self.add_to_level(slot);
        // Use up an ExecID: a snapshot is valid only with one for each live order.
        self.counters.exec += 1;
        Ok(())
    }

    /// Checks that an order which has opted in to protection keeps it in this cluster.
    fn admit_protection(&self, row: &OrderRow) -> Result<Protected, No> {
        if !row.is_protected() {
            return Ok(Protected::No);
        }
        require(self.has(Feature::Quotes), No::Damaged)?;
        require(!self.protections.is_tripped(row.account), No::Killed)?;
        let needs_limits = row.protection == OrderProtection::WithLimits;
        let has_limits = self.protections.has_limits(row.account);
        require(has_limits || !needs_limits, No::AccountLimits(row.account.0))?;
        Ok(Protected::Order)
    }

    /// True if the order would already have traded or triggered, so no valid book can hold it.
    fn is_executable(&self, order: &Order, stop_px: Price) -> bool {
        let book = &self.books[order.book.index()];
        let reaches =
            |own, other| if order.side == Side::Buy { own >= other } else { own <= other };
        if order.is(flag::WAITS) {
            return self.is_continuous(order.book)
                && book.last.max(stop_px) != Price::NULL
                && reaches(book.last, stop_px);
        }
        let best = self.regular(self.first_in(order.book, resting(order.side.opposite())));
        let may_cross = self.may_be_crossed(order.book) || order.is(flag::ALL_OR_NONE);
        !may_cross && best != Slot::NIL && reaches(order.price, self.orders.order(best).price)
    }
}
