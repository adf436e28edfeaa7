//! Tests that the feed republishes large, trading books in steps after a new session or a rename.

use crate::differential_harness::{ADMIN, Cluster, OTHER, SYMBOL, phase, zeroed};
use crate::feed::{on_itch, order};
use crate::venue_fixture::entry;
use gavel_contract::{BookPlan, Conventions, FeedSource, Machine};
use gavel_types::*;
use gavel_wire::client::Application;
use gavel_wire::feed::{Body, decode};
use std::collections::BTreeMap;

const ORDERS: u64 = 2_400;
/// So many symbols that the feed needs several records to publish their definitions. Orders rest in
/// the first two and in the last.
const SYMBOLS: u32 = 200;
const TRADED: [SymbolId; 3] = [SYMBOL, OTHER, SymbolId(SYMBOLS)];

/// An order's instrument, side code, price and quantity.
type Shown = (u32, u8, Price, Qty);

/// A subscriber of one channel. It panics on a message that contradicts its books.
#[derive(Clone, Debug, Default, PartialEq)]
struct Subscriber {
    instruments: BTreeMap<u32, TradingState>,
    orders: BTreeMap<u64, Shown>,
}

impl Subscriber {
    /// Applies a message to the books, and returns the traded volume that it reports.
    fn apply(&mut self, channel: FeedChannel, bytes: &[u8]) -> u64 {
        let Some(message) = decode(channel, bytes) else { return 0 };
        let at = message.instrument;
        match message.body {
            Body::System(SystemEventCode::StartOfMessages) => *self = Self::default(),
            Body::System(_) | Body::SnapshotEnd { .. } => return 0,
            Body::Instrument { .. } => {
                _ = self.instruments.entry(at).or_insert(TradingState::Halted)
            }
            Body::State(state) => *self.instruments.get_mut(&at).unwrap() = state,
            Body::Added { order, side, qty, price } => {
                assert!(self.instruments[&at] != TradingState::Delisted);
                assert!(self.orders.insert(order.0, (at, side.code(), price, qty)).is_none());
            }
            Body::Executed { order, qty, .. }
            | Body::Crossed { order, qty, .. }
            | Body::Reduced { order, qty } => {
                let shown = self.orders.get_mut(&order.0).unwrap();
                shown.3.0 = shown.3.0.checked_sub(qty.0).unwrap();
                self.orders.retain(|_, shown| shown.3 > Qty(0));
            }
            Body::Deleted { order } => _ = self.orders.remove(&order.0).unwrap(),
            Body::Replaced { order, new, qty, price } => {
                let (_, side, ..) = self.orders.remove(&order.0).unwrap();
                self.orders.insert(new.0, (at, side, price, qty));
            }
            _ => assert!(self.instruments.contains_key(&at), "{message:?}"),
        }
        match message.body {
            Body::Executed { qty, .. } | Body::Hidden { qty, .. } | Body::Cross { qty, .. } => {
                qty.0
            }
            _ => 0,
        }
    }
}

struct Run {
    venue: Cluster,
    subscribers: [Subscriber; 2],
    random: Random,
    next_name: u64,
    /// The traded volume that the feed has not published yet. It is doubled, because both sides of
    /// a trade get a report.
    untold: i64,
    all: Vec<FeedMessage>,
}

impl Run {
    fn new(seed: u64) -> Self {
        let symbols: Vec<_> = (1..=SYMBOLS).map(SymbolId).collect();
        let conventions = Conventions { iceberg_keeps_place: seed % 2 == 1, ..Default::default() };
        let plan = BookPlan {
            symbols: on_itch(&symbols).symbols,
            conventions,
            ..BookPlan::for_orders(8_192)
        };
        let mut venue = Cluster::new(plan);
        venue.naive = None;
        let subscribers = Default::default();
        let random = Random::new(seed);
        let mut run = Self { venue, subscribers, random, next_name: 1, untold: 0, all: Vec::new() };
        (0..ORDERS).for_each(|_| run.enter(0));
        run.venue.change_session(270_104);
        run.finish();
        run
    }

