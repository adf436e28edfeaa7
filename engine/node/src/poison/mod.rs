//! Detects a *poison record*: one at which the machine panics or hangs. Every replica has the same
//! bug, so replication is no help.
//!
//! Not here: voiding such a record (void).

pub(crate) mod applied_high_water_mark;
pub(crate) mod crash_report;

pub use crash_report::advice_for;
