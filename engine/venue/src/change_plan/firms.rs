//! Plans changes of firms, their accounts, and the limits of both.
//!
//! Invariants: an account belongs to one firm at most. A firm that has left keeps its name, and has
//! no accounts, no orders and no valid keys.

use super::affected_balances::HandOver;
use super::affected_orders::{Consent, Effect};
use super::{EntryLocation, Planner, check_name, differences, would_cancel};
use crate::firm_accounts::{parse_range, shown_range};
use crate::reference_data_copy::{ClientKey, FirmInForce};
use crate::value_formats::parse_price;
use crate::{assets_and_fees, state_to_documents};
use gavel_api::Problem;
use gavel_api::model::{AccountLimits, Firm, LimitChange};
use gavel_book::Controls;
use gavel_config::{InvalidField, parse_stp};
use gavel_types::limits::FIRMS_MAX;
use gavel_types::{
    Account, AccountRange, FirmEntry, FirmId, KillScope, Name, OperatorAction, Qty, QuotaEntry,
    RiskLimits, StpInstruction,
};
use std::collections::{BTreeMap, BTreeSet};

/// The note that an operator gets after setting a position limit.
pub const COUNTING: &str =
    "Positions count from its first limit or kill switch on, at 0: earlier trades are not counted.";

/// Most accounts that the description of a change names.
const ACCOUNTS_NAMED_MAX: usize = 8;

