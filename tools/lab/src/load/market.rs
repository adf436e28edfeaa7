//! The symbols of a generated order flow: their legal prices and quantities, and a random mid
//! price.
//!
//! Inputs -> outputs: the symbols' definitions -> a symbol for the next order, with its mid price.
//! Invariants: every price and quantity of an [`Instrument`] is legal for its symbol.
//! Not here: the orders themselves (trader.rs).

use gavel_contract::SymbolSpec;
use gavel_types::{Price, Random, SymbolId};

/// The flow trades around this price, 100.00, or as near to it as a symbol allows.
pub const CENTRE: Price = Price(100_000_000_000);

/// Generated prices are at most this many price steps from a symbol's initial mid price.
pub const REACH_STEPS: i64 = 200;

/// The largest quantity of an order, in lots.
pub const LOTS_MAX: u64 = 20;

/// The price step, 0.01, of symbols whose tick and range allow it. Others move by their tick.
const STEP: i64 = 10_000_000;

/// The instruments and their mid prices, shared by all sessions.
pub(crate) struct Market {
    /// Ascending by symbol.
    instruments: Vec<Instrument>,
    /// Running sums of the instruments' shares of the flow.
    weights: Vec<f64>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Instrument {
    pub(crate) symbol: SymbolId,
    pub(crate) lot: u64,
    pub(crate) lots_max: u64,
    /// The gap between generated prices, a multiple of the tick. Bounds and `mid` count such steps.
    step: i64,
    low: i64,
    high: i64,
    pub(crate) mid: i64,
}

impl Instrument {
    /// None if the symbol has no legal price or quantity.
    fn of(spec: &SymbolSpec) -> Option<Self> {
        let min = spec.price_min.0;
        let max = spec.price_max.0;
        let is_wide = STEP % spec.tick.0 == 0 && (max - min) / STEP > 2 * REACH_STEPS;
        let step = if is_wide { STEP } else { spec.tick.0 };
        let first = (min - 1) / step + 1;
        let last = max / step;
        let lots_max = LOTS_MAX.min(spec.qty_max.0 / spec.lot.0);
        (first <= last && lots_max > 0).then(|| {
            let reach = REACH_STEPS.min((last - first) / 2);
            let mid = (CENTRE.0 / step).clamp(first + reach, last - reach);
            let symbol = spec.symbol;
            let lot = spec.lot.0;
            Self { symbol, lot, lots_max, step, low: mid - reach, high: mid + reach, mid }
        })
    }

    /// Converts a number of price steps to a price, clamped to the range from `low` to `high`.
    pub(crate) fn price(&self, steps: i64) -> Price {
        Price(steps.clamp(self.low, self.high) * self.step)
    }

    /// The initial mid price, in price steps.
    pub(crate) fn centre(&self) -> i64 {
        self.low.midpoint(self.high)
    }

    pub(crate) fn steps(&self, price: Price) -> i64 {
        price.0 / self.step
    }
}

impl Market {
    /// `symbols` must be in ascending order. The n-th gets orders in proportion to 1 / n^zipf.
    pub(crate) fn new(symbols: &[SymbolSpec], zipf: f64) -> Self {
        let instruments: Vec<_> = symbols.iter().filter_map(Instrument::of).collect();
        let weights = (1..=instruments.len()).scan(0.0, |sum, rank| {
            *sum += (rank as f64).powf(-zipf);
            Some(*sum)
        });
        Self { weights: weights.collect(), instruments }
    }

    pub(crate) fn instruments(&self) -> &[Instrument] {
        &self.instruments
    }

    pub(crate) fn symbols(&self) -> impl Iterator<Item = SymbolId> {
        self.instruments.iter().map(|instrument| instrument.symbol)
    }

    /// Looks up an instrument; `None` if no orders are generated for `symbol`.
    pub(crate) fn instrument(&self, symbol: SymbolId) -> Option<Instrument> {
        let at = self.instruments.binary_search_by_key(&symbol, |instrument| instrument.symbol);
        Some(self.instruments[at.ok()?])
    }

    /// Draws an instrument, and may move its mid price, within the inner half of its range.
    pub(crate) fn pick(&mut self, random: &mut Random) -> Instrument {
        let drawn = random.fraction() * self.weights[self.weights.len() - 1];
        let at = self.weights.partition_point(|sum| *sum < drawn);
        let instrument = &mut self.instruments[at];
        let margin = (instrument.high - instrument.low) / 4;
        match random.modulo(8) {
            0 if instrument.mid < instrument.high - margin => instrument.mid += 1,
            1 if instrument.mid > instrument.low + margin => instrument.mid -= 1,
            _ => {}
        }
        *instrument
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::{Qty, StpInstruction};

    fn spec(tick: i64, min: i64, max: i64) -> SymbolSpec {
        SymbolSpec {
            symbol: SymbolId(1),
            name: String::new(),
            tick: Price(tick),
            lot: Qty(7),
            price_min: Price(min),
            price_max: Price(max),
            qty_max: Qty(50),
            qty_scale: 0,
            stp: StpInstruction::Allow,
            protection: Price(0),
        }
    }

    #[test]
    fn prices_and_quantities_are_legal_for_any_tick_and_range() {
        let far = i64::MAX - 1;
        for (tick, min, max) in
            [(1, 1, far), (3, 4, 6), (3, 1, far), (STEP, STEP, 9 * STEP), (1 << 50, 1, far)]
        {
            let instrument = Instrument::of(&spec(tick, min, max)).unwrap();
            for steps in [i64::MIN, instrument.mid, i64::MAX] {
                let Price(price) = instrument.price(steps);
                assert!((min..=max).contains(&price) && price % tick == 0, "{instrument:?}");
            }
            assert_eq!(instrument.lots_max, 7);
        }
        let usual = Instrument::of(&spec(STEP / 100, 1, far)).unwrap();
        assert_eq!((usual.price(usual.mid), usual.step), (CENTRE, STEP));
        assert!(Instrument::of(&spec(10, 11, 19)).is_none());
    }
}
