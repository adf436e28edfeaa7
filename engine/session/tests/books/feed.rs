//! What the feed tells of each kind of order, of auctions, instruments, moves and sessions.

use crate::differential_harness::{ADMIN, Cluster, OTHER, SYMBOL, limit, phase, plan, zeroed};
use crate::venue_fixture::{bust, entry};
use gavel_contract::{BookPlan, Machine};
use gavel_types::Side::{Buy, Sell};
use gavel_types::*;
use gavel_wire::client::Application;
use gavel_wire::feed::{Body, CROSS_NUMBERS, ProductBody, decode, decode_product};

pub(crate) const UNIT: i64 = ITCH_PRICE_UNIT.0;

pub(crate) fn on_itch(symbols: &[SymbolId]) -> BookPlan {
    let mut plan = plan(symbols);
    for spec in &mut plan.symbols {
        spec.tick = Price(UNIT);
        spec.price_min = Price(UNIT);
        spec.price_max = Price(999 * UNIT);
    }
    plan
}

pub(crate) fn order(name: u64, side: Side, qty: u64, price: i64) -> NewOrder {
    NewOrder { qty: Qty(qty), ..limit(name, side, price * UNIT) }
}

/// A message as text: its ITCH type letter, then its fields. The prefix `w` marks the wide channel.
fn words(sent: &FeedMessage) -> String {
    match decode_product(sent.channel, sent.bytes()).map(|it| it.body) {
        Some(ProductBody::Contract { contract, .. }) => {
            return format!("in {:?}", contract.currency);
        }
        Some(ProductBody::Tick(it)) => {
            return format!("{} from {}", it.tick.0 / UNIT, it.from.0 / UNIT);
        }
        None => {}
    }
    let wide = if sent.channel == FeedChannel::Wide { "w" } else { "" };
    let Some(message) = decode(sent.channel, sent.bytes()) else { return format!("{wide}end") };
    let at = message.instrument;
    let px = |price: Price| price.0 / UNIT;
    let text = match message.body {
        Body::System(code) => format!("S{}", char::from(code.code())),
        Body::Instrument { name, lot, .. } => format!("R{at} {} {lot}", name.as_str()),
        Body::State(state) => format!("H{at} {state:?}"),
        Body::Added { order, side, qty, price } => {
            format!("A{} {side:?} {qty}@{}", order.0, px(price))
        }
        Body::Executed { order, qty, trade } => format!("E{} {qty} #{trade}", order.0),
        Body::Crossed { order, qty, trade, .. } => format!("C{} {qty} #{trade}", order.0),
        Body::Reduced { order, qty } => format!("X{} {qty}", order.0),
        Body::Deleted { order } => format!("D{}", order.0),
        Body::Replaced { order, new, qty, price } => {
            format!("U{}>{} {qty}@{}", order.0, new.0, px(price))
        }
        Body::Hidden { qty, price, trade } => format!("P {qty}@{} #{trade}", px(price)),
        Body::Cross { qty, price, cross, .. } => format!("Q {qty}@{} {cross:?}", px(price)),
        Body::Broken { trade } if trade.0 >= CROSS_NUMBERS => format!("B {:x}", trade.0),
        Body::Broken { trade } => format!("B #{trade}"),
        Body::Imbalance { paired, surplus, side, price, .. } => {
            format!("I {paired}@{} {side:?} {surplus}", px(price))
        }
        Body::SnapshotEnd { next } => format!("G{next}"),
    };
    format!("{wide}{text}")
}

impl Cluster {
    pub(crate) fn publishing(symbols: &[SymbolId]) -> Self {
        let mut venue = Self::new(on_itch(symbols));
        venue.change_session(270_104);
        venue.told();
        venue
    }

    pub(crate) fn change_session(&mut self, day: u32) {
        self.apply(Command::feed(&FeedCommand { ends: self.fast.feed().session, day, ..zeroed() }));
    }

