//! A book drawn as a price ladder: asks above, bids below, prices in the middle.

use gavel_types::{Decimal, MdLevel, Price, Side};
use gavel_venue::Amount;

/// One line of a ladder.
pub(crate) struct Rung {
    /// None for the heading and the spread.
    pub(crate) level: Option<(Side, Price)>,
    pub(crate) text: String,
}

/// The lines for these levels, which come best first. `scale` is that of their quantities.
pub(crate) fn rungs(bids: &[MdLevel], asks: &[MdLevel], scale: u8) -> Vec<Rung> {
    let levels = || bids.iter().chain(asks);
    let decimals = levels().map(|level| level.price.decimal().decimals()).fold(2, usize::max);
    let price = |price: Price| format!("{:.decimals$}", price.decimal());
    let prices = levels().map(|level| price(level.price).len()).fold(6, usize::max);
    let qty = |level: &MdLevel| Amount::new(level.qty.0, scale).to_string();
    let sizes = levels().map(|level| qty(level).len()).fold(7, usize::max);
    let line =
        |bid: &str, at: &str, ask: &str| format!("{bid:>sizes$}  {at:>prices$}  {ask:sizes$}");
    let rung = |side, level: &MdLevel| {
        let qty = qty(level);
        let at = price(level.price);
        let text = if side == Side::Buy { line(&qty, &at, "") } else { line("", &at, &qty) };
        Rung { level: Some((side, level.price)), text }
    };
    let middle = match (bids.first(), asks.first()) {
        (Some(bid), Some(ask)) if bid.price >= ask.price => " crossed ".into(),
        (Some(bid), Some(ask)) => {
            let spread = Decimal(i128::from(ask.price.0) - i128::from(bid.price.0));
            format!(" spread {spread:.decimals$} ")
        }
        (None, None) => " empty ".into(),
        _ => String::new(),
    };
    let mut rungs = vec![Rung { level: None, text: line("bid", "price", "ask") }];
    rungs.extend(asks.iter().rev().map(|level| rung(Side::Sell, level)));
    rungs.push(Rung { level: None, text: format!("{middle:-^0$}", 2 * sizes + prices + 4) });
    rungs.extend(bids.iter().map(|level| rung(Side::Buy, level)));
    rungs
}

/// Prints the ladder.
pub(crate) fn print(bids: &[MdLevel], asks: &[MdLevel], scale: u8) {
    rungs(bids, asks, scale).iter().for_each(|rung| println!("{}", rung.text.trim_end()));
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::Qty;

    #[test]
    fn prices_fall_from_top_to_bottom_with_their_points_aligned() {
        let level = |milli: i64, qty| MdLevel { price: Price(milli * 1_000_000), qty: Qty(qty) };
        let drawn = rungs(
            &[level(99_995, 30), level(99_000, 5)],
            &[level(100_000, 7), level(101_500, 1)],
            0,
        );
        let drawn: Vec<&str> = drawn.iter().map(|rung| rung.text.trim_end()).collect();
        let expected = [
            "    bid    price  ask",
            "         101.500  1",
            "         100.000  7",
            "----- spread 0.005 ------",
            "     30   99.995",
            "      5   99.000",
        ];
        assert_eq!(drawn, expected);
    }
}