    /// Enters a random order, priced `reach` ticks more aggressively than a passive one.
    fn enter(&mut self, reach: u64) {
        let random = &mut self.random;
        let name = self.next_name;
        let side = random.pick(Side::ALL);
        let away = random.between(1, 6) as i64 - reach as i64;
        let price = if side == Side::Buy { 50 - away } else { 50 + away };
        let mut new = order(name, side, random.between(4, 9 + 20 * reach), price);
        new.symbol = TRADED[random.index(5).saturating_sub(2)];
        match random.below(12) {
            0 | 1 => new.display_qty = Qty(2),
            2 if reach == 0 => new.exec_inst = exec_inst::ALL_OR_NONE,
            _ => {}
        }
        self.next_name += 1;
        self.venue.enter(1, new);
    }

    /// Cancels or replaces an order, often the one that the feed has added last.
    fn change_an_order(&mut self) {
        let mut live = Vec::new();
        self.venue.fast.machine().for_each_live(|it| live.push(*it));
        let last = self.subscribers[0].orders.last_key_value().map(|(_, it)| (it.2, it.3));
        if self.random.one_in(2) && live.iter().any(|it| Some((it.price, it.leaves_qty)) == last) {
            live.retain(|it| Some((it.price, it.leaves_qty)) == last);
        }
        let old = live[self.random.index(live.len())];
        let cl_ord_id = ClOrdId(self.next_name);
        let orig_cl_ord_id = old.cl_ord_id;
        let order_id = OrderId(0);
        let symbol = old.symbol;
        let side = old.side;
        self.next_name += 1;
        let request = if self.random.one_in(2) {
            let reserved = [0; 3];
            Application::Cancel(CancelOrder {
                cl_ord_id,
                orig_cl_ord_id,
                order_id,
                symbol,
                side,
                reserved,
            })
        } else {
            Application::Replace(ReplaceOrder {
                cl_ord_id,
                orig_cl_ord_id,
                order_id,
                price: Price(old.price.0 + (self.random.below(3) as i64 - 1) * ITCH_PRICE_UNIT.0),
                qty: Qty(self.random.between(3, 12)),
                symbol,
                side,
                time_in_force: TimeInForce::Day,
                exec_inst: 0,
                reserved: 0,
                stop_px: Price(0),
            })
        };
        self.venue.send(1, request);
    }

    fn act(&mut self) {
        let symbol = self.random.pick(&TRADED);
        match self.random.below(100) {
            0..25 => self.venue.apply(Command::tick()),
            25..45 => self.enter(0),
            45..65 => self.enter(4),
            65..93 => self.change_an_order(),
            93..96 => {
                let is_call = self.random.one_in(3);
                let to =
                    if is_call { TradingPhase::OpeningAuction } else { TradingPhase::Continuous };
                self.venue.send(ADMIN, Application::SetPhase(SetPhase { symbol, ..phase(to) }));
            }
            96 | 97 => {
                let name =
                    format!("{}{}", self.random.pick(&["N", "A LONG NAME "]), self.next_name);
                self.venue
                    .must(|draft| draft.instrument(symbol, &entry(&name, 0, Listing::Listed)));
            }
            _ => self.venue.change_session(270_105),
        }
    }

    /// Applies the new messages and returns their count. The books must match the feed's snapshot.
    fn check(&mut self) -> usize {
        for (_, report) in self.venue.reports.drain(..) {
            if let Ok(ReportBody::Trade(fill)) = report.parse() {
                self.untold += fill.last_qty.0 as i64;
            }
        }
        let messages = std::mem::take(&mut self.venue.feed);
        for it in &messages {
            self.untold -=
                2 * self.subscribers[it.channel as usize].apply(it.channel, it.bytes()) as i64;
        }
        self.all.extend(&messages);
        for channel in FeedChannel::BOTH {
            let mut late = Subscriber::default();
            let early = &self.subscribers[channel as usize];
            self.venue.fast.feed_snapshot(channel, &mut |bytes| _ = late.apply(channel, bytes));
            assert!(late.orders == early.orders, "a snapshot has other orders than the feed");
            assert!(late.instruments.keys().all(|it| early.instruments.contains_key(it)));
        }
        messages.len()
    }