    /// The feed's messages since the last call.
    pub(crate) fn told(&mut self) -> String {
        std::mem::take(&mut self.feed).iter().map(words).collect::<Vec<_>>().join(", ")
    }

    pub(crate) fn tells(&mut self, order: NewOrder) -> String {
        self.enter(1, order);
        self.told()
    }

    pub(crate) fn replace(&mut self, old: u64, order: NewOrder) -> String {
        let NewOrder { cl_ord_id, price, qty, symbol, side, time_in_force, .. } = order;
        let orig_cl_ord_id = ClOrdId(old);
        let order_id = OrderId(0);
        let stop_px = Price(0);
        let exec_inst = 0;
        let reserved = 0;
        self.send(
            1,
            Application::Replace(ReplaceOrder {
                cl_ord_id,
                orig_cl_ord_id,
                order_id,
                price,
                qty,
                symbol,
                side,
                time_in_force,
                exec_inst,
                reserved,
                stop_px,
            }),
        );
        self.told()
    }

    fn switch(&mut self, scope: KillScope, action: OperatorAction) -> String {
        self.must(|draft| draft.control((scope, SYMBOL.0), action, RiskLimits::default()));
        self.told()
    }

    pub(crate) fn turn_to(&mut self, to: TradingPhase) -> String {
        self.send(ADMIN, Application::SetPhase(phase(to)));
        self.told()
    }
}

#[test]
fn a_replace_is_told_by_what_it_does_to_the_queue() {
    let mut venue = Cluster::publishing(&[SYMBOL]);
    assert_eq!(venue.tells(order(1, Buy, 10, 5)), "A6 Buy 10@5");
    assert_eq!(venue.tells(order(2, Sell, 3, 7)), "A7 Sell 3@7");
    assert_eq!(venue.replace(1, order(3, Buy, 8, 5)), "X6 2");
    assert_eq!(venue.replace(3, order(4, Buy, 8, 6)), "U6>9 8@6");
    assert_eq!(venue.replace(4, order(5, Buy, 8, 7)), "D9, E7 3 #1, A12 Buy 5@7");
    assert_eq!(venue.tells(order(6, Sell, 5, 1)), "E12 5 #2");
}

#[test]
fn reserves_waiting_stops_and_all_or_none_orders_are_not_told() {
    let mut venue = Cluster::publishing(&[SYMBOL]);
    let stop =
        NewOrder { ord_type: OrdType::StopLimit, stop_px: Price(7 * UNIT), ..order(1, Buy, 9, 4) };
    assert_eq!(venue.tells(stop), "");
    assert_eq!(
        venue.tells(NewOrder { display_qty: Qty(2), ..order(2, Sell, 90, 7) }),
        "A6 Sell 2@7"
    );
    assert_eq!(venue.replace(2, order(3, Sell, 50, 7)), "");
    assert_eq!(venue.tells(order(4, Buy, 3, 7)), "E6 2 #1, A8 Sell 2@7, E8 1 #2, A10 Buy 9@4");
    assert_eq!(
        venue.tells(NewOrder { exec_inst: exec_inst::ALL_OR_NONE, ..order(5, Buy, 20, 5) }),
        ""
    );
    assert_eq!(venue.tells(order(6, Sell, 20, 5)), "P 20@5 #3");
}

#[test]
fn an_auction_tells_its_imbalance_and_one_cross() {
    let mut venue = Cluster::publishing(&[SYMBOL]);
    assert_eq!(venue.turn_to(TradingPhase::Halt), "H1 Halted");
    assert_eq!(venue.turn_to(TradingPhase::OpeningAuction), "H1 Call, I 0@0 NoCross 0");
    assert_eq!(venue.tells(NewOrder { display_qty: Qty(2), ..order(1, Buy, 12, 5) }), "A9 Buy 2@5");
    assert_eq!(venue.tells(order(2, Sell, 10, 5)), "A10 Sell 10@5, I 2@5 Sell 8");
    venue.restart();
    let uncross = "C9 2 #1, A13 Buy 2@5, C10 10 #1, Q 10@5 Halt, H1 Trading";
    assert_eq!(venue.turn_to(TradingPhase::Continuous), uncross);
}

