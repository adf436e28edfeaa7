//! Scoped limits, and corrections of positions and prices, in the naive book.
//!
//! Source: RULES.md, "Scoped limits" and "Adjustments".

use super::mass_cancel::MassCancel;
use super::order::{Order, some_price};
use super::risk::{Limits, is_within_collar};
use super::{ReferenceBook, ensure};
use crate::Holder;
use gavel_contract::Additions;
use gavel_types::limits::FIRMS_MAX;
use gavel_types::{
    Account, CancelReason, Centre, Feature, FirmId, HolderId, OrderRejectReason, Price, Reprice,
    ScopedLimits, SetPosition, Split, SteeringResult as No, SymbolId, Width,
};

pub(super) fn holder_of(id: HolderId) -> Holder {
    if id.firm == FirmId::NONE { Holder::Account(id.account) } else { Holder::Firm(id.firm) }
}

impl ReferenceBook {
    /// Those of a holder's scoped limits that apply to an order, with collars as distances.
    pub(super) fn scoped_limits(
        &self,
        holder: Holder,
        order: &Order,
    ) -> impl Iterator<Item = Limits> {
        let symbol = self.symbol(order.symbol);
        let currencies = [<_>::default(), symbol.terms.product.contract.currency];
        let applies = move |it: &&ScopedLimits| {
            holder_of(it.holder) == holder
                && [ScopedLimits::ALL, order.symbol].contains(&it.symbol)
                && currencies.contains(&it.currency)
        };
        self.scoped.iter().filter(applies).map(move |it| {
            let best = || self.best(order.symbol, order.side.opposite());
            let middle = symbol.last_or_reference().or_else(best);
            let width = Width::of_millionths(it.collar_millionths);
            Limits {
                qty_max: it.qty_max.0,
                notional_max: it.value_max,
                position_max: it.position_max.0,
                collar: middle
                    .and_then(|middle| symbol.distance(width, middle, self.rules))
                    .unwrap_or(0),
                ..Limits::default()
            }
        })
    }

    /// "Each for quantity, value, position and collar."
    pub(super) fn check_scoped(
        &self,
        order: &Order,
        holder: Holder,
    ) -> Result<(), OrderRejectReason> {
        use OrderRejectReason::{RiskCollar, RiskNotional, RiskPosition, RiskQty};
        let symbol = self.symbol(order.symbol);
        let limits = || self.scoped_limits(holder, order);
        ensure(limits().all(|it| it.qty_max == 0 || order.qty <= it.qty_max), RiskQty)?;
        ensure(!limits().any(|it| self.is_worth_more(order, it.notional_max)), RiskNotional)?;
        ensure(
            limits().all(|it| self.is_within_position(order, holder, it.position_max)),
            RiskPosition,
        )?;
        ensure(limits().all(|it| is_within_collar(order, symbol, it.collar)), RiskCollar)
    }

    /// Checks that a holder is well named and, if it `is_tracked` from now on, has a place.
    fn check_holder(&self, id: HolderId, is_tracked: bool, more: &mut Additions) -> Result<(), No> {
        let is_one = (id.firm == FirmId::NONE) != (id.account == Account(0));
        ensure(is_one && id.firm.0 <= FIRMS_MAX, No::ValueIncorrect)?;
        if is_tracked && id.firm == FirmId::NONE && more.holder.replace(id) != Some(id) {
            self.check_account_room(id.account, 0, more)?;
        }
        Ok(())
    }

    pub(super) fn check_limit(&self, asked: &ScopedLimits, more: &mut Additions) -> Result<(), No> {
        let has_scope = match asked.symbol {
            ScopedLimits::ALL => asked.qty_max.0 == 0 && asked.position_max.0 == 0,
            _ => asked.currency == <_>::default(),
        };
        ensure(has_scope, No::ValueIncorrect)?;
        self.check_holder(asked.holder, !asked.is_unlimited(), more)?;
        let is_new = !asked.is_unlimited() && self.scoped.iter().all(|it| it.key() != asked.key());
        more.scoped += u32::from(is_new);
        ensure(self.scoped.len() as u32 + more.scoped <= self.plan.positions_max, No::NoRoom)
    }

    pub(super) fn check_position(
        &self,
        asked: &SetPosition,
        more: &mut Additions,
    ) -> Result<(), No> {
        ensure(self.symbols.contains_key(&asked.symbol), No::UnknownSymbol)?;
        self.check_holder(asked.holder, true, more)?;
        let is_counted = self.positions.contains_key(&(holder_of(asked.holder), asked.symbol));
        more.positions += u32::from(!is_counted);
        ensure(self.positions.len() as u32 + more.positions <= self.plan.positions_max, No::NoRoom)
    }

