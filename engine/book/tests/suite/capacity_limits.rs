//! Reaches every limit of the plan, and runs sweeps that overflow the outbox.

use crate::support::*;
use gavel_contract::BookPlan;
use gavel_types::*;

fn kinds(reports: &[Report]) -> Vec<ReportKind> {
    reports.iter().map(|report| ReportKind::from_code(report.kind).unwrap()).collect()
}

fn is_book_full(reports: &[Report]) -> bool {
    match reports[0].parse().unwrap() {
        ReportBody::Rejected(r) => r.order.detail == OrderRejectReason::BookFull.code(),
        ReportBody::CancelReject(r) => r.reason == CancelRejectReason::BookFull,
        _ => false,
    }
}

fn a_full_book_refuses_even_what_would_trade<M: Subject>() {
    let mut venue = Venue::<M>::new(&plan(2, 4));
    venue.run(enter(0, limit(1, Side::Sell, 5, 100)));
    venue.run(enter(0, limit(2, Side::Sell, 5, 101)));
    for order in [
        limit(3, Side::Buy, 5, 100),
        ioc(3, Side::Buy, 5, 100),
        market(3, Side::Buy, 5),
        limit(3, Side::Sell, 5, 100),
    ] {
        assert!(is_book_full(&venue.run(enter(1, order))));
    }
    // A replace needs no slot.
    let reports = venue.run(replace(0, replace_of(2, 2, Side::Sell, 9, 100)));
    assert_eq!(kinds(&reports), [ReportKind::Replaced]);
    venue.run(cancel(0, cancel_of(9, 1, Side::Sell)));
    let reports = venue.run(enter(1, market(3, Side::Buy, 20)));
    use ReportKind::{Canceled, New, Trade};
    assert_eq!(kinds(&reports), [New, Trade, Trade, Canceled]);
    assert_eq!(venue.depth(1), (vec![], vec![]));
}

fn a_full_side_takes_orders_at_its_prices_only<M: Subject>() {
    let mut venue = Venue::<M>::new(&plan(20, 2));
    venue.run(enter(0, limit(1, Side::Buy, 5, 100)));
    venue.run(enter(0, limit(2, Side::Buy, 5, 90)));
    venue.run(enter(1, limit(1, Side::Sell, 5, 110)));
    for price in [95, 80, 105, 110, 120] {
        // At 110 and 120 the order would trade, and its last lot would need a level.
        assert!(is_book_full(&venue.run(enter(0, limit(3, Side::Buy, 6, price)))));
    }
    assert_eq!(venue.run(enter(0, limit(7, Side::Buy, 1, 110))).len(), 3, "it fills at once");
    assert_eq!(venue.run(enter(0, limit(3, Side::Buy, 5, 90))).len(), 1);
    // Orders that never rest need no level.
    assert_eq!(venue.run(enter(0, ioc(4, Side::Buy, 1, 120))).len(), 3);
    assert_eq!(venue.run(enter(0, market(5, Side::Buy, 1))).len(), 3);
    // The other side and the other symbol have levels of their own.
    assert_eq!(venue.run(enter(1, limit(2, Side::Sell, 5, 120))).len(), 1);
    let second = NewOrder { symbol: SymbolId(2), ..limit(6, Side::Buy, 5, 95) };
    assert_eq!(venue.run(enter(0, second)).len(), 1);
    // A level that is empty is free again.
    venue.run(cancel(0, cancel_of(9, 1, Side::Buy)));
    assert_eq!(venue.run(enter(0, limit(1, Side::Buy, 5, 95))).len(), 1);
}

