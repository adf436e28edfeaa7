//! The transfers that an operator has voided. A custodian repeats a transfer until it is answered,
//! and each repeat would reach the same bug.
//!
//! Limits: [`VOIDED_MAX`].

use alloc::vec::Vec;
use gavel_contract::{BadState, StateSink, StateSource};
use gavel_types::Transfer;
use xxhash_rust::xxh3::xxh3_64;
use zerocopy::IntoBytes;

/// Most transfers that are remembered. Beyond that the oldest is forgotten.
const VOIDED_MAX: usize = 64;

/// The hashes of the voided transfers, oldest first.
#[derive(Debug)]
pub(crate) struct VoidedTransfers(Vec<u64>);

impl VoidedTransfers {
    pub(super) const MEMORY_BYTES: usize = VOIDED_MAX * size_of::<u64>();

    pub(super) fn new() -> Self {
        Self(Vec::with_capacity(VOIDED_MAX))
    }

    /// The hash of a transfer, which is never 0.
    pub(super) fn hash(transfer: &Transfer) -> u64 {
        xxh3_64(transfer.as_bytes()).max(1)
    }

    pub(super) fn add(&mut self, hash: u64) {
        if self.0.len() == VOIDED_MAX {
            self.0.remove(0);
        }
        self.0.push(hash);
    }

    #[inline]
    pub(crate) fn has(&self, transfer: &Transfer) -> bool {
        !self.0.is_empty() && self.0.contains(&Self::hash(transfer))
    }

    pub(crate) fn save(&self, out: &mut impl StateSink) {
        out.put((self.0.len() as u64).as_bytes());
        out.put(self.0.as_bytes());
    }

    pub(crate) fn restore(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        let mut count = 0_u64;
        from.take(count.as_mut_bytes())?;
        if count > VOIDED_MAX as u64 {
            return Err(BadState::new("the list of voided transfers is too long"));
        }
        self.0.resize(count as usize, 0);
        from.take(self.0.as_mut_bytes())
    }
}
