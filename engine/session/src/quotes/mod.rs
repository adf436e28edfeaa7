//! The requests of market makers.

pub(crate) mod mass_quote;
mod protection_and_kill_switch;
mod report_folding;
