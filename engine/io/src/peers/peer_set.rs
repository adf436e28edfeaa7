//! A set of peers, by their places in the peer network's list.

use std::ops::BitOr;

const _: () = assert!(super::NODES_MAX <= u32::BITS as usize);

#[derive(Clone, Copy)]
pub(super) struct PeerSet(u32);

impl PeerSet {
    pub(super) const EMPTY: Self = Self(0);

    /// The places below `count`.
    pub(super) fn first(count: usize) -> Self {
        Self(((1_u64 << count) - 1) as u32)
    }

    pub(super) fn is_empty(self) -> bool {
        self.0 == 0
    }

    pub(super) fn insert(&mut self, place: usize) {
        self.0 |= 1 << place;
    }

    /// Removes the lowest place, and returns it.
    pub(super) fn pop(&mut self) -> Option<usize> {
        let place = (!self.is_empty()).then(|| self.0.trailing_zeros())?;
        self.0 &= self.0 - 1;
        Some(place as usize)
    }
}

impl BitOr for PeerSet {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}
