//! Searches an array of tags (16-bit hashes) for a value, with AVX2 where the CPU has it.
//!
//! Inputs -> outputs: tags and a value -> the position of the last tag that equals it.
//! Invariants: every instruction set gives the same result as `Iterator::rposition`.
//! Not here: what the tags mean; AVX-512, which was no faster than AVX2 (bench `scans`).

use crate::cpu_feature_detection::{Isa, Kind};
use wide::{i8x16, i16x16};

/// The number of tags that are compared in one step: a cache line.
const BLOCK_TAGS: usize = 32;

type Block = [u16; BLOCK_TAGS];

impl Isa {
    /// The position of the last tag that equals `wanted`.
    #[inline]
    #[must_use]
    pub fn rposition(self, tags: &[u16], wanted: u16) -> Option<usize> {
        match self.0 {
            Kind::Baseline => rposition_baseline(tags, wanted),
            #[cfg(target_arch = "x86_64")]
            // SAFETY: only `supported` creates this variant, after it has detected AVX2.
            Kind::Avx2 => unsafe { x86::rposition_avx2(tags, wanted) },
        }
    }
}

/// Searches block by block from the end. `equal` gives a bitmask of a block's matching tags.
#[inline(always)]
fn rposition_by(tags: &[u16], wanted: u16, equal: impl Fn(&Block) -> u32) -> Option<usize> {
    let Some(first) = tags.first_chunk() else {
        return tags.iter().rposition(|tag| *tag == wanted);
    };
    let mut rest = tags;
    while let Some((before, block)) = rest.split_last_chunk() {
        if let Some(lane) = equal(block).checked_ilog2() {
            return Some(before.len() + lane as usize);
        }
        rest = before;
    }
    // Less than a block is left. Search the whole first block: its other tags are known to differ.
    equal(first).checked_ilog2().map(|lane| lane as usize)
}

fn rposition_baseline(tags: &[u16], wanted: u16) -> Option<usize> {
    let splat = i16x16::splat(wanted.cast_signed());
    rposition_by(tags, wanted, |block| {
        let [low, high]: [i16x16; 2] = wide::bytemuck::cast(*block);
        let equal = |half: i16x16| i8x16::from_i16x16_saturate(half.simd_eq(splat)).to_bitmask();
        equal(low) | equal(high) << 16
    })
}

#[cfg(target_arch = "x86_64")]
mod x86 {
    use super::rposition_by;
    use core::arch::x86_64::{
        __m256i, _mm256_cmpeq_epi16, _mm256_movemask_epi8, _mm256_packs_epi16,
        _mm256_permute4x64_epi64, _mm256_set1_epi16,
    };

    #[target_feature(enable = "avx2")]
    pub(super) fn rposition_avx2(tags: &[u16], wanted: u16) -> Option<usize> {
        let splat = _mm256_set1_epi16(wanted.cast_signed());
        rposition_by(tags, wanted, |block| {
            let [low, high]: [__m256i; 2] = wide::bytemuck::cast(*block);
            let low = _mm256_cmpeq_epi16(low, splat);
            let high = _mm256_cmpeq_epi16(high, splat);
            // Packing interleaves the 128-bit lanes of its inputs; the permutation undoes that.
            let bytes = _mm256_permute4x64_epi64::<0b11_01_10_00>(_mm256_packs_epi16(low, high));
            _mm256_movemask_epi8(bytes).cast_unsigned()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        /// Repeats the search on the tags before each match, so that lengths and lanes vary.
        #[test]
        fn every_instruction_set_finds_what_the_scalar_search_finds(
            mut tags in proptest::collection::vec(any::<u16>(), 0..600),
            planted in proptest::collection::vec(0..600_usize, 0..12),
            wanted in prop_oneof![Just(0), Just(0x8000), Just(u16::MAX), any::<u16>()],
            start in 0..BLOCK_TAGS,
        ) {
            for at in planted {
                tags.get_mut(at).into_iter().for_each(|tag| *tag = wanted);
            }
            let mut end = Some(tags.len());
            while let Some(tags) = end.and_then(|end| tags.get(start..end)) {
                let scalar = tags.iter().rposition(|tag| *tag == wanted);
                for isa in Isa::supported() {
                    prop_assert_eq!(isa.rposition(tags, wanted), scalar, "{}", isa.name());
                }
                end = scalar.map(|at| start + at);
            }
        }
    }
}
