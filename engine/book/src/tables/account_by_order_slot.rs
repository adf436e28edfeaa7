//! A compact index of each order's account. It lets a *recount*, the scan that counts some
//! accounts' live orders for risk limits, skip the orders of other accounts.
//!
//! An account's *mark* is the low 16 bits of its id.
//!
//! Invariants: each live order's slot has its account's mark, and that mark is flagged as used. A
//! stale mark, or one that two accounts share, only slows a recount, so snapshots omit the marks.
//! Not here: the recount (risk/position_tracking.rs).

use crate::tables::orders::Slot;
use alloc::boxed::Box;
use alloc::vec;
use alloc::vec::Vec;
use gavel_types::Account;

const MARKS: usize = 1 << u16::BITS;
/// How many slots' marks are compared at once. That takes about as long as reading one order.
const RUN_SLOTS: usize = 64;

#[derive(Debug)]
pub(crate) struct AccountTags {
    /// By mark: true until an order has had it.
    is_unused: Box<[bool; MARKS]>,
    /// Each slot's latest mark.
    marks: Vec<u16>,
}

/// A filter for the marks that a recount looks for. A mark passes if each of its bits agrees with
/// the mark of some account that is recounted.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sought {
    may_be_one: u16,
    may_be_zero: u16,
}

impl Sought {
    pub(crate) const NONE: Self = Self { may_be_one: 0, may_be_zero: 0 };
    pub(crate) const ALL: Self = Self { may_be_one: u16::MAX, may_be_zero: u16::MAX };

    pub(crate) fn add(&mut self, account: Account) {
        self.may_be_one |= account.0 as u16;
        self.may_be_zero |= !(account.0 as u16);
    }

    #[inline]
    fn has(self, mark: u16) -> bool {
        (mark & !self.may_be_one) | (!mark & !self.may_be_zero) == 0
    }
}

impl AccountTags {
    pub(crate) fn new(orders_max: u32) -> Self {
        // Values other than 0 have the pages mapped at the start.
        Self { is_unused: Box::new([true; MARKS]), marks: vec![u16::MAX; orders_max as usize] }
    }

    #[inline(always)]
    pub(crate) fn add(&mut self, slot: Slot, account: Account) {
        self.marks[slot.index()] = account.0 as u16;
        self.is_unused[usize::from(account.0 as u16)] = false;
    }

    #[inline(always)]
    pub(crate) fn prefetch(&self, slot: Slot) {
        gavel_simd::prefetch(&self.marks, slot.index());
    }

    /// False only if the account has no live order.
    pub(crate) fn may_have_orders(&self, account: Account) -> bool {
        !self.is_unused[usize::from(account.0 as u16)]
    }

    /// How many slots from `first` on a recount can skip; 0 if it must read the slot `first`.
    #[inline]
    pub(crate) fn unsought(&self, first: Slot, sought: Sought) -> u32 {
        let rest = &self.marks[first.index()..];
        if sought.has(rest[0]) {
            return 0;
        }
        let run =
            rest.first_chunk::<RUN_SLOTS>().filter(|_| first.index().is_multiple_of(RUN_SLOTS));
        // Without an early exit, the compiler compares many marks in one instruction.
        match run.map(|marks| marks.iter().fold(false, |any, mark| any | sought.has(*mark))) {
            Some(false) => RUN_SLOTS as u32,
            _ => 1,
        }
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        MARKS + size_of_val(&self.marks[..])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const SLOTS: u32 = 300;

    proptest! {
        #[test]
        fn no_order_of_an_added_account_is_passed_over(
            orders in prop::collection::btree_map(0..SLOTS, any::<u32>(), 1..8),
            added in 1..4_usize,
        ) {
            let mut account_tags = AccountTags::new(SLOTS);
            let mut sought = Sought::NONE;
            orders.iter().for_each(|(slot, id)| account_tags.add(Slot(*slot), Account(*id)));
            orders.values().take(added).for_each(|id| sought.add(Account(*id)));
            let mut at = 0;
            let mut read = Vec::new();
            while at < SLOTS {
                let passed = account_tags.unsought(Slot(at), sought);
                read.extend((passed == 0).then_some(at));
                at += passed.max(1);
            }
            prop_assert!(orders.keys().take(added).all(|slot| read.contains(slot)));
        }
    }
}
