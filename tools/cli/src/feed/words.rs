//! Formats a feed message as readable text, preceded by the letter of its ITCH message type.

use crate::data_verbs::words;
use crate::instruments::contract_terms;
use gavel_client::feed::{
    Body, CROSS_NUMBERS, Instrument, Message, ProductBody, ProductMessage, Trade,
};
use gavel_text::printable;
use gavel_types::{
    CrossType, FeedChannel, ImbalanceSide, Nanos, Price, Qty, Side, SystemEventCode, TradingState,
};
use gavel_venue::Amount;

/// Formats a line: time, instrument, message. On ITCH the time is the time of day in `feed.zone`.
pub(super) fn line(
    channel: FeedChannel,
    message: &Message,
    instrument: Option<&Instrument>,
    trade: Option<Trade>,
) -> String {
    let time = words::time(Nanos(message.time_ns));
    let time = if channel == FeedChannel::Itch { &time[11..29] } else { &time };
    let (name, scale) = instrument.map_or(("", 0), |it| (it.name(), it.qty_scale));
    format!("{time} {:<8} {}", printable(name), body(message, scale, trade))
}

/// As [`line()`], for a message about a product. ITCH has no letter for it.
pub(super) fn product_line(message: &ProductMessage, instrument: Option<&Instrument>) -> String {
    let (name, scale) = instrument.map_or(("", 0), |it| (it.name(), it.qty_scale));
    let text = match message.body {
        ProductBody::Contract { contract, tick_rows } => {
            let mut terms = contract_terms(&contract, scale);
            terms.extend((tick_rows > 0).then(|| format!("a table of {tick_rows} ticks")));
            terms.join(", ")
        }
        ProductBody::Tick(it) => format!("tick {} from {}", it.tick.decimal(), it.from.decimal()),
    };
    format!("{} {:<8} - {text}", words::time(Nanos(message.time_ns)), printable(name))
}

fn body(message: &Message, scale: u8, trade: Option<Trade>) -> String {
    let amount = |qty: Qty| Amount::new(qty.0, scale);
    let at = |qty, price: Price| format!("{} @ {}", amount(qty), price.decimal());
    match message.body {
        Body::System(step) => format!("S {}", system(step)),
        Body::Instrument { lot, .. } => {
            format!("R is instrument {}, lot {}", message.instrument, amount(lot))
        }
        Body::State(now) => format!("H {}", state(now)),
        Body::Added { order, side, qty, price } => {
            let side = if side == Side::Buy { "buy" } else { "sell" };
            format!("A order {} rests: {side} {}", order.0, at(qty, price))
        }
        Body::Executed { order, qty, trade: id } => {
            let (price, taker) = trade.map_or((Price(0), None), |it| (it.price, it.aggressor));
            let did = if taker == Some(Side::Sell) { "buys" } else { "sells" };
            format!("E order {} {did} {} (trade {id})", order.0, at(qty, price))
        }
        Body::Crossed { order, qty, trade, price } => {
            format!("C order {} trades {} in the auction (trade {trade})", order.0, at(qty, price))
        }
        Body::Reduced { order, qty } => {
            format!("X order {} is reduced by {}", order.0, amount(qty))
        }
        Body::Deleted { order } => format!("D order {} leaves", order.0),
        Body::Replaced { order, new, qty, price } => {
            format!("U order {} becomes order {}: {}", order.0, new.0, at(qty, price))
        }
        Body::Hidden { qty, price, trade } => {
            format!("P a hidden order trades {} (trade {trade})", at(qty, price))
        }
        Body::Cross { qty: Qty(0), cross, .. } => {
            format!("Q the {} trades nothing", auction(cross))
        }
        Body::Cross { qty, price, cross, .. } => {
            format!("Q the {} trades {}", auction(cross), at(qty, price))
        }
        Body::Broken { trade } if trade.0 >= CROSS_NUMBERS => {
            "B an auction's volume is withdrawn: the next Q corrects it".into()
        }
        Body::Broken { trade } => format!("B trade {trade} is busted"),
        Body::Imbalance { paired, surplus, side, price, cross } => {
            let would = format!("would trade {}", at(paired, price));
            let left = amount(surplus);
            let outcome = match side {
                ImbalanceSide::Buy => format!("{would}, and leave {left} to buy"),
                ImbalanceSide::Sell => format!("{would}, and leave {left} to sell"),
                ImbalanceSide::Balanced => would,
                ImbalanceSide::NoCross => "would trade nothing".into(),
            };
            format!("I the {} {outcome}", auction(cross))
        }
        Body::SnapshotEnd { next } => format!("G end of the snapshot: message {next} is next"),
    }
}

fn system(step: SystemEventCode) -> &'static str {
    match step {
        SystemEventCode::StartOfMessages => "start of messages",
        SystemEventCode::StartOfSystemHours => "start of system hours",
        SystemEventCode::StartOfMarketHours => "start of market hours",
        SystemEventCode::EndOfMarketHours => "end of market hours",
        SystemEventCode::EndOfSystemHours => "end of system hours",
        SystemEventCode::EndOfMessages => "end of messages",
    }
}

fn state(state: TradingState) -> &'static str {
    match state {
        TradingState::Halted => "is halted",
        TradingState::Trading => "is trading",
        TradingState::Closed => "is closed",
        TradingState::Call => "collects orders for an auction",
        TradingState::Delisted => "is delisted",
    }
}

fn auction(cross: CrossType) -> &'static str {
    match cross {
        CrossType::Opening => "opening auction",
        CrossType::Closing => "closing auction",
        CrossType::Halt => "reopening auction",
    }
}
