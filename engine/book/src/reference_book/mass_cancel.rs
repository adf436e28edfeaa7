//! Mass cancels and order status, naively.
//!
//! Inputs -> outputs: those of the fast book's mass_cancel.rs and queries/order_status.rs.
//! Source: RULES.md, "Queries and mass cancels" and "Steps".

use super::ReferenceBook;
use super::ended_orders::{Meant, Past};
use super::order::Order;
use super::reports::state;
use super::scheduler::{REPORT, Work};
use crate::ORDER_STATUS_REQUEST_TEMPLATE;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use gavel_types::limits::firm_accounts_max;
use gavel_types::{
    Account, BusinessReject, BusinessRejectReason, CancelReason, ClOrdId, CommandKind,
    ExecCanceled, ExecStatus, Feature, FirmId, MassAction, MassActionRejectReason,
    MassActionReport, MassActionResponse, MassActionScope, MassActionType, OrdStatus, OrderId,
    OrderRejectReason, OrderSelection, OrderState, OrderStatusQuery, Participant, Price, Qty,
    Report, SeqNo, SessionSlot, Side, SteeringResult, SymbolId,
};

/// A session, and the entry number of its order that was looked at last.
pub(super) type Cursor = (u32, u64);

/// "At most 4,096 mass cancels are under way." Those of trips may exceed that number.
pub(super) const MASS_CANCELS_MAX: usize = 4_096;

/// The kinds of orders that a mass cancel ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OrderKinds {
    All,
    Quotes,
    /// Quotes and protected orders. Only a trip ends these.
    Protected,
}

/// A mass cancel that is under way. A part of its scope that is `None` takes in all.
#[derive(Clone, Copy, Debug)]
pub(super) struct MassCancel {
    pub(super) session: Option<SessionSlot>,
    pub(super) symbol: Option<SymbolId>,
    pub(super) account: Option<Account>,
    pub(super) firm: Option<FirmId>,
    pub(super) participant: Option<Participant>,
    /// The ids that an order in scope has; 0 for any.
    pub(super) ids: (OrderId, ClOrdId),
    /// A side's code, or 0.
    pub(super) side: u8,
    pub(super) kinds: OrderKinds,
    pub(super) why: CancelReason,
    pub(super) is_for_split: bool,
    pub(super) serial: u64,
    pub(super) request_id: u64,
    pub(super) answer_to: SessionSlot,
    pub(super) affected: u32,
    pub(super) cursor: Cursor,
}

impl MassCancel {
    pub(super) const fn of_all(why: CancelReason) -> Self {
        Self {
            session: None,
            symbol: None,
            account: None,
            firm: None,
            participant: None,
            ids: (OrderId(0), ClOrdId(0)),
            side: 0,
            kinds: OrderKinds::All,
            why,
            is_for_split: false,
            serial: 0,
            request_id: 0,
            answer_to: SessionSlot::NONE,
            affected: 0,
            cursor: (0, 0),
        }
    }

    fn start(&self) -> Cursor {
        (self.session.map_or(0, |session| session.0), 0)
    }
}

impl ReferenceBook {
    pub(super) fn participant(&self, session: SessionSlot) -> Participant {
        self.participants.get(&session).copied().unwrap_or_default()
    }

    fn may_be_for_firm(&self, of: Participant, session: SessionSlot) -> bool {
        self.has(Feature::AccountOwners)
            && of.firm != 0
            && self.may_have_foreign_orders.get(&session) == Some(&true)
    }

    /// "A firm's orders are those of its sessions, and those for its accounts."
    pub(super) fn belongs_to(&self, of: Participant, order: &Order) -> bool {
        let is_for_account = Participant::of(self.firm(order.account), 0) == of;
        self.participant(order.session) == of
            || is_for_account && self.may_be_for_firm(of, order.session)
    }

    fn takes_in(&self, mass: &MassCancel, session: SessionSlot) -> bool {
        let has_protected = || self.live.iter().any(|o| o.session == session && o.is_protected);
        mass.session.is_none_or(|it| it == session)
            && (mass.kinds == OrderKinds::All || has_protected())
            && mass.participant.is_none_or(|it| {
                it == self.participant(session) || self.may_be_for_firm(it, session)
            })
    }

    pub(super) fn mass_action(
        &mut self,
        session: SessionSlot,
        asked: &MassAction,
        of_firm: Option<&OrderSelection>,
    ) {
        self.begin_mass_action(self.scope_of(session, asked, of_firm));
    }

