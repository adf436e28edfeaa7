//! Risk limits in the naive book, and their state: rate tokens, positions and the last order.
//!
//! Invariants: an order that fails a risk check takes no token and is not kept as the last order.
//! Source: RULES.md, "Risk".

use super::order::Order;
use super::symbols::Symbol;
use super::{ReferenceBook, ensure};
use crate::Holder;
use alloc::vec::Vec;
use gavel_types::{
    Account, Feature, FirmId, Nanos, OrderRejectReason as No, Price, SessionSlot, SetRisk, Side,
    SymbolId,
};

/// The size of one token in bucket units; each order takes one token.
const TOKEN: u128 = 1_000_000_000;

/// Whose order the duplicate check remembers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sender {
    Session(SessionSlot),
    Account(Account),
    Firm(FirmId),
}

/// The risk state of a session, an account or a firm that has, or had, limits or a switch.
#[derive(Clone, Copy, Debug)]
pub(super) struct Party {
    pub(super) limits: Limits,
    pub(super) killed: bool,
    /// A firm's own kill switch.
    pub(super) is_killed_by_firm: bool,
    pub(super) stopped: bool,
    /// The last match before the party was tracked.
    pub(super) since: u64,
    /// The token bucket's content at `filled_at`.
    pub(super) units: u64,
    pub(super) filled_at: Nanos,
    /// The last new order that passed, and when.
    pub(super) last_order: Option<(Likeness, Nanos)>,
}

/// Risk limits; 0 means unlimited.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Limits {
    pub(super) qty_max: u64,
    pub(super) notional_max: u64,
    pub(super) position_max: u64,
    pub(super) collar: i64,
    pub(super) orders_max: u32,
    pub(super) rate_per_s: u32,
    pub(super) rate_burst: u32,
    pub(super) duplicate_ms: u32,
}

/// The fields that the duplicate check compares.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Likeness {
    pub(super) symbol: SymbolId,
    pub(super) side: Side,
    pub(super) price: Option<Price>,
    pub(super) stop_px: Option<Price>,
    pub(super) qty: u64,
}

impl Limits {
    pub(super) fn asked(asked: &SetRisk) -> Self {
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

    /// The token bucket's capacity, in units.
    pub(super) fn bucket(&self) -> u128 {
        u128::from(self.rate_burst) * TOKEN
    }
}

impl Party {
    /// A party without limits.
    pub(super) fn new(now: Nanos) -> Self {
        let limits = Limits::default();
        Self {
            limits,
            killed: false,
            is_killed_by_firm: false,
            stopped: false,
            since: 0,
            units: 0,
            filled_at: now,
            last_order: None,
        }
    }

    /// "Buckets are full anew, and the last order for the duplicate check is forgotten."
    pub(super) fn limit(&mut self, limits: Limits, now: Nanos) {
        *self = Self {
            limits,
            units: limits.bucket() as u64,
            filled_at: now,
            last_order: None,
            ..*self
        };
    }

    /// The token bucket's content at `now`, in units.
    fn units_at(&self, now: Nanos) -> u128 {
        let gained = u128::from(self.limits.rate_per_s) * u128::from(now.since(self.filled_at));
        (u128::from(self.units) + gained).min(self.limits.bucket())
    }

    fn has_token(&self, now: Nanos) -> bool {
        self.limits.rate_per_s == 0 || self.units_at(now) >= TOKEN
    }

    /// Takes a token for an order that passed, and keeps a new order for the duplicate check.
    fn passed(&mut self, now: Nanos, new: Option<Likeness>) {
        if self.limits.rate_per_s != 0 {
            self.units = (self.units_at(now) - TOKEN) as u64;
            self.filled_at = now;
        }
        self.last_order = new.map(|likeness| (likeness, now)).or(self.last_order);
    }
}

impl ReferenceBook {
    /// Check 9: runs the risk checks and takes tokens. For a replace, `order` has the new terms.
    pub(super) fn pass_risk(&mut self, order: &Order, is_new: bool) -> Result<(), No> {
        if !self.has(Feature::ExposureLimits) {
            self.begin_position(order.account, order.symbol, self.matches);
        }
        ensure(!self.is_blocked(order), No::Killed)?;
        let firm = self.firm(order.account);
        self.check_scoped(order, Holder::Firm(firm))?;
        self.check_scoped(order, Holder::Account(order.account))?;
        self.check_risk(order, is_new, (None, Holder::Firm(firm)))?;
        let session = self.sessions.get(&order.session);
        self.check_risk(order, is_new, (session, Holder::Account(order.account)))?;
        let now = self.now;
        let likeness = (is_new && !self.has(Feature::ExposureLimits)).then(|| likeness_of(order));
        let session = self.sessions.get_mut(&order.session);
        let account = self.accounts.get_mut(&order.account);
        for party in session.into_iter().chain(account).chain(self.firms.get_mut(&firm)) {
            party.passed(now, likeness);
        }
        Ok(())
    }

