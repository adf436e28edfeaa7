//! Compares 16-bit tags (short hashes of order ids) with one value, using SIMD.
//!
//! Inputs -> outputs: an array of tags and a value -> a bitmask of the tags that equal it.
//! Invariants: the result equals that of the scalar version in the tests.
//! Not here: what the tags mean (cl_ord_ids.rs).
//!
//! A scalar scan has an unpredictable branch per tag; this comparison has none.

use core::num::NonZero;
use wide::{i8x16, i16x8};

/// The number of tags that [`equal`] compares at once.
pub(crate) const LANES: usize = 8;

/// A bitmask in which bit i is set if `values[i]` equals `wanted`.
#[inline(always)]
pub(crate) fn equal(values: &[u16; LANES], wanted: u16) -> u32 {
    let values: i16x8 = wide::bytemuck::cast(*values);
    values.simd_eq(i16x8::splat(wanted.cast_signed())).to_bitmask()
}

/// The first lane that equals `wanted`.
#[inline(always)]
pub(crate) fn first(values: &[u16; LANES], wanted: u16) -> Option<usize> {
    let values: i16x8 = wide::bytemuck::cast(*values);
    let bytes: i8x16 = wide::bytemuck::cast(values.simd_eq(i16x8::splat(wanted.cast_signed())));
    NonZero::new(bytes.to_bitmask()).map(|bits| bits.trailing_zeros() as usize / 2 % LANES)
}

/// The scalar version, for comparison in tests.
#[cfg(test)]
fn equal_scalar(values: &[u16], wanted: u16) -> u32 {
    values
        .iter()
        .zip(0..)
        .fold(0, |found, (&value, lane)| found | u32::from(value == wanted) << lane)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_simd_comparison_equals_the_scalar_one() {
        let mut dice = 1_u64;
        for _ in 0..20_000 {
            let values: [u16; LANES] = core::array::from_fn(|_| {
                dice = dice.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                // Use few distinct values, so that they repeat, including both ends of the range.
                ((dice >> 61) as u16).wrapping_sub(2)
            });
            for wanted in [0, 1, 2, 5, u16::MAX, u16::MAX - 1] {
                assert_eq!(equal(&values, wanted), equal_scalar(&values, wanted), "{values:?}");
                assert_eq!(first(&values, wanted), values.iter().position(|it| *it == wanted));
            }
        }
        assert_eq!(equal(&[7, 1, 7, 2, 3, 4, 5, 7], 7), 0b1000_0101);
    }
}