fn a_replace_counts_its_own_level_if_it_is_alone_there<M: Subject>() {
    let mut venue = Venue::<M>::new(&plan(20, 2));
    venue.run(enter(0, limit(1, Side::Buy, 5, 100)));
    venue.run(enter(0, limit(2, Side::Buy, 5, 90)));
    venue.run(enter(0, limit(3, Side::Buy, 5, 90)));
    let reports = venue.run(replace(0, replace_of(3, 3, Side::Buy, 5, 95)));
    assert!(is_book_full(&reports), "its level stays, so there is none to go to");
    let reports = venue.run(replace(0, replace_of(1, 1, Side::Buy, 5, 95)));
    assert_eq!(kinds(&reports), [ReportKind::Replaced], "its level goes, so there is one");
    let reports = venue.run(replace(0, replace_of(3, 3, Side::Buy, 5, 95)));
    assert_eq!(kinds(&reports), [ReportKind::Replaced], "it joins a level");
    let to_ioc = replace_of(3, 3, Side::Buy, 5, 70);
    let to_ioc = ReplaceOrder { time_in_force: TimeInForce::Ioc, ..to_ioc };
    let reports = venue.run(replace(0, to_ioc));
    assert_eq!(kinds(&reports), [ReportKind::Replaced, ReportKind::Canceled], "it never rests");
    // A replace that ends the order needs no level either.
    venue.run(enter(0, limit(4, Side::Buy, 5, 90)));
    let reports = venue.run(replace(0, replace_of(4, 4, Side::Buy, 0, 70)));
    assert_eq!(kinds(&reports), [ReportKind::Canceled]);
    assert_eq!(venue.depth(1).0, [(95, 5), (90, 5)]);
}

fn a_book_of_zero_capacity_refuses_orders<M: Subject>() {
    for (orders_max, levels_max) in [(0, 4), (4, 0)] {
        let mut venue = Venue::<M>::new(&plan(orders_max, levels_max));
        assert!(is_book_full(&venue.run(enter(0, limit(1, Side::Buy, 5, 100)))));
        assert_eq!(venue.depth(1), (vec![], vec![]));
    }
}

/// A long sweep gives the same reports however little outbox space each resume has.
fn a_long_sweep_pauses_and_goes_on<M: Subject>() {
    const MAKERS: u64 = 500;
    let sweep = |room: usize, aggressor: NewOrder| {
        let mut venue = Venue::<M>::new(&plan(1_000, 100));
        for name in 1..=MAKERS {
            venue.run(enter((name % 3) as u32, limit(name, Side::Sell, 2, 100 + name as i64 % 7)));
        }
        assert_eq!(venue.pauses, 0);
        venue.room = room;
        let reports = venue.run(enter(5, aggressor));
        assert!(venue.pauses > 0, "the sweep is longer than a burst");
        (reports, venue.digest())
    };
    for aggressor in [
        limit(1, Side::Buy, 2 * MAKERS, 200),
        limit(1, Side::Buy, 2 * MAKERS + 1, 200),
        ioc(1, Side::Buy, 2 * MAKERS - 1, 200),
        ioc(1, Side::Buy, 2 * MAKERS + 1, 200),
        market(1, Side::Buy, 2 * MAKERS + 1),
    ] {
        let expected = sweep(1_000, aggressor);
        let trades = kinds(&expected.0).iter().filter(|k| **k == ReportKind::Trade).count();
        assert_eq!(trades as u64, 2 * MAKERS);
        for room in 0..=9 {
            assert!(sweep(room, aggressor) == expected, "room {room}");
        }
    }
}

/// Sweeps with report counts around one burst, so that each kind of last step finds a full outbox.
fn a_sweep_that_just_fits_or_just_does_not<M: Subject>() {
    for makers in 28..=36 {
        for rest in [0, 1] {
            let mut venue = Venue::<M>::new(&plan(100, 100));
            for name in 1..=makers {
                venue.run(enter(0, limit(name, Side::Buy, 1, 100)));
            }
            let reports = venue.run(enter(1, ioc(1, Side::Sell, makers + rest, 100)));
            // New, the trades, and Canceled if something is left; BURST is 64.
            assert_eq!(reports.len() as u64, 1 + 2 * makers + rest);
            let fits = 1 + 2 * makers + rest <= 64;
            assert_eq!(venue.pauses == 0, fits, "{makers} makers, rest {rest}");
            assert_eq!(venue.depth(1), (vec![], vec![]));
        }
    }
}

fn a_replace_sweeps_and_pauses_too<M: Subject>() {
    let mut venue = Venue::<M>::new(&plan(200, 100));
    for name in 1..=100 {
        venue.run(enter(0, limit(name, Side::Sell, 1, 100 + name as i64)));
    }
    venue.run(enter(1, limit(1, Side::Buy, 60, 50)));
    let reports = venue.run(replace(1, replace_of(2, 1, Side::Buy, 60, 150)));
    assert_eq!(reports.len(), 1 + 2 * 50);
    assert_eq!(reports[0].kind, ReportKind::Replaced.code(), "Replaced, then the trades");
    assert!(venue.pauses > 0);
    assert_eq!(venue.depth(1).0, [(150, 10)]);
}

