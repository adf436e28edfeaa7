//! A session's live orders, with what the node's reports lack: FIX fields and the value traded.
//!
//! Inputs -> outputs: a report, and the request that it answers -> an [`Execution`].
//! Not here: the orders that have ended (used_cl_ord_ids.rs).

use super::execution_report::{Event, Execution};
use super::log_records::{Asked, Item, Particulars, Terms, item_as, item_of};
use super::used_cl_ord_ids::Fate;
use crate::codec::{Put, integer, tag};
use crate::{Config, Instruments, Report};
use gavel_types::{
    ClOrdId, ExecBust, ExecId, ExecRestated, Nanos, OpenOrder, OrdStatus, OrdType, OrderId,
    OrderState, Price, Qty, SessionUuid, Side, SymbolId, TimeInForce, exec_inst,
};
use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, HashMap};
use xxhash_rust::xxh3::xxh3_64;

/// How long after the last move the orders that have left are remembered.
const AWAY_NS_MAX: u64 = 30 * 86_400 * crate::SECOND_NS;

/// No order has a lower OrderID, so an engine that sends one has made it up.
pub(crate) const ORDER_ID_MIN: u64 = 1 << 32;

/// The bit that marks the hash of a ClOrdID.
const HASHED: u64 = 1 << 63;

/// The number under which the node knows a ClOrdID. Plain digits stand for themselves, and any
/// other text for its hash. So a request can name an order that is not acknowledged yet. The
/// numbers that the node gives to quotes are hashed too.
#[must_use]
pub fn number_of(text: &[u8]) -> ClOrdId {
    let plain = integer(text).filter(|number| text[0] != b'0' && *number < HASHED);
    let plain = plain.filter(|number| ClOrdId(*number).quote().is_none());
    ClOrdId(plain.unwrap_or_else(|| (xxh3_64(text) | HASHED).min(u64::MAX - 1)))
}

/// The ClOrdID that an order has in its own session; empty if the node knows only its hash.
pub(crate) fn name_in(session: SessionUuid, number: ClOrdId) -> String {
    let is_hash = session.fix_id().is_some() && (number.0 >= HASHED || number.quote().is_some());
    if is_hash { String::new() } else { number.to_string() }
}

#[derive(Clone, Debug)]
pub(crate) struct Order {
    /// The order's state as the node has last reported it.
    pub(crate) state: OrderState,
    /// ClOrdID (11).
    pub(crate) name: Box<[u8]>,
    /// The fields that the order's reports repeat, as in [`Asked`].
    pub(crate) route: Box<[u8]>,
    pub(crate) echo: Box<[u8]>,
    pub(crate) extra: Box<[u8]>,
    pub(crate) scale: u8,
    pub(crate) terms: Terms,
    pub(crate) is_triggered: bool,
    /// The sums of price times quantity, and of quantity, over the fills that were seen.
    pub(crate) traded_value: i128,
    pub(crate) traded_qty: Qty,
    pub(crate) origin: Origin,
}

/// What is known of the request that gave an order its ClOrdID. Each field is 0 if it is unknown.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Origin {
    /// Side (54), which tells a short sale from another.
    pub(crate) side: u8,
    /// As in [`Particulars`]; `stp` is that of the first request.
    pub(crate) digest: u32,
    pub(crate) sent_ms: u64,
    pub(crate) stp: (u32, u32),
}
item_of!(Origin: side digest sent_ms stp);

impl Origin {
    pub(super) fn of(asked: &Asked<'_>) -> Self {
        let Particulars { digest, sent_ms, stp, .. } = asked.particulars;
        Self { side: asked.side, digest, sent_ms, stp }
    }
}

item_of!(Order: state name route echo extra scale terms is_triggered traded_value traded_qty;
    origin);
item_of!(OrderState: order_id cl_ord_id price qty leaves_qty cum_qty symbol side ord_status detail
    reserved);
item_as! {
    Box<[u8]> as &[u8]: |it| &it[..], Some(it.into());
    ClOrdId as u64: |it| it.0, Some(ClOrdId(it));
    SymbolId as u64: |it| u64::from(it.0), it.try_into().ok().map(SymbolId);
    Side as u8: |it| it.code(), Side::from_code(it);
    OrdStatus as u8: |it| it.code(), OrdStatus::from_code(it);
}

impl Item<'_> for i128 {
    fn write(&self, out: &mut Vec<u8>) {
        (*self as u64).write(out);
        ((*self >> 64) as u64).write(out);
    }

    fn read(from: &mut &[u8]) -> Option<Self> {
        Some(Self::from(u64::read(from)?) | (Self::from(u64::read(from)?) << 64))
    }
}

