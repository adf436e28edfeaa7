//! Packs stored reports and trades as differences from the last *item* of their kind.
//!
//! ```text
//! item   = kind (7 bits) and FRESH | its length, if FRESH | a bit for each word | changes
//! change = bytes skipped (high 4 bits) and bytes given (low 4 bits) | those bytes of the XOR
//! ```
//!
//! A *word* is eight bytes of an item, and has a change if its bit is set. A FRESH item, which is
//! the first of its kind or has another length than the last, is compared with zeros. The caller
//! chooses the kinds: a poor choice costs space only.
//!
//! Invariants: unpacking never makes more than it was asked for, whatever the input.
//! Limits: [`KINDS`], [`ITEM_BYTES_MAX`]. An item grows by an eighth and seven bytes at most.
//! Not here: checksums; an entropy coder, with which packing took a third of a node's CPU time.

use alloc::vec::Vec;

/// The id of this packing in a chunk's head, beside those of the codec port.
pub(crate) const CODEC: u8 = 2;
const KINDS: usize = 128;
const FRESH: u8 = 0x80;
/// Longer items are packed in parts.
const ITEM_BYTES_MAX: usize = 248;
static ZEROS: [u8; ITEM_BYTES_MAX] = [0; ITEM_BYTES_MAX];
/// Room for the longest packed item, and for the whole word that is stored at its end.
const SCRATCH_BYTES: usize = 320;

pub(crate) struct Packer<'a> {
    last: [&'a [u8]; KINDS],
    scratch: [u8; SCRATCH_BYTES],
    into: &'a mut Vec<u8>,
}

impl<'a> Packer<'a> {
    /// A packer that replaces the content of `into`.
    pub(crate) fn new(into: &'a mut Vec<u8>) -> Self {
        into.clear();
        Self { last: [&ZEROS[..0]; KINDS], scratch: [0; SCRATCH_BYTES], into }
    }

    #[inline]
    pub(crate) fn put(&mut self, kind: usize, bytes: &'a [u8]) {
        for (nth, item) in bytes.chunks(ITEM_BYTES_MAX).enumerate() {
            self.put_item((kind + nth) % KINDS, item);
        }
    }

    #[inline]
    fn put_item(&mut self, kind: usize, item: &'a [u8]) {
        let (mut last, out) = (core::mem::replace(&mut self.last[kind], item), &mut self.scratch);
        let mut mask_at = 1;
        out[0] = kind as u8;
        if last.len() != item.len() {
            out[0] |= FRESH;
            out[1] = item.len() as u8;
            (last, mask_at) = (&ZEROS[..item.len()], 2);
        }
        let changes_at = mask_at + item.len().div_ceil(64);
        let (mut mask, mut at) = (0_u32, changes_at);
        let mut note = |nth: usize, change: u64| {
            if change != 0 {
                let skipped = change.trailing_zeros() / 8;
                let given = 8 - change.leading_zeros() / 8 - skipped;
                let room = &mut out[at..at + 9];
                room[0] = ((skipped << 4) | given) as u8;
                room[1..].copy_from_slice(&(change >> (8 * skipped)).to_le_bytes());
                at += 1 + given as usize;
                mask |= 1 << nth;
            }
        };
        let (words, before) = (item.as_chunks::<8>().0, last.as_chunks::<8>().0);
        for (nth, (new, old)) in words.iter().zip(before).enumerate() {
            note(nth, u64::from_le_bytes(*new) ^ u64::from_le_bytes(*old));
        }
        note(words.len(), tail(item) ^ tail(last));
        for byte in &mut out[mask_at..changes_at] {
            *byte = mask as u8;
            mask >>= 8;
        }
        self.into.extend_from_slice(&out[..at]);
    }
}

/// The bytes after an item's last whole word, as a number.
#[inline]
fn tail(item: &[u8]) -> u64 {
    match (item.len() % 8, item.last_chunk::<8>()) {
        (0, _) => 0,
        (bytes, Some(end)) => u64::from_le_bytes(*end) >> (64 - 8 * bytes),
        (_, None) => item.iter().rev().fold(0, |word, byte| (word << 8) | u64::from(*byte)),
    }
}

