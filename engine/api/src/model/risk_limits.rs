//! Pre-trade risk limits: the document that replaces all of them, and the one that changes some.

use super::number_date_or_time::{DECIMAL, Scalar};

/// Declares [`Limits`] and [`LimitChange`] from one list of fields, each written as `name: type in
/// Limits => type in LimitChange`.
macro_rules! limits {
    ($($(#[$about:meta])* $field:ident: $(#[$form:meta])? $whole:ty => $change:ty,)+) => {
        documents! {
            /// Pre-trade risk limits. A limit that is 0, null or left out does not apply.
            #[derive(Default)]
            #[serde(default, deny_unknown_fields)]
            pub struct Limits {$($(#[$about])* $(#[$form])? pub $field: $whole,)+}

            /// A change of pre-trade risk limits; 0 removes one. Limits apply to all instruments,
            /// so quantities are integers as sent in orders, not scaled by `qty_scale`.
            #[derive(Default)]
            #[serde(deny_unknown_fields)]
            pub struct LimitChange {$(
                $(#[$about])*
                #[serde(skip_serializing_if = "Option::is_none")]
                pub $field: Option<$change>,
            )+}
        }
    };
}

limits! {
    /// Largest quantity of one order.
    #[schemars(range(max = u64::MAX))]
    qty_max: u64 => u64,
    /// Largest price times quantity of one order, as a decimal.
    notional_max: #[schemars(pattern(DECIMAL))] Option<String> => Scalar,
    /// Largest position in one instrument. A session cannot have this limit.
    #[schemars(range(max = u64::MAX))]
    position_max: u64 => u64,
    /// Furthest price from the last trade, as a decimal.
    collar: #[schemars(pattern(DECIMAL))] Option<String> => Scalar,
    /// Most live orders.
    orders_max: u32 => u32,
    /// Orders and replaces a second.
    rate_per_s: u32 => u32,
    /// Largest burst of orders and replaces; at least 1 if a rate is set.
    rate_burst: u32 => u32,
    /// The same order again within this time is rejected.
    duplicate_ms: u32 => u32,
}
