//! Packs *items* of fixed layouts, such as log records, as differences from others of their kind.
//!
//! ```text
//! template = kind + MORE | 0 | length | the item's bytes
//! widening = kind + MORE | n | n more offsets | the item's byte at each offset of the kind
//! usual    = kind | the item's byte at each offset of the kind
//! ```
//!
//! The first item of a kind is its *template*. The kind's *offsets* are those at which any later
//! item has differed from it, in ascending order. An item becomes the new template if it has
//! another length, or under 16 bytes, or if that takes less space. The caller chooses the kinds: a
//! poor choice costs space only.
//!
//! Inputs -> outputs: items and their kinds <-> bytes.
//! Invariants: within its capacity a packer does not allocate; no input causes a panic.
//! Limits: [`KINDS`], [`ITEM_BYTES_MAX`], [`GROWTH_BYTES_MAX`].
//! Not here: checksums; an entropy coder, with which packing took a third of a node's CPU time.
#![cfg_attr(not(test), no_std)]
#![forbid(unsafe_code)]

extern crate alloc;

#[cfg(test)]
mod tests;

use alloc::vec::Vec;
use core::ops::Range;
use gavel_simd::{BytePicker, Isa, PickedBytes};

/// Kinds are told apart modulo this.
pub const KINDS: usize = 128;
/// Longer items are packed in parts.
pub const ITEM_BYTES_MAX: usize = 255;
/// A packed item is at most this much longer than the item.
pub const GROWTH_BYTES_MAX: usize = 3;

const MORE: u8 = 0x80;
/// The space that packing an item may write to.
const ROOM_BYTES: usize = 2 + ITEM_BYTES_MAX + size_of::<PickedBytes>();

/// A value for each kind that has occurred. It is cheap to create and to clear.
#[derive(Debug)]
struct ByKind<T> {
    values: Vec<T>,
    /// Each kind's place in `values`, or `u8::MAX`.
    places: [u8; KINDS],
}

impl<T> Default for ByKind<T> {
    fn default() -> Self {
        Self { values: Vec::with_capacity(KINDS), places: [u8::MAX; KINDS] }
    }
}

impl<T> ByKind<T> {
    fn clear(&mut self) {
        self.values.clear();
        self.places.fill(u8::MAX);
    }

    #[inline]
    fn get(&mut self, kind: u8) -> Option<&mut T> {
        self.values.get_mut(usize::from(self.places[usize::from(kind & !MORE)]))
    }

    fn set(&mut self, kind: u8, new: T) {
        if let Some(value) = self.get(kind) {
            *value = new;
        } else {
            self.places[usize::from(kind & !MORE)] = self.values.len() as u8;
            self.values.push(new);
        }
    }
}

/// Packs items, one after the other.
#[derive(Debug)]
pub struct Packer {
    isa: Isa,
    /// Each template with its offsets; `None` if it is too short for a sieve.
    kinds: ByKind<Option<BytePicker>>,
    /// The first `used` bytes are the packed items.
    bytes: Vec<u8>,
    used: usize,
}

impl Packer {
    /// A packer that does not allocate until it has made more than `capacity_bytes`.
    #[must_use]
    pub fn new(capacity_bytes: usize) -> Self {
        let bytes = Vec::with_capacity(capacity_bytes + 2 * ROOM_BYTES);
        Self { isa: Isa::best(), kinds: ByKind::default(), bytes, used: 0 }
    }

    /// Forgets all items.
    pub fn clear(&mut self) {
        self.kinds.clear();
        self.used = 0;
    }

    #[must_use]
    pub fn packed(&self) -> &[u8] {
        &self.bytes[..self.used]
    }

    #[inline]
    pub fn put(&mut self, kind: usize, item: &[u8]) {
        if !self.put_usual((kind % KINDS) as u8, item) {
            self.put_any(kind, item);
        }
    }

    /// Packs an item if its kind has all the offsets that it needs, and there is room.
    #[inline]
    fn put_usual(&mut self, kind: u8, item: &[u8]) -> bool {
        if let Some(Some(picker)) = self.kinds.get(kind)
            && let [first, rest @ ..] = &mut self.bytes[self.used..]
            && let Some(into) = rest.first_chunk_mut()
            && let Some(count) = picker.pick_bytes(self.isa, item, into)
        {
            *first = kind;
            self.used = self.used + 1 + usize::from(count);
            return true;
        }
        false
    }