impl Planner<'_> {
    pub(super) fn firms(&mut self, given: &[Firm]) -> Result<(), Problem> {
        let by_name: BTreeMap<_, _> =
            self.before.firms.iter().map(|(id, it)| (&it.name, *id)).collect();
        let mut places = BTreeMap::new();
        for (nth, one) in given.iter().enumerate() {
            let place = EntryLocation::new("firm", nth, one.name.as_ref());
            let find = |name: &Option<String>| by_name.get(name.as_ref()?).copied();
            // Also look for the new name, so that a file that renames a firm can be applied twice.
            let known = find(&one.name)
                .or_else(|| find(&one.rename).filter(|_| self.expects == super::Expects::Either));
            let returns = known.is_some_and(|id| self.before.firms[&id].has_left)
                && self.expects == super::Expects::New;
            self.expect(&place, known.is_some() && !returns)?;
            let next = FirmId(self.after.firms.last_key_value().map_or(0, |(id, _)| id.0) + 1);
            let id = known.unwrap_or(next);
            if places.insert(id, place.clone()).is_some() {
                return Err(place.twice("name"));
            }
            let removed = one.removed.or(returns.then_some(false));
            self.firm(id, one, removed).map_err(|invalid| place.refuse(invalid))?;
            let new = &self.after.firms[&id];
            let old = self.before.firms.get(&id);
            let lost = old.map(|it| it.without(Some(new))).unwrap_or_default();
            let name = new.name.clone();
            let has_left = new.has_left;
            let gained = new.without(old);
            let joins_switch = new.is_killed() && !gained.is_empty();
            let granted = Consent { place, cancel_orders: Some(true), uncross: None };
            if has_left || joins_switch {
                let accounts = if has_left { lost.clone() } else { new.spans() };
                self.note(Effect::Cancel(accounts), name.clone(), &granted);
            }
            if !lost.is_empty() && !has_left {
                let consent = Consent { cancel_orders: one.cancel_orders, ..granted.clone() };
                self.note(Effect::Disown(lost.clone()), name.clone(), &consent);
            }
            let is_allowed = one.with_balances == Some(true);
            for (verb, accounts) in [("loses", lost), ("gains", gained)] {
                if !accounts.is_empty() && !self.before.assets.is_empty() {
                    let effect = Effect::Balances(HandOver { accounts, verb, is_allowed });
                    self.note(effect, name.clone(), &granted);
                }
            }
        }
        self.check_owners(&places)?;
        self.check_ranges(&places)
    }

    /// Refuses a range that has an account of any list or of another range.
    fn check_ranges(&self, named: &BTreeMap<FirmId, EntryLocation>) -> Result<(), Problem> {
        let firms = &self.after.firms;
        let all = firms.iter().take_while(|_| !named.is_empty());
        let mut spans = Vec::from_iter(
            all.flat_map(|(id, firm)| firm.spans().into_iter().map(move |it| (it, id))),
        );
        spans.sort_by_key(|(span, _)| span.first);
        for pair in spans.windows(2).filter(|it| it[0].0.overlaps(&it[1].0)) {
            for [(own, id), (other, owner)] in [[pair[1], pair[0]], [pair[0], pair[1]]] {
                let Some(place) = named.get(id) else { continue };
                let key = if firms[id].range == Some(own) { "account_range" } else { "accounts" };
                let own = shown_range(&own);
                let other = shown_range(&other);
                let owner = &firms[owner].name;
                let what = format!("has {own}, which overlaps {other} of firm {owner}");
                return Err(place.invalid(key, what, "Give an account once, and to one firm only"));
            }
        }
        // The machine checks a new range against those before the change.
        for (id, place) in named {
            let Some(range) = firms[id].range else { continue };
            let mut others = self.before.firms.iter().filter(|(other, _)| *other != id);
            if let Some((_, old)) =
                others.find(|(_, it)| it.range.is_some_and(|it| it.overlaps(&range)))
            {
                let what = format!("overlaps the range that firm {} has now", old.name);
                return Err(place.invalid(
                    "account_range",
                    what,
                    "Take it from that firm in an earlier change",
                ));
            }
        }
        Ok(())
    }

    /// Drafts a firm's range and rates, if they have changed.
    fn put_range_and_rates(&mut self, id: FirmId, new: &FirmInForce) -> Result<(), InvalidField> {
        let (range, fees) =
            self.before.firms.get(&id).map(|it| (it.range, it.fees)).unwrap_or_default();
        if new.range != range {
            self.plan.draft.range(id, new.range.as_ref());
        }
        if new.fees != fees {
            self.plan.draft.fees(id, new.fees.as_ref());
        }
        Ok(())
    }

    /// Refuses a name or an account that two firms would have.
    fn check_owners(&self, named: &BTreeMap<FirmId, EntryLocation>) -> Result<(), Problem> {
        if named.is_empty() {
            return Ok(());
        }
        let is_changed = |(id, new): &(&FirmId, &FirmInForce)| {
            self.before
                .firms
                .get(id)
                .is_none_or(|old| (&old.name, &old.accounts) != (&new.name, &new.accounts))
        };
        let (changed, others): (Vec<_>, Vec<_>) = self.after.firms.iter().partition(is_changed);
        let mut names = BTreeSet::new();
        let mut owners = BTreeMap::new();
        for (id, firm) in others.into_iter().chain(changed) {
            let is_taken = !names.insert(&firm.name);
            let mut accounts = firm.accounts.iter();
            let shared = accounts.find_map(|it| Some((it, owners.insert(*it, &firm.name)?)));
            let invalid = match shared {
                _ if is_taken => InvalidField::new(
                    "name",
                    "is that of another firm",
                    "Give every firm its own name",
                ),
                Some((account, other)) => {
                    let what = format!("has {account}, which belongs to firm {other}");
                    InvalidField::new("accounts", what, "Give an account to one firm only")
                }
                None => continue,
            };
            if let Some(place) = named.get(id) {
                return Err(place.refuse(invalid));
            }
        }
        Ok(())
    }

    fn firm(
        &mut self,
        id: FirmId,
        given: &Firm,
        removed: Option<bool>,
    ) -> Result<(), InvalidField> {
        if id.0 > FIRMS_MAX {
            let what = format!("would be one firm more than {FIRMS_MAX}");
            return Err(InvalidField::new("name", what, "Admit it at another cluster"));
        }
        let old = self.before.firms.get(&id);
        let new = overlay(old, given, removed)?;
        let leaves = new.has_left && old.is_some_and(|old| !old.has_left);
        if leaves && given.cancel_orders != Some(true) && new.orders != Some(0) {
            let count = new.orders.map_or_else(|| "any that it has".into(), |it| it.to_string());
            return Err(would_cancel(&format!(
                "removing the firm ends its resting orders ({count})"
            )));
        }
        if leaves {
            self.plan.draft.firm_control(id, OperatorAction::MassCancel, RiskLimits::default());
        }
        if old.is_none_or(|old| entry(old) != entry(&new)) {
            self.plan.draft.firm(id, &entry(&new));
        }
        let had = old.map_or(&[][..], |old| &old.accounts);
        if had != new.accounts {
            self.plan.draft.accounts(id, &new.accounts);
        }
        self.put_range_and_rates(id, &new)?;
        let gained = new.without(old);
        let lost = old.map(|it| it.without(Some(&new))).unwrap_or_default();
        let is_stopping = !gained.is_empty() && new.is_killed();
        if is_stopping {
            self.plan.draft.firm_control(id, OperatorAction::MassCancel, RiskLimits::default());
        }
        let plain = |it| Firm {
            accounts: None,
            limits: None,
            quotas: None,
            ..state_to_documents::firm(it)
        };
        let mut parts = vec![differences(old.map(plain).as_ref(), &plain(&new))];
        parts.extend([listed("gains", &gained), listed("loses", &lost)]);
        parts.retain(|part| !part.is_empty());
        if old.is_none() || !parts.is_empty() {
            let verb = if old.is_some() { "changes" } else { "is admitted" };
            let colon = if parts.is_empty() { "" } else { ": " };
            let remarks = [
                (leaves || is_stopping, " Its resting orders are cancelled."),
                (!leaves && old.is_some_and(|it| it.fees != new.fees), assets_and_fees::RATES_STAY),
            ];
            let remarks = String::from_iter(remarks.iter().filter(|it| it.0).map(|it| it.1));
            self.say(format!("Firm {} {verb}{colon}{}.{remarks}", new.name, parts.join(", ")));
        }
        let old_limits = old.map(|old| old.controls.limits).unwrap_or_default();
        if self.describe_limits(&format!("firm {}", new.name), &old_limits, &new.controls.limits) {
            self.plan.draft.firm_control(id, OperatorAction::SetLimits, new.controls.limits);
        }
        self.put_quotas(id, &new)?;
        self.after.firms.insert(id, new);
        for key in self.before.valid_keys().take_while(|_| leaves).filter(|key| key.firm == id) {
            self.put_key(ClientKey { is_revoked: true, ..key.clone() });
        }
        Ok(())
    }

    pub(super) fn accounts(&mut self, given: &[AccountLimits]) -> Result<(), Problem> {
        let mut seen = BTreeSet::new();
        for (nth, AccountLimits { id, limits, frozen, protection, .. }) in given.iter().enumerate()
        {
            let place = EntryLocation::new("account", nth, *id);
            let missing = || place.invalid("id", "is missing or 0", "Accounts begin at 1");
            let id = id.filter(|id| *id != 0).ok_or_else(missing)?;
            if !seen.insert(id) {
                return Err(place.twice("id"));
            }
            if let Some(is_frozen) = *frozen {
                self.freeze(Account(id), is_frozen).map_err(|invalid| place.refuse(invalid))?;
            }
            if let Some(given) = protection {
                self.protect(Account(id), given).map_err(|invalid| place.refuse(invalid))?;
            }
            let old = self.before.account_limits.get(&Account(id)).copied().unwrap_or_default();
            let new =
                overlay_limits(old, limits.as_ref()).map_err(|invalid| place.refuse(invalid))?;
            if super::loosening::loosens_limits(&old, &new) {
                self.plan.loosened.push(format!("the limits of account {id}"));
            }
            if self.describe_limits(&format!("account {id}"), &old, &new) {
                self.plan.draft.control((KillScope::Account, id), OperatorAction::SetLimits, new);
            }
        }
        Ok(())
    }

    /// Adds a sentence about the changed limits to the plan. Returns false if they are unchanged.
    fn describe_limits(&mut self, whose: &str, old: &RiskLimits, new: &RiskLimits) -> bool {
        if old == new {
            return false;
        }
        let fields =
            differences(Some(&state_to_documents::limits(old)), &state_to_documents::limits(new));
        let is_counted = new.position_max != old.position_max && new.position_max != Qty(0);
        let counting = if is_counted { format!(" {COUNTING}") } else { String::new() };
        self.say(format!("The limits of {whose} change: {fields}.{counting}"));
        self.plan.touches_risk = true;
        true
    }
}