    /// "A quote cancel is a mass action for the session's quotes alone."
    pub(super) fn quote_cancel(&mut self, session: SessionSlot, asked: &MassAction) {
        let all = self.scope_of(session, asked, None);
        self.begin_mass_action(MassCancel { kinds: OrderKinds::Quotes, ..all });
    }

    fn scope_of(
        &self,
        session: SessionSlot,
        asked: &MassAction,
        of_firm: Option<&OrderSelection>,
    ) -> MassCancel {
        MassCancel {
            session: of_firm.is_none().then_some(session),
            participant: of_firm.map(|_| self.participant(session)),
            ids: of_firm.map(|it| self.ids_meant(session, it)).unwrap_or_default(),
            symbol: (asked.scope == MassActionScope::Security).then_some(asked.symbol),
            account: Some(asked.account).filter(|account| account.0 != 0),
            side: asked.side,
            request_id: asked.cl_ord_id.0,
            answer_to: session,
            ..MassCancel::of_all(CancelReason::MassAction)
        }
    }

    fn begin_mass_action(&mut self, mass: MassCancel) {
        match mass.symbol.is_none_or(|symbol| self.symbols.contains_key(&symbol)) {
            true => self.begin_mass_cancel(mass),
            false => self.answer_mass_action(&mass, MassActionRejectReason::UnknownSecurity),
        }
    }

    /// "A retired ClOrdID stands for its order's OrderID, if no live order of the firm has it and
    /// only one of the participant's sessions has it in its history."
    fn ids_meant(&self, session: SessionSlot, asked: &OrderSelection) -> (OrderId, ClOrdId) {
        let given = (asked.order_id, asked.cl_ord_id);
        let own = self.participant(session);
        let fits = |id: OrderId, symbol: SymbolId, side: Side| {
            (given.0 == OrderId(0) || given.0 == id)
                && (asked.side == 0 || asked.side == side.code())
                && (!asked.has_symbol || asked.symbol == symbol)
        };
        let is_live = self.live.iter().any(|o| {
            o.cl_ord_id == given.1 && self.belongs_to(own, o) && fits(o.id, o.symbol, o.side)
        });
        if given.1 == ClOrdId(0) || is_live || !self.has(Feature::CancelByFormerId) {
            return given;
        }
        let histories = self.past.iter().filter(|(other, _)| self.participant(**other) == own);
        let rows: Vec<_> = histories
            .filter_map(|(_, history)| history.rows.iter().rfind(|row| row.name == given.1))
            .filter(|row| fits(row.id, row.symbol, row.side))
            .collect();
        match rows[..] {
            [row] if row.end.is_none() => (row.id, ClOrdId(0)),
            _ => given,
        }
    }

    fn answer_mass_action(&mut self, mass: &MassCancel, reject_reason: MassActionRejectReason) {
        let has_missed =
            self.has(Feature::NamedFirmCancels) && mass.ids != <_>::default() && mass.affected == 0;
        let is_done = reject_reason == MassActionRejectReason::None && !has_missed;
        let response =
            if is_done { MassActionResponse::Completed } else { MassActionResponse::Rejected };
        self.report_mass_action(mass, response, reject_reason);
    }

    pub(super) fn answer_without_reason(
        &mut self,
        mass: &MassCancel,
        response: MassActionResponse,
    ) {
        self.report_mass_action(mass, response, MassActionRejectReason::None);
    }

    fn report_mass_action(
        &mut self,
        mass: &MassCancel,
        response: MassActionResponse,
        reject_reason: MassActionRejectReason,
    ) {
        self.mass_reports += 1;
        let body = MassActionReport {
            cl_ord_id: ClOrdId(mass.request_id),
            report_id: self.mass_reports,
            symbol: mass.symbol.unwrap_or(SymbolId(0)),
            account: mass.account.unwrap_or(Account(0)),
            total_affected: mass.affected,
            action: MassActionType::CancelOrders,
            scope: mass.symbol.map_or(MassActionScope::AllOrders, |_| MassActionScope::Security),
            response,
            reject_reason,
            side: mass.side,
            reserved: [0; 7],
        };
        self.pending.push_back(Report::mass_action(self.stamp, mass.answer_to, &body));
    }

    pub(super) fn begin_mass_cancel(&mut self, mass: MassCancel) {
        let serial = self.next_serial();
        if self.work.cancels.len() >= MASS_CANCELS_MAX {
            self.work.stop = None;
        }
        self.work.cancels.push(MassCancel { serial, cursor: mass.start(), ..mass });
        self.mass_cancel(serial);
    }

