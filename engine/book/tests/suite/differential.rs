//! A short run of the differential test `examples/differential`, with a check of its coverage.

#[path = "../../examples/differential/admin_commands.rs"]
mod admin_commands;
#[path = "../../examples/differential/boundary_flow.rs"]
mod boundary_flow;
#[path = "../../examples/differential/coverage.rs"]
mod coverage;
#[path = "../../examples/differential/displayed_book.rs"]
mod displayed_book;
#[path = "../../examples/differential/driver.rs"]
mod driver;
#[path = "../../examples/differential/fast_path_comparison.rs"]
mod fast_path_comparison;
#[path = "../../examples/differential/flow.rs"]
pub(crate) mod flow;
#[path = "../../examples/differential/ledger_comparison.rs"]
mod ledger_comparison;
#[path = "../../examples/differential/ledger_flow.rs"]
mod ledger_flow;
#[path = "../../examples/differential/price_guard_invariants.rs"]
mod price_guard_invariants;
#[path = "../../examples/differential/products_and_auction_orders_flow.rs"]
mod products_and_auction_orders_flow;
#[path = "../../examples/differential/quote_flow.rs"]
mod quote_flow;
#[path = "../../examples/differential/quote_invariants.rs"]
mod quote_invariants;
#[path = "../../examples/differential/random_orders.rs"]
mod random_orders;
#[path = "../../examples/differential/report_invariants.rs"]
pub(crate) mod report_invariants;

use gavel_types::OrderRejectReason;

#[test]
fn the_books_agree_and_meet_every_outcome() {
    let mut coverage = coverage::Coverage::default();
    for seed in 1..=40 {
        driver::run(seed, 2_000, None, &mut coverage);
    }
    let named = coverage.named();
    println!("{named:#?}");
    let of = |kind: &str, whys: &str| -> Vec<String> {
        whys.split_whitespace().map(|why| format!("{kind} {why}")).collect()
    };
    let plain = ["New", "Replaced", "Restated", "Triggered", "Status", "MarketData"];
    let mut expected: Vec<String> = plain.map(String::from).into();
    expected.extend(of("Trade", "Y N"));
    expected.extend(of("Status", "UnknownOrder"));
    expected.extend(of("MassAction", "Completed Rejected"));
    expected.extend(of("BusinessReject", "UnknownSymbol ValueIncorrect"));
    expected.extend(of(
        "Canceled",
        "Requested ImmediateOrCancel ReplacedToFilled MassAction CancelOnDisconnect SelfTrade \
         Expired FillOrKill NoLiquidity PriceBand Killed BookFull",
    ));
    // The first of these needs a ledger, and the second only answers a status request.
    let absent = [OrderRejectReason::OrderExceedsLimit, OrderRejectReason::UnknownOrder];
    let reasons = OrderRejectReason::ALL.iter().filter(|reason| !absent.contains(reason));
    expected.extend(reasons.map(|reason| format!("Rejected {reason:?}")));
    expected.extend(of(
        "CancelReject",
        "TooLateToCancel UnknownOrder DuplicateClOrdId InvalidPriceIncrement IncorrectQuantity \
         BookFull Mismatch ExchangeClosed PriceExceedsBand Unsupported PostOnly Killed RiskRate \
         RiskQty RiskNotional RiskPosition RiskCollar",
    ));
    expected.extend(of(
        "Steering",
        "Done UnknownSymbol UnknownSession ValueIncorrect OrdersLive NoRoom",
    ));
    let lacking: Vec<&String> = expected.iter().filter(|name| !named.contains_key(*name)).collect();
    assert!(lacking.is_empty(), "never met: {lacking:?}");
    // Allowed but not required: it takes a long run for a session's order history to overflow.
    expected.extend(of("BusinessReject", "Other"));
    let strange: Vec<&String> = named.keys().filter(|name| !expected.contains(name)).collect();
    assert!(strange.is_empty(), "met, though nothing gives it: {strange:?}");
    let noted = "Specify,Specify OrdersLive,PreCancel,Expire,Limit,Limit NoRoom,Position,Split,Reprice,\
                 Move,Trade in a range,Trade at 0 or less,Trade of a market order in an auction";
    noted.split(',').for_each(|it| assert!(coverage.noted.contains_key(it), "never met: {it}"));
    assert!(
        coverage.pauses > 20 && coverage.restores > 10,
        "{} {}",
        coverage.pauses,
        coverage.restores
    );
    assert!(
        coverage.unfinished > 1_000,
        "records leave work to later ones: {}",
        coverage.unfinished
    );
    assert!(2 * named["New"] > coverage.asked, "half of the new orders are accepted");
    let requests = named["Replaced"] + named["Canceled Requested"];
    assert!(named["CancelReject UnknownOrder"] * 3 < requests, "most requests name a live order");
}

#[test]
fn both_paths_agree_on_boundary_values_and_meet_every_outcome() {
    let mut coverage = coverage::Coverage::default();
    for seed in 1..=400 {
        let commands = if seed % 50 == 0 { 4_000 } else { 150 };
        println!("seed {seed}");
        fast_path_comparison::run(seed, commands, &mut coverage);
    }
    let outcomes = "New|Trade|Replaced|Requested|ImmediateOrCancel|ReplacedToFilled|UnknownSymbol|\
        UnsupportedOrderCharacteristic|IncorrectQuantity|InvalidPriceIncrement|DuplicateOrder|\
        BookFull|NoLiquidity|1 UnknownOrder|1 Mismatch|2 UnknownOrder|2 Mismatch|\
        2 DuplicateClOrdId|2 IncorrectQuantity|2 InvalidPriceIncrement|2 BookFull|MassAction|\
        CancelOnDisconnect|Completed None some|Completed None none|Rejected UnknownSecurity none|\
        Status New|Status PartiallyFilled|Status Rejected";
    for outcome in outcomes.split('|') {
        let count = coverage.noted.get(&format!("Boundary {outcome}"));
        assert!(count.is_some_and(|count| *count >= 5), "{outcome}: {:#?}", coverage.noted);
    }
    assert!(coverage.pauses > 5, "{}", coverage.pauses);
    assert!(coverage.restores > 100, "{}", coverage.restores);
}

