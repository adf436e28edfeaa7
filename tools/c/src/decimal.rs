//! Prices, quantities and amounts, and their exact decimal texts.

use crate::pointers::{print, required, text};
use crate::status::{GAVEL_ERROR_ARGUMENT, fail, gavel_status, guard, invalid};
use gavel_types::{Asset, Money};
use std::ffi::c_char;
use std::mem::MaybeUninit;

/// A price in units of 10^-9 of the currency. It may be 0 or negative.
pub type gavel_price = i64;
/// A quantity in units of 10^-qty_scale of its instrument.
pub type gavel_qty = u64;

/// The decimals of a price.
pub const GAVEL_PRICE_DECIMALS: u8 = 9;
/// No price, as in the report of a market order.
pub const GAVEL_PRICE_NULL: gavel_price = 9223372036854775807;
/// A buffer of this size holds any decimal number or reason that the library formats.
pub const GAVEL_TEXT_BYTES: usize = 48;

const _: () = assert!(GAVEL_PRICE_NULL == gavel_types::Price::NULL.0);

/// An amount in the smallest unit of an asset: the signed number high * 2^64 + low.
#[derive(Clone, Copy, Debug, Default)]
#[repr(C)]
pub struct gavel_money {
    pub low: u64,
    pub high: i64,
}

impl From<Money> for gavel_money {
    fn from(money: Money) -> Self {
        Self { low: money.get() as u64, high: (money.get() >> 64) as i64 }
    }
}

/// Reads a number such as "-0.25" into units of 10^-decimals. It never rounds.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gavel_decimal_parse(
    number: *const c_char,
    decimals: u8,
    units: Option<&mut MaybeUninit<i64>>,
) -> gavel_status {
    guard(|| {
        // SAFETY: the caller passes null or a text.
        let number = unsafe { text(number, "the number") }?;
        let value = Money::parse_signed(number).and_then(|(digits, written)| {
            let factor = 10_i128.checked_pow(decimals.checked_sub(written)?.into())?;
            i64::try_from(digits.get().checked_mul(factor)?).ok()
        });
        let why = format_args!("{number:?} is no 64-bit number with at most {decimals} decimals");
        required(units, "units")?.write(value.ok_or_else(|| fail(GAVEL_ERROR_ARGUMENT, why))?);
        Ok(())
    })
}

/// Writes an amount with up to 18 decimals into the caller's buffer, without trailing zeros.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gavel_money_format(
    amount: gavel_money,
    decimals: u8,
    buffer: *mut c_char,
    capacity: usize,
) -> gavel_status {
    guard(|| {
        if decimals > Asset::DECIMALS_MAX {
            return Err(invalid("decimals", decimals));
        }
        let amount = Money::new(i128::from(amount.high) << 64 | i128::from(amount.low));
        // SAFETY: the caller passes null or a buffer of that capacity.
        unsafe { print(amount.decimal(decimals), buffer, capacity) }
    })
}

/// Writes a price into the caller's buffer, as in "100.25".
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gavel_price_format(
    price: gavel_price,
    buffer: *mut c_char,
    capacity: usize,
) -> gavel_status {
    let amount = Money::new(price.into()).into();
    // SAFETY: both functions ask the same of their caller.
    unsafe { gavel_money_format(amount, GAVEL_PRICE_DECIMALS, buffer, capacity) }
}
