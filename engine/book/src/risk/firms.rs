//! Firms: which accounts they own, their risk state and their self-trade prevention.
//!
//! Inputs -> outputs: an account -> its firm.
//! Invariants: a firm is *tracked* from its first limit, kill switch or stop of order entry. Only
//! then are its live orders and positions counted, so other firms' orders avoid that cost.
//! Limits: [`FIRMS_MAX`] firms, which together own at most the `accounts_max` of [`Firms::new`].
//! Not here: names and keys (the session layer's reference data), the checks (mod.rs).

use crate::risk::{AccountIndex, Party, UNLIMITED};
use crate::tables::linear_probing;
use alloc::vec;
use alloc::vec::Vec;
use gavel_types::limits::FIRMS_MAX;
use gavel_types::{Account, AccountRange, FirmId, StpInstruction};

/// A firm's positions are stored under this number plus its id, beyond every account's index.
const FIRST_INDEX: u32 = 1 << 31;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Firm {
    pub(crate) party: Party,
    pub(crate) is_tracked: bool,
    /// The firm has turned its own kill switch on. It is then tracked.
    pub(crate) has_own_kill_switch: bool,
    /// The firm's self-trade prevention; `Default` unless all its accounts count as one owner.
    pub(crate) stp: StpInstruction,
}

const PLAIN: Firm = Firm {
    party: UNLIMITED,
    is_tracked: false,
    has_own_kill_switch: false,
    stp: StpInstruction::Default,
};

#[derive(Debug)]
pub(crate) struct Firms {
    /// The firms by id, up to the highest id that was changed.
    pub(crate) list: Vec<Firm>,
    /// A hash table of `[account, firm]` pairs; its length is a power of two. Empty entries are
    /// zero, because zeroed memory costs nothing until it is used.
    owners: Vec<[u32; 2]>,
    /// The number of accounts that firms own.
    pub(crate) owned: u32,
    /// The firms' ranges of accounts, ascending. They do not overlap.
    pub(crate) ranges: Vec<(AccountRange, FirmId)>,
    /// True if any firm is tracked.
    pub(crate) tracks_any: bool,
    /// False only if no firm has a self-trade prevention of its own.
    pub(crate) prevents_any: bool,
}

impl Firms {
    pub(crate) fn new(accounts_max: u32) -> Self {
        let owners = vec![[0; 2]; (accounts_max as usize * 2).max(2).next_power_of_two()];
        Self {
            list: Vec::with_capacity(FIRMS_MAX as usize + 1),
            owners,
            owned: 0,
            ranges: Vec::with_capacity(FIRMS_MAX as usize),
            tracks_any: false,
            prevents_any: false,
        }
    }

    /// The firm that owns an account, or [`FirmId::NONE`].
    #[inline(always)]
    pub(crate) fn of(&self, account: Account) -> FirmId {
        match self.owners[self.seek(account)] {
            [listed, firm] if listed == account.0 => FirmId(firm),
            _ => self.ranging(account),
        }
    }

    /// The firm that owns an account by itself, and not as a part of its range.
    #[inline(always)]
    pub(crate) fn listing(&self, account: Account) -> FirmId {
        FirmId(self.owners[self.seek(account)][1])
    }

    #[cold]
    #[inline]
    fn ranging(&self, account: Account) -> FirmId {
        let next = self.ranges.get(self.ranges.partition_point(|(it, _)| it.last < account));
        next.filter(|(it, _)| it.contains(account)).map_or(FirmId::NONE, |(_, firm)| *firm)
    }

    /// True if a firm may have this range, or none, in place of its present one.
    pub(crate) fn takes_range(&self, firm: FirmId, range: Option<AccountRange>) -> bool {
        let mut others = self.ranges.iter().filter(|(_, owner)| *owner != firm);
        is_firm(firm)
            && range.is_none_or(|it| it.is_valid() && !others.any(|other| other.0.overlaps(&it)))
    }

    pub(crate) fn set_range(&mut self, firm: FirmId, range: Option<AccountRange>) {
        self.ranges.retain(|(_, owner)| *owner != firm);
        if let Some(range) = range {
            let at = self.ranges.partition_point(|(it, _)| it.first < range.first);
            self.ranges.insert(at, (range, firm));
        }
    }