    /// "Only an accepted order or replace begins a position, and only an accepted order is
    /// remembered."
    pub(super) fn note_accepted(&mut self, order: &Order, is_new: bool) {
        if !self.has(Feature::ExposureLimits) {
            return;
        }
        self.begin_position(order.account, order.symbol, self.matches);
        for (sender, party) in self.senders(order) {
            if is_new && party.limits.duplicate_ms != 0 && !order.is_quote() {
                self.recent.push_back((Some(sender), likeness_of(order), self.now));
                let party = match sender {
                    Sender::Session(id) => self.sessions.get_mut(&id),
                    Sender::Account(id) => self.accounts.get_mut(&id),
                    Sender::Firm(id) => self.firms.get_mut(&id),
                };
                party.expect("a sender has a state").last_order =
                    Some((likeness_of(order), self.now));
            }
        }
        let remembered_max = (self.plan.orders_max as usize / 8).max(64);
        let too_many = self.recent.len().saturating_sub(remembered_max);
        self.recent.drain(..too_many);
    }

    /// Forgets a party's orders for the duplicate check.
    pub(super) fn forget_recent(&mut self, sender: Sender) {
        self.recent.iter_mut().filter(|it| it.0 == Some(sender)).for_each(|it| it.0 = None);
    }

    /// Those of an order's session, account and firm that have a risk state.
    fn senders(&self, order: &Order) -> Vec<(Sender, Party)> {
        let firm = self.firm(order.account);
        let all = [
            (Sender::Session(order.session), self.sessions.get(&order.session)),
            (Sender::Account(order.account), self.accounts.get(&order.account)),
            (Sender::Firm(firm), self.firms.get(&firm)),
        ];
        all.into_iter().filter_map(|(sender, party)| Some((sender, *party?))).collect()
    }

    /// The limits that bound a live order's trades: none before version 5.
    pub(super) fn limits_of(&self, order: &Order) -> Vec<Limits> {
        let senders = self.senders(order).into_iter().filter(|_| self.has(Feature::ExposureLimits));
        let scoped =
            self.holders(order.account).into_iter().flat_map(|it| self.scoped_limits(it, order));
        senders.map(|(_, party)| party.limits).chain(scoped).collect()
    }

    /// True if so much of the order at `price` is worth more than one of its limits allows.
    pub(super) fn exceeds_value(&self, order: &Order, qty: u64, price: Price) -> bool {
        let terms = &self.symbol(order.symbol).terms;
        let mut limits = self.limits_of(order).into_iter().map(|it| it.notional_max);
        limits.any(|most| most != 0 && terms.weigh(qty, price, most).is_gt())
    }

    /// True if an order that enters is beyond this limit on value, which is 0 for none.
    pub(super) fn is_worth_more(&self, order: &Order, most: u64) -> bool {
        let terms = &self.symbol(order.symbol).terms;
        most != 0
            && self.valued_at(order).is_some_and(|it| terms.weigh(order.open(), it, most).is_gt())
    }

