//! Varies the clients' orders for the feed's profiles, so that every kind of order and both
//! channels of the feed occur. Adds the stops and auctions that the feed must tell.

use crate::shared::flow::SYMBOLS;
use gavel_client::Application;
use gavel_contract::OrderMachine;
use gavel_session::Sessioned;
use gavel_session::reference_data::Draft;
use gavel_types::{
    DefineSymbol, Feature, ITCH_PRICE_UNIT, Imbalances, KillScope, NewOrder, OperatorAction,
    OrdType, Price, Qty, Random, RiskLimits, SettingsEntry, SymbolId, TradingPhase, exec_inst,
};

/// The only instrument whose prices fit ITCH. It receives the orders for instruments 1 and 2.
/// changes.rs assigns calendars by id, and this id gets the one with auctions.
pub(super) const ITCH_SYMBOL: SymbolId = SymbolId(SYMBOLS + 4);
/// The factor that scales the clients' tick of 10 to ITCH's price unit.
pub(super) const FACTOR: i64 = ITCH_PRICE_UNIT.0 / 10;

pub(super) fn itch_symbol(like: DefineSymbol) -> DefineSymbol {
    let tick = ITCH_PRICE_UNIT;
    let price_max = Price(20_000 * FACTOR);
    DefineSymbol {
        symbol: ITCH_SYMBOL,
        tick,
        price_min: tick,
        price_max,
        protection: Price(0),
        ..like
    }
}

/// Now and then drafts a stop, an auction or a choice of imbalances, and soon afterwards its end.
/// Returns false if it drafts nothing.
pub(super) fn steer(
    venue: &Sessioned<impl OrderMachine>,
    draft: &mut Draft,
    random: &mut Random,
) -> bool {
    use OperatorAction::{Kill, Release, Start, Stop};
    let Some(state) = venue.machine().symbol_state(ITCH_SYMBOL) else { return false };
    let all = (KillScope::Venue, 0);
    let one = (KillScope::Symbol, ITCH_SYMBOL.0);
    let none = RiskLimits::default();
    match random.below(60) {
        _ if state.is_blocked => draft.control(all, Start, none).control(one, Release, none),
        0 => draft.control(all, Stop, none),
        1 => draft.control(one, Kill, none),
        2 if venue.has(Feature::Quotas) => {
            let imbalances = random.pick(Imbalances::ALL);
            draft.settings(&SettingsEntry { imbalances, ..SettingsEntry::default() })
        }
        3..6 => draft.phase(ITCH_SYMBOL, TradingPhase::OpeningAuction, None),
        6..14 if state.phase.is_collecting() => {
            draft.phase(ITCH_SYMBOL, TradingPhase::Continuous, None)
        }
        _ => return false,
    };
    true
}

pub(super) fn vary(mut message: Application, random: &mut Random) -> Application {
    let (symbol, price) = match &mut message {
        Application::NewOrder(order) => (&mut order.symbol, Some(&mut order.price)),
        Application::Replace(replace) => (&mut replace.symbol, Some(&mut replace.price)),
        Application::Cancel(cancel) => (&mut cancel.symbol, None),
        _ => return message,
    };
    if symbol.0 <= 2 {
        *symbol = ITCH_SYMBOL;
        price
            .filter(|price| **price != Price::NULL)
            .into_iter()
            .for_each(|price| price.0 *= FACTOR);
    }
    match message {
        Application::NewOrder(order) if order.ord_type == OrdType::Limit => {
            Application::NewOrder(match random.below(8) {
                0 | 1 => NewOrder { display_qty: Qty(order.qty.0.div_ceil(4)), ..order },
                2 => NewOrder { exec_inst: exec_inst::ALL_OR_NONE, ..order },
                3 => NewOrder { ord_type: OrdType::StopLimit, stop_px: order.price, ..order },
                _ => order,
            })
        }
        other => other,
    }
}
