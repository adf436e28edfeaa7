//! Exports a symbol that is moving to another cluster as rows, a few at a time, while other symbols
//! trade. The symbol is *frozen*: it takes no requests meanwhile.
//!
//! Invariants: changes nothing and allocates nothing. Sorted by step and rank, the orders are in
//! the entry order of each session, and in the entry order of all that expire.
//! Limits: [`Export::ROWS_MAX`] rows a call.

use super::require;
use super::rows::{
    DefinitionRow, HistoryRow, INSTRUCTIONS, MarketRow, OrderProtection, OrderRow, PositionRow,
    SessionRow,
};
use crate::book::Book;
use crate::instrument::move_state::MoveState;
use crate::instrument::symbol_book::{Bands, SymbolBook};
use crate::quotes::protected_orders::Protected;
use crate::risk::AccountIndex;
use crate::tables::book_and_ladder_ids::{BIDS, BookIndex};
use crate::tables::ended_orders::{ENDED_MAX, EndedOrder, Sought};
use crate::tables::orders::{Extra, Order, Slot, flag};
use gavel_contract::{MoveRefusal, MoveRow};
use gavel_types::limits::BURST;
use gavel_types::{ClOrdId, MoveStep, OrderId, Price, Qty, SessionSlot, Side, SymbolId};
use zerocopy::IntoBytes;

/// A cursor over the rows of a frozen symbol.
#[derive(Clone, Copy, Debug)]
pub struct Export {
    symbol: SymbolId,
    stage: Stage,
}

#[derive(Clone, Copy, Debug)]
enum Stage {
    Head,
    Positions(AccountIndex),
    Orders(Cursor),
    /// The next order; a frozen symbol's queues do not change.
    Queues(Slot),
}

/// A walk over one session's orders, of all symbols.
#[derive(Clone, Copy, Debug, Default)]
struct Cursor {
    session: SessionSlot,
    /// The order seen last, which may end between two calls.
    seen: OrderId,
    /// The order exported last, which is frozen; 0 if there is none.
    exported: OrderId,
    rank: u64,
}

/// A callback that receives a row's step, owner, rank and bytes.
type Put<'a> = &'a mut dyn FnMut(MoveStep, SessionSlot, u64, &[u8]);

impl Export {
    /// Maximum number of rows emitted by one call of [`Export::advance`].
    pub const ROWS_MAX: usize = BURST + ENDED_MAX + 1;

    /// Begins at the first row.
    #[must_use]
    pub fn new(symbol: SymbolId) -> Self {
        Self { symbol, stage: Stage::Head }
    }

    /// Emits the next rows; returns true when done. Call it between records, within one freeze.
    ///
    /// # Errors
    /// If the symbol changed since it was frozen, or a kill switch covers one of its orders.
    pub fn advance(
        &mut self,
        book: &Book,
        show: &mut dyn FnMut(&MoveRow),
    ) -> Result<bool, MoveRefusal> {
        let symbol = self.symbol;
        let place = book.book_of(symbol).ok_or(MoveRefusal::UnknownSymbol)?;
        require(book.books[place.index()].move_state == MoveState::Frozen, MoveRefusal::Changed)?;
        let put: Put<'_> = &mut |step, owner, rank, bytes| {
            let mut row = MoveRow { symbol, step, owner, rank, bytes: [0; _] };
            row.bytes[..bytes.len()].copy_from_slice(bytes);
            show(&row);
        };
        for _ in 0..BURST {
            self.stage = match self.stage {
                Stage::Head => {
                    book.export_head(place, put);
                    Stage::Positions(AccountIndex(0))
                }
                Stage::Positions(at) if at.index() < book.risk.accounts.len() => {
                    let positions = &book.risk.positions;
                    let account = book.risk.accounts[at.index()].0;
                    let net = positions.find(book.risk.key(at, place)).map_or(0, |it| it.net);
                    if net != 0 {
                        let row = PositionRow { account, net: net.to_le_bytes() };
                        put(MoveStep::Position, SessionSlot::NONE, 0, row.as_bytes());
                    }
                    Stage::Positions(AccountIndex(at.0 + 1))
                }
                Stage::Positions(_) => Stage::Orders(Cursor::default()),
                Stage::Orders(mut cursor)
                    if cursor.session.0 < book.session_orders.sessions_max() =>
                {
                    if !book.export_next(place, &mut cursor, put)? {
                        book.export_session(symbol, &cursor, put);
                        let session = SessionSlot(cursor.session.0 + 1);
                        self.stage = Stage::Orders(Cursor { session, ..Cursor::default() });
                        return Ok(false);
                    }
                    Stage::Orders(cursor)
                }
                Stage::Orders(_) => Stage::Queues(book.first_from(place, Some(BIDS))),
                Stage::Queues(Slot::NIL) => return Ok(true),
                Stage::Queues(slot) => {
                    let order = book.orders.order(slot);
                    put(MoveStep::Queue, order.session, 0, order.cl_ord_id.as_bytes());
                    Stage::Queues(book.next_of_symbol(slot))
                }
            };
        }
        Ok(false)
    }
}