#[test]
fn the_ledgers_agree_and_meet_every_outcome() {
    let mut coverage = coverage::Coverage::default();
    (50..90).for_each(|seed| driver::run(seed, 2_000, None, &mut coverage));
    let noted = "Asset ValueIncorrect,Asset NoRoom,Fees,Range,Range ValueIncorrect,Reverse,\
        Reverse NoRoom,Debt,Place of a bust,Change to zero,New history,Move of a funded symbol,\
        Asset OrdersLive,Transfer frozen,\
        Transfer repeated,Transfer forced,Amount accepted,Amount IncorrectQuantity,\
        Amount NoLiquidity,Amount FillOrKill,Amount ExchangeClosed,Amount OrderExceedsLimit,\
        Settled with 0 decimals,Settled with 18 decimals,Settled with a rebate,Settled below 0,\
        Settled beyond 64 bits";
    let results = gavel_types::TransferResult::ALL.iter().map(|it| format!("Transfer {it:?}"));
    for case in noted.split(',').map(String::from).chain(results) {
        assert!(coverage.noted.contains_key(&case), "never met: {case}");
    }
    let named = coverage.named();
    assert!(
        named["Settlement"] > 4_000 && named["Rejected OrderExceedsLimit"] > 1_000,
        "{named:?}"
    );
}

#[test]
fn the_books_agree_on_quotes_and_meet_every_outcome() {
    let mut coverage = coverage::Coverage::default();
    for seed in (90..190).filter(|it| quote_flow::has_makers(*it)) {
        println!("seed {seed}");
        driver::run(seed, 2_000, None, &mut coverage);
    }
    let noted = "Protect,Protect NoRoom,Protect ValueIncorrect,Protection Done,Protection NoRoom,\
        Protection ValueIncorrect,Trip Volume,Trip Net,Trip Fills,Quote Requested,Quote Expired,\
        Quote Killed,Quote MassAction,Quote CancelOnDisconnect,Quote SelfTrade,Quote PriceBand,\
        Quote refused,Quote refused in an uncross,Trade of a tripped account in an uncross,Move";
    for case in noted.split(',') {
        assert!(coverage.noted.contains_key(case), "never met: {case} in {:#?}", coverage.noted);
    }
}

#[test]
fn a_band_that_changes_during_an_uncross_leaves_no_crossed_book() {
    driver::run(44_100_618, 2_000, None, &mut coverage::Coverage::default());
}

#[test]
fn a_timed_call_ends_when_its_symbol_begins_to_resume() {
    driver::run(44_200_736, 2_000, None, &mut coverage::Coverage::default());
}

#[test]
fn a_mass_cancel_waits_for_room_for_the_funded_trades_of_an_uncross() {
    driver::run(44_302_297, 2_000, None, &mut coverage::Coverage::default());
}

#[test]
fn a_trade_that_funds_cut_short_leaves_the_resting_order_first_in_its_queue() {
    driver::run(395, 2_000, None, &mut coverage::Coverage::default());
}

#[test]
fn the_books_agree_when_an_unusable_reference_price_follows_a_split() {
    driver::run(1_103_926, 4_000, None, &mut coverage::Coverage::default());
}

#[test]
fn an_interrupted_market_order_rests_at_its_own_last_price() {
    driver::run(2_200_338, 4_000, None, &mut coverage::Coverage::default());
}

#[test]
fn each_bug_that_is_planted_is_found() {
    let fails = |bug, seed| {
        let run = || driver::run(seed, 2_000, bug, &mut coverage::Coverage::default());
        std::panic::catch_unwind(run).is_err()
    };
    let mut missed = gavel_book::Mutation::ALL.to_vec();
    for seed in (0..400).filter(|it| ledger_comparison::is_funded(*it)) {
        let found = missed.extract_if(.., |bug| fails(Some(*bug), seed)).count();
        assert!(found == 0 || !fails(None, seed), "seed {seed} fails without a bug");
    }
    assert_eq!(missed, []);
}

/// Runs fresh seeds for a given time: `cargo xtask fuzz --seconds N books`.
#[test]
fn fuzz_books_agree() {
    let ms = std::env::var("BOLERO_RANDOM_TEST_TIME_MS").ok().and_then(|ms| ms.parse().ok());
    let time = std::time::Duration::from_millis(ms.unwrap_or(500));
    let started = std::time::Instant::now();
    let mut coverage = coverage::Coverage::default();
    let first = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    let first = first.expect("it is later than 1970").as_nanos() as u64;
    for seed in first.. {
        // Printed first, so that a failure shows its seed.
        println!("seed {seed}");
        driver::run(seed, 2_000, None, &mut coverage);
        fast_path_comparison::run(seed, 150, &mut coverage);
        if started.elapsed() >= time {
            break;
        }
    }
    println!("{} commands in {:?}, no disagreement", coverage.commands, started.elapsed());
}
