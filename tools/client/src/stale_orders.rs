//! Withdraws the queued orders that their owner no longer wants, when a connection is back.
//!
//! An order that has waited through an outage would trade at its stale price, just before the
//! cancel that follows it in the queue.
//!
//! Inputs -> outputs: the messages that the engine lacks -> the same, less some orders and
//! replaces.
//! Invariants: a cancel is always sent, and names its order as the engine knows it.
//! Not here: skipping a withdrawn message's number (initiator.rs).

use crate::order_ids::OrderIds;
use crate::pending::Pending;
use gavel_types::{
    Account, ClOrdId, MassAction, MassActionScope, Nanos, NewOrder, OrdType, OrderId, Price,
    ReplaceOrder, Side, SymbolId, TimeInForce,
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

/// A ClOrdID with its order's instrument and side.
type Name = (ClOrdId, SymbolId, u8);

/// An instrument or all, and a side's code or 0 for both.
type Scope = (Option<SymbolId>, u8);

/// What the messages after some place in the queue cancel.
#[derive(Default)]
struct Cancelled {
    /// What the cancels without an OrderID name.
    by_name: HashSet<Name>,
    by_id: HashSet<OrderId>,
    /// What the cancels with an OrderID name besides; the ClOrdID may be 0.
    beside_id: HashSet<Name>,
    /// The ClOrdIDs that a firm's cancels name.
    by_name_in_firm: HashSet<ClOrdId>,
    /// The accounts that mass cancels name, 0 for all. The ClOrdID is 0 unless they name one.
    in_mass: HashMap<(ClOrdId, Scope), HashSet<Account>>,
}

impl Cancelled {
    fn note(&mut self, message: &ClientMessage) {
        match message {
            ClientMessage::Application(Application::Cancel(it)) => {
                let name = (it.orig_cl_ord_id, it.symbol, it.side.code());
                if it.order_id == OrderId(0) {
                    self.by_name.insert(name);
                } else {
                    self.by_id.insert(it.order_id);
                    self.beside_id.insert(name);
                }
            }
            ClientMessage::Application(Application::MassAction(it)) => {
                self.note_mass(ClOrdId(0), it);
            }
            ClientMessage::FirmCancel(it) if it.order_id != OrderId(0) => {
                self.by_id.insert(it.order_id);
            }
            ClientMessage::FirmCancel(it) => {
                self.by_name_in_firm.insert(it.cl_ord_id);
                self.note_mass(it.cl_ord_id, &it.mass_action());
            }
            _ => {}
        }
    }

    fn note_mass(&mut self, name: ClOrdId, asked: &MassAction) {
        let symbol = (asked.scope == MassActionScope::Security).then_some(asked.symbol);
        self.in_mass.entry((name, (symbol, asked.side))).or_default().insert(asked.account);
    }

    /// True if a mass cancel may reach such an order. The client does not know which account the
    /// venue gives an order that names none, so that order may be in any.
    fn in_mass(&self, name: ClOrdId, (symbol, side): (SymbolId, Side), account: Account) -> bool {
        let scopes = [None, Some(symbol)].into_iter().flat_map(|it| [(it, 0), (it, side.code())]);
        scopes.filter_map(|scope| self.in_mass.get(&(name, scope))).any(|accounts| {
            account == Account(0) || accounts.contains(&Account(0)) || accounts.contains(&account)
        })
    }

    /// True if the order is cancelled. Earlier orders with its ClOrdID are not.
    fn takes_order(&mut self, order: &NewOrder) -> bool {
        let terms = (order.symbol, order.side);
        self.by_name.remove(&(order.cl_ord_id, order.symbol, order.side.code()))
            || self.in_mass(order.cl_ord_id, terms, order.account)
            || self.in_mass(ClOrdId(0), terms, order.account) && !is_immediate(order)
    }

    /// True if the order that this replace changes is cancelled, or may be. `id` is that order's
    /// OrderID, or 0 if it is not known.
    fn takes_replace(&mut self, replace: &ReplaceOrder, id: OrderId) -> bool {
        let name = |id| (id, replace.symbol, replace.side.code());
        let orig = name(replace.orig_cl_ord_id);
        let is_named = self.by_name.contains(&name(replace.cl_ord_id));
        if is_named && replace.order_id == OrderId(0) {
            self.by_name.insert(orig);
        }
        let is_named_as_before = self.by_name.contains(&orig) || self.beside_id.contains(&orig);
        let may_have_the_id = id == OrderId(0) && self.beside_id.contains(&name(ClOrdId(0)));
        is_named
            || self.by_id.contains(&id)
            || replace.orig_cl_ord_id != ClOrdId(0) && is_named_as_before
            || may_have_the_id
            || self.in_mass(ClOrdId(0), (replace.symbol, replace.side), Account(0))
    }
}

/// True if the order ends before any later request is handled, so that no mass cancel means it.
fn is_immediate(order: &NewOrder) -> bool {
    order.stop_px == Price::NULL
        && (order.ord_type == OrdType::Market
            || matches!(order.time_in_force, TimeInForce::Ioc | TimeInForce::Fok))
}

impl Withdrawal {
    /// Withdraws messages, of which the engine must have none.
    pub(crate) fn apply(self, pending: &mut Pending, order_ids: &OrderIds, now: Nanos) {
        let places = self.choose(pending, order_ids, now);
        // The ClOrdIDs of withdrawn replaces, each with the ids by which the engine knows its
        // order.
        let mut renamed = HashMap::new();
        for place in (0..pending.len()).filter(|_| !places.is_empty()) {
            let Some((ClientMessage::Application(mut message), _)) = pending.message(place) else {
                continue;
            };
            if redirect(&mut message, &renamed) {
                pending.rewrite(place, &message);
            }
            let is_withdrawn = places.contains(&place);
            match message {
                Application::Replace(it) if is_withdrawn => {
                    renamed.insert(it.cl_ord_id, (it.orig_cl_ord_id, it.order_id));
                }
                Application::Replace(ReplaceOrder { cl_ord_id, .. })
                | Application::NewOrder(NewOrder { cl_ord_id, .. }) => {
                    renamed.remove(&cl_ord_id);
                }
                _ => {}
            }
            if is_withdrawn {
                pending.withdraw(place);
            }
        }
    }

    /// The places of the messages to withdraw.
    fn choose(self, pending: &Pending, order_ids: &OrderIds, now: Nanos) -> HashSet<usize> {
        let messages = (0..pending.len()).filter_map(|at| Some((at, pending.message(at)?)));
        let mut first_replaces = HashMap::new();
        let mut new_names = HashSet::new();
        for (place, (message, _)) in messages.clone() {
            match message {
                ClientMessage::Application(Application::Replace(it)) => {
                    first_replaces.entry(it.orig_cl_ord_id).or_insert(place);
                    new_names.insert(it.cl_ord_id);
                }
                ClientMessage::Application(Application::NewOrder(it)) => {
                    new_names.insert(it.cl_ord_id);
                }
                _ => {}
            }
        }
        let id_of = |name| order_ids.find(name).filter(|_| !new_names.contains(&name));
        let mut cancelled = Cancelled::default();
        let mut places = HashSet::new();
        for (place, (message, queued)) in messages.rev() {
            let is_cancelled = match message {
                ClientMessage::Application(Application::NewOrder(it)) => {
                    // Without this order, its cancel would find the one that had its ClOrdID.
                    let reuses_id = first_replaces.get(&it.cl_ord_id).is_some_and(|at| *at < place);
                    cancelled.takes_order(&it) && !reuses_id
                }
                // A firm's cancel cannot be redirected: other sessions may use the earlier ClOrdID.
                ClientMessage::Application(Application::Replace(it))
                    if cancelled.by_name_in_firm.contains(&it.cl_ord_id) =>
                {
                    continue;
                }
                ClientMessage::Application(Application::Replace(it)) => {
                    let known = id_of(it.orig_cl_ord_id).filter(|_| it.order_id == OrderId(0));
                    cancelled.takes_replace(&it, known.unwrap_or(it.order_id))
                }
                other => {
                    if let ClientMessage::Application(Application::Cancel(it)) = other
                        && it.order_id == OrderId(0)
                    {
                        cancelled.by_id.extend(id_of(it.orig_cl_ord_id));
                    }
                    cancelled.note(&other);
                    continue;
                }
            };
            let age = Duration::from_nanos(now.since(queued));
            if self.if_cancelled && is_cancelled || self.age_max.is_some_and(|most| age > most) {
                places.insert(place);
            }
        }
        places
    }
}

/// Lets a request that names a withdrawn replace name the order that it would have changed. True
/// if that has changed the request.
fn redirect(message: &mut Application, renamed: &HashMap<ClOrdId, (ClOrdId, OrderId)>) -> bool {
    let (name, id) = match message {
        Application::Cancel(it) => (&mut it.orig_cl_ord_id, &mut it.order_id),
        Application::Replace(it) => (&mut it.orig_cl_ord_id, &mut it.order_id),
        Application::Reduce(it) => (&mut it.orig_cl_ord_id, &mut it.order_id),
        _ => return false,
    };
    let Some(&known) = renamed.get(name).filter(|_| *id == OrderId(0)) else { return false };
    (*name, *id) = known;
    true
}
