//! Risk limits and kill switches of sessions, accounts and firms (*parties*), and their state.
//!
//! Inputs -> outputs: a proposed order or replace -> acceptance, or a reject reason.
//! Invariants: the state depends only on the log; a rejected request changes nothing.
//! Limits: `sessions_max` sessions, `positions_max` positions, and `accounts_max` tracked accounts
//! plus [`ACCOUNT_SWITCHES_MAX`] more for kill switches.
//! Not here: the callers of the checks (entry.rs, replace.rs), cancelling orders (mass.rs).

use crate::firms::Firms;
use crate::positions::{PositionIndex, Positions};
use crate::symbol::BookIndex;
use alloc::vec;
use alloc::vec::Vec;
use gavel_simd::prefetch_whole;
use gavel_types::limits::{ACCOUNT_SWITCHES_MAX, firm_accounts_max};
use gavel_types::{
    Account, Nanos, OrderRejectReason, Price, Qty, SessionSlot, SetRisk, Side, VenueLimits,
};

/// Units per token, so that a bucket that refills at n tokens a second gains n units a nanosecond.
const TOKEN: u64 = 1_000_000_000;

/// Nanoseconds of a millisecond.
const MS: u64 = 1_000_000;

/// The risk limits of one session or account; 0 means unlimited.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Limits {
    pub(crate) qty_max: u64,
    pub(crate) notional_max: u64,
    pub(crate) position_max: u64,
    pub(crate) collar: i64,
    pub(crate) orders_max: u32,
    pub(crate) rate_per_s: u32,
    pub(crate) rate_burst: u32,
    pub(crate) duplicate_ms: u32,
}

impl Limits {
    pub(crate) fn of(asked: &SetRisk) -> Self {
        Self {
            qty_max: asked.qty_max.0,
            notional_max: asked.notional_max,
            position_max: asked.position_max.0,
            collar: asked.collar.0,
            orders_max: asked.orders_max,
            rate_per_s: asked.rate_per_s,
            rate_burst: asked.rate_burst,
            duplicate_ms: asked.duplicate_ms,
        }
    }
}

/// The fields that the duplicate check compares.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Likeness {
    pub(crate) book: BookIndex,
    pub(crate) side: Side,
    pub(crate) price: Price,
    pub(crate) stop_px: Price,
    pub(crate) qty: Qty,
}

/// The risk state of a session or an account.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Party {
    pub(crate) limits: Limits,
    pub(crate) is_killed: bool,
    pub(crate) is_stopped: bool,
    /// The token bucket's content at `filled_at`, in units.
    pub(crate) units: u64,
    pub(crate) filled_at: Nanos,
    /// The last new order that passed, and its time; kept only if the duplicate check is on.
    pub(crate) last: Option<(Likeness, Nanos)>,
    /// Live orders; not counted here for sessions.
    pub(crate) live: u32,
    /// The last TrdMatchID before the party was tracked: its positions hold the later trades.
    pub(crate) since: u64,
}

pub(crate) const UNLIMITED: Party = Party {
    limits: Limits {
        qty_max: 0,
        notional_max: 0,
        position_max: 0,
        collar: 0,
        orders_max: 0,
        rate_per_s: 0,
        rate_burst: 0,
        duplicate_ms: 0,
    },
    is_killed: false,
    is_stopped: false,
    units: 0,
    filled_at: Nanos(0),
    last: None,
    live: 0,
    since: 0,
};

impl Party {
    /// True if the party differs from the default, and so must be saved in a snapshot.
    pub(crate) fn is_somebody(&self) -> bool {
        self.has_controls() || self.filled_at != Nanos(0)
    }

    pub(crate) fn has_controls(&self) -> bool {
        self.is_killed || self.is_stopped || self.limits != Limits::default()
    }

    /// True if the token bucket is within its capacity, and a rate limit has a non-zero burst.
    pub(crate) fn is_bucket_sound(&self) -> bool {
        let has_burst = self.limits.rate_per_s == 0 || self.limits.rate_burst > 0;
        has_burst && self.units <= u64::from(self.limits.rate_burst) * TOKEN
    }

    /// Sets new limits, fills the token bucket and forgets the last order.
    pub(crate) fn limit(&mut self, limits: Limits, now: Nanos) {
        self.limits = limits;
        self.units = u64::from(limits.rate_burst) * TOKEN;
        self.filled_at = now;
        self.last = None;
    }

