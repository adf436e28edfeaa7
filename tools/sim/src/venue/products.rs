//! The operator's steps and the firms' orders of the profile `venue-products`: tick tables, signed
//! prices, contracts, splits, scoped limits, positions, ranges and auction orders.
//!
//! The steps ignore most of the venue's state, so the machine refuses some.

use super::changes::{FIRMS, instrument};
use super::variety::{FACTOR, ITCH_SYMBOL};
use super::world::MS;
use crate::shared::flow::SYMBOLS;
use gavel_book::Book;
use gavel_client::Application;
use gavel_contract::VenueMachine;
use gavel_session::Sessioned;
use gavel_session::reference_data::Draft;
use gavel_types::{
    Account, BandAction, Contract, DefineSymbol, FirmId, HolderId, Listing, Name, Nanos, Price,
    Product, Qty, Random, Ranges, ScopedLimits, SetBands, SetPosition, Split, SymbolId, TickRow,
    TickTable, TimeInForce, TradingPhase, Width, exec_inst,
};

/// The instrument that trades around 0. It receives the firms' orders for the last planned one, and
/// follows the calendar with auctions.
const SIGNED_SYMBOL: SymbolId = SymbolId(ITCH_SYMBOL.0 + 3);
/// The middle of the clients' prices.
const MIDDLE: i64 = 10_080;
/// The longest life of a contract that expires.
const LIFE_NS: u64 = 2_000 * MS;

/// Drafts one change. `now` is the time of the last committed record.
pub(super) fn steer(venue: &Sessioned<Book>, now: Nanos, draft: &mut Draft, random: &mut Random) {
    use TradingPhase::{Closed, ClosingAuction, Continuous, OpeningAuction};
    let planned = SymbolId(random.between(1, SYMBOLS.into()) as u32);
    let symbol = random.pick(&[planned, ITCH_SYMBOL, SIGNED_SYMBOL]);
    let book = venue.machine();
    let state = book.symbol_state(symbol);
    let like = state.or(book.symbol_state(planned)).expect("it is planned").definition;
    let (definition, product) = specification(DefineSymbol { symbol, ..like }, now, random);
    if state.is_none() || venue.reference_data().listing(symbol) != Listing::Listed {
        draft.specify(&definition, &product, true);
        draft.instrument(symbol, &instrument(symbol, Listing::Listed)).align(symbol, true);
        return;
    }
    let id = random.between(1, FIRMS.into()) as u32;
    let holder = random.pick(&[
        HolderId { firm: FirmId(id), account: Account(0) },
        HolderId { firm: FirmId(0), account: Account(id) },
    ]);
    match random.below(14) {
        0..3 => draft.specify(&definition, &product, !random.one_in(4)),
        3 => draft.pre_cancel(&definition, &product),
        4 => {
            let (new, old) = random.pick(&[(2, 1), (2, 3), (1_001, 1_000)]);
            draft.split(&Split { symbol, new, old })
        }
        5 | 6 => draft.limit(&limits(holder, symbol, random)),
        7 => {
            let net = random.below(400) as i64 - 200;
            draft.position(&SetPosition { holder, net, symbol, reserved: 0 })
        }
        8 => ranges(draft, symbol, random),
        _ => match state.map(|it| it.phase) {
            Some(Continuous) => {
                draft.phase(symbol, random.pick(&[OpeningAuction, ClosingAuction]), None)
            }
            Some(ClosingAuction) => {
                draft.phase(symbol, Closed, None).phase(symbol, Continuous, None)
            }
            _ => draft.phase(symbol, Continuous, None),
        },
    };
}

/// The distance between the prices of the orders that an instrument receives.
fn tick(symbol: SymbolId) -> i64 {
    if symbol == ITCH_SYMBOL { 10 * FACTOR } else { 10 }
}

/// A random product, whose table's second row begins among the orders' prices.
fn specification(old: DefineSymbol, now: Nanos, random: &mut Random) -> (DefineSymbol, Product) {
    let tick = tick(old.symbol);
    let is_signed = old.symbol == SIGNED_SYMBOL;
    let from = 2 * random.between(1, 3) as i64 + if is_signed { 0 } else { MIDDLE / 10 };
    let rows = [(0, tick), (from * tick, 2 * tick)]
        .map(|(from, tick)| TickRow { from: Price(from), tick: Price(tick) });
    let table = TickTable::new("steps", &rows).expect("its rows join");
    let contract = Contract {
        expires: Nanos(if random.one_in(4) { now.0 + random.below(LIFE_NS) } else { 0 }),
        multiplier: random.pick(&[0, 0, 0, 250_000_000]),
        qty_min: Qty(random.below(4)),
        value_min: random.pick(&[0, 0, 100]),
        funding: <_>::default(),
        currency: Name::cut(random.pick(&["EUR", "EUR", "EUR", ""])),
    };
    let price_min = Price(if is_signed && !random.one_in(8) { -1_000 } else { tick });
    let ticks = random.pick(&[table, table, TickTable::default()]);
    (DefineSymbol { tick: Price(tick), price_min, ..old }, Product { contract, ticks })
}

fn limits(holder: HolderId, symbol: SymbolId, random: &mut Random) -> ScopedLimits {
    let all = ScopedLimits { holder, symbol: ScopedLimits::ALL, ..ScopedLimits::default() };
    let size = random.pick(&[0, 35]);
    random.pick(&[
        ScopedLimits { symbol, qty_max: Qty(size), position_max: Qty(10 * size), ..all },
        ScopedLimits { currency: Name::cut("EUR"), value_max: size * MIDDLE as u64, ..all },
        ScopedLimits { collar_millionths: 300 * size as u32, ..all },
    ])
}

fn ranges<'a>(draft: &'a mut Draft, symbol: SymbolId, random: &mut Random) -> &'a mut Draft {
    let [dynamic, fixed, extension] = [5, 8, 10].map(|it| random.pick(&[0, it * tick(symbol)]));
    let low = Price(if symbol == SIGNED_SYMBOL { random.pick(&[0, -60]) } else { 0 });
    let high = Price::NULL;
    let dynamic = Price(dynamic);
    let action = BandAction::Halt;
    let bands = SetBands { request_id: 0, low, high, dynamic, symbol, action, reserved: [0; 3] };
    let fixed = Width(fixed);
    let extension = Width(extension);
    let seed = random.word();
    let ranges =
        Ranges { fixed, extension, seed, call_s: 1, interrupts: true, ..Ranges::default() };
    draft.ranges(&bands, &ranges)
}

/// Leads requests to the signed instrument, and makes some orders ones for the open or the close.
pub(super) fn vary(mut message: Application, random: &mut Random) -> Application {
    let (symbol, price) = match &mut message {
        Application::NewOrder(order) => {
            if random.one_in(5) {
                order.time_in_force = TimeInForce::Day;
                order.exec_inst = random.pick(&[exec_inst::AT_OPEN, exec_inst::AT_CLOSE]);
            }
            (&mut order.symbol, Some(&mut order.price))
        }
        Application::Replace(replace) => (&mut replace.symbol, Some(&mut replace.price)),
        Application::Cancel(cancel) => (&mut cancel.symbol, None),
        _ => return message,
    };
    if symbol.0 == SYMBOLS {
        *symbol = SIGNED_SYMBOL;
        price.into_iter().filter(|it| **it != Price::NULL).for_each(|it| it.0 -= MIDDLE);
    }
    message
}
