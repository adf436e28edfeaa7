//! Compares a bucket's ten 16-bit tags with one value, using SIMD.
//!
//! Inputs -> outputs: ten numbers and one more -> a bit for each that equals it.
//! Invariants: the kernel and its scalar twin answer the same.
//! Not here: what the numbers are (cl_ord_ids.rs).
//!
//! A scalar scan has an unpredictable branch per tag; this comparison has none.

use wide::{i8x16, i16x8};

/// Numbers that are compared at one time.
pub(crate) const LANES: usize = 10;

/// Which of the numbers equal another, a bit each, the first one lowest.
#[inline(always)]
pub(crate) fn equal(values: &[u16; LANES], wanted: u16) -> u32 {
    // The first eight and the last eight, so that no other bytes of the line are looked at.
    let alike = |eight: Option<&[u16; 8]>| {
        let eight: [i16; 8] = zerocopy::transmute!(*eight.expect("there are ten"));
        i16x8::new(eight).simd_eq(i16x8::splat(wanted.cast_signed()))
    };
    let both = wide::bytemuck::cast([alike(values.first_chunk()), alike(values.last_chunk())]);
    let found = i8x16::from_i16x16_saturate(both).to_bitmask();
    (found & 0xff) | (found >> 8) << 2
}

/// The scalar twin.
#[cfg(test)]
fn equal_scalar(values: &[u16; LANES], wanted: u16) -> u32 {
    values
        .iter()
        .zip(0..)
        .fold(0, |found, (&value, lane)| found | u32::from(value == wanted) << lane)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kernel_answers_as_its_twin() {
        let mut dice = 1_u64;
        for _ in 0..100_000 {
            let values: [u16; LANES] = core::array::from_fn(|_| {
                dice = dice.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                // Few values, so that they repeat; the ends of the range among them.
                ((dice >> 61) as u16).wrapping_sub(2)
            });
            for wanted in [0, 1, 2, 5, u16::MAX, u16::MAX - 1] {
                assert_eq!(equal(&values, wanted), equal_scalar(&values, wanted), "{values:?}");
            }
        }
        assert_eq!(equal(&[7, 1, 7, 2, 3, 4, 5, 7, 0, 7], 7), 0b10_1000_0101);
    }
}
