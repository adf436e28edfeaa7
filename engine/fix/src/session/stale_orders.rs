//! Withdraws the waiting orders that the firm has taken back during an outage of the primary.
//!
//! Such an order would trade at its stale price, just before the cancel that follows it. Its memos
//! may be in the log already, so a [`substitute`] takes its place and gets its answer.
//!
//! Inputs -> outputs: the requests that the log lacks, and the firm's unread messages -> the orders
//! and replaces among them that are withdrawn.
//! Invariants: every request keeps its turn and gets one answer. A cancel is never withdrawn.
//! Limits: only the messages in the connection's input buffer are seen.

use super::connection::{Connected, Peer, Step};
use super::order_entry::{Draft, Outcome};
use super::pending_requests::{Link, name_of};
use crate::codec::{Message, Split, msg_type, split, tag, validate};
use crate::session_state::{Fold, ORDER_ID_MIN, Order, number_of};
use crate::{Config, Instruments, Request, Service};
use gavel_types::{
    Account, CancelOrder, ClOrdId, MassAction, MassActionScope, NewOrder, OrderId, ReplaceOrder,
    Side, SymbolId,
};
use gavel_wire::client::Application;
use std::collections::{BTreeMap, HashMap, HashSet};

/// A resent order waits for the rest of its resend for this long after the ResendRequest, and until
/// this many bytes have come.
const RESEND_WAIT_NS: u64 = 100_000_000;
const RESEND_WAIT_BYTES_MAX: usize = 60 << 10;

/// An OrderID that no order has.
const NO_ORDER: OrderId = OrderId(1);

/// Stands for the instrument of a request that names none.
const ANY_SYMBOL: SymbolId = SymbolId(u32::MAX);

/// Messages of the firm, by MsgSeqNum.
type Messages<'a> = BTreeMap<u64, &'a [u8]>;

/// The request that is sent in place of a withdrawn one. A replace becomes the cancel of its order,
/// which later requests may name by the replace's ClOrdID. A new order becomes a cancel that fails,
/// which the firm gets as the order's reject.
pub(super) fn substitute(request: Application) -> Application {
    let (cl_ord_id, (orig_cl_ord_id, order_id), symbol, side) = match request {
        Application::NewOrder(it) => (it.cl_ord_id, (ClOrdId(0), NO_ORDER), it.symbol, it.side),
        Application::Replace(it) => {
            (it.cl_ord_id, (it.orig_cl_ord_id, it.order_id), it.symbol, it.side)
        }
        other => return other,
    };
    let reserved = [0; 3];
    Application::Cancel(CancelOrder { cl_ord_id, orig_cl_ord_id, order_id, symbol, side, reserved })
}

/// A request in the form in which it enters, changes or cancels orders.
pub(super) fn effect_of(request: &Request) -> Option<Application> {
    match request {
        Request::Application(it) => Some(*it),
        Request::FirmCancel(it) if it.order_id.is_none() => {
            Some(Application::MassAction(it.logged(0).mass_action()))
        }
        _ => None,
    }
}

/// An order that waiting requests enter or change.
struct Touched {
    /// The ClOrdID that it has after the requests so far.
    name: ClOrdId,
    symbol: SymbolId,
    side: Side,
    /// `None` if it is not known, or is the session's default.
    account: Option<Account>,
    /// The request that enters the order, with its position, if that is waiting too.
    entry: Option<(usize, NewOrder)>,
    /// Its replaces, with their positions.
    replaces: Vec<(usize, ReplaceOrder)>,
}

impl Touched {
    fn positions(&self) -> impl Iterator<Item = usize> {
        self.entry.iter().map(|(at, _)| *at).chain(self.replaces.iter().map(|(at, _)| *at))
    }

    /// True if the mass cancel may mean the order. The gateway does not know the default account.
    fn is_in(&self, scope: &MassAction) -> bool {
        let may_be_in_account = self.account.is_none_or(|it| it == scope.account);
        (scope.scope != MassActionScope::Security || scope.symbol == self.symbol)
            && [0, self.side.code()].contains(&scope.side)
            && (scope.account == Account(0) || may_be_in_account)
            && !self.entry.is_some_and(|(_, order)| order.is_immediate())
    }
}

