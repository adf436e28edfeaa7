//! Parses the commands that a trader types.

use super::blotter::Blotter;
use super::{firm, ledger};
use anyhow::{Context, Result, anyhow, bail, ensure};
use gavel_client::FirmOrders;
use gavel_config::parse_signed_decimal;
use gavel_types::{Name, Price, Qty, Side, SymbolId, TimeInForce};

/// Longest line, in bytes.
pub(super) const LINE_BYTES_MAX: usize = 1_024;

pub(super) const HELP: &str = "\
buy 10 @ 99.50 [day|gtc|ioc|fok] [post]   a limit order; sell likewise
sell 10 @ market                          a market order
buy for 250 [fok]                         by amount, in a funded instrument
buy 10 @ market open|close                for that auction only; limits too
replace 1 20 @ 99.60 [day|gtc]            order #1 gets this total and price
cancel 1, cancel all                      one order, or all of this session
firm orders [ORDERID]                     the orders of all the firm's sessions
firm cancel ORDERID, firm cancel all      cancel one of them, or all
firm cancel all buy account 7 in BTC-USD  only those; firm orders likewise
buy 0.5 units @ 97000                     in own units, as all answers are
buy 50000000 @ 97000                      the same in smallest units (scale 8)
balances [ACCOUNT], balances on|off       list funds; show their changes or not
symbol BTC-USD                            trade another symbol, by name or id
book, orders, instrument, help, quit";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Command {
    New(Side, Terms),
    Replace(u64, Terms),
    Cancel(u64),
    CancelAll,
    FirmOrders(FirmOrders),
    FirmCancel(FirmOrders),
    Balances(ledger::Choice),
    /// An instrument, and its name if the trader chose it by that.
    Symbol(SymbolId, Option<Name<32>>),
    Book,
    Orders,
    Instrument,
    Help,
    Quit,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Terms {
    pub(super) qty: Qty,
    /// The amount to spend or receive in place of a quantity; else 0.
    pub(super) amount: u64,
    /// None for a market order.
    pub(super) price: Option<Price>,
    pub(super) time_in_force: Option<TimeInForce>,
    pub(super) instruction: Option<Instruction>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Instruction {
    PostOnly,
    AtOpen,
    AtClose,
}

/// Parses one line. Returns None for an empty line or a comment.
pub(super) fn parse(line: &str, blotter: &Blotter) -> Result<Option<Command>> {
    ensure!(line.len() <= LINE_BYTES_MAX, "a line has at most {LINE_BYTES_MAX} bytes");
    if let Some(word) = symbol_in(line) {
        let (symbol, name) = blotter.listed.choose(word)?;
        return Ok(Some(Command::Symbol(symbol, name)));
    }
    let terms = |words: &[&str], symbol| {
        let scale = blotter.listed.find(symbol).map(|it| it.qty_scale);
        let has_changed =
            symbol == blotter.symbol && blotter.chosen_scale.is_some_and(|it| Some(it) != scale);
        ensure!(
            !has_changed || matches!(words, [_, "unit" | "units", ..] | ["for", ..]),
            "the instrument's scale has changed: add the word units, or choose the symbol again"
        );
        terms(words, scale)
    };
    // An instrument's name keeps its case.
    let typed: Vec<&str> = line.split_whitespace().skip(2).collect();
    let line = line.to_lowercase().replace('@', " ");
    let words: Vec<&str> = line.split_whitespace().filter(|word| *word != "at").collect();
    Ok(Some(match words[..] {
        [] => return Ok(None),
        [first, ..] if first.starts_with('#') => return Ok(None),
        ["buy" | "b", ref rest @ ..] => Command::New(Side::Buy, terms(rest, blotter.symbol)?),
        ["sell" | "s", ref rest @ ..] => Command::New(Side::Sell, terms(rest, blotter.symbol)?),
        ["replace" | "r", order, ref rest @ ..] => {
            let symbol = blotter.orders.get(&number(order)?).map_or(blotter.symbol, |it| it.symbol);
            Command::Replace(number(order)?, terms(rest, symbol)?)
        }
        ["cancel" | "c", "all"] => Command::CancelAll,
        ["cancel" | "c", order] => Command::Cancel(number(order)?),
        ["firm", "orders", ..] => Command::FirmOrders(firm::choice(&typed, &blotter.listed)?),
        ["firm", "cancel", ..] if !typed.is_empty() => {
            Command::FirmCancel(firm::choice(&typed, &blotter.listed)?)
        }
        ["balances"] => Command::Balances(ledger::Choice::Own),
        ["balances", word] => Command::Balances(ledger::choice(word)?),
        ["book"] => Command::Book,
        ["instrument"] => Command::Instrument,
        ["orders"] => Command::Orders,
        ["help" | "?"] => Command::Help,
        ["quit" | "q" | "exit"] => Command::Quit,
        _ => bail!("{:?} is no command: type help", line.trim()),
    }))
}

/// The name or id in a line `symbol WORD`.
pub(super) fn symbol_in(line: &str) -> Option<&str> {
    let (verb, word) = line.trim().split_once(char::is_whitespace)?;
    verb.eq_ignore_ascii_case("symbol").then(|| word.trim())
}

fn number(word: &str) -> Result<u64> {
    let number = word.trim_start_matches('#').parse().ok();
    number.with_context(|| format!("{word:?} is no order number, such as 1 or #1"))
}

/// Parses quantity, price and options. A missing price or an ambiguous comma is an error.
fn terms(words: &[&str], scale: Option<u8>) -> Result<Terms> {
    let mut amount = 0;
    let (qty, price, options) = match words {
        ["for", word, options @ ..] => {
            let typed = parse_signed_decimal(word).map_err(|why| anyhow!("no amount: {why}"))?;
            ensure!(typed.0 > 0, "give an amount above 0");
            amount = typed.0.unsigned_abs();
            (Qty(0), &"market", options)
        }
        [qty, "unit" | "units", price, options @ ..] => {
            let scale =
                scale.context("the node has not told this symbol's scale: write digits only")?;
            let units = gavel_venue::parse_quantity("the quantity", qty, scale);
            (
                Qty(units.map_err(|invalid| anyhow!("the quantity {}", invalid.what))?),
                price,
                options,
            )
        }
        [qty, price, options @ ..] => {
            let hint = || {
                format!(
                    "{qty:?} is no quantity: write digits only, from 1 to {}, or add the word units",
                    u64::MAX
                )
            };
            (qty.parse().ok().filter(|qty| *qty > 0).map(Qty).with_context(hint)?, price, options)
        }
        _ => bail!("give a quantity and a price: 10 @ 99.50, or 10 @ market"),
    };
    let price = match *price {
        "market" | "mkt" => None,
        _ => Some(parse_signed_decimal(price).map_err(|why| anyhow!("no price: {why}"))?),
    };
    let mut terms = Terms { qty, amount, price, time_in_force: None, instruction: None };
    for option in options {
        let mut instruct = |new| terms.instruction.replace(new).is_none_or(|old| old == new);
        let mut last = |time| terms.time_in_force.replace(time).is_none();
        let is_alone = match *option {
            "post" => instruct(Instruction::PostOnly),
            "open" => instruct(Instruction::AtOpen) && last(TimeInForce::Day),
            "close" => instruct(Instruction::AtClose) && last(TimeInForce::Day),
            "day" => last(TimeInForce::Day),
            "gtc" => last(TimeInForce::Gtc),
            "ioc" => last(TimeInForce::Ioc),
            "fok" => last(TimeInForce::Fok),
            _ => bail!("{option:?} is none of day, gtc, ioc, fok, open, close, post"),
        };
        ensure!(is_alone, "give one time in force; open and close go with no other option");
    }
    Ok(terms)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::instruments::{Listed, tests::coin};

    fn parse(line: &str) -> Result<Option<Command>> {
        let mut blotter = Blotter::new(gavel_types::Account(0));
        blotter.symbol = SymbolId(3);
        blotter.listed = Listed(Some(vec![coin(3, "Bit Coin")]));
        super::parse(line, &blotter)
    }

    #[test]
    fn a_symbol_has_a_name_and_its_own_units() {
        let chosen = Command::Symbol(SymbolId(3), Some(Name::cut("Bit Coin")));
        assert_eq!(parse("Symbol Bit Coin").unwrap(), Some(chosen));
        assert_eq!(parse("symbol 3").unwrap(), Some(Command::Symbol(SymbolId(3), None)));
        assert_eq!(parse("buy 0.5 units @ 9").unwrap(), parse("buy 50000000 @ 9").unwrap());
        assert!(parse("buy 0.5 @ 9").is_err() && parse("buy 0.000000001 units @ 9").is_err());
    }

    #[test]
    fn smallest_units_are_refused_once_the_scale_has_changed() {
        let mut blotter = Blotter::new(gavel_types::Account(0));
        blotter.symbol = SymbolId(3);
        blotter.listed = Listed(Some(vec![coin(3, "BTC")]));
        blotter.chosen_scale = Some(3);
        assert!(super::parse("buy 1000 @ 9", &blotter).is_err());
        assert!(super::parse("buy 1 units @ 9", &blotter).is_ok());
    }

    #[test]
    fn an_order_may_be_typed_in_several_ways() {
        let price = Some(Price(99_500_000_000));
        let terms =
            Terms { qty: Qty(10), amount: 0, price, time_in_force: None, instruction: None };
        for line in ["buy 10 @ 99.50", "B 10@99.5\r\n", " buy\t10 at 99.5", "buy 10 99,5"] {
            assert_eq!(parse(line).unwrap(), Some(Command::New(Side::Buy, terms)), "{line}");
        }
    }

    #[test]
    fn a_mistyped_cancel_does_not_reach_all_of_the_firm() {
        assert!(parse("firm cancel all sell account 7 in Bit Coin").is_ok());
        for slip in ["", "#1", "1 2", "all 1", "account", "account 0", "in", "in ETH", "buy sell"] {
            assert!(parse(&format!("firm cancel {slip}")).is_err(), "{slip}");
        }
        assert_ne!(parse("firm cancel 0").unwrap(), parse("firm cancel all").unwrap());
    }

    #[test]
    fn a_mistyped_order_is_refused() {
        let slips =
            ["10", "10 @", "1,000 @ 9", "10 @ 9,500", "1 000 @ 9", "-1 @ 9", "1 @ 9 gtc ioc"];
        assert!(parse("buy for 0").is_err() && parse("buy for 5 @ 9").is_err());
        for slip in slips.into_iter().chain(["1 @ 9 open gtc", "1 @ 9 post close", "1 @ --5"]) {
            assert!(parse(&format!("buy {slip}")).is_err(), "{slip}");
        }
    }
}
