//! The commands `firm orders` and `firm cancel`, which reach all of the firm's sessions.

use super::Desk;
use super::blotter::Tone;
use crate::instruments::Listed;
use anyhow::{Context, Result, bail, ensure};
use gavel_client::{Event, FirmOrders, ListError};
use gavel_types::{Account, OpenOrder, OrderId, Price, Side, exec_inst};
use gavel_venue::Amount;

/// The RequestID of these commands.
const REQUEST: u64 = u64::MAX - 3;

/// Parses the words that choose among the firm's orders: `all`, an OrderID, a side, `account N`,
/// and at the end `in SYMBOL`.
pub(super) fn choice(mut words: &[&str], listed: &Listed) -> Result<FirmOrders> {
    let mut orders = FirmOrders::all(REQUEST);
    let mut kinds = Vec::new();
    while let [word, rest @ ..] = words {
        let kind;
        (kind, orders, words) = match (word.to_lowercase().as_str(), rest) {
            ("all", _) => ("order", orders, rest),
            ("buy", _) => ("side", orders.side(Side::Buy), rest),
            ("sell", _) => ("side", orders.side(Side::Sell), rest),
            ("account", [number, rest @ ..]) => {
                let account = number.parse().ok().filter(|it| *it != 0).map(Account);
                let account = account.with_context(|| format!("{number:?} is no account"))?;
                ("account", orders.account(account), rest)
            }
            ("in", [_, ..]) => {
                let (symbol, name) = listed.choose(&rest.join(" "))?;
                let named = name.and(listed.find(symbol));
                return Ok(named.map_or(orders.symbol(symbol), |it| orders.instrument(it)));
            }
            (other, _) => match other.parse() {
                Ok(id) => ("order", orders.order(OrderId(id)), rest),
                Err(_) => {
                    bail!("{word:?} is none of all, an OrderID, buy, sell, account N, in SYMBOL")
                }
            },
        };
        ensure!(!kinds.contains(&kind), "give one {kind}");
        kinds.push(kind);
    }
    Ok(orders)
}

impl Desk<'_> {
    /// Adds a line for each of these orders to the blotter's notices.
    pub(super) fn list_firm_orders(&mut self, orders: FirmOrders) -> Result<()> {
        let within = self.patience();
        let blotter = &mut self.blotter;
        let mut on_event = |event: Event<'_>| blotter.on_event(&event);
        match self.client.open_orders(orders, within, &mut on_event) {
            Ok(list) => {
                list.iter().for_each(|it| blotter.note(Tone::Plain, line(it, &blotter.listed)));
                blotter.note(Tone::Plain, format!("open orders: {}", list.len()));
            }
            Err(ListError::Refused(it)) => {
                blotter.note(Tone::Refusal, super::blotter::refused(&it))
            }
            Err(other) => return Err(other.into()),
        }
        Ok(())
    }
}

fn line(order: &OpenOrder, listed: &Listed) -> String {
    let OpenOrder { order_id, session, cl_ord_id, account, time_in_force, .. } = order;
    let side = if order.side == Side::Buy { "buy" } else { "sell" };
    let [qty, left] = [order.qty, order.leaves_qty].map(|it| Amount::new(it.0, order.qty_scale));
    let [price, stop] = [order.price, order.stop_px]
        .map(|it| (it != Price::NULL).then(|| it.decimal().to_string()));
    let price = price.unwrap_or_else(|| "market".into());
    let stop = stop.map(|it| format!(" stop {it}")).unwrap_or_default();
    let time = match order.exec_inst {
        exec_inst::AT_OPEN => "open".into(),
        exec_inst::AT_CLOSE => "close".into(),
        _ => format!("{time_in_force:?}").to_lowercase(),
    };
    let symbol = listed.label(order.symbol);
    format!(
        "{order_id} {side} {qty} @ {price}{stop} {time}, {left} left, symbol {symbol}, account \
         {account}, ClOrdID {cl_ord_id} of session {session}"
    )
}
