//! The history of ended orders and replaced ClOrdIDs.
//!
//! Source: RULES.md, "Order history".

use super::ReferenceBook;
use super::order::Order;
use crate::tables::ended_orders::{EndedOrder, EndedRow};
use alloc::collections::VecDeque;
use gavel_contract::StateSink;
use gavel_types::{
    ClOrdId, Feature, OrdStatus, OrderId, OrderState, Price, Qty, RulesVersion, SessionSlot, Side,
    SymbolId,
};
use zerocopy::IntoBytes;

/// The number of history entries that each session keeps.
const ENDED_MAX: usize = 512;

/// A history entry: an ended order, or a ClOrdID that a replace superseded.
#[derive(Clone, Copy, Debug)]
pub(super) struct Remembered {
    pub(super) id: OrderId,
    pub(super) name: ClOrdId,
    pub(super) price: Price,
    pub(super) qty: u64,
    pub(super) cum: u64,
    pub(super) symbol: SymbolId,
    pub(super) side: Side,
    /// The final status; `None` if the order continued under a new ClOrdID.
    pub(super) end: Option<OrdStatus>,
}

/// One session's order history, oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct Memory {
    pub(super) rows: VecDeque<Remembered>,
    pub(super) has_forgotten: bool,
}

/// The fields by which a request identifies an order.
#[derive(Clone, Copy, Debug)]
pub(super) struct Meant {
    pub(super) id: OrderId,
    pub(super) name: ClOrdId,
    pub(super) symbol: SymbolId,
    pub(super) side: Side,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Past {
    /// The order is live under a new ClOrdID, at this index in `live`.
    Renamed(usize),
    Ended(Remembered),
    Forgotten,
    Never,
}

impl Remembered {
    /// The order's final state for a report, shown under the ClOrdID `name`.
    pub(super) fn state(&self, name: ClOrdId) -> OrderState {
        OrderState {
            order_id: self.id,
            cl_ord_id: name,
            price: self.price,
            qty: Qty(self.qty),
            leaves_qty: Qty(0),
            cum_qty: Qty(self.cum),
            symbol: self.symbol,
            side: self.side,
            ord_status: self.end.expect("it ended"),
            detail: 0,
            reserved: 0,
        }
    }
}

impl ReferenceBook {
    /// Adds a history entry. From rules version 2 on, each session keeps its newest [`ENDED_MAX`].
    pub(super) fn remember(&mut self, order: &Order, end: Option<OrdStatus>) {
        if !self.has(Feature::TradingDays) {
            return;
        }
        let row = Remembered {
            id: order.id,
            name: order.cl_ord_id,
            price: order.price.unwrap_or(Price::NULL),
            qty: order.qty,
            cum: order.cum,
            symbol: order.symbol,
            side: order.side,
            end,
        };
        self.remember_row(order.session, row);
    }

    pub(super) fn remember_row(&mut self, session: SessionSlot, row: Remembered) {
        let memory = self.past.entry(session).or_default();
        memory.rows.push_back(row);
        if memory.rows.len() > ENDED_MAX {
            memory.rows.pop_front();
            memory.has_forgotten = true;
        }
    }

    /// "A refused order or replace takes its ClOrdID from every other order that has retired it."
    pub(super) fn release_id(&mut self, session: SessionSlot, name: ClOrdId, own: Option<OrderId>) {
        let is_in_force = self.has(Feature::CancelByFormerId);
        let history = self.past.get_mut(&session).filter(|_| is_in_force);
        for row in history.into_iter().flat_map(|it| &mut it.rows) {
            if row.name == name && row.end.is_none() && Some(row.id) != own {
                row.name = ClOrdId(0);
            }
        }
    }

    /// Switches the rules version. Orders that ended before `TRADING_DAYS` count as forgotten.
    pub(super) fn take_rules(&mut self, rules: RulesVersion) {
        let days = Feature::TradingDays.since();
        if self.rules < days && rules >= days {
            let has_forgotten = self.execs > 0;
            let forgotten = || Memory { rows: VecDeque::new(), has_forgotten };
            let sessions = (0..self.plan.sessions_max).map(SessionSlot);
            self.past = sessions.map(|session| (session, forgotten())).collect();
        }
        let former = core::mem::replace(&mut self.rules, rules);
        let evicts_more = rules.has(Feature::RangeEviction) && !former.has(Feature::RangeEviction);
        if !former.has(Feature::StrictBands) || evicts_more {
            self.symbols.clone().into_keys().for_each(|symbol| self.schedule_out_of_band(symbol));
        }
    }

    /// Records a filled order that has left `live`, and frees its slot.
    pub(super) fn filled(&mut self, order: &Order) {
        self.remember(order, Some(OrdStatus::Filled));
        self.free(order.id);
    }

    /// "An OrderID also finds an order that has ended in another of the firm's sessions."
    pub(super) fn past_in_firm(&self, session: SessionSlot, meant: &Meant) -> Past {
        let own = self.participant(session);
        let asks_firm = self.has(Feature::AccountOwners) && own.firm != 0 && meant.id != OrderId(0);
        let others = self.participants.iter().filter(|it| asks_firm && *it.1 == own);
        let mut pasts = others.map(|(other, _)| self.past_of(*other, meant));
        let ended = pasts.find(|it| matches!(it, Past::Ended(_)));
        ended.unwrap_or_else(|| self.past_of(session, meant))
    }

    pub(super) fn past_of(&self, session: SessionSlot, meant: &Meant) -> Past {
        let Some(memory) = self.past.get(&session) else { return Past::Never };
        let is_meant = |row: &&Remembered| {
            let is_named = if meant.id == OrderId(0) {
                row.name == meant.name
            } else {
                row.id == meant.id && row.end.is_some()
            };
            is_named && row.symbol == meant.symbol && row.side == meant.side
        };
        match memory.rows.iter().rev().find(is_meant) {
            Some(row) if row.end.is_some() => Past::Ended(*row),
            Some(row) => match self.live.iter().position(|o| o.id == row.id) {
                Some(at) => Past::Renamed(at),
                None => self.past_of(session, &Meant { id: row.id, ..*meant }),
            },
            None if self.has(Feature::AccountOwners)
                && self.live.iter().any(|it| it.id == meant.id) =>
            {
                Past::Never
            }
            None if memory.has_forgotten => Past::Forgotten,
            None => Past::Never,
        }
    }

    pub(super) fn show_ended(&self, out: &mut impl StateSink) {
        for (&session, memory) in &self.past {
            for row in &memory.rows {
                let order = EndedOrder {
                    order_id: row.id,
                    cl_ord_id: row.name,
                    price: row.price,
                    qty: Qty(row.qty),
                    cum_qty: Qty(row.cum),
                    symbol: row.symbol,
                    side: row.side.code(),
                    status: row.end.map_or(0, OrdStatus::code),
                    reserved: [0; 2],
                };
                out.put(EndedRow { session, reserved: 0, order }.as_bytes());
            }
        }
    }
}