    /// The token bucket's content at `now`. Saturating is safe: an overflow means a full bucket.
    #[inline]
    fn units_at(&self, now: Nanos) -> u64 {
        let gained = now.since(self.filled_at).saturating_mul(self.limits.rate_per_s.into());
        let full = u64::from(self.limits.rate_burst) * TOKEN;
        self.units.saturating_add(gained).min(full)
    }

    /// Charges a request that passed all checks. `units` is the bucket's content before it.
    #[inline]
    fn pass(&mut self, wish: &Wish, units: u64) {
        if self.limits.rate_per_s != 0 {
            self.units = units - TOKEN;
            self.filled_at = wish.now;
        }
        if wish.is_new && self.limits.duplicate_ms != 0 {
            self.last = Some((wish.likeness, wish.now));
        }
    }

    #[inline(always)]
    fn is_duplicate(&self, wish: &Wish) -> bool {
        let within = u64::from(self.limits.duplicate_ms) * MS;
        within != 0
            && self
                .last
                .is_some_and(|(last, at)| last == wish.likeness && wish.now.since(at) < within)
    }
}

/// The order or replace that a risk check examines.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wish {
    pub(crate) now: Nanos,
    pub(crate) session: SessionSlot,
    /// True for a new order, false for a replace.
    pub(crate) is_new: bool,
    pub(crate) is_symbol_killed: bool,
    /// The order's book, side and prices, and the quantity that would be open.
    pub(crate) likeness: Likeness,
    /// Total quantity of the order.
    pub(crate) qty: Qty,
    /// The open quantity of the order being replaced; 0 for a new order.
    pub(crate) replaced: Qty,
    /// The price at which the notional value is computed, if one is known.
    pub(crate) valued_at: Option<Price>,
    /// 10 to the power of the symbol's `qty_scale`.
    pub(crate) units: u128,
    /// The centre of the price collar: the last trade price, else the reference price.
    pub(crate) market: Option<Price>,
    /// Live orders of the session.
    pub(crate) session_live: u32,
}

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
    pub(crate) firms: Firms,
    /// The counts of live orders are out of date; only within a record.
    pub(crate) needs_recount: bool,
}

impl Risk {
    pub(crate) fn new(sessions_max: u32, accounts_max: u32, positions_max: u32) -> Self {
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
            firms: Firms::new(firm_accounts_max(accounts_max)),
            needs_recount: false,
        }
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

    pub(crate) fn party(&self, of: AccountIndex) -> &Party {
        of.firm().map_or_else(|| &self.accounts[of.index()].1, |firm| &self.firms.firm(firm).party)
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
    }

    /// Checks a request against a firm's limits, and then as [`Risk::check`] does.
    pub(crate) fn check_with_firm(
        &mut self,
        wish: &Wish,
        (account, position): (Option<AccountIndex>, Option<PositionIndex>),
        (firm, of_firm): (AccountIndex, Option<PositionIndex>),
    ) -> Result<(), OrderRejectReason> {
        let party = self.party(firm);
        let (units, limit) = (party.units_at(wish.now), party.limits.position_max);
        check_parties(false, [&UNLIMITED, party], [0, units], wish)?;
        let fits = limit == 0 || of_firm.is_some_and(|it| self.positions.fits(it, wish, limit));
        fits.then_some(()).ok_or(OrderRejectReason::RiskPosition)?;
        check_prices([&UNLIMITED, party], wish)?;
        self.check(wish, account, position)?;
        self.party_mut(firm).pass(wish, units);
        Ok(())
    }

    /// Prefetches an account's risk state and its position in a book, assuming no hash collision.
    #[inline(always)]
    pub(crate) fn prefetch(&self, account: Account, book: BookIndex) {
        let place = self.by_account[self.home(account)];
        prefetch_whole(&self.accounts, place.index().min(self.accounts.len()));
        self.positions.prefetch(place, book);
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
    }

