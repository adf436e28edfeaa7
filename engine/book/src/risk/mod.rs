//! Risk limits and kill switches of sessions, accounts and firms (*parties*), and their state.
//!
//! Inputs -> outputs: a proposed order or replace -> acceptance, or a reject reason.
//! Invariants: the state depends only on the log; a rejected request changes nothing.
//! Limits: `sessions_max` sessions, `positions_max` positions, and `accounts_max` tracked accounts
//! plus [`ACCOUNT_SWITCHES_MAX`] more for kill switches.
//! Not here: the callers of the checks (matching/new_order.rs, matching/replace.rs), cancelling
//! orders (scheduler/mass_cancel.rs).

mod checks;
pub(crate) mod duplicate_orders;
pub(crate) mod firms;
pub(crate) mod level_and_position_quotas;
mod limits;
pub(crate) mod open_quantity_without_position;
pub(crate) mod order_exposure;
mod party;
pub(crate) mod position_tracking;
pub(crate) mod positions;
pub(crate) mod scoped_limits;

pub(crate) use limits::Limits;
pub(crate) use party::{Memory, NO_ORDER, Party, UNLIMITED, Wish};

use crate::Holder;
use crate::risk::duplicate_orders::{Recent, Sender};
use crate::risk::firms::Firms;
use crate::risk::positions::{Key, Positions};
use crate::tables::account_by_order_slot::Sought;
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::orders::Slot;
use alloc::vec;
use alloc::vec::Vec;
use checks::{check_parties, check_prices};
use gavel_simd::prefetch_whole;
use gavel_types::limits::{ACCOUNT_SWITCHES_MAX, firm_accounts_max};
use gavel_types::{
    Account, Nanos, OrderRejectReason, ScopedLimits, SessionSlot, SymbolId, VenueLimits,
};

/// The index of a tracked account: one for which limits or a kill switch were set. Tracked firms
/// have indices too (firms.rs).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(transparent)]
pub(crate) struct AccountIndex(pub(crate) u32);

impl AccountIndex {
    /// Stands for "not tracked".
    const NONE: Self = Self(u32::MAX);

    #[inline(always)]
    pub(crate) const fn index(self) -> usize {
        self.0 as usize
    }
}

/// The risk state of the whole venue.
#[derive(Debug)]
pub(crate) struct Risk {
    /// True once a command has set a limit or a switch. Until then, risk checks are skipped.
    pub(crate) is_armed: bool,
    pub(crate) is_venue_killed: bool,
    pub(crate) is_venue_stopped: bool,
    /// Indexed by session slot.
    pub(crate) sessions: Vec<Party>,
    /// The tracked accounts, in the order in which they were added.
    pub(crate) accounts: Vec<(Account, Party)>,
    /// Maximum number of accounts that setting limits may add.
    accounts_max: u32,
    /// A hash table of indices into `accounts`; its length is a power of two.
    by_account: Vec<AccountIndex>,
    pub(crate) positions: Positions,
    pub(crate) scoped: Vec<ScopedLimits>,
    pub(crate) firms: Firms,
    pub(crate) recent: Recent,
    /// A party has become stale since the last recount began; only within a record.
    pub(crate) needs_recount: bool,
    /// The next slot of the recount that is under way, else [`Slot::NIL`].
    pub(crate) recounted: Slot,
    /// The accounts whose orders that recount reads.
    pub(crate) sought: Sought,
    /// True if an order may have more to count than its account: a firm is tracked, there are
    /// scoped limits, or a recount is under way.
    pub(crate) is_involved: bool,
}

