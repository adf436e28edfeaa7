//! Finds what a change *loosens*: the credentials that it replaces, the rights that it widens and
//! the limits that it raises or removes.
//!
//! Invariants: nothing tells an outdated file from a current one, so only the direction counts.
//! Not here: refusing a venue file for it (gavel-node).

use super::Planner;
use crate::reference_data_copy::ClientKey;
use gavel_api::model::{FixSession, Instrument};
use gavel_book::SymbolSettings;
use gavel_types::{
    DefineSymbol, KeyRole, Price, ProtectionLimits, QuotaEntry, RiskLimits, ScopedLimits, Width,
};
use std::collections::BTreeMap;

impl Planner<'_> {
    /// Notes what the change loosens of keys, FIX sessions, firms and freezes.
    pub(super) fn note_loosened(&mut self) {
        let before = self.before;
        let after = &self.after;
        let loosened = &mut self.plan.loosened;
        if before.requires_keys() && !after.requires_keys() {
            loosened.push("the need for keys".into());
        }
        for new in after.valid_keys() {
            if before.keys.get(&new.key.identity.key_id).is_some_and(|old| widens_key(old, new)) {
                loosened.push(format!("the rights of key {}", new.key.name));
            }
        }
        for (id, new) in &after.fix {
            let new = &new.terms.definition;
            let name = new.name.clone().unwrap_or_default();
            match before.fix.get(id).map(|old| widens_fix(&old.terms.definition, new)) {
                None => self.plan.added_fix.push(name),
                Some(true) => loosened.push(format!("the access of FIX session {name}")),
                Some(false) => {}
            }
        }
        let owned = before.firms.iter().map(|(id, it)| it.accounts.iter().map(move |it| (it, id)));
        let owners: BTreeMap<_, _> = owned.flatten().collect();
        for (id, new) in after.firms.iter().filter(|(_, it)| !it.has_left) {
            let moved = new.accounts.iter().filter(|it| owners.get(it).is_some_and(|it| it != &id));
            loosened.extend(moved.map(|account| format!("the owner of account {account}")));
            let Some(old) = before.firms.get(id) else { continue };
            if !new.without(Some(old)).is_empty() {
                self.plan.firms_with_new_accounts.push(new.name.clone());
            }
            if old.has_left {
                loosened.push(format!("the removal of firm {}", new.name));
            } else if loosens_limits(&old.controls.limits, &new.controls.limits)
                || loosens_quotas(&old.quotas, &new.quotas)
            {
                loosened.push(format!("the limits of firm {}", new.name));
            }
        }
        let thawed = before.frozen.difference(&after.frozen);
        loosened.extend(thawed.map(|account| format!("the freeze of account {account}")));
    }
}

fn widens_key(old: &ClientKey, new: &ClientKey) -> bool {
    let role = |it: &ClientKey| (it.key.identity.role, it.is_gateway, it.is_custodian);
    let is_lowered = match role(new) {
        (KeyRole::Read, false, false) => old.key.identity.role != KeyRole::Read,
        (KeyRole::Trade, false, false) => old.key.identity.role == KeyRole::Admin,
        _ => false,
    };
    let had = &old.key.sessions;
    let has = &new.key.sessions;
    let gains_session = has.is_empty() || has.iter().any(|it| !had.contains(it));
    role(old) != role(new) && !is_lowered
        || old.firm != new.firm
        || old.needs_tls && !new.needs_tls
        || !had.is_empty() && gains_session
}

fn widens_fix(old: &FixSession, new: &FixSession) -> bool {
    old.password_hash != new.password_hash
        || old.certificate != new.certificate
        || old.disabled.is_some() && new.disabled.is_none()
        || old.drop_copy != new.drop_copy && new.drop_copy.as_deref() == Some("all")
}

/// True if an upper bound rises, or is removed by 0.
fn rises<T: Copy + Default + PartialOrd>(old: T, new: T) -> bool {
    old != T::default() && (new == T::default() || new > old)
}

pub(super) fn loosens_limits(old: &RiskLimits, new: &RiskLimits) -> bool {
    rises(old.qty_max.0, new.qty_max.0)
        || rises(old.notional_max, new.notional_max)
        || rises(old.position_max.0, new.position_max.0)
        || rises(old.collar.0, new.collar.0)
        || rises(old.orders_max, new.orders_max)
        || rises(old.rate_per_s, new.rate_per_s)
        || old.rate_per_s != 0 && new.rate_burst.max(1) > old.rate_burst.max(1)
        || new.duplicate_ms < old.duplicate_ms
}

fn loosens_quotas(old: &QuotaEntry, new: &QuotaEntry) -> bool {
    let each = |it: &QuotaEntry| {
        let QuotaEntry { sessions, connections, orders, levels, positions, accounts, rows } = *it;
        [sessions, connections, orders, levels, positions, accounts, rows]
    };
    std::iter::zip(each(old), each(new)).any(|(old, new)| rises(old, new))
}

pub(super) fn loosens_scope(old: &ScopedLimits, new: &ScopedLimits) -> bool {
    rises(old.qty_max.0, new.qty_max.0)
        || rises(old.position_max.0, new.position_max.0)
        || rises(old.value_max, new.value_max)
        || rises(old.collar_millionths, new.collar_millionths)
}

pub(super) fn loosens_protection(old: &ProtectionLimits, new: &ProtectionLimits) -> bool {
    rises(old.volume_max, new.volume_max)
        || rises(old.net_max, new.net_max)
        || rises(old.fills_max, new.fills_max)
        || new.window_ms < old.window_ms
}

/// True if the request names a bound of price or quantity that admits more than the old one.
pub(super) fn loosens_bounds(old: &DefineSymbol, new: &DefineSymbol, given: &Instrument) -> bool {
    let qty_max = |it: &DefineSymbol, other: &DefineSymbol| {
        u128::from(it.qty_max.0) * 10_u128.pow(other.qty_scale.into())
    };
    given.qty_max.is_some() && qty_max(new, old) > qty_max(old, new)
        || given.price_max.is_some() && new.price_max > old.price_max
        || rises(old.protection.0, new.protection.0)
        || given.price_min.is_some() && new.price_min < old.price_min
}

/// True if a range widens, or a price limit moves outward or is removed. The limits follow each
/// day's prices, so a move of both in one direction does not count.
pub(super) fn loosens_bands(old: &SymbolSettings, new: &SymbolSettings) -> bool {
    let widens = |Width(old), Width(new)| {
        old != 0 && (new.signum() != old.signum() || new.unsigned_abs() > old.unsigned_abs())
    };
    let dynamic = |it: &SymbolSettings| it.ranges.dynamic(it.bands.dynamic);
    let [was, is] = [old.bands, new.bands].map(|it| (it.low, it.high));
    let lowers = was.0 != Price(0) && is.0 < was.0;
    let raises = was.1 != Price::NULL && is.1 > was.1;
    let is_shift = lowers && is.1 < was.1 || raises && is.0 > was.0;
    widens(dynamic(old), dynamic(new))
        || widens(old.ranges.fixed, new.ranges.fixed)
        || widens(old.ranges.extension, new.ranges.extension)
        || (lowers || raises) && !is_shift
        || old.bands.low != Price(0) && new.bands.low == Price(0)
        || old.bands.high != Price::NULL && new.bands.high == Price::NULL
}
