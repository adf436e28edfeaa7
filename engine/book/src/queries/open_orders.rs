//! Finds a participant's live orders, for OpenOrdersRequest.
//!
//! Invariants: nothing changes. The search goes by slot, which an order keeps for life, so a list
//! can go on from a slot whatever has ended meanwhile.
//! Not here: pages (the session layer), cancelling (scheduler/mass_cancel.rs).

use crate::book::Book;
use crate::quotes::protected_orders::Protected;
use crate::tables::orders::{Order, Slot, flag};
use core::ops::Range;
use gavel_types::{
    Account, ClOrdId, Feature, OpenOrder, OrderId, OrderSelection, Participant, Price, SessionSlot,
    SessionUuid, exec_inst,
};

impl Book {
    /// True if the order is of one of the participant's sessions, or for an account of its firm.
    pub(crate) fn belongs_to(&self, of: Participant, order: &Order) -> bool {
        self.participants[order.session.0 as usize] == of
            || self.may_be_for_firm(of, order.session)
                && u64::from(self.risk.firms.of(order.account).0) == of.firm
    }

    /// False if another participant's session surely has no order for an account of this one.
    pub(crate) fn may_be_for_firm(&self, of: Participant, session: SessionSlot) -> bool {
        of.firm != 0
            && self.may_have_foreign_orders[session.0 as usize]
            && self.has(Feature::AccountOwners)
    }

    pub(crate) fn first_selected(
        &self,
        of: Participant,
        asked: &OrderSelection,
        slots: Range<u32>,
    ) -> Option<(SessionSlot, OpenOrder)> {
        let book = if asked.has_symbol { Some(self.book_of(asked.symbol)?) } else { None };
        let slot = slots.map(Slot).find(|slot| {
            self.note_effort(1);
            let node = self.orders.node(*slot);
            let order = &node.order;
            node.is_live()
                && self.belongs_to(of, order)
                && book.is_none_or(|book| book == order.book)
                && [OrderId(0), self.orders.id(*slot)].contains(&asked.order_id)
                && [ClOrdId(0), order.cl_ord_id].contains(&asked.cl_ord_id)
                && [Account(0), order.account].contains(&asked.account)
                && [0, order.side.code()].contains(&asked.side)
        })?;
        Some((self.orders.order(slot).session, self.listed_order(slot)))
    }

    fn listed_order(&self, slot: Slot) -> OpenOrder {
        let order = self.orders.order(slot);
        let extra = self.orders.extra(slot);
        let rules = &self.books[order.book.index()].rules;
        let bit = |flag, instruction| if order.is(flag) { instruction } else { 0 };
        OpenOrder {
            session: SessionUuid::default(),
            order_id: self.orders.id(slot),
            cl_ord_id: order.cl_ord_id,
            price: order.price,
            qty: order.qty,
            leaves_qty: self.orders.open(slot),
            stop_px: if order.is(flag::WAITS) { extra.stop_px } else { Price::NULL },
            display_qty: extra.display,
            expire_time: extra.expire_time,
            stp_id: extra.smp_id,
            symbol: rules.symbol,
            account: order.account,
            side: order.side,
            time_in_force: order.time_in_force,
            exec_inst: bit(flag::POST_ONLY, exec_inst::POST_ONLY)
                | bit(flag::SLIDES, exec_inst::POST_ONLY_SLIDE)
                | bit(flag::ALL_OR_NONE, exec_inst::ALL_OR_NONE)
                | extra.call.exec_inst()
                | if extra.protected == Protected::No { 0 } else { exec_inst::PROTECTED },
            stp: order.stp,
            qty_scale: rules.qty_scale,
            reserved: [0; 3],
        }
    }
}