    /// Resets a session slot's risk state, so that the next session does not inherit it.
    pub(crate) fn forget_session(&mut self, session: SessionSlot) {
        self.sessions[session.0 as usize] = UNLIMITED;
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

    pub(crate) fn limit_session(&mut self, session: u32, limits: Limits, now: Nanos) {
        self.sessions[session as usize].limit(limits, now);
    }

    pub(crate) fn limit_account(&mut self, account: AccountIndex, limits: Limits, now: Nanos) {
        self.accounts[account.index()].1.limit(limits, now);
    }

    /// Runs all risk checks on a request. If it passes, takes its rate tokens and records it for
    /// the duplicate check.
    ///
    /// `account` and `position` are those of the order, if they are tracked.
    #[inline(always)]
    pub(crate) fn check(
        &mut self,
        wish: &Wish,
        account: Option<AccountIndex>,
        position: Option<PositionIndex>,
    ) -> Result<(), OrderRejectReason> {
        let session = &self.sessions[wish.session.0 as usize];
        let party = account.map_or(&UNLIMITED, |account| &self.accounts[account.index()].1);
        let is_stopped = self.is_venue_stopped | session.is_stopped;
        let is_killed = self.is_venue_killed | wish.is_symbol_killed | is_stopped;
        let units = [session.units_at(wish.now), party.units_at(wish.now)];
        check_parties(is_killed, [session, party], units, wish)?;
        let limit = party.limits.position_max;
        if limit != 0 {
            let fits = position.is_some_and(|position| self.positions.fits(position, wish, limit));
            fits.then_some(()).ok_or(OrderRejectReason::RiskPosition)?;
        }
        check_prices([session, party], wish)?;
        self.sessions[wish.session.0 as usize].pass(wish, units[0]);
        if let Some(account) = account {
            self.accounts[account.index()].1.pass(wish, units[1]);
        }
        Ok(())
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.sessions.capacity() * size_of::<Party>()
            + self.accounts.capacity() * size_of::<(Account, Party)>()
            + self.by_account.capacity() * size_of::<AccountIndex>()
            + self.positions.memory_bytes()
            + self.firms.memory_bytes()
    }
}

/// Checks kill switches, rates, quantity, notional value and the number of open orders.
#[inline(always)]
fn check_parties(
    is_killed: bool,
    both: [&Party; 2],
    units: [u64; 2],
    wish: &Wish,
) -> Result<(), OrderRejectReason> {
    use OrderRejectReason as No;
    let [session, account] = both;
    // Always test both parties: that is cheaper than a mispredicted branch.
    let either = |holds: fn(&Party, &Wish) -> bool| holds(session, wish) | holds(account, wish);
    let refuse = |holds: bool, why| if holds { Err(why) } else { Ok(()) };
    refuse(is_killed | session.is_killed | account.is_killed, No::Killed)?;
    let lacks_token = |party: &Party, units| party.limits.rate_per_s != 0 && units < TOKEN;
    refuse(lacks_token(session, units[0]) | lacks_token(account, units[1]), No::RiskRate)?;
    refuse(either(|party, wish| is_above(wish.qty.0, party.limits.qty_max)), No::RiskQty)?;
    let qty = u128::from(wish.likeness.qty.0);
    let notional = wish.valued_at.map_or(0, |price| price.0 as u128 * qty);
    let is_too_much = |party: &Party| {
        let limit = u128::from(party.limits.notional_max);
        limit != 0 && notional > limit * wish.units
    };
    refuse(is_too_much(session) | is_too_much(account), No::RiskNotional)?;
    let is_full = |party: &Party, live: u32| is_above(u64::from(live) + 1, party.limits.orders_max);
    let full = is_full(session, wish.session_live) | is_full(account, account.live);
    refuse(wish.is_new && full, No::RiskOpenOrders)
}

/// True if `limit` is not 0 and `value` exceeds it.
#[inline]
fn is_above(value: u64, limit: impl Into<u64>) -> bool {
    let limit = limit.into();
    limit != 0 && value > limit
}

/// Checks the price collar, and whether a new order duplicates the previous one.
#[inline(always)]
fn check_prices(both: [&Party; 2], wish: &Wish) -> Result<(), OrderRejectReason> {
    use OrderRejectReason as No;
    let price = wish.likeness.price;
    let is_far = |party: &&Party| {
        let collar = party.limits.collar as u64;
        let far = |market: Price| price.0.abs_diff(market.0) > collar;
        collar != 0 && price != Price::NULL && wish.market.is_some_and(far)
    };
    if both.iter().any(is_far) {
        return Err(No::RiskCollar);
    }
    if wish.is_new && both.iter().any(|party| party.is_duplicate(wish)) {
        return Err(No::RiskDuplicate);
    }
    Ok(())
}