/// Follows the waiting requests in their order.
struct Review<'a> {
    config: &'a Config,
    fold: &'a Fold,
    orders: Vec<Touched>,
    /// The orders that a ClOrdID may mean. If several ask for one, any of them may get it.
    by_name: HashMap<ClOrdId, Vec<usize>>,
    by_id: HashMap<OrderId, usize>,
    is_withdrawn: Vec<bool>,
}

impl Review<'_> {
    /// The indices in `orders` of the orders that a request may mean.
    fn find(&mut self, target: (ClOrdId, OrderId), (symbol, side): (SymbolId, Side)) -> Vec<usize> {
        let mut found = self.named(target);
        found.retain(|at| {
            let order = &self.orders[*at];
            [order.symbol, ANY_SYMBOL].contains(&symbol) && order.side == side
        });
        found
    }

    fn named(&mut self, target: (ClOrdId, OrderId)) -> Vec<usize> {
        let waiting = self.by_name.get(&target.0).filter(|_| target.1 == OrderId(0)).cloned();
        waiting.unwrap_or_else(|| {
            let live = self.fold.order_named(target).filter(|it| it.is_live());
            Vec::from_iter(live.map(|it| self.touch(&it)))
        })
    }

    /// Gives a ClOrdID to these orders. It also goes on meaning those that still have it.
    fn give(&mut self, name: ClOrdId, orders: &[usize]) {
        let mut holders = self.named((name, OrderId(0)));
        holders.retain(|at| self.orders[*at].name == name && !orders.contains(at));
        orders.iter().for_each(|at| self.orders[*at].name = name);
        holders.extend(orders);
        self.by_name.insert(name, holders);
    }

    fn touch(&mut self, order: &Order) -> usize {
        *self.by_id.entry(order.state.order_id).or_insert_with(|| {
            self.orders.push(Touched {
                name: order.state.cl_ord_id,
                symbol: order.state.symbol,
                side: order.state.side,
                account: order.account().and_then(|text| self.config.account_of(text)),
                entry: None,
                replaces: Vec::new(),
            });
            self.orders.len() - 1
        })
    }

    fn follow(&mut self, position: usize, request: &Application) {
        match *request {
            Application::NewOrder(it) => {
                self.orders.push(Touched {
                    name: it.cl_ord_id,
                    symbol: it.symbol,
                    side: it.side,
                    account: Some(it.account).filter(|it| *it != Account(0)),
                    entry: Some((position, it)),
                    replaces: Vec::new(),
                });
                self.give(it.cl_ord_id, &[self.orders.len() - 1]);
            }
            Application::Replace(it) => {
                let meant = self.find((it.orig_cl_ord_id, it.order_id), (it.symbol, it.side));
                self.give(it.cl_ord_id, &meant);
                for at in meant {
                    let Touched { entry, replaces, .. } = &mut self.orders[at];
                    for (earlier, replace) in replaces.iter() {
                        self.is_withdrawn[*earlier] |= replace.exceeds(&it);
                    }
                    replaces.push((position, it));
                    if let Some((entered, order)) = entry {
                        self.is_withdrawn[*entered] |= order.exceeds(&it) && !order.is_immediate();
                    }
                }
            }
            Application::Cancel(it) => {
                for at in self.find((it.orig_cl_ord_id, it.order_id), (it.symbol, it.side)) {
                    self.orders[at].positions().for_each(|it| self.is_withdrawn[it] = true);
                }
            }
            Application::MassAction(scope) => {
                let cancelled = self.orders.iter().filter(|it| it.is_in(&scope));
                cancelled.flat_map(Touched::positions).for_each(|it| self.is_withdrawn[it] = true);
            }
            _ => {}
        }
    }
}

