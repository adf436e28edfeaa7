//! How much one order or one record may do, under each version of the rules. A *budget*, or *step*,
//! is the work allowed at one time, counted in execution reports; later timer records do the rest.
//!
//! Invariants: before version 5 almost nothing is bounded, so that old records replay as they did.
//! Source: RULES.md, *Bounds*.

use gavel_types::{Feature, RulesVersion};

/// The value of a bound that does not apply. It is low enough that adding to it cannot overflow.
pub(crate) const ANY: u64 = 1 << 56;

/// The looks that cost as much of a budget as one execution report.
pub(crate) const LOOKS_PER_REPORT: u64 = 8;

/// The bounds in force.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Budgets {
    /// The budget, in execution reports, of a request for one order.
    pub(crate) step: u64,
    /// The budget of any other record, such as a mass cancel. Its orders lie far apart in memory,
    /// so each takes longer.
    pub(crate) bulk_step: u64,
    /// The budget of each of a timer record's three steps: expiries, mass cancels and symbols'
    /// backlogs.
    pub(crate) timer_step: u64,
    /// The budget that a request first spends on work that earlier records left in its symbol.
    pub(crate) aid_step: u64,
    /// The most trades and prevented self-trades of one incoming order.
    pub(crate) sweep_max: u64,
    /// The most order slots read at one time when an account's or firm's live orders are recounted.
    pub(crate) recount_step: u64,
    /// The most slices in which an iceberg may display its quantity.
    pub(crate) slices_max: u64,
    /// The most resting orders and iceberg refills that are counted to decide whether a
    /// fill-or-kill or MinQty order can be filled.
    pub(crate) meetings_max: u64,
    /// The most all-or-none orders that may rest in a symbol.
    pub(crate) all_or_none_max: u64,
    /// The most resting orders that an incoming all-or-none order examines to find its fills.
    pub(crate) search_max: u64,
    /// The most orders that a resting all-or-none order reads when it is tried again.
    pub(crate) retry_search_max: u64,
    /// The most resting all-or-none orders that are tried again in one pass over a side.
    pub(crate) retries_max: u64,
    /// The most orders that one such pass reads to find all-or-none orders to retry.
    pub(crate) pass_max: u64,
}

impl Budgets {
    /// The bounds under `rules`. `step_reports` is the configured value of [`Self::step`].
    pub(crate) fn of(rules: RulesVersion, step_reports: u32) -> Self {
        let step = u64::from(step_reports);
        let since_5 = |bound| if rules.has(Feature::BoundedWork) { bound } else { ANY };
        Self {
            step: since_5(step),
            bulk_step: since_5(step.div_ceil(4)),
            timer_step: since_5(step.div_ceil(16)),
            aid_step: since_5(step.div_ceil(32)),
            sweep_max: since_5(100 * step),
            recount_step: since_5(4 * step),
            slices_max: since_5(10_000),
            // A fill-or-kill order must finish within one step, and each of its trades makes two
            // reports.
            meetings_max: since_5(step / 2),
            all_or_none_max: since_5(256),
            search_max: since_5(512),
            retry_search_max: since_5(32),
            retries_max: since_5(16).min(64),
            pass_max: since_5(512),
        }
    }
}