/// Expiries come before a record's command and may fill the outbox; the reply must still be
/// complete.
fn a_reply_is_complete_after_expiries_fill_the_outbox<M: Subject>() {
    const LEVELS: u64 = 64;
    let burst = gavel_types::limits::BURST;
    for due in [1, 31, 32, 33, 60, 63, 64, 65, 70] {
        let mut venue = Venue::<M>::new(&plan(200, 200));
        for name in 1..=LEVELS {
            venue.run(enter(0, limit(name, Side::Buy, 1, name as i64)));
        }
        for name in LEVELS + 1..=LEVELS + due {
            let order = limit(name, Side::Sell, 1, 500);
            let time_in_force = TimeInForce::Gtd;
            let expire_time = Nanos(1 << 40);
            venue.run(enter(0, NewOrder { time_in_force, expire_time, ..order }));
        }
        let stamp = Stamp { index: Index(1_000), term: Term(3), time: Nanos(1 << 40) };
        let record = LogRecord { stamp, command: market_data(0, 1, 64) };
        let mut out = Slots { reports: Vec::new(), free: burst };
        let mut progress = venue.machine.apply(&record, &mut out);
        while progress == gavel_contract::StepResult::Paused {
            out.free = burst;
            progress = venue.machine.resume(&mut out);
        }
        let kinds = kinds(&out.reports);
        let ended = kinds.iter().take_while(|kind| **kind == ReportKind::Canceled).count();
        assert_eq!(ended as u64, due, "they end first");
        assert_eq!(kinds.len() - ended, LEVELS as usize / 4, "the answer is whole");
    }
}

fn the_largest_quantities_add_up<M: Subject>() {
    let mut sizes = plan(4, 4);
    sizes.symbols[0].qty_max = Qty(u64::MAX / 4);
    sizes.symbols[0].price_max = Price(i64::MAX - 1);
    let mut venue = Venue::<M>::new(&sizes);
    let most = u64::MAX / 4;
    for name in 1..=3 {
        venue.run(enter(0, limit(name, Side::Sell, most, i64::MAX - 1)));
    }
    assert_eq!(venue.depth(1).1, [(i64::MAX - 1, 3 * most)]);
    let reports = venue.run(enter(1, market(1, Side::Buy, most)));
    assert_eq!(reports.len(), 3);
    assert_eq!(venue.depth(1).1, [(i64::MAX - 1, 2 * most)]);
}

fn limits_of_account(account: u32) -> Command {
    let asked = SetRisk {
        request_id: 1,
        qty_max: Qty(1_000),
        notional_max: 0,
        position_max: Qty(0),
        collar: Price(0),
        orders_max: 0,
        rate_per_s: 0,
        rate_burst: 0,
        duplicate_ms: 0,
        target: account,
        scope: RiskScope::Account,
        reserved: [0; 3],
    };
    Command::set_risk(SessionSlot(0), SeqNo(1), &asked)
}

fn switch_of_account(account: u32) -> Command {
    let scope = KillScope::Account;
    let action = KillAction::Suspend;
    let asked = Kill { request_id: 2, target: account, scope, action, reserved: [0; 2] };
    Command::kill(SessionSlot(0), SeqNo(1), &asked)
}

/// Commands that reach the order, level and account limits of a small venue, and trade a little.
fn met() -> Vec<Command> {
    let sell = |name, price| enter(0, limit(name, Side::Sell, 5, price));
    let mut commands = vec![sell(1, 100), sell(2, 101), sell(3, 102), sell(4, 101), sell(5, 101)];
    commands.extend([1, 2, 3].map(limits_of_account));
    commands.push(switch_of_account(4));
    commands.push(enter(1, market(1, Side::Buy, 7)));
    commands.extend([sell(6, 101), sell(7, 103), sell(8, 101)]);
    commands
}

fn results(reports: &[Report]) -> Vec<SteeringResult> {
    let result = |report: &Report| match report.parse() {
        Ok(ReportBody::Steering(body)) => Some(body.result),
        _ => None,
    };
    reports.iter().filter_map(result).collect()
}

