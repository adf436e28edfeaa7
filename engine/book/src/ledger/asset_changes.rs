//! Adds assets, raises their decimals, and corrects those that nothing uses.
//!
//! Invariants: more decimals change the value of no balance, and make no hold grow.
//! Limits: a change of an asset reads the table of balances, the reservations, and the live
//! orders, all in one record.
//! Source: RULES.md, *Changes of an asset*.

use super::Funds;
use super::balances::Key;
use super::holds::paying;
use crate::book::Book;
use crate::instrument::asset_amounts::Pair;
use crate::tables::orders::Slot;
use gavel_contract::{Additions, AssetTotals};
use gavel_types::limits::{AMOUNT_MAX, ASSETS_MAX};
use gavel_types::{Asset, AssetId, Feature, Money, Price, SteeringResult as No};

/// How many new units make an old one; `None` unless the change only adds decimals.
fn factor(old: &Asset, new: &Asset) -> Option<i128> {
    let added = new.decimals.checked_sub(old.decimals).filter(|_| old.name == new.name)?;
    Some(10_i128.pow(added.into()))
}

impl Book {
    pub(crate) fn vet_asset(&self, asset: &Asset, more: &mut Additions) -> Result<(), No> {
        match self.funds.totals(asset.id) {
            Some(old) if self.has(Feature::LedgerCorrections) => {
                self.vet_changed_asset(old, asset, more)
            }
            _ => self.vet_new_asset(asset, more),
        }
    }

    pub(super) fn vet_new_asset(&self, asset: &Asset, more: &mut Additions) -> Result<(), No> {
        more.assets += 1;
        more.balances += 1;
        let id = self.funds.assets.len() as u32 + more.assets;
        let is_next = u32::from(asset.id.0) == id && self.funds.named(&asset.name).is_none();
        if !is_next || !asset.is_valid() || !self.has(Feature::Ledger) {
            return Err(No::ValueIncorrect);
        }
        let rows = self.funds.balances.table.len() + more.balances;
        let fits = id <= ASSETS_MAX && rows <= self.regime.limits.balances_max;
        fits.ok_or(No::NoRoom)
    }

    fn vet_changed_asset(
        &self,
        old: &AssetTotals,
        new: &Asset,
        more: &mut Additions,
    ) -> Result<(), No> {
        let comes_first = more.defined.is_none() && more.lent == 0;
        let is_own_name = self.funds.named(&new.name).is_none_or(|it| it.asset.id == new.id);
        if !comes_first || !is_own_name || !new.is_valid() {
            return Err(No::ValueIncorrect);
        }
        more.changes_asset = true;
        let Some(factor) = factor(&old.asset, new) else {
            return if self.uses_asset(new.id) { Err(No::OrdersLive) } else { Ok(()) };
        };
        let balances = &self.funds.balances;
        let debts = balances.debts.iter().filter(|key| key.asset() == new.id);
        let owed: i128 = debts.map(|key| -balances.get(*key).available()).sum();
        (old.supply.abs() + owed <= AMOUNT_MAX / factor).ok_or(No::NoRoom)
    }

    /// True if a symbol names the asset, or an account has a balance in it.
    #[must_use]
    pub fn uses_asset(&self, id: AssetId) -> bool {
        let mut rows = self.funds.balances.table.iter();
        self.books.iter().any(|it| it.rules.pair.assets.contains(&id))
            || rows.any(|it| it.key.asset() == id && it.total | it.held != 0)
    }

    /// Adds or changes an asset that has passed [`Self::vet_asset`].
    pub(crate) fn put_asset(&mut self, new: Asset) {
        let Some(old) = self.funds.totals(new.id).map(|it| it.asset) else {
            return self.funds.add_asset(new);
        };
        self.funds.totals_mut(new.id).asset = new;
        self.funds.names.retain(|(_, id)| *id != new.id);
        self.funds.index_name(new);
        let Some(factor) = factor(&old, &new).filter(|it| *it > 1) else { return };
        self.scheduler.stop_metering();
        self.funds.multiply(new.id, factor);
        self.multiply_trial_reservations(new.id, factor);
        // The holds are now those of the orders in the old units, times the factor.
        self.for_each_order_in(new.id, |book, slot| book.take_out_hold(slot, new.id, factor));
        for book in self.books.iter_mut().filter(|it| it.rules.pair.assets.contains(&new.id)) {
            if book.rules.pair.assets[1] == new.id {
                book.amount_left.1 = Money::new(book.amount_left.1.get().saturating_mul(factor));
            }
            let rules = &mut book.rules;
            rules.contract.funding = rules.contract.funding.with_asset(new);
            rules.pair = Pair::new(&rules.contract.funding, rules.qty_scale);
        }
        self.for_each_order_in(new.id, |book, slot| book.put_in_hold(slot, new.id));
    }

    /// Visits the live orders of the symbols that name an asset.
    fn for_each_order_in(&mut self, asset: AssetId, visit: impl Fn(&mut Self, Slot)) {
        for slot in (0..self.orders.used()).map(Slot) {
            let node = self.orders.node(slot);
            if node.is_live() && self.pair(node.order.book).assets.contains(&asset) {
                visit(self, slot);
            }
        }
    }

    /// What an order's open quantity would pay at the price at which it is held, without fees.
    fn value_held_by(&self, slot: Slot) -> i128 {
        let order = self.orders.order(slot);
        let has_price = order.price != Price::NULL;
        let price = if has_price { order.price } else { self.funds.bases[slot.index()] };
        self.pair(order.book).value().up(paying(order.side, price, self.orders.open(slot)))
    }

    /// An order's balance in one of its two assets, and what it holds there.
    fn hold_in(&self, slot: Slot, asset: AssetId) -> (Key, i128) {
        let order = self.orders.order(slot);
        let nth = usize::from(self.pair(order.book).assets[1] == asset);
        (Key::of(order.account, asset), self.held_by(slot)[nth])
    }

    /// Frees an order's hold, while its symbol still has the old units and its balance the new.
    fn take_out_hold(&mut self, slot: Slot, asset: AssetId, factor: i128) {
        let (key, held) = self.hold_in(slot, asset);
        self.funds.balances.post(key, (0, -held * factor), 0);
        if self.pair(self.orders.order(slot).book).assets[1] == asset {
            let value = self.value_held_by(slot);
            let stake = &mut self.funds.pledges[slot.index()].stake;
            *stake = stake.without_credit(value);
        }
    }

    fn put_in_hold(&mut self, slot: Slot, asset: AssetId) {
        let (key, held) = self.hold_in(slot, asset);
        self.funds.balances.post(key, (0, held), 0);
        let order = *self.orders.order(slot);
        self.renew_pledge(slot, &order, self.held_by(slot));
    }
}

impl Funds {
    /// Expresses the balances, the reservations and the sums of an asset in smaller units.
    fn multiply(&mut self, asset: AssetId, factor: i128) {
        self.balances.multiply(asset, factor);
        for it in self.reservations.rows.iter_mut().filter(|it| it.balance.asset() == asset) {
            it.amount = Money::new(it.amount.get() * factor);
        }
        let totals = self.totals_mut(asset);
        totals.supply *= factor;
        totals.reserved *= factor;
    }
}