impl Risk {
    pub(crate) fn new(limits: &VenueLimits) -> Self {
        let VenueLimits { sessions_max, accounts_max, positions_max, .. } = *limits;
        let most = accounts_max as usize + ACCOUNT_SWITCHES_MAX;
        let places = (most * 2).max(2).next_power_of_two();
        Self {
            is_armed: false,
            is_venue_killed: false,
            is_venue_stopped: false,
            sessions: vec![UNLIMITED; sessions_max as usize],
            accounts: Vec::with_capacity(most),
            accounts_max,
            by_account: vec![AccountIndex::NONE; places],
            positions: Positions::new(positions_max),
            scoped: Vec::with_capacity(positions_max as usize),
            firms: Firms::new(firm_accounts_max(accounts_max)),
            recent: Recent::new(limits.orders_max),
            needs_recount: false,
            recounted: Slot::NIL,
            sought: Sought::NONE,
            is_involved: false,
        }
    }

    pub(crate) fn is_recounting(&self) -> bool {
        self.recounted != Slot::NIL
    }

    /// Notes that a party's counts are out of date; [`crate::Book::recount`] must follow.
    pub(crate) fn mark_stale(&mut self, of: AccountIndex) {
        (self.party_mut(of).is_stale, self.needs_recount) = (true, true);
        match of.firm() {
            Some(_) => self.sought = Sought::ALL,
            None => self.sought.add(self.accounts[of.index()].0),
        }
    }

    /// True if the order in a slot is in the counts of one of its tracked parties.
    pub(crate) fn counts(&self, of: AccountIndex, slot: Slot) -> bool {
        slot < self.recounted || !self.party(of).is_stale
    }

    /// The states of all tracked accounts and of all firms.
    pub(crate) fn parties_mut(&mut self) -> impl Iterator<Item = &mut Party> {
        let accounts = self.accounts.iter_mut().map(|(_, party)| party);
        accounts.chain(self.firms.list.iter_mut().map(|firm| &mut firm.party))
    }

    /// Sets the counts of the stale parties to 0, for a recount from the first slot on.
    pub(crate) fn begin_recount(&mut self) {
        self.parties_mut().filter(|party| party.is_stale).for_each(|party| party.live = 0);
        let Self { positions, accounts, firms, .. } = self;
        positions.forget_open(|of| match of.firm() {
            Some(firm) => firms.firm(firm).party.is_stale,
            None => accounts[of.index()].1.is_stale,
        });
        // An account that has lost its place is no longer tracked, and has nothing open either.
        let mut pending = core::mem::take(&mut self.positions.pending);
        pending.forget(|holder| match holder {
            Holder::Firm(firm) => self.firms.firm(firm).party.is_stale,
            Holder::Account(id) => self.account(id).is_none_or(|of| self.party(of).is_stale),
        });
        self.positions.pending = pending;
        self.recounted = Slot(0);
        self.is_involved = true;
    }

    pub(crate) fn end_recount(&mut self) {
        self.parties_mut().for_each(|party| party.is_stale = false);
        self.sought = Sought::NONE;
        self.recounted = Slot::NIL;
        self.is_involved = self.firms.tracks_any || !self.scoped.is_empty();
    }

    /// The account's index, if it is tracked.
    #[inline]
    pub(crate) fn account(&self, account: Account) -> Option<AccountIndex> {
        let place = self.by_account[self.seek(account)];
        (place != AccountIndex::NONE).then_some(place)
    }

    /// The indices of an account and of its firm, each if it is tracked.
    #[inline(always)]
    pub(crate) fn parties_of(&self, account: Account) -> [Option<AccountIndex>; 2] {
        let firm = if self.firms.tracks_any { self.firms.tracked(account) } else { None };
        [self.account(account), firm.map(AccountIndex::of_firm)]
    }

    /// The key of a tracked party's position in a book.
    pub(crate) fn key(&self, of: AccountIndex, book: BookIndex) -> Key {
        let of_account = || Key::of_account(self.accounts[of.index()].0, book);
        of.firm().map_or_else(of_account, |firm| Key::of_firm(firm, book))
    }

    pub(crate) fn party(&self, of: AccountIndex) -> &Party {
        of.firm().map_or_else(|| &self.accounts[of.index()].1, |firm| &self.firms.firm(firm).party)
    }