impl Book {
    fn export_head(&self, place: BookIndex, put: Put<'_>) {
        let SymbolBook { rules, phase, reference, last, bands, .. } = self.books[place.index()];
        let Bands { low, high, dynamic, action } = bands;
        let reserved = [0; 6];
        let definition = DefinitionRow {
            tick: Price(rules.tick),
            price_min: Price(rules.price_min),
            price_max: Price(rules.price_max),
            lot: Qty(rules.lot),
            qty_max: Qty(rules.qty_max),
            protection: Price(rules.protection),
            qty_scale: rules.qty_scale,
            stp: rules.stp,
            reserved,
        };
        put(MoveStep::Definition, SessionSlot::NONE, 0, definition.as_bytes());
        let exec = self.counters.exec;
        let trd_match = self.counters.trd_match;
        let market = MarketRow {
            reference,
            last,
            low,
            high,
            dynamic,
            exec,
            trd_match,
            phase,
            action,
            guards: core::array::from_fn(|at| self.books[place.index()].guards.as_bytes()[at]),
        };
        put(MoveStep::Market, SessionSlot::NONE, 0, market.as_bytes());
    }

    /// Visits the session's next order and exports it if it is of this symbol; false at the end.
    fn export_next(
        &self,
        place: BookIndex,
        cursor: &mut Cursor,
        put: Put<'_>,
    ) -> Result<bool, MoveRefusal> {
        let slot = match self.orders.find(cursor.seen).or_else(|| self.orders.find(cursor.exported))
        {
            Some(last) => self.session_orders.after(last),
            None => self.session_orders.first(cursor.session),
        };
        if slot == Slot::NIL {
            return Ok(false);
        }
        cursor.seen = self.orders.id(slot);
        let order = self.orders.order(slot);
        if order.book == place {
            require(!self.is_under_switch(order), MoveRefusal::Killed)?;
            cursor.exported = cursor.seen;
            cursor.rank = cursor.rank.max(self.orders.extra(slot).entry);
            put(MoveStep::Order, cursor.session, cursor.rank, self.order_row(slot).as_bytes());
        }
        Ok(true)
    }

    fn order_row(&self, slot: Slot) -> OrderRow {
        let order = self.orders.order(slot);
        let Order { cl_ord_id, price, qty, leaves, account, side, time_in_force, stp, .. } = *order;
        let Extra { stop_px, display, hidden, expire_time, smp_id, .. } = *self.orders.extra(slot);
        let protection = match self.protected_as(slot) {
            Protected::No => OrderProtection::No,
            _ if self.protections.has_limits(account) => OrderProtection::WithLimits,
            _ => OrderProtection::WithoutLimits,
        };
        OrderRow {
            cl_ord_id,
            price,
            qty,
            leaves,
            account,
            entered: self.session_orders.entered(slot),
            side,
            time_in_force,
            stp,
            instruction: order.flags & INSTRUCTIONS,
            has_limits: self.has_limits(order),
            call: self.call_of(slot),
            protection,
            stop_px: if order.is(flag::WAITS) { stop_px } else { Price::NULL },
            display,
            hidden,
            expire_time,
            smp_id,
        }
    }

    /// Exports the session's history in the symbol, then a session row if it had orders or history.
    fn export_session(&self, symbol: SymbolId, cursor: &Cursor, put: Put<'_>) {
        let session = cursor.session;
        let has_orders = cursor.exported != OrderId(0);
        let mut has_rows = has_orders;
        let known = self.ended.known(session).filter(|order| order.symbol == symbol);
        for row in known.filter_map(|order| self.history_row(session, *order)) {
            put(MoveStep::History, session, 0, row.as_bytes());
            has_rows = true;
        }
        if has_rows {
            let row = SessionRow { has_orders, has_forgotten: self.ended.has_forgotten(session) };
            put(MoveStep::Session, session, u64::from(!has_orders), row.as_bytes());
        }
    }

    /// Builds a history row. A replaced ClOrdID refers to its order by an OrderID that is valid
    /// only in this cluster, so the reference is resolved here.
    fn history_row(&self, session: SessionSlot, order: EndedOrder) -> Option<HistoryRow> {
        let EndedOrder { order_id, cl_ord_id, symbol, .. } = order;
        if order.end().is_some() {
            return Some(HistoryRow { order, live_as: ClOrdId(0) });
        }
        if let Some(slot) = self.orders.find(order_id) {
            return Some(HistoryRow { order, live_as: self.orders.order(slot).cl_ord_id });
        }
        let sought = Sought { order_id, cl_ord_id, symbol, side: Side::from_code(order.side)? };
        let order = EndedOrder { cl_ord_id, ..*self.ended.find(session, &sought)? };
        Some(HistoryRow { order, live_as: ClOrdId(0) })
    }
}