    fn track(&mut self, holder: HolderId) {
        match holder_of(holder) {
            Holder::Account(account) => _ = self.account_named(account, 0),
            Holder::Firm(firm) => self.track_firm(firm),
        }
    }

    pub(super) fn set_limit(&mut self, asked: &ScopedLimits) {
        self.scoped.retain(|it| it.key() != asked.key());
        let is_known =
            asked.symbol == ScopedLimits::ALL || self.symbols.contains_key(&asked.symbol);
        if is_known && !asked.is_unlimited() {
            self.track(asked.holder);
            self.scoped.push(*asked);
        }
    }

    /// Ends the positions and scoped limits of a firm that leaves, or of one of its accounts.
    pub(super) fn end_holder(&mut self, holder: Holder) {
        self.positions.retain(|(of, _), _| *of != holder);
        self.scoped.retain(|it| holder_of(it.holder) != holder);
    }

    pub(super) fn set_position(&mut self, asked: &SetPosition) {
        self.track(asked.holder);
        let key = (holder_of(asked.holder), asked.symbol);
        self.positions.insert(key, asked.net.into());
        self.quotas.since.insert(key, self.matches);
    }

    /// The net quantity of each counted position, ascending by holder and symbol.
    pub fn net_positions(&self) -> impl Iterator<Item = (Holder, SymbolId, i128)> {
        self.positions.iter().map(|(&(holder, symbol), &net)| (holder, symbol, net))
    }

    pub(super) fn check_split(&self, asked: Split) -> Result<(), No> {
        ensure(self.symbols.contains_key(&asked.symbol), No::UnknownSymbol)?;
        ensure(
            asked.new > 0 && asked.old > 0 && !self.is_funded(asked.symbol),
            No::ValueIncorrect,
        )?;
        let backlog = self.backlog(asked.symbol);
        ensure(backlog.leaving.is_none() && backlog.waiting.is_empty(), No::OrdersLive)
    }

    pub(super) fn split(&mut self, asked: Split) {
        let new = i128::from(asked.new);
        let old = i128::from(asked.old);
        let symbol = self.symbol_mut(asked.symbol);
        let terms = symbol.terms;
        symbol.reference = symbol.last_or_reference().map(|price| {
            let price = (i128::from(price.0) * old).div_euclid(new).min(terms.price_max.0.into());
            Price(terms.round_down(price).max(terms.round_up(terms.price_min.0.into())) as i64)
        });
        symbol.last = None;
        symbol.guards.anchor_at(None);
        self.convert(asked.symbol, new, old);
        let all = MassCancel::of_all(CancelReason::Killed);
        let is_for_split = self.has(Feature::SplitCancels);
        self.begin_mass_cancel(MassCancel { symbol: Some(asked.symbol), is_for_split, ..all });
    }

    /// Converts "net positions and scoped quantities and positions, towards 0".
    pub(super) fn convert(&mut self, symbol: SymbolId, new: i128, old: i128) {
        let former = self.symbol(symbol).guards.rescaled[0];
        self.symbol_mut(symbol).guards.rescaled = [self.matches, new as u64, old as u64];
        for (key, net) in self.positions.iter_mut().filter(|(key, _)| key.1 == symbol) {
            *net = (net.saturating_mul(new) / old).clamp(-(1 << 119), 1 << 119);
            let since = self.quotas.since.entry(*key).or_default();
            *since = former.max(*since);
        }
        let scoped = self.scoped.iter_mut().filter(|it| it.symbol == symbol);
        for limit in scoped.flat_map(|it| [&mut it.qty_max.0, &mut it.position_max.0]) {
            if *limit != 0 {
                *limit = (i128::from(*limit) * new / old).clamp(1, u64::MAX.into()) as u64;
            }
        }
    }

    pub(super) fn reprice(&mut self, asked: &Reprice) {
        let Some(symbol) = self.symbols.get_mut(&asked.symbol) else { return };
        let instead = some_price(asked.instead).filter(|it| symbol.takes_reference(*it));
        let present = match asked.of {
            Centre::Market => symbol.last_or_reference().filter(|it| *it != asked.instead),
            Centre::Middle => symbol.static_middle(),
            Centre::Reference => symbol.last.and(symbol.reference),
            Centre::Given if instead.is_none() => return,
            Centre::Given => {
                symbol.reference = instead;
                symbol.last = None;
                return symbol.guards.anchor_at(None);
            }
        };
        if present != Some(asked.busted) {
            return;
        }
        if asked.of == Centre::Middle {
            return symbol.guards.anchor_at(instead);
        }
        let stands = asked.of == Centre::Market && symbol.last.is_some();
        if stands {
            symbol.guards.anchor_at(symbol.static_middle());
            symbol.last = None;
        }
        symbol.reference = instead.or(symbol.reference.filter(|_| stands));
    }
}