impl Order {
    /// The Account (1) with which the order was entered.
    pub(crate) fn account(&self) -> Option<&[u8]> {
        self.echo.split(|byte| *byte == crate::codec::SOH).find_map(|it| it.strip_prefix(b"1="))
    }

    /// Builds an order from its request. Without the request, it has only what the node's report
    /// says.
    fn new(state: OrderState, asked: Option<&Asked<'_>>, instruments: &Instruments) -> Self {
        let Some(asked) = asked else {
            let instrument = instruments.by_id(state.symbol);
            let mut echo = Vec::new();
            match instrument {
                Some(instrument) => echo.words(tag::SYMBOL, &instrument.name),
                None => echo.number(tag::SYMBOL, state.symbol.0.into()),
            };
            let scale = instrument.map_or(0, |it| it.notice.qty_scale);
            let name = state.cl_ord_id.to_string();
            let asked =
                Asked { cl_ord_id: name.as_bytes(), echo: &echo, scale, ..Asked::default() };
            return Self::new(state, Some(&asked), instruments);
        };
        Self {
            state,
            name: asked.cl_ord_id.into(),
            route: asked.route.into(),
            echo: asked.echo.into(),
            extra: asked.extra.into(),
            scale: asked.scale,
            terms: asked.terms,
            is_triggered: false,
            traded_value: 0,
            traded_qty: Qty(0),
            origin: Origin::of(asked),
        }
    }

    /// Builds an order of any of the firm's sessions from its entry in the node's list.
    pub(crate) fn listed(open: &OpenOrder, config: &Config, instruments: &Instruments) -> Self {
        let OpenOrder { order_id, cl_ord_id, price, qty, leaves_qty, symbol, side, .. } = *open;
        let cum_qty = Qty(qty.0.saturating_sub(leaves_qty.0));
        let state = OrderState {
            order_id,
            cl_ord_id,
            price,
            qty,
            leaves_qty,
            cum_qty,
            symbol,
            side,
            ord_status: if cum_qty == Qty(0) { OrdStatus::New } else { OrdStatus::PartiallyFilled },
            detail: 0,
            reserved: 0,
        };
        let stop_px = Some(open.stop_px).filter(|it| *it != Price::NULL);
        let ord_type = match (stop_px, price) {
            (None, Price::NULL) => OrdType::Market,
            (None, _) => OrdType::Limit,
            (Some(_), Price::NULL) => OrdType::Stop,
            (Some(_), _) => OrdType::StopLimit,
        };
        let time_in_force = match open.exec_inst {
            bits if bits & exec_inst::AT_OPEN != 0 => Terms::AT_OPEN,
            bits if bits & exec_inst::AT_CLOSE != 0 => Terms::AT_CLOSE,
            _ => open.time_in_force.code(),
        };
        let terms = Terms {
            ord_type: ord_type.code(),
            time_in_force,
            stop_px: stop_px.map_or(Price(0), Price::explicit),
            expire_time: open.expire_time,
        };
        let bare = Self::new(state, None, instruments);
        let mut echo = Vec::new();
        echo.words(tag::ACCOUNT, &config.name_of(open.account)).extend_from_slice(&bare.echo);
        let name = name_in(open.session, cl_ord_id).into_bytes().into();
        Self { name, echo: echo.into(), scale: open.qty_scale, terms, ..bare }
    }

    pub(crate) fn is_live(&self) -> bool {
        is_live(&self.state)
    }

    /// OrdType (40). A market order is a limit order once the venue has given it a price.
    pub(crate) fn ord_type(&self) -> u8 {
        match self.terms.ord_type {
            b'1' if self.state.price != Price::NULL => b'2',
            asked => asked,
        }
    }

    /// False if the order came by the binary protocol, or its FIX fields are not known.
    pub(crate) fn has_request(&self) -> bool {
        self.terms.ord_type != 0
    }

    /// Side (54), as the firm sent it.
    pub(crate) fn side(&self) -> u8 {
        let is_short = self.state.side == Side::Sell && matches!(self.origin.side, b'5' | b'6');
        if is_short { self.origin.side } else { self.state.side.code() }
    }

    /// The fate of the request that gave the order its ClOrdID.
    pub(crate) fn fate(&self) -> Fate {
        let order = self.state.order_id;
        Fate { origin: self.origin, order, meant: order, reject: None }
    }