/// The firm that a key or a FIX session names. An empty name means no firm.
pub(super) fn firm_named(
    name: &str,
    firms: &BTreeMap<String, FirmId>,
) -> Result<FirmId, InvalidField> {
    let found = if name.is_empty() { Some(FirmId::NONE) } else { firms.get(name).copied() };
    let fix = "Admit it first; `gavel venue firm show` lists them";
    found
        .ok_or_else(|| InvalidField::new("firm", format!("is {name:?}, which does not exist"), fix))
}

fn entry(firm: &FirmInForce) -> FirmEntry {
    let FirmInForce { default_account, stp, has_left, .. } = *firm;
    FirmEntry { default_account, stp, has_left, reserved: [0; 2], name: Name::cut(&firm.name) }
}

fn overlay(
    old: Option<&FirmInForce>,
    given: &Firm,
    removed: Option<bool>,
) -> Result<FirmInForce, InvalidField> {
    let mut firm = old.cloned().unwrap_or(FirmInForce {
        name: String::new(),
        default_account: Account(0),
        stp: StpInstruction::Default,
        has_left: false,
        accounts: Vec::new(),
        range: None,
        fees: None,
        controls: Controls::default(),
        has_own_kill_switch: false,
        quotas: QuotaEntry::default(),
        orders: Some(0),
    });
    let name = given.rename.clone().or_else(|| given.name.clone()).unwrap_or_default();
    if old.is_none() || name != firm.name {
        check_name(if given.rename.is_some() { "rename" } else { "name" }, &name)?;
    }
    if firm.has_left && name != firm.name {
        let what = "is given for a firm that has left, whose past trades stay under its name";
        return Err(InvalidField::new(
            "rename",
            what,
            "Admit another firm under a name of its own",
        ));
    }
    firm.name = name;
    firm.has_left = removed.unwrap_or(firm.has_left);
    firm.stp = match given.stp.as_deref() {
        None => firm.stp,
        Some("") => StpInstruction::Default,
        Some(name) => parse_stp(name)?,
    };
    firm.controls.limits = overlay_limits(firm.controls.limits, given.limits.as_ref())?;
    firm.quotas = super::quotas::overlay(firm.quotas, given.quotas.as_ref());
    firm.fees = assets_and_fees::of_firm(firm.fees, given)?;
    if firm.has_left {
        firm.quotas = QuotaEntry::default();
        firm.range = None;
        firm.fees = None;
        if removed.is_none() && given.add_accounts.is_some() {
            return Err(InvalidField::new(
                "add_accounts",
                "is given for a firm that has left",
                "Admit it again first",
            ));
        }
        return Ok(FirmInForce { accounts: Vec::new(), default_account: Account(0), ..firm });
    }
    with_accounts(firm, given)
}