/// Replaces the content of `into` by the items. `None` unless they have exactly `raw_bytes`.
pub(crate) fn unpack(packed: &[u8], raw_bytes: usize, into: &mut Vec<u8>) -> Option<()> {
    let (mut packed, mut last) = (packed.iter().copied(), [(0_usize, 0_usize); KINDS]);
    into.clear();
    into.reserve(raw_bytes);
    while let Some(first) = packed.next() {
        let (kind, is_fresh, at) = (usize::from(first & !FRESH), first & FRESH != 0, into.len());
        let (from, bytes) = if is_fresh { (0, usize::from(packed.next()?)) } else { last[kind] };
        if at + bytes > raw_bytes {
            return None;
        }
        if is_fresh {
            into.resize(at + bytes, 0);
        } else {
            into.extend_from_within(from..from + bytes);
        }
        last[kind] = (at, bytes);
        let mut mask = 0_u32;
        for nth in 0..bytes.div_ceil(64) {
            mask |= u32::from(packed.next()?) << (8 * nth);
        }
        while mask != 0 {
            let span = usize::from(packed.next()?);
            let start = at + 8 * mask.trailing_zeros() as usize + (span >> 4);
            for byte in into.get_mut(start..start + (span & 15))? {
                *byte ^= packed.next()?;
            }
            mask &= mask - 1;
        }
    }
    (into.len() == raw_bytes).then_some(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::vec as list;
    use proptest::prelude::*;

    /// The format, a byte at a time.
    fn pack_naively(items: &[(usize, Vec<u8>)]) -> Vec<u8> {
        let (mut out, mut last) = (Vec::new(), vec![Vec::<u8>::new(); KINDS]);
        let parts = items.iter().flat_map(|(kind, it)| (*kind..).zip(it.chunks(ITEM_BYTES_MAX)));
        for (kind, item) in parts.map(|(kind, item)| (kind % KINDS, item)) {
            if last[kind].len() == item.len() {
                out.push(kind as u8);
            } else {
                out.extend([kind as u8 | FRESH, item.len() as u8]);
                last[kind] = vec![0; item.len()];
            }
            let mask_at = out.len();
            out.resize(mask_at + item.len().div_ceil(64), 0);
            let changes: Vec<u8> = item.iter().zip(&last[kind]).map(|(a, b)| a ^ b).collect();
            for (nth, word) in changes.chunks(8).enumerate() {
                let Some(from) = word.iter().position(|byte| *byte != 0) else { continue };
                let to = word.iter().rposition(|byte| *byte != 0).unwrap() + 1;
                out[mask_at + nth / 8] |= 1_u8 << (nth % 8);
                out.push((16 * from + to - from) as u8);
                out.extend_from_slice(&word[from..to]);
            }
            last[kind] = item.to_vec();
        }
        out
    }

    fn items() -> impl Strategy<Value = Vec<(usize, Vec<u8>)>> {
        let lengths = proptest::sample::select(vec![3_usize, 64, 127, 248, 300]);
        let item = (126..130_usize, lengths, any::<u8>(), list(any::<(usize, u8)>(), 0..12));
        let item = item.prop_map(|(kind, bytes, fill, changes)| {
            let mut item = vec![fill & 1; bytes];
            changes.into_iter().for_each(|(at, byte)| item[at % bytes] = byte);
            (kind, item)
        });
        list(item, 1..30)
    }

    proptest! {
        #[test]
        fn packing_equals_its_naive_twin_and_is_undone(items in items(), flip in any::<usize>()) {
            let (mut packed, mut raw) = (Vec::new(), Vec::new());
            let mut packer = Packer::new(&mut packed);
            for (kind, item) in &items {
                packer.put(*kind, item);
            }
            prop_assert_eq!(&packed, &pack_naively(&items));
            let whole: Vec<u8> = items.into_iter().flat_map(|(_, item)| item).collect();
            prop_assert!(unpack(&packed, whole.len(), &mut raw).is_some() && raw == whole);
            prop_assert!(unpack(&packed, whole.len() - 1, &mut raw).is_none());
            let at = flip / 8 % packed.len();
            prop_assert!(unpack(&packed[..at], whole.len(), &mut raw).is_none());
            packed[at] ^= 1_u8 << (flip % 8);
            let _ = unpack(&packed, whole.len(), &mut raw);
            prop_assert!(raw.len() <= whole.len());
        }
    }
}
