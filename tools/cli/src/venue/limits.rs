//! The flags of risk limits. A verb that uses them must have a clap group `whose`, with the
//! arguments that select the account, session or firm.

use anyhow::{Result, anyhow};
use gavel_text::typed;
use gavel_types::Qty;
use serde_json::{Map, Value, json};

#[derive(Clone, Debug, clap::Args, serde::Serialize)]
#[group(requires = "whose")]
pub(crate) struct LimitArgs {
    /// Largest quantity of one order, in each instrument's smallest units.
    #[arg(long, value_name = "QTY")]
    qty_max: Option<String>,
    /// Largest price times quantity of one order.
    #[arg(long, value_name = "AMOUNT")]
    notional_max: Option<String>,
    /// Largest position in one instrument, in its smallest units. It counts from the first limit
    /// on, with live orders as if filled. Not for a session.
    #[arg(long, value_name = "QTY")]
    position_max: Option<String>,
    /// Furthest price from the last trade.
    #[arg(long, value_name = "PRICE")]
    collar: Option<String>,
    /// Most live orders.
    #[arg(long, value_name = "N", value_parser = typed::<u32>)]
    orders_max: Option<u32>,
    /// Orders and replaces a second.
    #[arg(long, value_name = "N", value_parser = typed::<u32>)]
    rate_per_s: Option<u32>,
    /// Orders and replaces at once.
    #[arg(long, value_name = "N", value_parser = typed::<u32>)]
    rate_burst: Option<u32>,
    /// Reject the same order again within this time.
    #[arg(long, value_name = "MS", value_parser = typed::<u32>)]
    duplicate_ms: Option<u32>,
}

impl LimitArgs {
    /// The flags that were given, as they were typed.
    pub(crate) fn given(&self) -> Result<Map<String, Value>> {
        let mut given: Map<_, _> = serde_json::from_value(json!(self))?;
        given.retain(|_, value| !value.is_null());
        Ok(given)
    }

    /// The flags that were given, as limits in all instruments, whose quantities are whole numbers.
    pub(crate) fn unscoped(&self) -> Result<Map<String, Value>> {
        let mut given = self.given()?;
        for (_, value) in
            given.iter_mut().filter(|it| ["qty_max", "position_max"].contains(&it.0.as_str()))
        {
            *value = smallest_units(value.as_str())?.0.into();
        }
        Ok(given)
    }
}

fn smallest_units(text: Option<&str>) -> Result<Qty> {
    let remedy = "A quantity has decimals only in `gavel venue limits --instrument`";
    typed::<u64>(text.unwrap_or("0")).map(Qty).map_err(|why| anyhow!("{why:#}. {remedy}"))
}
