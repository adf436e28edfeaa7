//! Firms' quotas of price levels, and of the table of positions that risk limits use.
//!
//! A *ladder* is the price levels of one side of a symbol. It is *crowded* while it, or the table
//! of pages that index prices, is three quarters full. An order queued in a crowded ladder is
//! *charged* to its firm until it leaves its queue. Only charged orders count against a firm's
//! quota of levels. A symbol's limited places for all-or-none orders are shared in the same way.
//!
//! Inputs -> outputs: a firm's next level or position -> whether its quota allows it.
//! Invariants: a charged order has [`flag::EXTRA`], so it never takes the fast path. Only the
//! charges are saved; the quotas follow from the reference data.
//! Source: RULES.md, "Quotas".

use crate::book::Book;
use crate::risk::AccountIndex;
use crate::tables::book_and_ladder_ids::LadderIndex;
use crate::tables::ladder::Ladder;
use crate::tables::orders::{Order, Slot, flag};
use crate::tables::price_radix_tree::PAGES_PER_KEY_MAX;
use alloc::vec;
use alloc::vec::Vec;
use gavel_types::limits::{ACCOUNT_SWITCHES_MAX, FIRMS_MAX};
use gavel_types::{FirmId, Price, Quota, QuotaEntry};

/// A firm's quota of a table (0 if none is set), and how many entries count against that quota.
#[derive(Clone, Copy, Debug, Default)]
struct Held {
    quota: u32,
    count: u32,
}

#[derive(Debug)]
pub(crate) struct Quotas {
    has_default: bool,
    /// False if every firm's quota of levels is unlimited.
    limits_levels: bool,
    /// Each firm's quota of levels and its number of charged orders, indexed by firm id.
    levels: Vec<Held>,
    /// Each firm's quota and number of positions, its accounts' included, indexed by firm id.
    positions: Vec<Held>,
    /// The number of positions of each account, indexed by [`AccountIndex`].
    account_positions: Vec<u32>,
    /// The fast path needs a ladder below `fast_levels_max` levels, and `fast_pages_min` free
    /// pages.
    fast_levels_max: u32,
    fast_pages_min: u32,
}

impl Quotas {
    pub(crate) fn new(levels_max: u32, accounts_max: u32) -> Self {
        let by_firm = vec![Held::default(); FIRMS_MAX as usize + 1];
        Self {
            has_default: false,
            limits_levels: false,
            levels: by_firm.clone(),
            positions: by_firm,
            account_positions: vec![0; accounts_max as usize + ACCOUNT_SWITCHES_MAX],
            fast_levels_max: levels_max,
            fast_pages_min: PAGES_PER_KEY_MAX,
        }
    }

    fn quota(&self, firm: FirmId, held: Held) -> Quota {
        Quota::of(held.quota, self.has_default && firm != FirmId::NONE)
    }

    pub(crate) fn charge(&mut self, firm: FirmId) {
        self.levels[firm.0 as usize].count += u32::from(firm != FirmId::NONE);
    }

    /// Moves the positions of a tracked account to its new firm's count.
    pub(crate) fn reown(&mut self, account: AccountIndex, [from, to]: [FirmId; 2]) {
        let count = self.account_positions[account.index()];
        self.positions[from.0 as usize].count -= count;
        self.positions[to.0 as usize].count += count;
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        2 * size_of_val(&self.levels[..]) + size_of_val(&self.account_positions[..])
    }
}

impl Book {
    pub(crate) fn set_firm_quotas(
        &mut self,
        has_default: bool,
        set: impl Iterator<Item = (FirmId, QuotaEntry)>,
    ) {
        let quotas = &mut self.quotas;
        quotas.levels.iter_mut().chain(&mut quotas.positions).for_each(|held| held.quota = 0);
        quotas.has_default = has_default;
        quotas.limits_levels = has_default;
        for (firm, entry) in set {
            quotas.levels[firm.0 as usize].quota = entry.levels;
            quotas.positions[firm.0 as usize].quota = entry.positions;
            quotas.limits_levels |= entry.levels != 0;
        }
        self.bound_fast_path();
    }

    /// Sets the thresholds at which orders leave the fast path: at a crowded ladder if any firm's
    /// quota of levels is limited, and otherwise at a full ladder.
    pub(crate) fn bound_fast_path(&mut self) {
        let levels_max = self.regime.limits.levels_max;
        let pages_max = self.regime.limits.pages_max;
        let uncrowded = (pages_max + 1 - Quota::crowded_from(pages_max)).max(PAGES_PER_KEY_MAX);
        (self.quotas.fast_levels_max, self.quotas.fast_pages_min) = match self.quotas.limits_levels
        {
            true => (Quota::crowded_from(levels_max), uncrowded),
            false => (levels_max, PAGES_PER_KEY_MAX),
        };
    }

    /// True if the ladder has room for a level, and no quota applies to it.
    #[inline(always)]
    pub(crate) fn is_roomy(&self, ladder: &Ladder) -> bool {
        ladder.len() < self.quotas.fast_levels_max
            && self.pages.free_count() >= self.quotas.fast_pages_min
    }

    /// If the ladder is crowded and the order's firm has a limited quota of levels: that firm, and
    /// how many more levels fit into the ladder.
    #[inline]
    fn crowding(&self, order: &Order, ladder: LadderIndex) -> Option<(FirmId, u32)> {
        let len = self.books[order.book.index()].ladders[ladder.index()].len();
        let limits = &self.regime.limits;
        let pages = self.pages.free_count();
        let of_ladder =
            (len >= Quota::crowded_from(limits.levels_max)).then(|| limits.levels_max - len);
        let are_pages_crowded = limits.pages_max - pages >= Quota::crowded_from(limits.pages_max);
        let free = of_ladder
            .into_iter()
            .chain(are_pages_crowded.then_some(pages / PAGES_PER_KEY_MAX))
            .min()?;
        Some((self.limited_firm(order)?, free))
    }