fn with_accounts(mut firm: FirmInForce, given: &Firm) -> Result<FirmInForce, InvalidField> {
    let had_none = firm.accounts.is_empty() && firm.range.is_none();
    let range = firm.range.filter(|_| given.accounts.is_none());
    firm.range = given.account_range.as_deref().map_or(Ok(range), parse_range)?;
    let kept: Vec<_> = firm.accounts.iter().map(|account| account.0).collect();
    let all =
        given.accounts.as_ref().unwrap_or(&kept).iter().chain(given.add_accounts.iter().flatten());
    let lost: BTreeSet<_> = given.remove_accounts.iter().flatten().collect();
    firm.accounts = all.filter(|it| !lost.contains(it)).map(|it| Account(*it)).collect();
    let is_ranged = |it: u32| firm.range.is_some_and(|range| range.contains(Account(it)));
    if let Some(account) = lost.iter().find(|it| is_ranged(***it) && !kept.contains(it)) {
        let what = format!("has {account}, which is in the firm's range");
        return Err(InvalidField::new("remove_accounts", what, "Give the firm a smaller range"));
    }
    let first = firm.accounts.first().copied().or(firm.range.map(|it| it.first));
    let default = first.map_or(Account(0), |it| if had_none { it } else { firm.default_account });
    firm.default_account = given.default_account.map_or(default, Account);
    firm.accounts.sort_unstable();
    firm.accounts.dedup();
    if firm.accounts.first() == Some(&Account(0)) {
        return Err(InvalidField::new(
            "accounts",
            "has 0, which means no account",
            "Accounts begin at 1",
        ));
    }
    if firm.default_account != Account(0) && !firm.owns(firm.default_account) {
        let what =
            format!("is {}, which would not be an account of the firm", firm.default_account);
        return Err(InvalidField::new(
            "default_account",
            what,
            "Name one of its accounts, or 0 for none",
        ));
    }
    Ok(firm)
}