    /// The firm that owns an account, if that firm is tracked.
    #[inline]
    pub(crate) fn tracked(&self, account: Account) -> Option<FirmId> {
        Some(self.of(account)).filter(|firm| self.firm(*firm).is_tracked)
    }

    #[inline]
    pub(crate) fn firm(&self, firm: FirmId) -> &Firm {
        self.list.get(firm.0 as usize).unwrap_or(&PLAIN)
    }

    /// # Panics
    /// Unless [`is_firm`] holds.
    pub(crate) fn firm_mut(&mut self, firm: FirmId) -> &mut Firm {
        assert!(is_firm(firm), "a firm's id is checked first");
        self.list.resize(self.list.len().max(firm.0 as usize + 1), PLAIN);
        &mut self.list[firm.0 as usize]
    }

    pub(crate) fn set_stp(&mut self, firm: FirmId, stp: StpInstruction) {
        self.firm_mut(firm).stp = stp;
        self.prevents_any |= stp != StpInstruction::Default;
    }

    /// Gives an account to a firm. The caller has checked that there is room.
    pub(crate) fn own(&mut self, account: Account, firm: FirmId) {
        let at = self.seek(account);
        self.owned += u32::from(self.owners[at][0] == 0);
        self.owners[at] = [account.0, firm.0];
    }

    /// Takes an account from its firm.
    pub(crate) fn disown(&mut self, account: Account) {
        let at = self.seek(account);
        let hash_of = |[listed, _]: &[u32; 2]| (*listed != 0).then(|| Self::hash(Account(*listed)));
        linear_probing::remove(&mut self.owners, at, [0; 2], hash_of);
        self.owned -= 1;
    }

    /// Each owned account and its firm, ascending.
    pub(crate) fn owners(&self) -> Vec<[u32; 2]> {
        let owned = self.owners.iter().copied().filter(|[account, _]| *account != 0);
        let mut owned: Vec<[u32; 2]> = owned.take(self.owned as usize).collect();
        owned.sort_unstable();
        owned
    }

    #[inline(always)]
    fn hash(account: Account) -> usize {
        (u64::from(account.0).wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 40) as usize
    }

    #[inline(always)]
    fn seek(&self, account: Account) -> usize {
        let ends_search = |[listed, _]: &[u32; 2]| *listed == account.0 || *listed == 0;
        linear_probing::find(&self.owners, Self::hash(account), ends_search)
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.list.capacity() * size_of::<Firm>()
            + size_of_val(&self.owners[..])
            + self.ranges.capacity() * size_of::<(AccountRange, FirmId)>()
    }
}

/// True if a number is in the range of firms' ids.
pub(crate) fn is_firm(firm: FirmId) -> bool {
    (1..=FIRMS_MAX).contains(&firm.0)
}

impl AccountIndex {
    /// The index under which a firm's positions are stored.
    #[inline]
    pub(crate) const fn of_firm(firm: FirmId) -> Self {
        Self(FIRST_INDEX + firm.0)
    }

    /// The firm that this index stands for, unless it is an account's.
    #[inline]
    pub(crate) fn firm(self) -> Option<FirmId> {
        self.0.checked_sub(FIRST_INDEX).map(FirmId)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::collections::BTreeMap;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn owners_are_those_of_a_map(
            changes in prop::collection::vec((1..=8_u32, 0..3_u32), 0..80),
        ) {
            let mut firms = Firms::new(8);
            let mut map = BTreeMap::new();
            for (nth, firm) in changes {
                // These accounts collide often in a table of sixteen.
                let account = Account(nth * nth * 1_000_003);
                if firm != 0 {
                    firms.own(account, FirmId(firm));
                    map.insert(account.0, firm);
                } else if map.remove(&account.0).is_some() {
                    firms.disown(account);
                }
                prop_assert_eq!(firms.owners(), map.iter().map(|(a, f)| [*a, *f]).collect::<Vec<_>>());
                prop_assert!(map.iter().all(|(account, firm)| firms.of(Account(*account)).0 == *firm));
            }
        }
    }
}
