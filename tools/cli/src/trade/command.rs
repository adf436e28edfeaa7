//! Parses the commands that a trader types.

use anyhow::{Context, Result, anyhow, bail, ensure};
use gavel_config::parse_decimal;
use gavel_types::{Price, Qty, Side, SymbolId, TimeInForce};

/// Longest line, in bytes.
pub(super) const LINE_BYTES_MAX: usize = 1_024;

pub(super) const HELP: &str = "\
buy 10 @ 99.50 [day|gtc|ioc|fok] [post]   a limit order; sell likewise
sell 10 @ market                          a market order
replace 1 20 @ 99.60 [day|gtc]            order #1 gets this total and price
cancel 1, cancel all                      one order, or all of this session
symbol 3                                  trade another symbol, by its id
book, orders, help, quit";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Command {
    New(Side, Terms),
    Replace(u64, Terms),
    Cancel(u64),
    CancelAll,
    Symbol(SymbolId),
    Book,
    Orders,
    Help,
    Quit,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Terms {
    pub(super) qty: Qty,
    /// None for a market order.
    pub(super) price: Option<Price>,
    pub(super) time_in_force: Option<TimeInForce>,
    pub(super) is_post_only: bool,
}

/// Parses one line. Returns None for an empty line or a comment.
pub(super) fn parse(line: &str) -> Result<Option<Command>> {
    ensure!(line.len() <= LINE_BYTES_MAX, "a line has at most {LINE_BYTES_MAX} bytes");
    let line = line.to_lowercase().replace('@', " ");
    let words: Vec<&str> = line.split_whitespace().filter(|word| *word != "at").collect();
    Ok(Some(match words[..] {
        [] => return Ok(None),
        [first, ..] if first.starts_with('#') => return Ok(None),
        ["buy" | "b", ref rest @ ..] => Command::New(Side::Buy, terms(rest)?),
        ["sell" | "s", ref rest @ ..] => Command::New(Side::Sell, terms(rest)?),
        ["replace" | "r", order, ref rest @ ..] => Command::Replace(number(order)?, terms(rest)?),
        ["cancel" | "c", "all"] => Command::CancelAll,
        ["cancel" | "c", order] => Command::Cancel(number(order)?),
        ["symbol", id] => Command::Symbol(symbol(id)?),
        ["book"] => Command::Book,
        ["orders"] => Command::Orders,
        ["help" | "?"] => Command::Help,
        ["quit" | "q" | "exit"] => Command::Quit,
        _ => bail!("{:?} is no command: type help", line.trim()),
    }))
}

pub(super) fn symbol(word: &str) -> Result<SymbolId> {
    let id = word.parse().ok().map(SymbolId);
    id.with_context(|| format!("{word:?} is no symbol id: sessions name symbols by number"))
}

fn number(word: &str) -> Result<u64> {
    let number = word.trim_start_matches('#').parse().ok();
    number.with_context(|| format!("{word:?} is no order number, such as 1 or #1"))
}

/// Parses quantity, price and options. A missing price or an ambiguous comma is an error.
fn terms(words: &[&str]) -> Result<Terms> {
    let [qty, price, options @ ..] = words else {
        bail!("give a quantity and a price: 10 @ 99.50, or 10 @ market");
    };
    let whole = qty.parse().ok().filter(|qty| *qty > 0).map(Qty);
    let qty = whole.with_context(|| {
        format!("{qty:?} is no quantity: write digits only, from 1 to {}", u64::MAX)
    })?;
    let price = match *price {
        "market" | "mkt" => None,
        _ => Some(parse_decimal(price).map_err(|why| anyhow!("no price: {why}"))?),
    };
    let mut terms = Terms { qty, price, time_in_force: None, is_post_only: false };
    for option in options {
        let time_in_force = match *option {
            "post" => {
                terms.is_post_only = true;
                continue;
            }
            "day" => TimeInForce::Day,
            "gtc" => TimeInForce::Gtc,
            "ioc" => TimeInForce::Ioc,
            "fok" => TimeInForce::Fok,
            _ => bail!("{option:?} is none of day, gtc, ioc, fok, post"),
        };
        ensure!(terms.time_in_force.replace(time_in_force).is_none(), "give one time in force");
    }
    Ok(terms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_order_may_be_typed_in_several_ways() {
        let price = Some(Price(99_500_000_000));
        let terms = Terms { qty: Qty(10), price, time_in_force: None, is_post_only: false };
        for line in ["buy 10 @ 99.50", "B 10@99.5\r\n", " buy\t10 at 99.5", "buy 10 99,5"] {
            assert_eq!(parse(line).unwrap(), Some(Command::New(Side::Buy, terms)), "{line}");
        }
    }

    #[test]
    fn a_mistyped_order_is_refused() {
        let slips =
            ["10", "10 @", "1,000 @ 9", "10 @ 9,500", "1 000 @ 9", "-1 @ 9", "1 @ 9 gtc ioc"];
        for slip in slips {
            assert!(parse(&format!("buy {slip}")).is_err(), "{slip}");
        }
    }
}