fn overlay_limits(
    old: RiskLimits,
    given: Option<&LimitChange>,
) -> Result<RiskLimits, InvalidField> {
    let Some(given) = given else { return Ok(old) };
    if given.collar.as_ref().is_some_and(|it| it.0.contains('%')) {
        return Err(InvalidField::new("collar", "is a percentage", "Write it under scoped_limits"));
    }
    // A `notional_max` that was set through the order port may be too large to parse as a price. So
    // do not parse a value that only repeats the one in force.
    let notional = given
        .notional_max
        .clone()
        .filter(|it| Some(it) != state_to_documents::limits(&old).notional_max.as_ref());
    let new = RiskLimits {
        qty_max: given.qty_max.map_or(old.qty_max, Qty),
        notional_max: parse_price("notional_max", &notional)?
            .map_or(old.notional_max, |it| it.0.unsigned_abs()),
        position_max: given.position_max.map_or(old.position_max, Qty),
        collar: parse_price("collar", &given.collar)?.unwrap_or(old.collar),
        orders_max: given.orders_max.unwrap_or(old.orders_max),
        rate_per_s: given.rate_per_s.unwrap_or(old.rate_per_s),
        rate_burst: given.rate_burst.unwrap_or(old.rate_burst),
        duplicate_ms: given.duplicate_ms.unwrap_or(old.duplicate_ms),
    };
    if new.rate_per_s > 0 && new.rate_burst == 0 {
        return Err(InvalidField::new(
            "rate_per_s",
            "is set without a burst",
            "Set rate_burst to at least 1",
        ));
    }
    Ok(new)
}

/// The text "VERB accounts 1 5-9"; empty if there are none.
pub(super) fn listed(verb: &str, only: &[AccountRange]) -> String {
    let named: Vec<_> = only.iter().take(ACCOUNTS_NAMED_MAX).map(shown_range).collect();
    match only.len() - named.len() {
        _ if only.is_empty() => String::new(),
        0 => format!("{verb} accounts {}", named.join(" ")),
        rest => format!("{verb} accounts {} and {rest} more", named.join(" ")),
    }
}
