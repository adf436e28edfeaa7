//! Varies the clients' orders for the feed's profiles, so that every kind of order and both
//! channels of the feed occur.

use crate::shared::flow::SYMBOLS;
use gavel_client::Application;
use gavel_types::{
    DefineSymbol, ITCH_PRICE_UNIT, NewOrder, OrdType, Price, Qty, Random, SymbolId, exec_inst,
};

/// The only instrument whose prices fit ITCH. It receives the orders for instruments 1 and 2.
/// changes.rs assigns calendars by id, and this id gets the one with auctions.
pub(super) const ITCH_SYMBOL: SymbolId = SymbolId(SYMBOLS + 4);
/// The factor that scales the clients' tick of 10 to ITCH's price unit.
const FACTOR: i64 = ITCH_PRICE_UNIT.0 / 10;

pub(super) fn itch_symbol(like: DefineSymbol) -> DefineSymbol {
    let (tick, price_max) = (ITCH_PRICE_UNIT, Price(20_000 * FACTOR));
    DefineSymbol {
        symbol: ITCH_SYMBOL,
        tick,
        price_min: tick,
        price_max,
        protection: Price(0),
        ..like
    }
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