    /// AvgPx (6), rounded to the nearest billionth.
    pub(crate) fn avg_px(&self) -> Price {
        let qty = i128::from(self.traded_qty.0);
        let half = self.traded_value.signum() * (qty / 2);
        Price(self.traded_value.saturating_add(half).checked_div(qty).unwrap_or(0) as i64)
    }

    fn replace(&mut self, asked: &Asked<'_>) {
        self.origin.side = asked.side;
        self.terms.time_in_force = asked.terms.time_in_force;
        if asked.terms.time_in_force != TimeInForce::Gtd.code() {
            self.terms.expire_time = Nanos(0);
        }
        if asked.terms.stop_px.0 != 0 {
            self.terms.stop_px = asked.terms.stop_px;
        }
        if asked.is_for_quotes() {
            self.echo = asked.echo.into();
            self.route = asked.route.into();
        }
        if asked.is_for_quotes() || !asked.extra.is_empty() {
            self.extra = asked.extra.into();
        }
    }
}

fn is_live(state: &OrderState) -> bool {
    matches!(state.ord_status, OrdStatus::New | OrdStatus::PartiallyFilled)
}

#[derive(Debug, Default)]
pub(crate) struct Orders {
    by_id: HashMap<OrderId, Order>,
    by_name: HashMap<ClOrdId, OrderId>,
    /// The ClOrdIDs that the last report has put out of use, and the order that it has ended.
    pub(super) retired: Vec<(ClOrdId, Fate)>,
    pub(super) ended: Option<Order>,
    /// The orders that have moved to another cluster and may come back, and when the last did.
    pub(super) away: BTreeMap<ClOrdId, Order>,
    pub(super) left_at: Nanos,
    /// Holds the order that [`Self::apply`] last returned if `by_id` lacks it, as after a reject.
    passing: Option<Order>,
    /// OrigClOrdID (41) of the execution that [`Self::apply`] last returned.
    former_name: Box<[u8]>,
}

impl Orders {
    pub(crate) fn live_count(&self) -> usize {
        self.by_id.len()
    }

    /// The live orders, sorted by OrderID.
    pub(crate) fn live(&self) -> Vec<&Order> {
        let mut live: Vec<_> = self.by_id.values().collect();
        live.sort_unstable_by_key(|order| order.state.order_id);
        live
    }

    pub(crate) fn by_id(&self, id: OrderId) -> Option<&Order> {
        self.by_id.get(&id)
    }

    /// The live order whose current ClOrdID this is.
    pub(crate) fn live_under(&self, name: ClOrdId) -> Option<&Order> {
        self.by_id(*self.by_name.get(&name)?)
    }

    /// False only if a live order has never had another OrderID.
    pub(crate) fn may_have_moved(&self, order: &Order) -> bool {
        !order.has_request() || self.left_at != Nanos(0)
    }

    /// Adds a live order. If it is known from its reports alone, it gets the FIX fields of `order`.
    pub(crate) fn adopt(&mut self, order: Order) {
        match self.by_id.entry(order.state.order_id) {
            Entry::Vacant(place) => {
                self.by_name.insert(order.state.cl_ord_id, order.state.order_id);
                place.insert(order);
            }
            Entry::Occupied(place) if !place.get().has_request() => {
                let known = place.into_mut();
                let is_renamed = known.state.cl_ord_id != order.state.cl_ord_id;
                let name = if is_renamed { std::mem::take(&mut known.name) } else { order.name };
                *known = Order { state: known.state, name, ..order };
            }
            Entry::Occupied(_) => {}
        }
    }

    /// Supplies the order of the bust that is applied next.
    pub(crate) fn supply(&mut self, order: Order, instruments: &Instruments) {
        self.ended = Some(if order.has_request() {
            order
        } else {
            let Order { echo, scale, .. } = Order::new(order.state, None, instruments);
            Order { echo, scale, ..order }
        });
    }

    /// Sets aside the live orders of an instrument that has moved away. True if there were any.
    pub(super) fn note_departure(&mut self, symbol: SymbolId, time: Nanos) -> bool {
        let before = self.by_id.len();
        self.away.retain(|_, order| order.state.symbol != symbol);
        for (_, order) in self.by_id.extract_if(|_, it| it.state.symbol == symbol) {
            self.away.insert(order.state.cl_ord_id, order);
            self.left_at = time;
        }
        self.by_name.retain(|_, id| self.by_id.contains_key(id));
        self.by_id.len() < before
    }

