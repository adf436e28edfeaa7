//! Bounds the work of one record, and continues the rest in later ones.

pub(crate) mod backlog;
pub(crate) mod cost_assertions;
pub(crate) mod fast_path_flags;
pub(crate) mod mass_cancel;
pub(crate) mod order_expiry;
pub(crate) mod snapshot;
pub(crate) mod work_budget;