    /// Applies timer records until the feed shows every order of the book. Returns the number of
    /// timer records.
    fn finish(&mut self) -> usize {
        let mut ticks = 0;
        self.check();
        while self.venue.fast.due() == Nanos(0) {
            self.venue.apply(Command::tick());
            self.check();
            ticks += 1;
        }
        let (book, mut shown) = (self.venue.fast.machine(), BTreeMap::<_, Vec<_>>::new());
        for (channel, subscriber) in self.subscribers.iter().enumerate() {
            for (at, side, price, qty) in subscriber.orders.values() {
                shown.entry((channel, *at)).or_default().push((*side, *price, *qty));
            }
        }
        let resting = TRADED.map(|symbol| {
            let after = |order| book.next_resting(symbol, order);
            let all = std::iter::successors(after(OrderId(0)), |it| after(it.order_id));
            all.filter(|it| it.flags == 0).map(|it| (it.side, it.price, it.qty)).collect()
        });
        // Ignore the queue position of icebergs: the feed shows every refill as a new order.
        let sorted = |mut books: Vec<Vec<(u8, Price, Qty)>>| {
            let place = |it: &(u8, Price, Qty)| (it.0, it.1, it.2.min(Qty(3)));
            books.iter_mut().for_each(|orders| orders.sort_by_key(place));
            books.sort();
            books
        };
        assert!(sorted(shown.into_values().collect()) == sorted(resting.to_vec()));
        assert_eq!(self.untold, 0, "every trade is told once");
        ticks
    }
}

#[test]
fn a_new_session_shows_a_large_book_in_short_steps() {
    let mut run = Run::new(0);
    run.venue.change_session(270_105);
    while run.venue.fast.feed_is_catching_up() {
        assert!(run.check() <= 300);
        run.venue.apply(Command::tick());
    }
    run.finish();
    run.venue.must(|draft| draft.instrument(SYMBOL, &entry("ACME", 0, Listing::Listed)));
    assert!(run.check() <= 300 && run.finish() > 8);
}

#[test]
fn a_session_of_the_former_rules_still_begins_within_one_record() {
    let mut run = Run::new(0);
    run.venue.change_session(0);
    let regime = Regime { rules: RulesVersion(4), limits: VenueLimits::default() };
    let mut old =
        Cluster::new(BookPlan { symbols: on_itch(&TRADED).symbols, ..BookPlan::for_orders(8_192) });
    old.naive = None;
    old.apply(Command::admin_start(
        SessionSlot::NONE,
        SeqNo(0),
        &AdminStart { regime: regime.stored(), ..zeroed() },
    ));
    run.venue = old;
    (0..ORDERS).for_each(|_| run.enter(0));
    run.venue.change_session(270_104);
    assert_eq!(run.finish(), 0);
}

#[test]
fn a_trade_that_itch_cannot_hold_is_told_in_full_while_its_instrument_leaves_itch() {
    let mut run = Run::new(0);
    let wider = DefineSymbol { qty_max: Qty(1 << 33), ..run.venue.definition(SYMBOL) };
    run.venue.must(|draft| draft.define(&wider, false));
    run.venue.enter(1, order(1 << 40, Side::Buy, 1 << 33, 50));
    run.venue.enter(1, order(1 << 41, Side::Sell, 1 << 33, 50));
    assert!(run.venue.fast.feed_is_catching_up());
    run.finish();
}

#[test]
fn the_feed_is_right_after_every_record_and_a_restart_changes_no_message() {
    for seed in 0..6 {
        let [steady, restarted] = [false, true].map(|restarts| {
            let mut run = Run::new(seed);
            run.venue.change_session(270_105);
            for nth in 0..250 {
                run.act();
                run.check();
                if restarts && nth % 3 == 0 {
                    run.venue.restart();
                }
            }
            run.finish();
            run.all
        });
        assert!(steady == restarted, "seed {seed}");
    }
}

#[test]
fn an_auction_of_many_crossed_levels_gets_fewer_imbalances() {
    let imbalances = |levels: i64| {
        let mut venue = Cluster::new(BookPlan {
            symbols: on_itch(&[SYMBOL]).symbols,
            ..BookPlan::for_orders(8_192)
        });
        venue.naive = None;
        venue.send(ADMIN, Application::SetPhase(phase(TradingPhase::OpeningAuction)));
        for price in 1..=levels {
            venue.enter(1, order(2 * price as u64, Side::Buy, 1, price));
            venue.enter(1, order(2 * price as u64 + 1, Side::Sell, 9, price));
        }
        venue.change_session(270_104);
        (10_000..10_400).for_each(|name| _ = venue.enter(1, order(name, Side::Buy, 1, levels)));
        let bodies = venue.feed.iter().filter_map(|it| decode(it.channel, it.bytes()));
        bodies.filter(|it| matches!(it.body, Body::Imbalance { .. })).count()
    };
    assert!(imbalances(500) < imbalances(1) / 4);
}