    /// A session's risk state, or that of an account or firm if it is tracked.
    pub(crate) fn party_of(&self, sender: Sender) -> Option<&Party> {
        match sender {
            Sender::Session(session) => self.sessions.get(session.0 as usize),
            Sender::Account(account) => self.account(account).map(|of| self.party(of)),
            Sender::Firm(firm) => {
                Some(self.firms.firm(firm)).filter(|it| it.is_tracked).map(|it| &it.party)
            }
        }
    }

    /// The risk state that [`Risk::party_of`] has found.
    pub(crate) fn sender_mut(&mut self, sender: Sender) -> &mut Party {
        match sender {
            Sender::Session(session) => &mut self.sessions[session.0 as usize],
            Sender::Account(id) => self.party_mut(self.account(id).expect("it is tracked")),
            Sender::Firm(firm) => &mut self.firms.firm_mut(firm).party,
        }
    }

    pub(crate) fn party_mut(&mut self, of: AccountIndex) -> &mut Party {
        match of.firm() {
            Some(firm) => &mut self.firms.firm_mut(firm).party,
            None => &mut self.accounts[of.index()].1,
        }
    }

    /// True if a stop or a kill switch covers the venue, the session, the account or its firm.
    pub(crate) fn is_blocked(&self, session: SessionSlot, account: Account) -> bool {
        let others = self.parties_of(account).into_iter().flatten().map(|of| self.party(of));
        let mut parties = others.chain([&self.sessions[session.0 as usize]]);
        self.is_venue_killed
            || self.is_venue_stopped
            || parties.any(|it| it.is_killed || it.is_stopped)
            || self.firms.tracks_any && self.firms.firm(self.firms.of(account)).has_own_kill_switch
    }

    /// Checks a request against a firm's limits, and then as [`Risk::check`] does.
    pub(crate) fn check_with_firm(
        &mut self,
        wish: &Wish,
        (account, of_account): (Option<AccountIndex>, Option<i128>),
        (firm, of_firm): (AccountIndex, Option<i128>),
    ) -> Result<(), OrderRejectReason> {
        let firm = firm.firm().expect("the second of an order's parties is a firm");
        let party = &self.firms.firm(firm).party;
        let units = party.units_at(wish.now);
        check_parties(false, [&UNLIMITED, party], [0, units], wish)?;
        wish.check_position(&party.limits, of_firm)?;
        check_prices([&UNLIMITED, party], [Sender::Firm(firm); 2], wish, &self.recent)?;
        self.check(wish, account, of_account)?;
        self.firms.firm_mut(firm).party.pass(wish, units, (Sender::Firm(firm), &mut self.recent));
        Ok(())
    }

    /// Prefetches an account's risk state and its position in a book, assuming no hash collision.
    #[inline(always)]
    pub(crate) fn prefetch(&self, account: Account, book: BookIndex) {
        let place = self.by_account[self.home(account)];
        prefetch_whole(&self.accounts, place.index().min(self.accounts.len()));
        self.positions.prefetch(Key::of_account(account, book));
    }

    #[inline(always)]
    fn home(&self, account: Account) -> usize {
        (u64::from(account.0).wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 32) as usize
            & (self.by_account.len() - 1)
    }

    fn seek(&self, account: Account) -> usize {
        let mask = self.by_account.len() - 1;
        let mut at = self.home(account);
        while self.by_account[at] != AccountIndex::NONE
            && self.accounts[self.by_account[at].index()].0 != account
        {
            at = (at + 1) & mask;
        }
        at
    }

    /// Applies new capacity limits for accounts and positions.
    pub(crate) fn govern(&mut self, limits: &VenueLimits) {
        self.accounts_max = limits.accounts_max;
        self.positions.limit(limits.positions_max);
        self.recent.limit(limits.orders_max);
    }

    /// Resets a session slot's risk state, so that the next session does not inherit it.
    pub(crate) fn forget_session(&mut self, session: SessionSlot) {
        self.sessions[session.0 as usize] = UNLIMITED;
    }