/// A book with more capacity replays an old log exactly like the book that wrote it. After the
/// limits are raised, the larger ones apply, also to a state that was saved earlier.
fn larger_limits_hold_from_a_record_on<M: Subject>() {
    let small = BookPlan { accounts_max: 2, symbols_max: 2, ..plan(3, 2) };
    let large = BookPlan { accounts_max: 3, symbols_max: 3, ..plan(9, 4) };
    let old = Regime { limits: small.limits(), rules: RulesVersion::FIRST };
    let new = Regime { limits: large.limits(), rules: RulesVersion::CURRENT };
    let mut before = Venue::<M>::new(&small);
    let mut raised = Venue::<M>::new(&large);
    before.machine.govern(&old).unwrap();
    raised.machine.govern(&old).unwrap();
    for command in met() {
        assert_eq!(raised.run(command), before.run(command), "{command:?}");
    }
    assert!(is_book_full(&raised.run(enter(0, limit(20, Side::Sell, 5, 104)))));
    let mut restored = M::HAS_SNAPSHOTS.then(|| {
        let mut book = M::make(&large);
        book.govern(&old).unwrap();
        book.restore(&mut saved(&raised.machine).as_slice()).unwrap();
        assert_eq!(saved(&book), saved(&raised.machine));
        let mut venue = Venue::of(book);
        venue.lawful = false;
        venue
    });

    assert!(before.machine.govern(&new).is_err(), "it was made for less");
    for venue in std::iter::once(&mut raised).chain(&mut restored) {
        venue.machine.govern(&new).unwrap();
        assert!(!is_book_full(&venue.run(enter(0, limit(20, Side::Sell, 5, 104)))));
        assert!(!is_book_full(&venue.run(enter(0, limit(21, Side::Sell, 5, 105)))));
        assert_eq!(results(&venue.run(limits_of_account(3))), [SteeringResult::Done]);
        assert_eq!(results(&venue.run(limits_of_account(4))), [SteeringResult::NoRoom]);
    }
    if let Some(restored) = restored {
        assert_eq!(restored.digest(), raised.digest());
    }
}

/// A kill switch works when the account table is full, and cancels work when the book is full.
fn a_full_venue_accepts_cancels_and_kill_switches<M: Subject>() {
    let mut venue = Venue::<M>::new(&BookPlan { accounts_max: 1, ..plan(3, 2) });
    let order =
        |name, account| NewOrder { account: Account(account), ..limit(name, Side::Buy, 5, 9) };
    (1..=3).for_each(|name| drop(venue.run(enter(0, order(name, 7)))));
    assert!(is_book_full(&venue.run(enter(0, order(4, 7)))));
    assert_eq!(results(&venue.run(limits_of_account(1))), [SteeringResult::Done]);
    assert_eq!(results(&venue.run(limits_of_account(7))), [SteeringResult::NoRoom]);
    assert_eq!(kinds(&venue.run(cancel(0, cancel_of(9, 1, Side::Buy)))), [ReportKind::Canceled]);
    let reports = venue.run(switch_of_account(7));
    assert_eq!(kinds(&reports)[..2], [ReportKind::Canceled; 2]);
    assert_eq!(results(&reports), [SteeringResult::Done]);
    let reports = venue.run(enter(0, order(5, 7)));
    let Ok(ReportBody::Rejected(rejected)) = reports[0].parse() else { panic!("{reports:?}") };
    assert_eq!(rejected.order.detail, OrderRejectReason::Killed.code());
    assert_eq!(kinds(&venue.run(enter(0, order(6, 8)))), [ReportKind::New]);
    let reports = venue.run(mass_action(0, all_orders(10)));
    assert_eq!(kinds(&reports), [ReportKind::Canceled, ReportKind::MassAction]);
}

both!(
    larger_limits_hold_from_a_record_on,
    a_full_venue_accepts_cancels_and_kill_switches,
    a_full_book_refuses_even_what_would_trade,
    a_full_side_takes_orders_at_its_prices_only,
    a_replace_counts_its_own_level_if_it_is_alone_there,
    a_book_of_zero_capacity_refuses_orders,
    a_long_sweep_pauses_and_goes_on,
    a_sweep_that_just_fits_or_just_does_not,
    a_replace_sweeps_and_pauses_too,
    a_reply_is_complete_after_expiries_fill_the_outbox,
    the_largest_quantities_add_up,
);
