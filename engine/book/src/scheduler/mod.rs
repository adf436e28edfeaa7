//! Bounds the work of one record, and continues the rest in later ones.

pub(crate) mod activity;
pub(crate) mod backlog;
pub(crate) mod mass_cancel;
pub(crate) mod order_expiry;
pub(crate) mod read_meter;
pub(crate) mod snapshot;
pub(crate) mod steps;