    /// True if a triggered order is beyond a limit on its quantity, value, price or position.
    pub(super) fn exceeds_limits(&self, order: &Order) -> bool {
        let symbol = self.symbol(order.symbol);
        let is_beyond = |it: &Limits| {
            it.qty_max != 0 && order.qty > it.qty_max || !is_within_collar(order, symbol, it.collar)
        };
        let is_too_long = |holder: Holder| {
            let limits =
                self.scoped_limits(holder, order).chain(self.party(holder).map(|it| it.limits));
            let most = limits.map(|it| it.position_max).filter(|it| *it != 0).min().unwrap_or(0);
            match self.positions.contains_key(&(holder, order.symbol)) {
                true => !self.is_within_position(order, holder, most),
                false => most != 0 && order.open() > most,
            }
        };
        self.limits_of(order).iter().any(is_beyond)
            || self.valued_at(order).is_some_and(|it| self.exceeds_value(order, order.open(), it))
            || self.has(Feature::ExposureLimits)
                && self.holders(order.account).into_iter().any(is_too_long)
    }

    pub(super) fn party(&self, holder: Holder) -> Option<&Party> {
        match holder {
            Holder::Account(account) => self.accounts.get(&account),
            Holder::Firm(firm) => self.firms.get(&firm),
        }
    }

    /// An account and its firm.
    fn holders(&self, account: Account) -> [Holder; 2] {
        [Holder::Account(account), Holder::Firm(self.firm(account))]
    }

    /// True if a stop or a kill switch covers the order.
    fn is_blocked(&self, order: &Order) -> bool {
        let holders = self.holders(order.account).into_iter().filter_map(|it| self.party(it));
        let mut parties = holders.chain(self.sessions.get(&order.session));
        self.killed
            || self.stopped
            || self.symbol(order.symbol).killed
            || parties.any(|p| p.killed || p.is_killed_by_firm || p.stopped)
    }

    /// "An order under a kill switch or a stop halts nothing."
    pub(super) fn is_blocked_before_band(&self, order: &Order) -> bool {
        self.has(Feature::EarlyKillSwitch) && self.is_blocked(order)
    }

    /// Checks 2 to 8 for a session, if given, and an account or a firm.
    fn check_risk(
        &self,
        order: &Order,
        is_new: bool,
        (session, holder): (Option<&Party>, Holder),
    ) -> Result<(), No> {
        let symbol = *self.symbol(order.symbol);
        let account = self.party(holder);
        let parties: Vec<&Party> = session.into_iter().chain(account).collect();
        ensure(parties.iter().all(|p| p.has_token(self.now)), No::RiskRate)?;
        let limits: Vec<Limits> = parties.iter().map(|p| p.limits).collect();
        let exceeds_qty = |l: &Limits| l.qty_max != 0 && order.qty > l.qty_max;
        ensure(!limits.iter().any(exceeds_qty), No::RiskQty)?;
        let exceeds_notional = |l: &Limits| self.is_worth_more(order, l.notional_max);
        ensure(!limits.iter().any(exceeds_notional), No::RiskNotional)?;
        if is_new {
            let of_session = session.map_or(0, |p| p.limits.orders_max);
            let live = self.live.iter().filter(|o| o.session == order.session).count();
            ensure(of_session == 0 || live < of_session as usize, No::RiskOpenOrders)?;
            let of_account = account.map_or(0, |p| p.limits.orders_max);
            let live =
                self.live.iter().filter(|o| self.holders(o.account).contains(&holder)).count();
            ensure(of_account == 0 || live < of_account as usize, No::RiskOpenOrders)?;
        }
        let position_max = account.map_or(0, |p| p.limits.position_max);
        ensure(self.is_within_position(order, holder, position_max), No::RiskPosition)?;
        ensure(limits.iter().all(|l| is_within_collar(order, &symbol, l.collar)), No::RiskCollar)?;
        let senders = [
            (Sender::Session(order.session), session),
            match holder {
                Holder::Account(id) => (Sender::Account(id), account),
                Holder::Firm(id) => (Sender::Firm(id), account),
            },
        ];
        let is_duplicate = |(sender, party): (Sender, Option<&Party>)| {
            party.is_some_and(|party| self.is_duplicate(sender, party, &likeness_of(order)))
        };
        let is_checked = is_new && !order.is_quote();
        ensure(!(is_checked && senders.into_iter().any(is_duplicate)), No::RiskDuplicate)
    }

    fn is_duplicate(&self, sender: Sender, party: &Party, likeness: &Likeness) -> bool {
        let within_ns = u64::from(party.limits.duplicate_ms) * 1_000_000;
        let is_same =
            |(other, at): (Likeness, Nanos)| other == *likeness && self.now.since(at) < within_ns;
        party.last_order.is_some_and(is_same)
            || self.recent.iter().any(|it| it.0 == Some(sender) && is_same((it.1, it.2)))
    }