    /// Applies a report. `None` if FIX has no ExecutionReport for it.
    pub(crate) fn apply(
        &mut self,
        time: Nanos,
        report: &Report,
        asked: Option<&Asked<'_>>,
        instruments: &Instruments,
    ) -> Option<Execution<'_>> {
        let (state, exec_id, event) = match *report {
            Report::New(exec) => (exec.order, exec.exec_id, Event::New),
            Report::Trade(exec, _) => (exec.order, exec.exec_id, Event::Trade(exec)),
            Report::Canceled(exec) => (exec.order, exec.exec_id, Event::Canceled),
            Report::Replaced(exec) => (exec.order, exec.exec_id, Event::Replaced),
            Report::Triggered(exec) => (exec.order, exec.exec_id, Event::Triggered),
            Report::Restated(ExecRestated { order, exec_id }) => {
                let old = self.by_id.get(&order.order_id).map(|it| it.state);
                let is_limited =
                    old.is_some_and(|it| it.price != order.price && it.qty == order.qty);
                (order, exec_id, if is_limited { Event::Limited } else { Event::Restated })
            }
            Report::Rejected(exec) => {
                (exec.order, exec.exec_id, Event::Rejected(exec.order.detail))
            }
            Report::Status(exec) => (exec.order, ExecId(0), Event::Status),
            Report::Bust(bust, _) => (busted(&bust), bust.exec_id, Event::Bust(bust)),
            _ => return None,
        };
        let id = state.order_id;
        let supplied = self.ended.take();
        let supplied = supplied.filter(|it| it.state.order_id == id);
        self.retired.clear();
        self.former_name = Box::default();
        if !self.away.is_empty() && time.since(self.left_at) > AWAY_NS_MAX {
            self.away.clear();
        }
        if matches!(event, Event::Restated) {
            self.follow_return(state);
        }
        let order = match event {
            Event::Bust(_) if supplied.is_none() && self.by_id.contains_key(&id) => {
                &self.by_id[&id]
            }
            // The firm finds an order by its ClOrdID, so the reject shows the live order's state.
            Event::Rejected(_) if self.live_under(state.cl_ord_id).is_some() => {
                self.live_under(state.cl_ord_id)?
            }
            Event::Bust(_) | Event::Rejected(_) | Event::Status => &*self
                .passing
                .insert(supplied.unwrap_or_else(|| Order::new(state, asked, instruments))),
            _ => {
                self.change(state, report, asked, instruments);
                self.ended.as_ref().or_else(|| self.by_id.get(&id))?
            }
        };
        let orig_cl_ord_id = &self.former_name;
        let fee = report.fee();
        Some(Execution { orig_cl_ord_id, fee, ..Execution::new(order, event, exec_id, time) })
    }

    fn change(
        &mut self,
        state: OrderState,
        report: &Report,
        asked: Option<&Asked<'_>>,
        instruments: &Instruments,
    ) {
        let id = state.order_id;
        if !self.by_id.contains_key(&id) {
            // The order is new, or it was entered before the history that this gateway has.
            let (asked, cl_ord_id) = match report {
                Report::New(_) => (asked, state.cl_ord_id),
                Report::Replaced(_) if report.quoted().is_some() => (asked, state.cl_ord_id),
                Report::Replaced(exec) => (None, exec.orig_cl_ord_id),
                _ => (None, state.cl_ord_id),
            };
            // A binary session need not get the report that ends a quote which a new one replaces.
            if let Some(former) = cl_ord_id.quote().and_then(|_| self.by_name.get(&cl_ord_id)) {
                self.by_id.remove(former);
            }
            self.adopt(Order::new(OrderState { cl_ord_id, ..state }, asked, instruments));
        }
        let order = self.by_id.get_mut(&id).expect("the order is live or was just added");
        let before = std::mem::replace(&mut order.state, state).cl_ord_id;
        let mut new_name = None;
        match report {
            Report::Trade(exec, _) => {
                let value = i128::from(exec.last_px.0) * i128::from(exec.last_qty.0);
                order.traded_value = order.traded_value.saturating_add(value);
                order.traded_qty.0 = order.traded_qty.0.saturating_add(exec.last_qty.0);
            }
            Report::Triggered(_) => order.is_triggered = true,
            Report::Replaced(_) => {
                asked.iter().for_each(|asked| order.replace(asked));
                new_name = Some(state.cl_ord_id);
            }
            Report::Canceled(exec) if report.is_answer() => new_name = Some(exec.request_cl_ord_id),
            _ => {}
        }
        if new_name.is_some() || !is_live(&state) {
            self.retired.push((before, order.fate()));
            self.by_name.remove(&before);
        }
        if let Some(name) = new_name {
            let text =
                asked.map_or_else(|| name.to_string().into_bytes(), |it| it.cl_ord_id.into());
            self.former_name = std::mem::replace(&mut order.name, text.into());
            // An order that has moved here, or is older than the history, has a number as its name.
            // The request has the text for which that number stands.
            if let Some(asked) = asked.filter(|it| number_of(it.orig_cl_ord_id) == before) {
                self.former_name = asked.orig_cl_ord_id.into();
            }
            let Origin { side, stp, .. } = order.origin;
            order.origin = Origin { side, stp, ..asked.map(Origin::of).unwrap_or_default() };
            if is_live(&state) {
                self.by_name.insert(name, id);
            } else {
                self.retired.push((name, order.fate()));
            }
        }
        if !is_live(&state) {
            self.ended = self.by_id.remove(&id);
        }
    }

    /// Gives an order its new OrderID, if it has moved to another cluster and has now come back.
    fn follow_return(&mut self, state: OrderState) {
        let is_same = |it: &Order| (it.state.symbol, it.state.side) == (state.symbol, state.side);
        let former = match self.live_under(state.cl_ord_id) {
            // Before version 5 of the rules, no report tells that an order leaves.
            Some(live) if is_same(live) && live.state.order_id != state.order_id => {
                let id = live.state.order_id;
                self.by_id.remove(&id)
            }
            Some(_) => None,
            None => self.away.remove(&state.cl_ord_id).filter(is_same),
        };
        if let Some(order) = former {
            self.adopt(Order { state, ..order });
        }
    }
}