/// Says of each of these requests whether it is withdrawn.
pub(super) fn choose(config: &Config, fold: &Fold, waiting: &[Application]) -> Vec<bool> {
    if config.sends_cancelled_orders {
        return vec![false; waiting.len()];
    }
    let mut review = Review {
        config,
        fold,
        orders: Vec::new(),
        by_name: HashMap::new(),
        by_id: HashMap::new(),
        is_withdrawn: vec![false; waiting.len()],
    };
    for (position, request) in waiting.iter().enumerate() {
        review.follow(position, request);
    }
    review.is_withdrawn
}

impl Connected<'_> {
    /// The firm's unread messages by MsgSeqNum, and the first MsgSeqNum that they lack.
    pub(super) fn numbered<'a>(&self, mut unread: &'a [u8]) -> (Messages<'a>, u64) {
        let mut messages = Messages::new();
        let mut fields = Vec::new();
        let mut number = self.peer.next_in;
        while let Split::Whole(length) = split(unread)
            && let Some(message) = Message::read(&unread[..length], &mut fields)
            && let Some(own) = message.integer(tag::MSG_SEQ_NUM)
        {
            if own >= number {
                messages.entry(own).or_insert(&unread[..length]);
            }
            if own == number {
                let next = number.saturating_add(1);
                number = message.integer(tag::NEW_SEQ_NO).unwrap_or(0).max(next);
            }
            unread = &unread[length..];
        }
        (messages, number)
    }

    /// The requests that these messages will make, with their MsgSeqNums.
    pub(super) fn preview(
        &self,
        messages: Messages<'_>,
        known: &Instruments,
    ) -> Vec<(u64, Application)> {
        let mut requests = Vec::new();
        let mut fields = Vec::new();
        let mut given = HashSet::from_iter(self.link.waiting().iter().filter_map(name_of));
        for (number, bytes) in messages {
            let message = Message::read(bytes, &mut fields);
            if let Some(request) = message.and_then(|it| self.effect_of_message(&it, &given, known))
            {
                given.extend(name_of(&request));
                requests.push((number, request));
            }
        }
        requests
    }

    /// Before a resent order or replace, withdraws those that the firm has taken back later in the
    /// resend, or behind it. `unread` begins with `message`, which may have to wait for the rest.
    pub(super) fn review_resend(
        &mut self,
        message: &Message<'_>,
        unread: &[u8],
        known: &Instruments,
    ) -> Step {
        let Peer { next_in, gap, .. } = &*self.peer;
        let may_trade = matches!(
            message.kind(),
            msg_type::NEW_ORDER_SINGLE | msg_type::ORDER_CANCEL_REPLACE_REQUEST
        );
        let is_due = may_trade
            && (gap.reviewed_before..gap.until).contains(next_in)
            && message.is_yes(tag::POSS_DUP_FLAG)
            && message.integer(tag::MSG_SEQ_NUM) == Some(*next_in)
            && self.config.service == Service::Orders;
        if !is_due {
            return Step::Done;
        }
        let (coming, end) = self.numbered(unread);
        let is_whole = gap.early.keys().next().is_none_or(|first| *first <= end);
        let may_wait = unread.len() < RESEND_WAIT_BYTES_MAX
            && self.now.mono.since(gap.progress.0) < RESEND_WAIT_NS;
        if !is_whole && may_wait {
            return Step::Wait;
        }
        self.withdraw_among(coming, known);
        self.peer.gap.reviewed_before = self.peer.gap.first_missing_from(end);
        Step::Done
    }

    /// Does the same for the messages that were held behind a gap, once their turn has come.
    pub(super) fn review_held(&mut self, known: &Instruments) {
        let Peer { next_in, gap, .. } = &*self.peer;
        if gap.early.contains_key(next_in) && *next_in >= gap.reviewed_before {
            self.peer.gap.reviewed_before = gap.first_missing_from(*next_in);
            self.withdraw_among(Messages::new(), known);
        }
    }

    /// True for a replace by a ClOrdID that no order has. It needs no substitute, because the node
    /// rejects it. A cancel in its place would find an order that once had the ClOrdID.
    pub(super) fn is_futile_replace(&self, request: &Application) -> bool {
        let Application::Replace(ReplaceOrder { orig_cl_ord_id, order_id, .. }) = *request else {
            return false;
        };
        order_id == OrderId(0)
            && self.history.fold.orders.live_under(orig_cl_ord_id).is_none()
            && !self.link.may_use(orig_cl_ord_id)
    }

    /// Marks the stale requests among these messages and the held ones.
    fn withdraw_among(&mut self, unread: Messages<'_>, known: &Instruments) {
        let held = self.peer.gap.early.range(self.peer.next_in..);
        let mut messages = Messages::from_iter(held.map(|(number, bytes)| (*number, &**bytes)));
        messages.extend(unread);
        let (numbers, requests): (Vec<_>, Vec<_>) =
            self.preview(messages, known).into_iter().unzip();
        let chosen = choose(self.config, &self.history.fold, &requests);
        let withdrawn = numbers.into_iter().zip(chosen).filter(|(_, is_chosen)| *is_chosen);
        self.peer.withdrawn.extend(withdrawn.map(|(number, _)| number));
    }

    /// The request that a message will make. `given` has the ClOrdIDs that earlier waiting requests
    /// give to orders: these no longer mean the orders that once had them.
    fn effect_of_message(
        &self,
        message: &Message<'_>,
        given: &HashSet<u64>,
        known: &Instruments,
    ) -> Option<Application> {
        let changes_orders = matches!(
            message.kind(),
            msg_type::NEW_ORDER_SINGLE
                | msg_type::ORDER_CANCEL_REQUEST
                | msg_type::ORDER_CANCEL_REPLACE_REQUEST
                | msg_type::ORDER_MASS_CANCEL_REQUEST
                | msg_type::ORDER_MASS_ACTION_REQUEST
        );
        if !changes_orders || validate(self.config.version, message).is_err() {
            return None;
        }
        let has_order_id = message.integer(tag::ORDER_ID).is_some_and(|id| id >= ORDER_ID_MIN);
        let named = message.get(tag::ORIG_CL_ORD_ID).map(number_of);
        let new_name = named.filter(|it| given.contains(&it.0));
        let link = Link::idle_with_name(new_name.filter(|_| !has_order_id));
        let fold = &self.history.fold;
        let echo = &mut Vec::new();
        if self.repeated(&Draft::new(message, self.config, fold, known, &link, echo)).is_some() {
            return None;
        }
        let mut fields = message.fields.to_vec();
        if has_order_id && new_name.is_some() {
            // The order does not have that ClOrdID yet, so only the OrderID can find it.
            fields.retain(|it| it.tag != tag::ORIG_CL_ORD_ID);
        }
        let message = &Message::of(message.bytes, &fields);
        let mut draft = Draft::new(message, self.config, fold, known, &link, echo);
        match draft.read() {
            Ok(Outcome::Submit(request)) => Some(request),
            Ok(Outcome::MassCancelForFirm(orders)) => effect_of(&Request::FirmCancel(orders)),
            Ok(_) => None,
            Err(_) => unreadable_change(&draft),
        }
    }
}

/// A cancel that would be refused now may be valid in its turn. A replace without an instrument
/// cannot be read before its order is entered. Either counts as a cancel of its order.
fn unreadable_change(draft: &Draft<'_>) -> Option<Application> {
    let counts = match draft.message.kind() {
        msg_type::ORDER_CANCEL_REQUEST => true,
        msg_type::ORDER_CANCEL_REPLACE_REQUEST => !draft.names_symbol(),
        _ => false,
    };
    let (orig_cl_ord_id, order_id) = draft.target(tag::ORIG_CL_ORD_ID).ok().filter(|_| counts)?;
    Some(Application::Cancel(CancelOrder {
        cl_ord_id: ClOrdId(0),
        orig_cl_ord_id,
        order_id,
        symbol: ANY_SYMBOL,
        side: draft.side().ok()?,
        reserved: [0; 3],
    }))
}