    /// Goes on with the mass cancel of this number, while the budget lasts.
    pub(super) fn mass_cancel(&mut self, serial: u64) {
        let at =
            self.work.cancels.iter().position(|it| it.serial == serial).expect("it is under way");
        while self.has_budget() {
            let mass = self.work.cancels[at];
            let Some(order) = self.next_in_walk(&mass, mass.symbol, mass.cursor) else {
                let Work { cancels, disowned, .. } = &mut self.work;
                cancels.remove(at);
                disowned.retain(|(_, firm)| cancels.iter().any(|it| it.firm == Some(*firm)));
                self.work.looks += REPORT;
                if mass.kinds == OrderKinds::Protected {
                    return self.report_trip(&mass);
                }
                if mass.why == CancelReason::MassAction && mass.answer_to != SessionSlot::NONE {
                    return self.answer_mass_action(&mass, MassActionRejectReason::None);
                }
                let outcome = (SteeringResult::Done, mass.affected.into());
                return self.steered(mass.answer_to, mass.request_id, CommandKind::Kill, outcome);
            };
            let is_held_up = self.is_uncrossing(order.symbol) && self.condemns(&mass, &order);
            self.work.cancels[at].cursor = (order.session.0, order.entered - u64::from(is_held_up));
            match is_held_up {
                true => self.leave(order.symbol),
                false => self.cancel_if_condemned(at, &order),
            }
        }
    }

    /// Looks at one order of a symbol, for the oldest mass cancel that it is not clean of.
    pub(super) fn clean(&mut self, symbol: SymbolId) {
        let backlog = self.backlog(symbol);
        let newer = || self.work.cancels.iter().filter(|it| it.serial > backlog.cleaned);
        let passed = newer().take_while(|it| it.symbol.is_some_and(|it| it != symbol)).count();
        let mass = newer().nth(passed).copied();
        self.work.looks += passed as u64 / 16;
        let Some(mass) = mass else {
            self.work.looks += 1;
            return self.backlog_mut(symbol).cleaned = self.work.serial;
        };
        let cursor =
            if backlog.cleaning.0 == mass.serial { backlog.cleaning.1 } else { mass.start() };
        let Some(order) = self.next_in_walk(&mass, Some(symbol), cursor) else {
            return self.backlog_mut(symbol).cleaned = mass.serial;
        };
        let backlog = self.backlog_mut(symbol);
        backlog.cleaned = mass.serial - 1;
        backlog.cleaning = (mass.serial, (order.session.0, order.entered));
        let at = self.work.cancels.iter().position(|it| it.serial == mass.serial);
        self.cancel_if_condemned(at.expect("it is under way"), &order);
    }

    /// The next order of a walk: "sessions ascending, each in its order of entry". "It costs one
    /// look, and one more for each further session with live orders that the walk enters."
    fn next_in_walk(
        &mut self,
        mass: &MassCancel,
        symbol: Option<SymbolId>,
        cursor: Cursor,
    ) -> Option<Order> {
        let place = |o: &Order| (o.session.0, o.entered);
        if mass.ids.0 != OrderId(0) {
            self.work.looks += 1;
            let named = self.live.iter().find(|o| o.id == mass.ids.0 && place(o) > cursor);
            return named.filter(|o| symbol.is_none_or(|it| it == o.symbol)).cloned();
        }
        // `takes_in` may read every order, so it is asked once for each session.
        let mut sessions: BTreeSet<SessionSlot> = self.live.iter().map(|o| o.session).collect();
        sessions.retain(|session| self.takes_in(mass, *session));
        let ahead =
            || self.live.iter().filter(|o| sessions.contains(&o.session) && place(o) > cursor);
        let next = ahead()
            .filter(|o| symbol.is_none_or(|it| it == o.symbol))
            .min_by_key(|o| place(o))
            .cloned();
        let last = next.as_ref().map_or(u32::MAX, |order| order.session.0);
        let entered: BTreeSet<u32> =
            ahead().map(|o| o.session.0).filter(|it| cursor.0 < *it && *it <= last).collect();
        self.work.looks += 1 + entered.len() as u64;
        next
    }

    fn condemns(&self, mass: &MassCancel, order: &Order) -> bool {
        let cleaned = self.work.backlogs.get(&order.symbol).map_or(0, |backlog| backlog.cleaned);
        order.deferral.map_or(cleaned, |deferral| deferral.after) < mass.serial
            && self.takes_in(mass, order.session)
            && mass.participant.is_none_or(|it| self.belongs_to(it, order))
            && [OrderId(0), order.id].contains(&mass.ids.0)
            && [ClOrdId(0), order.cl_ord_id].contains(&mass.ids.1)
            && mass.symbol.is_none_or(|it| it == order.symbol)
            && mass.account.is_none_or(|it| it == order.account)
            && mass.firm.is_none_or(|it| {
                it == self.firm(order.account) || self.work.disowned.contains(&(order.account, it))
            })
            && (mass.side == 0 || mass.side == order.side.code())
            && match mass.kinds {
                OrderKinds::All => true,
                OrderKinds::Quotes => order.is_quote(),
                OrderKinds::Protected => order.is_protected,
            }
    }