/// Makes up the state of an unknown order from the bust of one of its fills.
fn busted(bust: &ExecBust) -> OrderState {
    OrderState {
        order_id: bust.order_id,
        cl_ord_id: bust.cl_ord_id,
        price: Price::NULL,
        qty: bust.last_qty,
        leaves_qty: Qty(0),
        cum_qty: bust.last_qty,
        symbol: bust.symbol,
        side: bust.side,
        ord_status: OrdStatus::Filled,
        detail: 0,
        reserved: 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::Version;
    use crate::session_state::{Fold, checkpoint};

    const fn resting(cl_ord_id: ClOrdId) -> OrderState {
        OrderState {
            order_id: OrderId(1),
            cl_ord_id,
            price: Price(100),
            qty: Qty(10),
            leaves_qty: Qty(10),
            cum_qty: Qty(0),
            symbol: SymbolId(1),
            side: Side::Buy,
            ord_status: OrdStatus::New,
            detail: 0,
            reserved: 0,
        }
    }

    #[test]
    fn a_market_order_that_gets_a_price_is_reported_as_a_limit_order() {
        let order = resting(ClOrdId(1));
        let instruments = Instruments::default();
        let asked =
            Asked { terms: Terms { ord_type: b'1', ..Terms::default() }, ..Asked::default() };
        let mut orders = Fold::new().orders;
        let mut text = Vec::new();
        orders.adopt(Order::new(
            OrderState { price: Price::NULL, ..order },
            Some(&asked),
            &instruments,
        ));
        let report = Report::Restated(ExecRestated { order, exec_id: ExecId(9) });
        orders
            .apply(Nanos(5), &report, None, &instruments)
            .unwrap()
            .write_own(Version::Fix44, &mut text);
        let text = String::from_utf8(text).unwrap().replace('\u{1}', "|");
        assert!(text.contains("|40=2|") && text.contains("|378=3|"), "{text}");
    }

    #[test]
    fn an_order_that_moves_away_and_back_keeps_its_name_and_is_live_once() {
        let state = resting(number_of(b"mine"));
        let config = Config::new(Version::Fix44, "A", "B");
        let instruments = Instruments::default();
        let asked = Asked { cl_ord_id: b"mine", ..Asked::default() };
        let order = OrderState { order_id: OrderId(2), ..state };
        let report = Report::Restated(ExecRestated { order, exec_id: ExecId(9) });
        for (is_told, away_ns) in [(false, 1), (true, AWAY_NS_MAX), (true, AWAY_NS_MAX + 1)] {
            let mut fold = Fold::new();
            fold.orders.adopt(Order::new(state, Some(&asked), &instruments));
            assert!(!is_told || fold.orders.note_departure(state.symbol, Nanos(5)));
            let mut orders =
                checkpoint::read(&config, &checkpoint::write(&fold, 1)).unwrap().0.orders;
            assert!(orders.apply(Nanos(5 + away_ns), &report, None, &instruments).is_some());
            assert_eq!((orders.live_count(), orders.live().len()), (1, 1));
            assert_eq!(&*orders.by_id(OrderId(2)).unwrap().name == b"mine", away_ns <= AWAY_NS_MAX);
        }
    }
}