#[test]
fn an_imbalance_tells_as_much_of_an_iceberg_as_the_venue_chooses() {
    let mut venue = Cluster::publishing(&[SYMBOL]);
    venue.turn_to(TradingPhase::OpeningAuction);
    venue.tells(NewOrder { display_qty: Qty(10), ..order(1, Sell, 1_000, 5) });
    venue.tells(order(2, Sell, 7, 6));
    assert!(venue.tells(order(3, Buy, 38, 5)).ends_with("I 10@5 Buy 28"));
    venue.must(|it| it.settings(&SettingsEntry { imbalances: Imbalances::Full, ..zeroed() }));
    assert_eq!(venue.told(), "I 38@5 Sell 10");
    venue.must(|it| it.settings(&SettingsEntry { imbalances: Imbalances::Off, ..zeroed() }));
    assert!(!venue.tells(order(4, Buy, 2_000, 5)).contains('I'));
}

#[test]
fn a_busy_auction_tells_its_last_imbalance_at_a_tick() {
    let mut venue = Cluster::publishing(&[SYMBOL]);
    venue.turn_to(TradingPhase::ClosingAuction);
    venue.enter(1, order(1, Sell, 1_000, 5));
    (2..402).for_each(|name| _ = venue.enter(1, order(name, Buy, 1, 5)));
    assert_eq!(venue.told().matches("I ").count(), 251);
    venue.restart();
    venue.now = venue.fast.due();
    venue.apply(Command::tick());
    assert_eq!(venue.told(), "I 400@5 Sell 600");
    // The check for changed balances and limits finds nothing, and is the last timer record.
    venue.now = venue.fast.due();
    venue.apply(Command::tick());
    assert_eq!((venue.told().as_str(), venue.fast.due()), ("", gavel_session::NEVER));
}

#[test]
fn a_feed_that_ends_in_a_call_asks_for_no_timer_record() {
    let mut venue = Cluster::publishing(&[SYMBOL]);
    venue.turn_to(TradingPhase::ClosingAuction);
    venue.enter(1, order(1, Sell, 1_000, 5));
    venue.change_session(0);
    assert_eq!(venue.fast.due(), gavel_session::NEVER);
}

#[test]
fn an_instrument_takes_its_orders_to_its_new_name_and_channel() {
    let mut venue = Cluster::publishing(&[SYMBOL]);
    venue.tells(order(1, Buy, 10, 5));
    venue.must(|draft| draft.instrument(SYMBOL, &entry("ACME", 0, Listing::Listed)));
    assert_eq!(venue.told(), "D6, H1 Delisted, R65535 ACME 1, H65535 Trading, A11 Buy 10@5");
    let wider = DefineSymbol { qty_max: Qty(1 << 32), ..venue.definition(SYMBOL) };
    venue.must(|draft| draft.define(&wider, false));
    assert_eq!(venue.told(), "D11, H65535 Delisted, wR1 ACME 1, wH1 Trading, wA6 Buy 10@5");
    assert_eq!(venue.tells(order(2, Sell, 1 << 32, 5)), "wE6 10 #1, wA8 Sell 4294967286@5");
    let listed = DefineSymbol { symbol: OTHER, qty_max: Qty(9), ..wider };
    venue.send(ADMIN, Application::DefineSymbol(listed));
    venue.send(ADMIN, Application::DefineSymbol(DefineSymbol { lot: Qty(3), ..listed }));
    venue.must(|draft| draft.instrument(OTHER, &entry("", 0, Listing::Delisted)));
    assert_eq!(venue.told(), "R2 #2 1, H2 Closed, R2 #2 3, H2 Delisted");
}

