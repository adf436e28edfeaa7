//! Withdraws the queued orders that their owner no longer wants, when a connection is back.
//!
//! An order that has waited through an outage would trade at its stale price, just before the
//! cancel that follows it in the queue.
//!
//! Inputs -> outputs: the messages that the engine lacks -> the same, less some orders and
//! replaces.
//! Invariants: a cancel is always sent, and names its order as the engine knows it.
//! Not here: skipping a withdrawn message's number (initiator.rs).

use crate::pending::Pending;
use gavel_types::{
    Account, CancelOrder, ClOrdId, MassAction, MassActionScope, Nanos, NewOrder, OrderId,
    ReplaceOrder, Side, SymbolId,
};
use gavel_wire::client::{Application, ClientMessage};
use std::collections::{HashMap, HashSet};
use std::time::Duration;

/// Which queued orders a client gives up when it is established again.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Withdrawal {
    /// Those that a later message cancels.
    pub(crate) if_cancelled: bool,
    /// Those that have waited for longer than this.
    pub(crate) age_max: Option<Duration>,
}

/// What the messages after some place in the queue cancel.
#[derive(Default)]
struct Cancelled {
    /// The cancels by the ClOrdID that they name, each with its place in the queue.
    by_name: HashMap<ClOrdId, Vec<(usize, CancelOrder)>>,
    /// The ClOrdIDs that a firm's cancels name, each with the scope of that request.
    by_name_in_firm: HashSet<(ClOrdId, Scope)>,
    by_id: HashSet<OrderId>,
    in_mass: HashSet<Scope>,
}

/// An instrument or all, a side's code or 0 for both, and an account or 0 for all.
type Scope = (Option<SymbolId>, u8, Account);

fn scope_of(asked: &MassAction) -> Scope {
    ((asked.scope == MassActionScope::Security).then_some(asked.symbol), asked.side, asked.account)
}

impl Cancelled {
    fn note(&mut self, place: usize, message: &ClientMessage) {
        match message {
            ClientMessage::Application(Application::Cancel(cancel)) => {
                self.note_cancel(place, cancel)
            }
            ClientMessage::Application(Application::MassAction(asked)) => {
                self.in_mass.insert(scope_of(asked));
            }
            ClientMessage::FirmCancel(asked) => {
                let scope = scope_of(&asked.mass_action());
                match (asked.order_id, asked.cl_ord_id) {
                    (OrderId(0), ClOrdId(0)) => self.in_mass.insert(scope),
                    (OrderId(0), name) => self.by_name_in_firm.insert((name, scope)),
                    (id, _) => self.by_id.insert(id),
                };
            }
            _ => {}
        }
    }

    fn note_cancel(&mut self, place: usize, cancel: &CancelOrder) {
        match cancel.order_id {
            OrderId(0) => {
                self.by_name.entry(cancel.orig_cl_ord_id).or_default().push((place, *cancel))
            }
            id => _ = self.by_id.insert(id),
        }
    }

    /// True if an order with this ClOrdID and these terms is cancelled.
    fn covers(&self, name: ClOrdId, (symbol, side, account): (SymbolId, Side, Account)) -> bool {
        let cancels = self.by_name.get(&name).map_or(&[][..], Vec::as_slice);
        let is_in =
            |scope| self.in_mass.contains(&scope) || self.by_name_in_firm.contains(&(name, scope));
        cancels.iter().any(|(_, it)| (it.symbol, it.side) == (symbol, side))
            || [None, Some(symbol)].into_iter().any(|symbol| {
                [0, side.code()].into_iter().any(|side| {
                    [Account(0), account].into_iter().any(|account| is_in((symbol, side, account)))
                })
            })
    }

    fn covers_order(&self, order: &NewOrder) -> bool {
        self.covers(order.cl_ord_id, (order.symbol, order.side, order.account))
    }

    fn covers_replace(&self, replace: &ReplaceOrder) -> bool {
        let terms = (replace.symbol, replace.side, Account(0));
        self.covers(replace.cl_ord_id, terms)
            || self.by_id.contains(&replace.order_id)
            || replace.order_id == OrderId(0) && self.covers(replace.orig_cl_ord_id, terms)
    }
}

impl Withdrawal {
    /// Withdraws messages, of which the engine must have none.
    pub(crate) fn apply(self, pending: &mut Pending, now: Nanos) {
        let mut cancelled = Cancelled::default();
        for place in (0..pending.len()).rev() {
            let Some((message, queued)) = pending.message(place) else { continue };
            let is_old =
                self.age_max.is_some_and(|most| Duration::from_nanos(now.since(queued)) > most);
            match message {
                ClientMessage::Application(Application::NewOrder(order)) => {
                    if is_old || self.if_cancelled && cancelled.covers_order(&order) {
                        pending.withdraw(place);
                    }
                }
                ClientMessage::Application(Application::Replace(replace)) => {
                    if is_old || self.if_cancelled && cancelled.covers_replace(&replace) {
                        pending.withdraw(place);
                        redirect(&mut cancelled, &replace, pending);
                    }
                }
                other => cancelled.note(place, &other),
            }
        }
    }
}

/// Lets the cancels that name a withdrawn replace name the order that it would have changed.
fn redirect(cancelled: &mut Cancelled, replace: &ReplaceOrder, pending: &mut Pending) {
    let ReplaceOrder { orig_cl_ord_id, order_id, .. } = *replace;
    for (place, cancel) in cancelled.by_name.remove(&replace.cl_ord_id).unwrap_or_default() {
        let cancel = CancelOrder { orig_cl_ord_id, order_id, ..cancel };
        pending.rewrite(place, &cancel);
        cancelled.note_cancel(place, &cancel);
    }
}
