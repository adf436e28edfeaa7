//! Withdraws the queued orders that their owner no longer wants, when a connection is back.
//!
//! An order that has waited through an outage would trade at its stale price, just before the
//! cancel that follows it in the queue.
//!
//! Inputs -> outputs: the unanswered messages -> the same, less some orders and replaces that the
//! engine lacks, and less any release of the firm's kill switch that it lacks.
//! Invariants: a cancel is always sent, and names its order as the engine knows it.
//! Not here: skipping a withdrawn message's number (initiator.rs).

use crate::acknowledged::Acknowledged;
use crate::order_ids::OrderIds;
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

/// What becomes of a queued message that is not sent as it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    Withdrawn,
    /// A cancel takes the place of a replace, because neither its terms nor the order's old ones
    /// are surely wanted.
    CancelsOrder,
}

/// One order, however a message names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Order {
    Id(OrderId),
    /// The new order at this place of the queue.
    Queued(usize),
    /// An order whose OrderID is not known, by the first ClOrdID under which the queue has it.
    Named(ClOrdId),
}

/// The order that each ClOrdID stands for, at some place of the queue.
struct Names<'a> {
    given: HashMap<ClOrdId, Order>,
    order_ids: &'a OrderIds,
}

impl Names<'_> {
    /// The order that has this OrderID, and the one that has this ClOrdID. An id of 0 names none.
    fn find(&self, id: OrderId, name: ClOrdId) -> [Option<Order>; 2] {
        let earlier = || self.order_ids.find(name).map_or(Order::Named(name), Order::Id);
        let named = || self.given.get(&name).copied().unwrap_or_else(earlier);
        [(id != OrderId(0)).then_some(Order::Id(id)), (name != ClOrdId(0)).then(named)]
    }

    /// Takes the next message of the queue, and returns the orders that it names.
    fn follow(&mut self, place: usize, message: &ClientMessage) -> [Option<Order>; 2] {
        let (orders, new_name) = match message {
            ClientMessage::Application(Application::NewOrder(it)) => {
                ([None, Some(Order::Queued(place))], Some(it.cl_ord_id))
            }
            ClientMessage::Application(Application::Replace(it)) => {
                (self.find(it.order_id, it.orig_cl_ord_id), Some(it.cl_ord_id))
            }
            ClientMessage::Application(Application::Cancel(it)) => {
                let is_by_name = it.order_id == CancelOrder::PRESENT_ID_ONLY;
                let id = if is_by_name { OrderId(0) } else { it.order_id };
                (self.find(id, it.orig_cl_ord_id), None)
            }
            ClientMessage::Application(Application::Reduce(it)) => {
                (self.find(it.order_id, it.orig_cl_ord_id), None)
            }
            ClientMessage::FirmCancel(it) => (self.find(it.order_id, it.cl_ord_id), None),
            _ => ([None; 2], None),
        };
        // No OrderID is that of an order which is still queued.
        let orders = match orders {
            [Some(by_id), Some(Order::Queued(_) | Order::Id(_))] => [Some(by_id), None],
            both => both,
        };
        self.given.extend(new_name.zip(orders[0].or(orders[1])));
        orders
    }
}

/// An instrument or all, and a side's code or 0 for both.
type Scope = (Option<SymbolId>, u8);

/// What the messages after some place in the queue cancel, wholly or in part.
#[derive(Default)]
struct Cancelled {
    /// The accounts that cancels name, 0 for all, by their order and scope. A mass cancel has no
    /// order.
    accounts: HashMap<(Option<Order>, Scope), HashSet<Account>>,
    /// The scopes of the cancels that have only an OrderID.
    by_id_alone: HashSet<Scope>,
    /// The scopes of the cancels that have only a ClOrdID, whose OrderID is not known.
    by_unknown_name: HashSet<Scope>,
    /// The ClOrdIDs that a firm's cancels name.
    by_name_in_firm: HashSet<ClOrdId>,
    /// The least aggressive terms that the replaces of an order have.
    replaced: HashMap<Order, ReplaceOrder>,
    reduced: HashSet<Order>,
    /// The firm's kill switch is turned on, which the venue may refuse.
    has_kill_switch: bool,
}