    /// Forgets the parties' last orders in a symbol that loses its place.
    pub(crate) fn forget_last_orders(&mut self, symbol: SymbolId) {
        let forget = |party: &mut Party| {
            if party.last.0.parts().is_some_and(|last| last.0 == symbol) {
                party.last = NO_ORDER;
            }
        };
        self.sessions.iter_mut().for_each(forget);
        self.parties_mut().for_each(forget);
    }

    /// Starts to track an account; false if `accounts_max + spare` accounts are tracked already.
    pub(crate) fn name(&mut self, account: Account, spare: usize) -> bool {
        if self.accounts.len() >= self.accounts_max as usize + spare {
            return false;
        }
        let at = self.seek(account);
        self.by_account[at] = AccountIndex(self.accounts.len() as u32);
        self.accounts.push((account, UNLIMITED));
        true
    }

    /// Gives a tracked account's place to one that is not tracked. Later entries of the hash table
    /// move up, so that no search is cut short.
    pub(crate) fn rename(&mut self, place: AccountIndex, account: Account) {
        let mask = self.by_account.len() - 1;
        let mut hole = self.seek(self.accounts[place.index()].0);
        let mut at = (hole + 1) & mask;
        while let Some((other, _)) = self.accounts.get(self.by_account[at].index()) {
            if at.wrapping_sub(self.home(*other)) & mask >= at.wrapping_sub(hole) & mask {
                (self.by_account[hole], hole) = (self.by_account[at], at);
            }
            at = (at + 1) & mask;
        }
        self.by_account[hole] = AccountIndex::NONE;
        let at = self.seek(account);
        (self.by_account[at], self.accounts[place.index()]) = (place, (account, UNLIMITED));
    }

    pub(crate) fn limit_session(&mut self, session: u32, limits: Limits, now: Nanos) {
        self.sessions[session as usize].limit(limits, now, self.recent.newest);
    }

    pub(crate) fn limit_account(&mut self, account: AccountIndex, limits: Limits, now: Nanos) {
        self.accounts[account.index()].1.limit(limits, now, self.recent.newest);
    }

    /// Runs all risk checks on a request. If it passes, takes its rate tokens and records it for
    /// the duplicate check.
    ///
    /// `account` is the order's if that is tracked, and `held` its position if that is counted.
    #[inline(always)]
    pub(crate) fn check(
        &mut self,
        wish: &Wish,
        account: Option<AccountIndex>,
        held: Option<i128>,
    ) -> Result<(), OrderRejectReason> {
        let session = &self.sessions[wish.order.session.0 as usize];
        let party = account.map_or(&UNLIMITED, |account| &self.accounts[account.index()].1);
        let is_stopped = self.is_venue_stopped | session.is_stopped;
        let is_killed = self.is_venue_killed | wish.is_symbol_killed | is_stopped;
        let units = [session.units_at(wish.now), party.units_at(wish.now)];
        check_parties(is_killed, [session, party], units, wish)?;
        wish.check_position(&party.limits, held)?;
        let senders = [Sender::Session(wish.order.session), Sender::Account(wish.order.account)];
        check_prices([session, party], senders, wish, &self.recent)?;
        let session = &mut self.sessions[wish.order.session.0 as usize];
        session.pass(wish, units[0], (senders[0], &mut self.recent));
        if let Some(account) = account {
            self.accounts[account.index()].1.pass(wish, units[1], (senders[1], &mut self.recent));
        }
        Ok(())
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.sessions.capacity() * size_of::<Party>()
            + self.accounts.capacity() * size_of::<(Account, Party)>()
            + self.by_account.capacity() * size_of::<AccountIndex>()
            + self.positions.memory_bytes()
            + self.scoped.capacity() * size_of::<ScopedLimits>()
            + self.firms.memory_bytes()
            + self.recent.memory_bytes()
    }
}