    #[inline(never)]
    fn put_any(&mut self, kind: usize, item: &[u8]) {
        for (kind, part) in (kind..).zip(item.chunks(ITEM_BYTES_MAX)) {
            let kind = (kind % KINDS) as u8;
            self.bytes.resize(self.bytes.len().max(self.used + 2 * ROOM_BYTES), 0);
            if !self.put_usual(kind, part) && !self.put_widening(kind, part) {
                self.kinds.set(kind, BytePicker::new(part));
                for piece in [&[kind | MORE, 0, part.len() as u8], part] {
                    self.bytes[self.used..][..piece.len()].copy_from_slice(piece);
                    self.used += piece.len();
                }
            }
        }
    }

    /// Packs an item with more offsets. False if it must become the template instead.
    fn put_widening(&mut self, kind: u8, item: &[u8]) -> bool {
        let Some(Some(picker)) = self.kinds.get(kind) else { return false };
        let (head, rest) = self.bytes[self.used..].split_at_mut(2);
        let mut more = 0;
        picker.widen(item, |offset| (rest[more], more) = (offset, more + 1));
        head.copy_from_slice(&[kind | MORE, more as u8]);
        let count =
            rest[more..].first_chunk_mut().and_then(|it| picker.pick_bytes(self.isa, item, it));
        let bytes = count.map(|count| more + usize::from(count)).filter(|it| *it <= item.len());
        self.used += bytes.map_or(0, |bytes| head.len() + bytes);
        bytes.is_some()
    }
}

/// A template and its offsets, as an unpacker keeps them.
#[derive(Debug)]
struct Template {
    /// Where its bytes lie among the packed ones.
    place: Range<usize>,
    offsets: [u8; ITEM_BYTES_MAX],
    count: usize,
}

/// The memory in which items are unpacked.
#[derive(Debug, Default)]
pub struct Unpacker(ByKind<Template>);

impl Unpacker {
    /// Fills `into` with the packed items. `None` unless they have exactly its length.
    pub fn unpack(&mut self, packed: &[u8], into: &mut [u8]) -> Option<()> {
        self.unpack_to(packed, into, None)
    }

    /// Fills `into` with the packed items, each padded with zeros to `slot_bytes`. `None` if an
    /// item is longer, or unless there is exactly one item for each slot.
    #[inline]
    pub fn unpack_padded(
        &mut self,
        packed: &[u8],
        into: &mut [u8],
        slot_bytes: usize,
    ) -> Option<()> {
        self.unpack_to(packed, into, Some(slot_bytes))
    }

    #[inline]
    fn unpack_to(
        &mut self,
        packed: &[u8],
        mut into: &mut [u8],
        slot_bytes: Option<usize>,
    ) -> Option<()> {
        self.0.clear();
        let mut rest = packed;
        while let Some(&kind) = rest.split_off_first() {
            if kind & MORE != 0 {
                rest = packed.get(self.read_more(kind, packed, packed.len() - rest.len())?..)?;
            }
            let Template { place, offsets, count } = self.0.get(kind)?;
            let slot = into.split_off_mut(..slot_bytes.unwrap_or(place.len()))?;
            let (item, padding) = slot.split_at_mut_checked(place.len())?;
            if !padding.is_empty() {
                padding.fill(0);
            }
            item.copy_from_slice(&packed[place.clone()]);
            for (offset, byte) in offsets.iter().zip(rest.split_off(..*count)?) {
                *item.get_mut(usize::from(*offset))? = *byte;
            }
        }
        into.is_empty().then_some(())
    }

    /// Reads a kind's template or its further offsets from `at` on, and returns where they end.
    #[cold]
    fn read_more(&mut self, kind: u8, packed: &[u8], at: usize) -> Option<usize> {
        let more = usize::from(*packed.get(at)?);
        if more == 0 {
            let end = at + 2 + usize::from(*packed.get(at + 1)?);
            self.0.set(kind, Template { place: at + 2..end, offsets: [0; _], count: 0 });
            return Some(end);
        }
        let Template { offsets, count, .. } = self.0.get(kind)?;
        let all = offsets.get_mut(..*count + more)?;
        all[*count..].copy_from_slice(packed.get(at + 1..=at + more)?);
        all.sort_unstable();
        *count += more;
        Some(at + 1 + more)
    }
}
