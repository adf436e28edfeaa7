//! Picks chosen bytes out of an item, and checks in the same pass that the others are as expected.
//!
//! An item is read in *blocks* of 16 bytes. The last one ends with the item, and ignores the lanes
//! that it shares with the one before.
//!
//! Invariants: every instruction set gives the same result.
//! Limits: items have 16 to 255 bytes.
//! Not here: what is done with the bytes (gavel-delta).

use crate::cpu_feature_detection::{Isa, Kind};
use wide::u8x16;

const LANES: usize = 16;
const BLOCKS_MAX: usize = 16;

/// Room for the bytes that are picked from an item.
pub type PickedBytes = [u8; (BLOCKS_MAX + 1) * LANES];

#[derive(Clone, Copy, Debug, Default)]
struct Block {
    expected: u8x16,
    /// 0xFF in each lane that must be as expected.
    checked: [u8; LANES],
    /// The first `count` are the picked lanes, ascending.
    picked: [u8; LANES],
    count: u8,
}

impl Block {
    #[inline(always)]
    fn changes(&self, lanes: u8x16) -> u8x16 {
        (lanes ^ self.expected) & u8x16::from_array(self.checked)
    }
}

/// What to pick and what to expect in items of one length.
#[derive(Debug)]
pub struct BytePicker {
    bytes: usize,
    blocks: [Block; BLOCKS_MAX],
}

/// The offset and the lanes of an item's block.
#[inline(always)]
fn block_of(item: &[u8], nth: usize) -> (usize, u8x16) {
    let start = (nth * LANES).min(item.len() - LANES);
    (start, u8x16::from_array(item[start..][..LANES].try_into().expect("a block long")))
}

impl BytePicker {
    /// A sieve that picks nothing, and expects the template. `None` if its length is out of range.
    #[must_use]
    pub fn new(template: &[u8]) -> Option<Self> {
        let bytes = Some(template.len()).filter(|it| (LANES..BLOCKS_MAX * LANES).contains(it))?;
        let mut blocks = [Block::default(); BLOCKS_MAX];
        for (nth, block) in blocks[..bytes.div_ceil(LANES)].iter_mut().enumerate() {
            let (start, expected) = block_of(template, nth);
            let checked = (u128::MAX << (8 * (nth * LANES - start))).to_le_bytes();
            *block = Block { expected, checked, ..Block::default() };
        }
        Some(Self { bytes, blocks })
    }

    /// From now on picks the bytes in which this item is not as expected, and names their offsets.
    /// Does nothing if the item has another length than the template.
    pub fn widen(&mut self, item: &[u8], mut name: impl FnMut(u8)) {
        let blocks = if item.len() == self.bytes { self.bytes.div_ceil(LANES) } else { 0 };
        for (nth, block) in self.blocks[..blocks].iter_mut().enumerate() {
            let (start, lanes) = block_of(item, nth);
            let mut changed = !block.changes(lanes).simd_eq(u8x16::ZERO).to_bitmask() as u16;
            while changed != 0 {
                let lane = changed.trailing_zeros() as u8;
                block.checked[usize::from(lane)] = 0;
                block.picked[usize::from(block.count)] = lane;
                block.count += 1;
                block.picked[..usize::from(block.count)].sort_unstable();
                name(start as u8 + lane);
                changed &= changed - 1;
            }
        }
    }

    /// Writes the picked bytes to `into`, and returns how many they are. `None` if the length or
    /// another byte is not as expected. The rest of `into` may change.
    #[inline]
    pub fn pick_bytes(&self, isa: Isa, item: &[u8], into: &mut PickedBytes) -> Option<u8> {
        match isa.0 {
            Kind::Baseline => self.pick_bytes_by(item, into, |lanes, picked| {
                picked.map(|lane| lanes[usize::from(lane) % LANES])
            }),
            #[cfg(target_arch = "x86_64")]
            // SAFETY: only `supported` creates this variant, after it has detected AVX2.
            Kind::Avx2 => unsafe { self.pick_bytes_avx2(item, into) },
        }
    }

    #[cfg(target_arch = "x86_64")]
    #[target_feature(enable = "avx2")]
    fn pick_bytes_avx2(&self, item: &[u8], into: &mut PickedBytes) -> Option<u8> {
        use wide::bytemuck::cast;
        self.pick_bytes_by(item, into, |lanes, picked| {
            cast(core::arch::x86_64::_mm_shuffle_epi8(cast(lanes), cast(picked)))
        })
    }

    #[inline(always)]
    fn pick_bytes_by(
        &self,
        item: &[u8],
        into: &mut PickedBytes,
        shuffle: impl Fn([u8; LANES], [u8; LANES]) -> [u8; LANES],
    ) -> Option<u8> {
        let last = item.last_chunk().filter(|_| item.len() == self.bytes)?;
        let before = item[..item.len() - 1].as_chunks().0;
        let mut at = 0;
        let mut changes = u8x16::ZERO;
        let mut pick = |block: &Block, &lanes: &[u8; LANES]| {
            changes |= block.changes(u8x16::from_array(lanes));
            into[usize::from(at)..][..LANES].copy_from_slice(&shuffle(lanes, block.picked));
            at += block.count;
        };
        self.blocks.iter().zip(before).for_each(|(block, lanes)| pick(block, lanes));
        pick(&self.blocks[before.len()], last);
        (changes == u8x16::ZERO).then_some(at)
    }
}
