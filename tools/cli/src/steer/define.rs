//! The arguments of `gavel venue steer define-symbol`. The request must carry a whole definition,
//! so values without a flag are taken from the instrument's current definition.

use anyhow::{Context, Result};
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use gavel_client::{Application, Steer, SymbolRules};
use gavel_config::{STP_NAMES, parse_decimal, parse_stp};
use gavel_text::typed;
use gavel_types::{InstrumentNotice, Price, Qty, StpInstruction, SymbolId};

/// SecurityDefinitionRequest.
#[derive(Clone, Debug, Args)]
pub(crate) struct DefineArgs {
    /// The symbol's name or number.
    #[arg(long, value_name = "SYMBOL")]
    pub(super) symbol: String,
    /// Smallest price step; a new symbol needs it.
    #[arg(long, value_name = "PRICE", value_parser = parse_decimal)]
    tick: Option<Price>,
    /// Lowest price accepted; default: one tick.
    #[arg(long, value_name = "PRICE", value_parser = parse_decimal)]
    price_min: Option<Price>,
    /// Highest price accepted; a new symbol needs it.
    #[arg(long, value_name = "PRICE", value_parser = parse_decimal)]
    price_max: Option<Price>,
    /// Smallest quantity step; default: 1.
    #[arg(long, value_name = "QTY", value_parser = typed::<u64>)]
    lot: Option<u64>,
    /// Largest quantity of one order; default: 1,000,000,000.
    #[arg(long, value_name = "QTY", value_parser = typed::<u64>)]
    qty_max: Option<u64>,
    /// A quantity of 1 is 10^-SCALE units of the instrument; default: 0.
    #[arg(long, value_name = "SCALE")]
    qty_scale: Option<u8>,
    /// Self-trade prevention for orders that do not specify any; default: allow.
    #[arg(long, value_name = "NAME", value_parser = stp_parser())]
    stp: Option<StpInstruction>,
    /// How far from the other side's best price a market order trades; default: 0, any distance.
    #[arg(long, value_name = "PRICE", value_parser = parse_decimal)]
    protection: Option<Price>,
}

fn stp_parser() -> impl TypedValueParser<Value = StpInstruction> {
    PossibleValuesParser::new(STP_NAMES.map(|(name, _)| name))
        .map(|chosen| parse_stp(&chosen).expect("clap accepts the names that it was given"))
}

impl DefineArgs {
    /// True if the flags give every value, so that the symbol's current definition is not needed.
    pub(super) fn names_all(&self) -> bool {
        let prices = [self.tick, self.price_min, self.price_max, self.protection];
        !prices.contains(&None)
            && self.lot.and(self.qty_max).and(self.qty_scale).and(self.stp).is_some()
    }

    /// The request, if its definition is valid.
    pub(super) fn message(
        &self,
        steer: Steer,
        symbol: SymbolId,
        old: Option<&InstrumentNotice>,
    ) -> Result<Application> {
        let message = steer.define_symbol(symbol, &self.rules(old)?);
        if let Application::DefineSymbol(asked) = &message {
            let named = [self.price_min.is_some(), self.price_max.is_some()];
            gavel_venue::check_definition(asked, named).map_err(anyhow::Error::msg)?;
        }
        Ok(message)
    }

    /// The definition to send. Values without a flag come from `old`, or else from the defaults.
    fn rules(&self, old: Option<&InstrumentNotice>) -> Result<SymbolRules> {
        let needed = "a new symbol needs --tick and --price-max";
        let tick = self.tick.or(old.map(|it| it.tick)).context(needed)?;
        // If `price_min` was one old tick, it becomes one new tick.
        let price_min =
            old.map(|it| it.price_min).filter(|it| Some(*it) != old.map(|old| old.tick));
        Ok(SymbolRules {
            tick,
            price_min: self.price_min.or(price_min).unwrap_or(tick),
            price_max: self.price_max.or(old.map(|it| it.price_max)).context(needed)?,
            lot: self.lot.map(Qty).or(old.map(|it| it.lot)).unwrap_or(Qty(1)),
            qty_max: self
                .qty_max
                .map(Qty)
                .or(old.map(|it| it.qty_max))
                .unwrap_or(Qty(1_000_000_000)),
            qty_scale: self.qty_scale.or(old.map(|it| it.qty_scale)).unwrap_or(0),
            protection: self.protection.or(old.map(|it| it.protection)).unwrap_or(Price(0)),
            stp: self.stp.or(old.map(|it| it.stp)).unwrap_or(StpInstruction::Allow),
        })
    }
}
