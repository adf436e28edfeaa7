//! The checks of an instrument's definition, for `[[symbol]]` and for the venue file.

use gavel_types::{Decimal, DefineSymbol, Price, StpInstruction};

/// Most decimals of a quantity.
pub const QTY_SCALE_MAX: u8 = 18;

/// The self-trade prevention modes of a symbol, by their names in the configuration.
pub const STP_NAMES: [(&str, StpInstruction); 5] = [
    ("allow", StpInstruction::Allow),
    ("cancel-aggressor", StpInstruction::CancelAggressor),
    ("cancel-resting", StpInstruction::CancelResting),
    ("cancel-both", StpInstruction::CancelBoth),
    ("decrement", StpInstruction::Decrement),
];

/// An invalid value in the configuration or the venue file: its key, the fault and the fix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvalidField {
    pub key: &'static str,
    /// The fault, worded to follow the key's name in a sentence.
    pub what: String,
    pub fix: String,
}

impl InvalidField {
    #[must_use]
    pub fn new(key: &'static str, what: impl Into<String>, fix: impl Into<String>) -> Self {
        Self { key, what: what.into(), fix: fix.into() }
    }
}

/// The mode of self-trade prevention with this name.
///
/// # Errors
/// If there is none.
pub fn parse_stp(name: &str) -> Result<StpInstruction, InvalidField> {
    let found = STP_NAMES.iter().find(|(known, _)| *known == name).map(|(_, stp)| *stp);
    found.ok_or_else(|| {
        let names = STP_NAMES.map(|(name, _)| name).join(", ");
        InvalidField::new("stp", format!("is {name:?}"), format!("Choose {names}"))
    })
}

/// The name of a mode of self-trade prevention; empty for `Default`.
#[must_use]
pub fn stp_name(stp: StpInstruction) -> &'static str {
    STP_NAMES.iter().find(|(_, known)| *known == stp).map_or("", |(name, _)| name)
}

/// The largest `qty_max`: a level's total quantity is a sum over orders, and must fit in 63 bits.
#[must_use]
pub fn qty_most(orders_max: u32) -> u64 {
    i64::MAX as u64 / u64::from(orders_max.max(1))
}

/// Checks a definition. `quantity` writes a quantity in the units in which the user wrote it.
///
/// # Errors
/// The first thing that is wrong.
pub fn check_symbol(
    symbol: &DefineSymbol,
    orders_max: u32,
    quantity: impl Fn(u64) -> String,
) -> Result<(), InvalidField> {
    let DefineSymbol { tick, price_min, price_max, lot, qty_max, qty_scale, .. } = *symbol;
    for (key, price) in [("tick", tick), ("price_min", price_min), ("price_max", price_max)] {
        if price <= Price(0) || price == Price::NULL {
            let fix = "Write a positive decimal number below 9223372036, in quotes";
            return Err(InvalidField::new(key, format!("is {}", price.decimal()), fix));
        }
    }
    if qty_scale > QTY_SCALE_MAX {
        let fix = format!("It must lie between 0 and {QTY_SCALE_MAX}");
        return Err(InvalidField::new("qty_scale", format!("is {qty_scale}"), fix));
    }
    if price_min.0 % tick.0 != 0 || price_max.0 % tick.0 != 0 || price_min > price_max {
        let [min, max, tick]: [Decimal; 3] = [price_min, price_max, tick].map(Price::decimal);
        let fix = "Make both bounds multiples of the tick, the lower one first";
        return Err(InvalidField::new(
            "price_max",
            format!("{min} to {max} in steps of {tick}"),
            fix,
        ));
    }
    let most = qty_most(orders_max);
    if lot.0 == 0 || qty_max < lot || qty_max.0 > most {
        let what = format!("is {} with a lot of {}", quantity(qty_max.0), quantity(lot.0));
        let fix = format!(
            "The lot is at least {}, and qty_max lies between the lot and {} \
             (2^63 / book.orders_max)",
            quantity(1),
            quantity(most)
        );
        return Err(InvalidField::new("qty_max", what, fix));
    }
    Ok(())
}