impl Cancelled {
    fn note(&mut self, message: &ClientMessage, orders: [Option<Order>; 2]) {
        let (scope, account) = match message {
            ClientMessage::Application(Application::Cancel(it)) => {
                let scope = (Some(it.symbol), it.side.code());
                self.by_id_alone.extend((it.orig_cl_ord_id == ClOrdId(0)).then_some(scope));
                self.by_unknown_name.extend(lacks_id(orders).then_some(scope));
                (scope, Account(0))
            }
            ClientMessage::Application(Application::MassAction(it)) => (scope_of(it), it.account),
            ClientMessage::FirmCancel(it) => {
                self.by_name_in_firm.extend((it.order_id == OrderId(0)).then_some(it.cl_ord_id));
                (scope_of(&it.mass_action()), it.account)
            }
            ClientMessage::KillSwitch(it) => return self.has_kill_switch |= it.is_on,
            ClientMessage::Application(Application::Reduce(_)) => {
                return self.reduced.extend(orders.into_iter().flatten());
            }
            _ => return,
        };
        for order in orders.into_iter().filter(|it| it.is_some() || orders == [None; 2]) {
            self.accounts.entry((order, scope)).or_default().insert(account);
        }
    }

    /// True if a cancel of this order, or without one a mass cancel, may reach these terms. The
    /// client does not know which account the venue gives an order that names none, so that order
    /// may be in any.
    fn has(&self, order: Option<Order>, terms: (SymbolId, Side), of: Account) -> bool {
        self.accounts_of(order, terms).any(|accounts| {
            of == Account(0) || accounts.contains(&Account(0)) || accounts.contains(&of)
        })
    }

    /// The accounts that the cancels of this order name, for each scope that has these terms.
    fn accounts_of(
        &self,
        order: Option<Order>,
        (symbol, side): (SymbolId, Side),
    ) -> impl Iterator<Item = &HashSet<Account>> {
        let scopes =
            [None, Some(symbol)].into_iter().flat_map(move |it| [(it, 0), (it, side.code())]);
        scopes.filter_map(move |scope| self.accounts.get(&(order, scope)))
    }

    fn takes_order(&self, place: usize, order: &NewOrder) -> bool {
        let terms = (order.symbol, order.side);
        let queued = Order::Queued(place);
        let is_lowered = self.reduced.contains(&queued)
            || self.replaced.get(&queued).is_some_and(|it| order.exceeds(it));
        let is_in_scope = self.has_kill_switch || self.has(None, terms, order.account);
        self.has(Some(queued), terms, order.account)
            || (is_lowered || is_in_scope) && !order.is_immediate()
    }

    /// What becomes of a replace, if later messages take it back.
    fn fate_of_replace(&self, replace: &ReplaceOrder, orders: [Option<Order>; 2]) -> Option<Fate> {
        // A firm's cancel cannot be redirected: other sessions may use the earlier ClOrdID.
        if self.by_name_in_firm.contains(&replace.cl_ord_id) {
            return Some(Fate::CancelsOrder);
        }
        let terms = (replace.symbol, replace.side);
        let named = || orders.into_iter().flatten();
        let is_cancelled = named().any(|it| self.has(Some(it), terms, Account(0)))
            || self.accounts_of(None, terms).any(|accounts| accounts.contains(&Account(0)));
        let scope = (Some(replace.symbol), replace.side.code());
        let may_have_the_id = lacks_id(orders) && self.by_id_alone.contains(&scope)
            || replace.orig_cl_ord_id == ClOrdId(0) && self.by_unknown_name.contains(&scope);
        let may_be_cancelled =
            may_have_the_id || self.has_kill_switch || self.has(None, terms, Account(0));
        let is_lowered = named().any(|it| {
            self.reduced.contains(&it)
                || self.replaced.get(&it).is_some_and(|it| replace.exceeds(it))
        });
        match is_cancelled {
            true => Some(Fate::Withdrawn),
            false => (may_be_cancelled || is_lowered).then_some(Fate::CancelsOrder),
        }
    }