    /// "A firm's mass cancel also condemns the orders of accounts that the firm loses meanwhile."
    pub(super) fn note_disowned(&mut self, account: Account) {
        let firm = self.firm(account);
        let has_room =
            self.work.disowned.len() < firm_accounts_max(self.plan.accounts_max) as usize;
        if has_room && self.work.cancels.iter().any(|it| it.firm == Some(firm)) {
            self.work.disowned.insert((account, firm));
        }
    }

    pub(super) fn is_condemned(&self, order: &Order) -> bool {
        self.work.cancels.iter().any(|mass| self.condemns(mass, order))
    }

    fn cancel_if_condemned(&mut self, at: usize, order: &Order) {
        let mass = self.work.cancels[at];
        if self.condemns(&mass, order) && self.admit_mass_cancel(order.symbol) {
            let is_request = mass.why == CancelReason::MassAction && mass.participant.is_none();
            self.live.remove(self.place(order.id));
            let request = if is_request { ClOrdId(mass.request_id) } else { order.cl_ord_id };
            self.canceled(order, mass.why, request);
            if mass.is_for_split {
                self.mark_last_cancel(ExecCanceled::for_split);
            }
            if mass.kinds == OrderKinds::Protected {
                self.mark_last_cancel(|mut it| {
                    it.order.reserved = ExecCanceled::PROTECTION;
                    it
                });
            }
            self.work.cancels[at].affected += 1;
        }
    }

    pub(super) fn order_status(
        &mut self,
        session: SessionSlot,
        client_seq: SeqNo,
        asked: &OrderStatusQuery,
    ) {
        let OrderStatusQuery { order_id: id, cl_ord_id: name, symbol, side, .. } = *asked;
        let own = self.participant(session);
        let asks_firm = self.has(Feature::AccountOwners) && own.firm != 0 && id != OrderId(0);
        let of_firm =
            self.live.iter().position(|o| asks_firm && o.id == id && self.belongs_to(own, o));
        let at = self.named(session, id, name).or(of_firm);
        let found = at.map(|at| &self.live[at]);
        let order = if let Some(order) = found.filter(|o| o.symbol == symbol && o.side == side) {
            state(order, order.status(), 0)
        } else {
            match self.past_in_firm(session, &Meant { id, name, symbol, side }) {
                _ if !self.has(Feature::TradingDays) => unknown(asked),
                Past::Renamed(at) => {
                    let order = &self.live[at];
                    OrderState { cl_ord_id: name, ..state(order, order.status(), 0) }
                }
                Past::Ended(row) => row.state(if id == OrderId(0) { name } else { row.name }),
                Past::Forgotten => return self.refuse_status(session, client_seq, asked),
                Past::Never => unknown(asked),
            }
        };
        self.pending.push_back(Report::exec_status(self.stamp, session, &ExecStatus { order }));
    }

    /// Sends a BusinessReject (Other) with the tag of the id that the query used.
    fn refuse_status(&mut self, session: SessionSlot, ref_seq: SeqNo, asked: &OrderStatusQuery) {
        let body = BusinessReject {
            ref_seq,
            ref_id: asked.cl_ord_id.0,
            ref_tag: if asked.order_id == OrderId(0) { 11 } else { 37 },
            ref_template: ORDER_STATUS_REQUEST_TEMPLATE,
            reason: BusinessRejectReason::Other,
            reserved: 0,
        };
        self.pending.push_back(Report::business_reject(self.stamp, session, &body));
    }
}

/// The status of an unknown order: the query's ids, no price, and the reason UnknownOrder.
fn unknown(asked: &OrderStatusQuery) -> OrderState {
    OrderState {
        order_id: asked.order_id,
        cl_ord_id: asked.cl_ord_id,
        price: Price::NULL,
        qty: Qty(0),
        leaves_qty: Qty(0),
        cum_qty: Qty(0),
        symbol: asked.symbol,
        side: asked.side,
        ord_status: OrdStatus::Rejected,
        detail: OrderRejectReason::UnknownOrder.code(),
        reserved: 0,
    }
}