#[test]
fn instruments_that_swap_their_names_are_both_delisted_before_either_is_listed() {
    let mut venue = Cluster::publishing(&[SYMBOL, OTHER]);
    let [a, b] = ["A", "B"].map(|name| entry(name, 0, Listing::Listed));
    venue.must(|draft| draft.instrument(SYMBOL, &a).instrument(OTHER, &b));
    venue.told();
    venue.must(|draft| draft.instrument(SYMBOL, &b).instrument(OTHER, &a));
    let listed = "R65533 B 1, H65533 Trading, R65532 A 1, H65532 Trading";
    assert_eq!(venue.told(), format!("H65535 Delisted, H65534 Delisted, {listed}"));
}

#[test]
fn a_moved_symbol_leaves_one_feed_and_is_shown_on_the_other_once_it_opens() {
    let mut source = Cluster::publishing(&[SYMBOL]);
    let mut target = Cluster::publishing(&[OTHER]);
    source.tells(order(1, Buy, 10, 5));
    source.step(MoveStep::Freeze, 1).unwrap();
    target.steps(&source.export(|_| {}).unwrap()).unwrap();
    assert_eq!(target.told(), "R1 #1 1, H1 Delisted");
    source.step(MoveStep::Release, 1).unwrap();
    assert_eq!(source.told(), "H1 Halted, D6, H1 Closed, H1 Delisted");
    target.step(MoveStep::Open, 1).unwrap();
    assert_eq!(target.told(), "A8 Buy 10@5, H1 Trading");
}

#[test]
fn a_session_ends_in_order_but_one_of_an_abandoned_history_gets_no_more_numbers() {
    let mut venue = Cluster::publishing(&[SYMBOL]);
    let first = venue.fast.feed().session;
    let end = "SM, SE, SC, wSM, wSE, wSC, end, wend";
    let start = "SO, wSO, R1 #1 1, H1 Trading, SS, SQ, wSS, wSQ, A6 Buy 10@5";
    venue.tells(order(1, Buy, 10, 5));
    venue.change_session(270_105);
    assert_eq!(venue.told(), format!("{end}, {start}"));
    venue.apply(Command::feed(&FeedCommand { ends: first, day: 270_106, ..zeroed() }));
    venue.term = Term(900);
    venue.apply(Command::tick());
    assert_eq!(venue.told(), "", "neither a repeated command nor elections change the session");
    let before = venue.fast.feed().session;
    venue.term = Term(1_800_000_000_000_000);
    venue.apply(Command::tick());
    assert!(venue.told() == start && venue.fast.feed().session != before);
    venue.change_session(0);
    assert_eq!((venue.told(), venue.tells(order(2, Buy, 1, 1))), (end.into(), String::new()));
}