    fn note_replace(&mut self, replace: &ReplaceOrder, orders: [Option<Order>; 2]) {
        for order in orders.into_iter().flatten() {
            let terms = self.replaced.entry(order).or_insert(*replace);
            *terms = terms.tightened_by(replace);
        }
    }
}

/// True for a request that names its order only by a ClOrdID whose OrderID is not known.
fn lacks_id(orders: [Option<Order>; 2]) -> bool {
    matches!(orders, [None, Some(Order::Named(_))])
}

fn scope_of(asked: &MassAction) -> Scope {
    ((asked.scope == MassActionScope::Security).then_some(asked.symbol), asked.side)
}

impl Withdrawal {
    /// Withdraws messages. The engine has the first `applied` ones, whose answers are still to
    /// come, and no others.
    pub(crate) fn apply(
        self,
        pending: &mut Pending,
        applied: usize,
        order_ids: &OrderIds,
        now: Nanos,
    ) {
        let mut fates = self.choose(pending, order_ids, now);
        fates.retain(|place, _| *place >= applied);
        // The ClOrdIDs that withdrawn messages were to give out, each with the ids by which a later
        // request must name that order.
        let mut renamed = HashMap::new();
        for place in (applied..pending.len()).filter(|_| !fates.is_empty()) {
            let fate = fates.get(&place);
            let Some((ClientMessage::Application(mut message), _)) = pending.message(place) else {
                if fate.is_some() {
                    pending.withdraw(place);
                }
                continue;
            };
            let mut sent = match message {
                Application::Replace(it) if fate == Some(&Fate::CancelsOrder) => cancel_for(&it),
                other => other,
            };
            if redirect(&mut sent, &renamed) || fate == Some(&Fate::CancelsOrder) {
                pending.rewrite(place, &sent);
            }
            redirect(&mut message, &renamed);
            let is_withdrawn = fate.is_some();
            match message {
                Application::Replace(it) if is_withdrawn => {
                    let is_of_withdrawn = it.order_id == OrderId(0)
                        && renamed.get(&it.orig_cl_ord_id)
                            == Some(&(it.orig_cl_ord_id, CancelOrder::PRESENT_ID_ONLY));
                    let id =
                        if is_of_withdrawn { CancelOrder::PRESENT_ID_ONLY } else { it.order_id };
                    renamed.insert(it.cl_ord_id, (it.orig_cl_ord_id, id));
                }
                Application::NewOrder(it) if is_withdrawn => {
                    renamed.insert(it.cl_ord_id, (it.cl_ord_id, CancelOrder::PRESENT_ID_ONLY));
                }
                Application::Replace(ReplaceOrder { cl_ord_id, .. })
                | Application::NewOrder(NewOrder { cl_ord_id, .. }) => {
                    renamed.remove(&cl_ord_id);
                }
                _ => {}
            }
            if fate == Some(&Fate::Withdrawn) {
                pending.withdraw(place);
            }
        }
    }