    /// The price at which an order is valued, if one is known: "StopPx, else the other side's best,
    /// else the last trade's, else the reference". A sale is valued no lower than it would trade.
    fn valued_at(&self, order: &Order) -> Option<Price> {
        let symbol = self.symbol(order.symbol);
        let others = self.resting(order.symbol, order.side.opposite()).into_iter();
        let is_passed_over = |it: &&Order| {
            self.has(Feature::ExposureLimits) && it.is_all_or_none() && it.open() > order.open()
        };
        let best = others.map(|at| &self.live[at]).find(|it| !is_passed_over(it));
        let best = best.map(Order::resting_price);
        let Some(own) = order.price.or(order.stop_px) else {
            return best.or(symbol.last_or_reference());
        };
        let expected = if symbol.is_continuous() { best } else { symbol.last_or_reference() };
        let expected = order
            .stop_px
            .or(expected)
            .filter(|_| self.has(Feature::ExposureLimits) && order.side == Side::Sell);
        expected.max(Some(Price(own.0.abs())))
    }

    /// "A buy fails if net + open buys + quantity > position_max, a sale if open sells + quantity -
    /// net > position_max."
    pub(super) fn is_within_position(
        &self,
        order: &Order,
        holder: Holder,
        position_max: u64,
    ) -> bool {
        if position_max == 0 {
            return true;
        }
        let key = (holder, order.symbol);
        // A position that is not counted yet will be if there is room, the account's first.
        let before = self.holders(order.account).into_iter().take_while(|it| *it != holder);
        let is_new = |it: &Holder| {
            self.party(*it).is_some() && !self.positions.contains_key(&(*it, order.symbol))
        };
        let has_room = self.has_position_room(holder, before.filter(is_new).count() as u32);
        let Some(net) = self.positions.get(&key).copied().or(has_room.then_some(0)) else {
            return false;
        };
        let is_counted = |o: &&Order| {
            // For a replace, skip the old version of the order; the new one is added below.
            self.holders(o.account).contains(&holder)
                && (o.symbol, o.side) == (order.symbol, order.side)
                && o.id != order.id
        };
        let others: i128 = self.live.iter().filter(is_counted).map(|o| i128::from(o.open())).sum();
        let signed_net = if order.side == Side::Buy { net } else { -net };
        signed_net + others + i128::from(order.open()) <= i128::from(position_max)
    }

    /// Starts to track the positions of an account and its firm at 0, each if it is tracked and
    /// there is room. They hold the trades after `since`.
    pub(super) fn begin_position(&mut self, account: Account, symbol: SymbolId, since: u64) {
        for holder in self.holders(account) {
            let is_new =
                self.party(holder).is_some() && !self.positions.contains_key(&(holder, symbol));
            if is_new && self.has_position_room(holder, 0) {
                self.positions.insert((holder, symbol), 0);
                self.quotas.since.insert(
                    (holder, symbol),
                    if self.has(Feature::Adjustments) { since } else { 0 },
                );
            }
        }
    }

    /// Adds a trade to the account's protection, and to the positions of the account and its firm,
    /// starting to track them if necessary.
    pub(super) fn count_trade(&mut self, order: &Order, qty: u64) {
        self.count_for_protection(order, qty);
        self.begin_position(order.account, order.symbol, self.matches - 1);
        for holder in self.holders(order.account) {
            if let Some(net) = self.positions.get_mut(&(holder, order.symbol)) {
                *net += i128::from(qty) * if order.side == Side::Buy { 1 } else { -1 };
            }
        }
    }
}

pub(super) fn is_within_collar(order: &Order, symbol: &Symbol, collar: i64) -> bool {
    let (Some(price), Some(middle)) = (order.price, symbol.last_or_reference()) else {
        return true;
    };
    collar == 0 || price.0.abs_diff(middle.0) <= collar.unsigned_abs()
}

fn likeness_of(order: &Order) -> Likeness {
    Likeness {
        symbol: order.symbol,
        side: order.side,
        price: order.price,
        stop_px: order.stop_px,
        qty: order.qty,
    }
}
