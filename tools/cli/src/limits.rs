//! The flags of risk limits. A verb that uses them must have a clap group `whose`, with the
//! arguments that select the account, session or firm.

use anyhow::{Error, Result};
use gavel_client::RiskLimits;
use gavel_config::parse_decimal;
use gavel_text::typed;
use gavel_types::Qty;

#[derive(Clone, Debug, clap::Args, serde::Serialize)]
#[group(requires = "whose")]
pub(crate) struct LimitArgs {
    /// Largest quantity of one order, in each instrument's smallest units.
    #[arg(long, value_name = "QTY", value_parser = typed::<u64>)]
    qty_max: Option<u64>,
    /// Largest price times quantity of one order.
    #[arg(long, value_name = "AMOUNT")]
    notional_max: Option<String>,
    /// Largest position in one instrument, in its smallest units. It counts from the first limit
    /// on, with live orders as if filled. Not for a session.
    #[arg(long, value_name = "QTY", value_parser = typed::<u64>)]
    position_max: Option<u64>,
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
    /// The limits as they are sent to the order port. A flag that was not given becomes 0.
    pub(crate) fn on_wire(&self) -> Result<RiskLimits> {
        let decimal = |text: Option<&str>| parse_decimal(text.unwrap_or("0")).map_err(Error::msg);
        Ok(RiskLimits {
            qty_max: Qty(self.qty_max.unwrap_or(0)),
            notional_max: decimal(self.notional_max.as_deref())?.0.unsigned_abs(),
            position_max: Qty(self.position_max.unwrap_or(0)),
            collar: decimal(self.collar.as_deref())?,
            orders_max: self.orders_max.unwrap_or(0),
            rate_per_s: self.rate_per_s.unwrap_or(0),
            rate_burst: self.rate_burst.unwrap_or(0),
            duplicate_ms: self.duplicate_ms.unwrap_or(0),
        })
    }
}