    /// The order's firm; `None` if that firm's quota of levels is unlimited.
    fn limited_firm(&self, order: &Order) -> Option<FirmId> {
        let firm = self.risk.firms.of(order.account);
        (self.quotas.quota(firm, self.quotas.levels[firm.0 as usize]) != Quota::Unlimited)
            .then_some(firm)
    }

    /// As [`Book::crowding`], for the places of all-or-none orders in the order's symbol.
    fn all_or_none_crowding(&self, order: &Order) -> Option<(FirmId, u32)> {
        let used = self.books[order.book.index()].all_or_none;
        let most = u32::try_from(self.budgets.all_or_none_max).ok()?;
        if !order.is(flag::ALL_OR_NONE) || used < Quota::crowded_from(most) {
            return None;
        }
        Some((self.limited_firm(order)?, most.saturating_sub(used)))
    }

    /// True if the symbol has room for another all-or-none order, within the quota of its firm.
    #[cold]
    pub(crate) fn has_all_or_none_place(&self, order: &Order) -> bool {
        u64::from(self.books[order.book.index()].all_or_none) < self.budgets.all_or_none_max
            && self.all_or_none_crowding(order).is_none_or(|(firm, free)| {
                let held = self.quotas.levels[firm.0 as usize];
                self.quotas.quota(firm, held).admits(held.count, free)
            })
    }

    /// True if the ladder has a level at `price`, or room for one within the firm's quota.
    #[inline]
    pub(crate) fn has_level_for(
        &self,
        order: &Order,
        ladder: LadderIndex,
        price: Price,
        freed: u32,
    ) -> bool {
        self.has_level_at(order.book, ladder, price, freed)
            && (!self.quotas.limits_levels || self.fits_level_quota(order, ladder, price))
    }

    #[inline(never)]
    fn fits_level_quota(&self, order: &Order, ladder: LadderIndex, price: Price) -> bool {
        let Some((firm, free)) = self.crowding(order, ladder) else { return true };
        let book = &self.books[order.book.index()];
        let held = self.quotas.levels[firm.0 as usize];
        // Count at least one level as free. The caller has checked that the order fits, but a
        // replace may fit only because it empties its old level, which `free` does not include.
        self.quotas.quota(firm, held).admits(held.count, free.max(1))
            || book.ladders[ladder.index()].find(&self.pages, book.rules.ticks(price)).is_some()
    }

    /// Charges an order about to be queued, if its ladder or the all-or-none places are crowded.
    #[inline]
    pub(crate) fn charge(&mut self, slot: Slot) {
        if self.quotas.limits_levels
            && let order = self.orders.order(slot)
            && let Some((firm, _)) = self
                .crowding(order, self.home_of(slot).1)
                .or_else(|| self.all_or_none_crowding(order))
        {
            self.orders.order_mut(slot).flags |= flag::EXTRA;
            self.orders.extra_mut(slot).charged = firm;
            self.quotas.charge(firm);
        }
    }

    /// Ends the charge of an order with [`flag::EXTRA`] that leaves its queue, if it has one.
    pub(crate) fn discharge(&mut self, slot: Slot) {
        let firm = core::mem::replace(&mut self.orders.extra_mut(slot).charged, FirmId::NONE);
        self.quotas.levels[firm.0 as usize].count -= u32::from(firm != FirmId::NONE);
    }

    /// True if the table of positions, and the firm's quota of it, have room for a new position of
    /// an account or a firm. `before` other new positions of that firm take their places first.
    pub(crate) fn has_position_room(&self, of: AccountIndex, before: u32) -> bool {
        let firm = self.firm_of_party(of);
        let free = self.risk.positions.room().saturating_sub(before);
        let held = self.quotas.positions[firm.0 as usize];
        free > 0 && self.quotas.quota(firm, held).admits(held.count + before, free)
    }

    /// Updates the numbers of positions when the account or firm `of` gains (1) or loses (-1) one.
    pub(crate) fn count_holding(&mut self, of: AccountIndex, by: i32) {
        let firm = self.firm_of_party(of);
        let of_account = self.quotas.account_positions.get_mut(of.index());
        for count in
            of_account.into_iter().chain([&mut self.quotas.positions[firm.0 as usize].count])
        {
            *count = count.wrapping_add_signed(by);
        }
    }

    fn firm_of_party(&self, of: AccountIndex) -> FirmId {
        of.firm().unwrap_or_else(|| self.risk.firms.of(self.risk.accounts[of.index()].0))
    }

    /// Asserts that each firm's numbers of charged orders and of positions match a full count.
    pub(crate) fn verify_quotas(&self) {
        let mut held = vec![[0; 2]; FIRMS_MAX as usize + 1];
        let charged = self.orders.live_slots().map(|slot| self.orders.extra(slot).charged);
        charged.filter(|firm| *firm != FirmId::NONE).for_each(|firm| held[firm.0 as usize][0] += 1);
        for position in self.risk.positions.list() {
            held[self.firm_of_party(position.account).0 as usize][1] += 1;
        }
        let counted = self.quotas.levels.iter().zip(&self.quotas.positions);
        assert!(
            counted.map(|(a, b)| [a.count, b.count]).eq(held),
            "a firm holds what it is charged"
        );
    }
}
