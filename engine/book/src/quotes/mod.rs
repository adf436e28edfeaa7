//! Quotes, and the protection of market makers. A quote is a limit order with a fixed ClOrdID, so
//! limits, holds, fees and market data need no case of their own for it.

pub(crate) mod entry;
mod fill_window;
pub(crate) mod protected_orders;
pub(crate) mod protection;
mod snapshot;
