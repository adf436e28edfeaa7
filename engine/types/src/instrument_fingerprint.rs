//! A fingerprint: the instrument's name and scale of quantities, as the sender of a request knew
//! them.
//!
//! Invariants: a fingerprint follows from a SecurityDefinition alone, so it holds across rollbacks
//! and clusters. It lies in a request's reserved bytes, which older builds and older rules do not
//! read.
//! Limits: one pair of unrelated names in [`NAME_MODULUS`] has the same mark.

use crate::{InstrumentNotice, MassAction, Name, NewOrder, ReduceOrder, ReplaceOrder};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

/// A prime by which no two ASCII names that differ in one or two bytes have the same remainder.
const NAME_MODULUS: u64 = 524_099;
const SCALE_BITS: u32 = 5;
const SCALE_MASK: u32 = (1 << SCALE_BITS) - 1;

/// SecurityMark. The low 5 bits stand for the scale, and the next 19 for the name. A part that is
/// zero is not checked.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable, KnownLayout,
)]
#[repr(transparent)]
pub struct SecurityMark(u32);

impl SecurityMark {
    pub const NONE: Self = Self(0);
    /// RefTagID of the reject if the instrument has another name: Symbol.
    pub const TAG_NAME: u32 = 55;
    /// RefTagID of the reject if the instrument has another scale: QtyScale.
    pub const TAG_SCALE: u32 = 20_042;

    /// The fingerprint of a name alone; [`Self::NONE`] for an empty one.
    #[must_use]
    pub fn of_name(name: &Name<32>) -> Self {
        let words = name.0.as_chunks().0.iter().rev().map(|word| u32::from_le_bytes(*word));
        let rest = words.fold(0, |rest, word| (rest << 32 | u64::from(word)) % NAME_MODULUS);
        if name.0[0] == 0 { Self::NONE } else { Self((rest as u32 + 1) << SCALE_BITS) }
    }

    /// The fingerprint of an instrument's name and scale.
    #[must_use]
    pub fn of(instrument: &InstrumentNotice) -> Self {
        let scale = (u32::from(instrument.qty_scale) + 1).min(SCALE_MASK);
        Self(Self::of_name(&instrument.name).0 | scale)
    }

    /// The fingerprint with this value on the wire; `None` if that has more than 24 bits.
    #[must_use]
    #[inline]
    pub fn from_value(value: u64) -> Option<Self> {
        (value < 1 << 24).then_some(Self(value as u32))
    }

    /// The value on the wire.
    #[must_use]
    #[inline]
    pub fn value(self) -> u64 {
        self.0.into()
    }

    #[must_use]
    #[inline]
    pub fn name_part(self) -> Self {
        Self(self.0 & !SCALE_MASK)
    }

    #[must_use]
    #[inline]
    pub fn scale_part(self) -> Self {
        Self(self.0 & SCALE_MASK)
    }

    /// The scale that the sender meant, if it said so.
    #[must_use]
    pub fn qty_scale(self) -> Option<u8> {
        (self.scale_part().0 as u8).checked_sub(1)
    }

    #[inline]
    fn read(reserved: &[u8]) -> Self {
        Self(u32::from_le_bytes(core::array::from_fn(|at| reserved.get(at).map_or(0, |it| *it))))
    }

    #[inline]
    fn bytes<const N: usize>(self) -> [u8; N] {
        core::array::from_fn(|at| self.value().to_le_bytes()[at])
    }
}

impl NewOrder {
    #[must_use]
    #[inline]
    pub fn mark(&self) -> SecurityMark {
        SecurityMark::read(&self.reserved)
    }

    #[must_use]
    #[inline]
    pub fn with_mark(self, mark: SecurityMark) -> Self {
        Self { reserved: mark.bytes(), ..self }
    }
}

impl ReplaceOrder {
    #[must_use]
    #[inline]
    pub fn mark(&self) -> SecurityMark {
        SecurityMark(self.reserved.into())
    }

    /// Takes only the fingerprint's scale: a live order stays with its instrument through a rename.
    #[must_use]
    #[inline]
    pub fn with_mark(self, mark: SecurityMark) -> Self {
        Self { reserved: mark.scale_part().0 as u8, ..self }
    }
}

impl ReduceOrder {
    #[must_use]
    #[inline]
    pub fn mark(&self) -> SecurityMark {
        SecurityMark::read(&self.reserved)
    }

    /// Takes only the fingerprint's scale, as a replace does.
    #[must_use]
    pub fn with_mark(self, mark: SecurityMark) -> Self {
        Self { reserved: mark.scale_part().bytes(), ..self }
    }
}

impl MassAction {
    #[must_use]
    #[inline]
    pub fn mark(&self) -> SecurityMark {
        SecurityMark::read(&self.reserved)
    }

    /// Takes only the fingerprint's name, because a mass cancel has no quantity.
    #[must_use]
    pub fn with_mark(self, mark: SecurityMark) -> Self {
        Self { reserved: mark.name_part().bytes(), ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ascii_names_that_differ_in_two_bytes_have_different_marks() {
        let mut weight = 1;
        for _distance in 1..32 {
            weight = weight * 256 % NAME_MODULUS;
            let mut changes = (1..128).map(|change| change * weight % NAME_MODULUS);
            assert!(changes.all(|it| (128..NAME_MODULUS - 127).contains(&it)));
        }
    }

    #[test]
    fn a_name_has_the_mark_that_the_manual_gives() {
        assert_eq!(SecurityMark::of_name(&Name::cut("BTC-USD")).value(), 9_708_640);
        assert_eq!(SecurityMark::of_name(&Name::cut("")), SecurityMark::NONE);
    }
}
