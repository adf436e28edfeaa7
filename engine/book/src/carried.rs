//! The accounts that orders have carried. A limit for any other account needs no recount.
//!
//! Invariants: an account with a live order is in the set. Others may be in it too, which costs a
//! recount and changes no outcome, so the set is not saved.
//! Not here: the recount (tracking.rs).

use alloc::boxed::Box;
use alloc::vec;
use gavel_types::Account;

/// Accounts whose ids agree in their low 16 bits share a mark. A mark is a byte, which is quicker
/// to set than a bit.
const MARKS: usize = 1 << u16::BITS;

#[derive(Debug)]
pub(crate) struct Carried(Box<[bool; MARKS]>);

impl Carried {
    pub(crate) const BYTES: usize = MARKS;

    pub(crate) fn new() -> Self {
        Self(vec![false; MARKS].try_into().expect("the lengths are equal"))
    }

    #[inline(always)]
    pub(crate) fn add(&mut self, account: Account) {
        self.0[usize::from(account.0 as u16)] = true;
    }

    /// False only if the account has no live order.
    pub(crate) fn may_have_orders(&self, account: Account) -> bool {
        self.0[usize::from(account.0 as u16)]
    }
}