#[test]
fn an_instrument_is_shown_as_halted_until_its_last_block_is_lifted() {
    let mut venue = Cluster::publishing(&[SYMBOL, OTHER]);
    venue.connect(1, 0, 0);
    venue.reconnect(1, 0, true);
    venue.subscribe(1);
    venue.heard();
    assert_eq!(venue.switch(KillScope::Account, OperatorAction::Kill), "");
    assert_eq!(venue.switch(KillScope::Venue, OperatorAction::Stop), "H1 Halted, H2 Halted");
    assert_eq!(venue.heard(), [r#"1: 1 "" Listed Halt"#, r#"1: 2 "" Listed Halt"#]);
    assert_eq!(venue.switch(KillScope::Symbol, OperatorAction::Kill), "");
    assert_eq!(venue.turn_to(TradingPhase::OpeningAuction), "");
    venue.restart();
    assert_eq!(venue.switch(KillScope::Venue, OperatorAction::Start), "H2 Trading");
    assert_eq!(venue.heard().last().unwrap(), r#"1: 2 "" Listed Continuous"#);
    assert_eq!(
        venue.switch(KillScope::Symbol, OperatorAction::Release),
        "H1 Call, I 0@0 NoCross 0"
    );
    assert_eq!(venue.heard(), [r#"1: 1 "" Listed OpeningAuction"#]);
}

#[test]
fn a_stop_under_older_rules_is_shown_from_the_upgrade_on() {
    let mut venue = Cluster::new(on_itch(&[SYMBOL]));
    venue.start(RulesVersion(4));
    venue.change_session(270_104);
    venue.told();
    assert_eq!(venue.switch(KillScope::Venue, OperatorAction::Stop), "");
    venue.start(RulesVersion(5));
    assert_eq!(venue.told(), "H1 Halted");
}

#[test]
fn a_bust_takes_its_size_out_of_its_auctions_cross() {
    let mut venue = Cluster::publishing(&[SYMBOL]);
    let busts = |venue: &mut Cluster, trade| {
        venue.told();
        venue.restart();
        venue.must(|draft| bust(draft, trade));
        venue.told()
    };
    venue.turn_to(TradingPhase::OpeningAuction);
    venue.tells(NewOrder { display_qty: Qty(2), ..order(1, Buy, 42, 5) });
    (2..6).for_each(|name| _ = venue.tells(order(name, Sell, 10, 5)));
    assert!(venue.turn_to(TradingPhase::Continuous).contains("Q 40@5"));
    assert!(venue.tells(order(6, Sell, 2, 5)).ends_with("#5"));
    assert_eq!(busts(&mut venue, 5), "B #5");
    assert_eq!(busts(&mut venue, 2), "B 4000000000000001, P 10@5 #2, B #2, Q 30@5 Opening");
    venue.change_session(270_104);
    assert_eq!(busts(&mut venue, 1), "B 6000000000000002, P 10@5 #1, B #1, Q 20@5 Opening");
    let finer = DefineSymbol { qty_scale: 1, ..venue.definition(SYMBOL) };
    venue.must(|draft| draft.define(&finer, false));
    assert_eq!(busts(&mut venue, 3), "wB 6000000000000001, wP 100@5 #3, wB #3, wQ 100@5 Opening");
    venue.change_session(270_105);
    assert_eq!(busts(&mut venue, 4), "wP 100@5 #4, wB #4");
}

#[test]
fn an_auction_without_trades_has_an_empty_cross_of_its_type() {
    let mut venue = Cluster::publishing(&[SYMBOL]);
    venue.turn_to(TradingPhase::Halt);
    assert_eq!(venue.turn_to(TradingPhase::Continuous), "H1 Trading");
    venue.turn_to(TradingPhase::Halt);
    venue.turn_to(TradingPhase::PreOpen);
    venue.change_session(270_104);
    assert!(!venue.turn_to(TradingPhase::OpeningAuction).contains("Q 0"));
    assert_eq!(venue.turn_to(TradingPhase::Continuous), "Q 0@0 Halt, H1 Trading");
    venue.turn_to(TradingPhase::ClosingAuction);
    assert_eq!(venue.turn_to(TradingPhase::Closed), "Q 0@0 Closing, H1 Closed");
}

#[test]
fn the_first_trade_after_midnight_is_in_the_session_of_its_own_day() {
    const DAY_NS: u64 = 86_400_000_000_000;
    let mut venue = Cluster::publishing(&[SYMBOL]);
    let ends = venue.fast.feed().session;
    let zone = FeedZone { changes_at: Nanos(u64::MAX), ..zeroed() };
    venue.apply(Command::feed(&FeedCommand { ends, keeps_session: true, zone, ..zeroed() }));
    venue.now = Nanos(DAY_NS - 1);
    assert_eq!(venue.tells(order(1, Buy, 10, 5)), "A6 Buy 10@5");
    for (days, time_ns) in [(1, 0), (4, 7)] {
        venue.restart();
        venue.now = Nanos(days * DAY_NS + time_ns);
        venue.enter(1, order(1 + days, Sell, 1, 5));
        let trade = venue.feed.iter().find(|it| words(it).starts_with("P 1@5")).unwrap();
        assert_eq!(trade.session.day(), 700_101 + days as u32);
        assert_eq!(decode(trade.channel, trade.bytes()).unwrap().time_ns, time_ns);
        assert!(venue.told().contains("end, wend, SO, wSO, R1 #1 1, H1 Trading, P 1@5"));
    }
}