    /// The messages that are not sent as they are, by their places.
    fn choose(self, pending: &Pending, order_ids: &OrderIds, now: Nanos) -> HashMap<usize, Fate> {
        let mut names = Names { given: HashMap::new(), order_ids };
        let messages = (0..pending.len()).filter_map(|place| {
            let (message, queued) = pending.message(place)?;
            Some((place, message, queued, names.follow(place, &message)))
        });
        let mut cancelled = Cancelled::default();
        let mut fates = HashMap::new();
        for (place, message, queued, orders) in Vec::from_iter(messages).into_iter().rev() {
            let fate = match message {
                ClientMessage::Application(Application::NewOrder(it)) => {
                    cancelled.takes_order(place, &it).then_some(Fate::Withdrawn)
                }
                ClientMessage::Application(Application::Replace(it)) => {
                    let fate = cancelled.fate_of_replace(&it, orders);
                    cancelled.note_replace(&it, orders);
                    fate
                }
                // Another of the firm's sessions may have turned the switch on in the meantime.
                ClientMessage::KillSwitch(it) if !it.is_on => {
                    fates.insert(place, Fate::Withdrawn);
                    continue;
                }
                other => {
                    cancelled.note(&other, orders);
                    continue;
                }
            };
            let age = Duration::from_nanos(now.since(queued));
            let is_old = self.age_max.is_some_and(|most| age > most);
            let if_old = match message {
                ClientMessage::Application(Application::Replace(_)) => Fate::CancelsOrder,
                _ => Fate::Withdrawn,
            };
            let fate = fate.filter(|_| self.if_cancelled).or(is_old.then_some(if_old));
            fates.extend(fate.map(|it| (place, it)));
        }
        fates
    }
}

fn cancel_for(replace: &ReplaceOrder) -> Application {
    let ReplaceOrder { cl_ord_id, orig_cl_ord_id, order_id, symbol, side, .. } = *replace;
    let reserved = [0; 3];
    Application::Cancel(CancelOrder { cl_ord_id, orig_cl_ord_id, order_id, symbol, side, reserved })
}

/// Keeps the queued requests on their orders, if they name a ClOrdID that a rollback has lost.
/// That of a lost replace is joined by the OrderID. Any other must not count as a former ClOrdID.
pub(crate) fn redirect_after_rollback(
    pending: &mut Pending,
    lost: &[Acknowledged],
    order_ids: &OrderIds,
) {
    let mut renamed = HashMap::new();
    for answer in lost {
        let name = ClOrdId(answer.name);
        let replaced = order_ids.replaced_in(answer.report.number);
        // Other requests may have the same id. Only a new order takes the ClOrdID away.
        match replaced.filter(|id| order_ids.find(name).is_none_or(|holder| holder == *id)) {
            Some(id) => _ = renamed.insert(name, (name, id)),
            None => _ = renamed.entry(name).or_insert((name, CancelOrder::PRESENT_ID_ONLY)),
        }
    }
    for place in 0..pending.len() {
        let Some((ClientMessage::Application(mut message), _)) = pending.message(place) else {
            continue;
        };
        if redirect(&mut message, &renamed) {
            pending.rewrite(place, &message);
        }
        if let Application::Replace(ReplaceOrder { cl_ord_id, .. })
        | Application::NewOrder(NewOrder { cl_ord_id, .. }) = message
        {
            renamed.remove(&cl_ord_id);
        }
    }
}

/// Lets a request that names a withdrawn message name its order as the engine knows it. True if
/// that has changed the request.
fn redirect(message: &mut Application, renamed: &HashMap<ClOrdId, (ClOrdId, OrderId)>) -> bool {
    let is_cancel = matches!(message, Application::Cancel(_));
    let (name, id) = match message {
        Application::Cancel(it) => (&mut it.orig_cl_ord_id, &mut it.order_id),
        Application::Replace(it) => (&mut it.orig_cl_ord_id, &mut it.order_id),
        Application::Reduce(it) => (&mut it.orig_cl_ord_id, &mut it.order_id),
        _ => return false,
    };
    let Some(&known) = renamed.get(name).filter(|_| *id == OrderId(0)) else { return false };
    *name = known.0;
    // Only a cancel could find an order by a former ClOrdID.
    if is_cancel || known.1 != CancelOrder::PRESENT_ID_ONLY {
        *id = known.1;
    }
    true
}
