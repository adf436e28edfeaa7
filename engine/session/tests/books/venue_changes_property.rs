//! Random orders between random changes: the fast book and the naive one agree, through restarts.

use crate::differential_harness::{ADMIN, Cluster, OTHER, SYMBOL, plan, zeroed};
use crate::quotas::sharing;
use crate::slot_reuse::{delist, list};
use crate::venue_fixture::{FIRMS, SECOND, bust, days, entry, firm, order, with_firms};
use gavel_contract::BookPlan;
use gavel_session::reference_data::Draft;
use gavel_types::*;
use gavel_wire::client::Application;
use proptest::prelude::*;

const ACCOUNTS: [u32; 7] = [0, 0, 10, 11, 20, 21, 30];

fn one_of<T: Copy>(random: &mut Random, all: &[T]) -> T {
    all[random.index(all.len())]
}

fn request(random: &mut Random, name: u64) -> Application {
    let side = one_of(random, Side::ALL);
    let price = 2 * random.between(4, 7) as i64;
    let symbol = one_of(random, &[SYMBOL, SYMBOL, OTHER]);
    let qty = Qty(random.between(1, 20));
    let plain = NewOrder { symbol, qty, ..order(name, side, price, one_of(random, &ACCOUNTS)) };
    let cl_ord_id = ClOrdId(name);
    let price = plain.price;
    let time_in_force = TimeInForce::Gtc;
    let orig_cl_ord_id = ClOrdId(name.saturating_sub(random.below(12)));
    let order_id = OrderId(0);
    let stop_px = Price(0);
    Application::NewOrder(match random.below(9) {
        0 => NewOrder { stp_id: 1, stp: one_of(random, StpInstruction::ALL), ..plain },
        1 => NewOrder { display_qty: Qty(2), ..plain },
        2 => NewOrder { ord_type: OrdType::StopLimit, stop_px: price, ..plain },
        3 => NewOrder {
            time_in_force: one_of(random, &[TimeInForce::Fok, TimeInForce::Ioc]),
            ..plain
        },
        4 | 5 => {
            let exec_inst = 0;
            let reserved = 0;
            return Application::Replace(ReplaceOrder {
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
            });
        }
        _ => plain,
    })
}

fn limits(random: &mut Random) -> RiskLimits {
    let mut sometimes = |most| if random.one_in(3) { random.between(1, most) } else { 0 };
    RiskLimits {
        qty_max: Qty(sometimes(30)),
        position_max: Qty(sometimes(80)),
        collar: Price(sometimes(6) as i64),
        orders_max: sometimes(9) as u32,
        rate_per_s: sometimes(3) as u32,
        rate_burst: 2,
        duplicate_ms: sometimes(9_000) as u32,
        ..zeroed()
    }
}

fn step(random: &mut Random, venue: &Cluster, draft: &mut Draft) {
    use OperatorAction::{Release, SetLimits, Start};
    let symbol = one_of(random, &[SYMBOL, OTHER]);
    let id = one_of(random, &FIRMS);
    let of = FirmId(id.into());
    let old = venue.definition(symbol);
    let any = one_of(random, OperatorAction::ALL);
    let action = one_of(random, &[any, Release, Start, SetLimits]);
    match random.below(11) {
        0 if random.one_in(4) => draft.count_firm(of),
        2 if random.one_in(4) => draft.count_account(Account(one_of(random, &ACCOUNTS))),
        0 | 1 => draft.firm_control(of, action, limits(random)),
        2 => draft.control((KillScope::Account, one_of(random, &ACCOUNTS)), action, limits(random)),
        3 => draft.control(
            (one_of(random, KillScope::ALL), random.below(3) as u32),
            action,
            limits(random),
        ),
        4 => draft.firm(of, &firm(id, one_of(random, StpInstruction::ALL))),
        5 => {
            // Account 30 goes to one firm, and the other loses it.
            let own = |id: u8| [0, 1].map(|nth| Account(10 * u32::from(id) + nth));
            draft.accounts(of, &[&own(id)[..], &[Account(30)]].concat());
            draft.accounts(FirmId(3 - of.0), &own(3 - id))
        }
        6 => {
            let tick = Price(random.between(1, 2) as i64);
            let qty_max = Qty(random.between(18, 22));
            draft.define(&DefineSymbol { tick, qty_max, ..old }, random.one_in(2))
        }
        7 => draft.phase(symbol, one_of(random, TradingPhase::ALL), None),
        8 => draft.bands(&SetBands {
            high: Price(13),
            dynamic: Price(3),
            action: one_of(random, BandAction::ALL),
            symbol,
            ..zeroed()
        }),
        9 => bust(draft, random.between(1, 20)),
        _ => draft.align(symbol, true),
    };
}

/// Adds a random step that lists or delists an instrument, or sets a firm's quotas.
fn step_of_tables(random: &mut Random, venue: &Cluster, draft: &mut Draft) {
    let id = random.between(3, 6) as u32;
    let firm = FirmId(random.between(1, 2) as u32);
    let [orders, levels, positions] = [40, 4, 3].map(|most| random.below(most) as u32);
    match random.below(4) {
        0 | 1 => list(draft, &venue.definition(SYMBOL), id),
        2 => delist(draft, id),
        _ => draft.quotas(firm, &QuotaEntry { orders, levels, positions, ..zeroed() }),
    };
}

/// Runs one seed's orders and changes. With `is_tight`, the book's tables are small and often full.
fn run(seed: u64, is_tight: bool) {
    let orders_max = 24;
    let levels_max = 3;
    let pages_max = 4 + seed as u32 % 8;
    let symbols_max = 4;
    let accounts_max = 2;
    let positions_max = 6;
    let plan = plan(&[SYMBOL, OTHER]);
    let tight = BookPlan {
        orders_max,
        levels_max,
        pages_max,
        symbols_max,
        accounts_max,
        positions_max,
        step_reports: 1 << (seed % 4 * 2),
        ..plan
    };
    let mut random = Random::new(seed);
    let mut venue = if is_tight { sharing(tight) } else { with_firms() };
    venue.must(|draft| {
        draft.schedule(CalendarId(1), &days(9)).instrument(OTHER, &entry("B", 1, Listing::Listed))
    });
    venue.reconnect(1, 1, true);
    venue.subscribe(1);
    for name in 1..400 {
        venue.now.0 += random.below(SECOND);
        if random.one_in(8) {
            let mut written = Draft::default();
            for _ in 0..random.between(1, 3) {
                let step = if is_tight && random.one_in(2) { step_of_tables } else { step };
                step(&mut random, &venue, &mut written);
            }
            let _ = venue.change(|draft| {
                *draft = written;
                draft
            });
            venue.fast.machine().verify();
        } else if random.one_in(100) {
            venue.restart();
        } else {
            let mut request = request(&mut random, name);
            if let Application::NewOrder(order) = &mut request
                && is_tight
                && random.one_in(3)
            {
                order.symbol = SymbolId(random.between(3, 6) as u32);
            }
            venue.send(one_of(&mut random, &[1, 2, ADMIN]), request);
        }
    }
    venue.restart();
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(
        std::env::var("PROPTEST_CASES").map_or(48, |it| it.parse().unwrap())
    ))]
    #[test]
    fn both_books_agree_under_random_changes(seed: u64) {
        run(seed, false);
    }

    #[test]
    fn both_books_agree_while_firms_share_full_tables(seed: u64) {
        run(seed, true);
    }
}
