//! Plans the addition, change and removal of FIX sessions, and their sequence numbers.
//!
//! Invariants: no two sessions have the same name, or log on under the same version and comp ids.
//! The sessions of a firm that has left are disabled. No description shows a password's hash.

use super::firms::firm_named;
use super::{EntryLocation, Planner, check_name, differences};
use crate::calendar::{clock, time_of_day, weekday_names, weekdays};
use crate::fix_sessions::{
    ACCOUNT_NAMES_MAX, CANCEL_TYPES, DEFAULT_TARGET, FIX_SESSIONS_MAX, PasswordHash,
    RESET_AT_LOGON, ResetSchedule, VERSIONS, comp_ids, fix_id, withdraws,
};
use crate::reference_data_copy::FixInForce;
use crate::time_zone::check_zone;
use gavel_api::Problem;
use gavel_api::model::{FixNumbers, FixSession, FixTerms};
use gavel_config::InvalidField;
use gavel_types::{Account, FirmId, FixEntry, KeyRole, SessionUuid, Table};
use std::collections::{BTreeMap, BTreeSet};

/// Most bytes of a comp id, of a certificate's name and of an account's name.
const TEXT_BYTES_MAX: usize = 64;
/// The highest sequence number that FIX engines hold.
const SEQ_NUM_MAX: u64 = i32::MAX as u64;
const CANCEL_AFTER_MS_MAX: u32 = 60_000;

impl Planner<'_> {
    pub(super) fn fix_sessions(&mut self, given: &[FixSession]) -> Result<(), Problem> {
        let before = self.before;
        let by_name: BTreeMap<_, _> =
            before.fix.iter().map(|(id, it)| (it.terms.definition.name.clone(), *id)).collect();
        let firms: BTreeMap<_, _> =
            self.after.firms.iter().map(|(id, it)| (it.name.clone(), *id)).collect();
        let mut seen = BTreeSet::new();
        let mut added = Vec::new();
        for (nth, one) in given.iter().enumerate() {
            let name = one.name.clone().or_else(|| one.sender_comp_id.clone());
            let place = EntryLocation::new("fix_session", nth, name.as_ref());
            let known = by_name.get(&name).copied();
            self.expect(&place, known.is_some())?;
            if !seen.insert(name.clone()) {
                return Err(place.twice("name"));
            }
            if one.removed == Some(true) {
                known.map_or(Ok(()), |id| self.remove_fix(id))?;
                continue;
            }
            let old = known.map(|id| &before.fix[&id]);
            let one = FixSession { name, ..one.clone() };
            let new =
                self.overlay_fix(old, &one, &firms).map_err(|invalid| place.refuse(invalid))?;
            match known {
                Some(id) => self.put_fix(id, new),
                None => added.push((place, new)),
            }
        }
        self.add_fix_sessions(added)?;
        for (id, mut session) in self.after.fix.clone() {
            if self.after.firms.get(&session.firm).is_some_and(|firm| firm.has_left) {
                session.terms.definition.disabled = Some(true);
                self.put_fix(id, session);
            }
        }
        Ok(())
    }

    /// Drafts new sessions. It runs after the removals, so a removed session's comp ids are free.
    fn add_fix_sessions(&mut self, added: Vec<(EntryLocation, FixInForce)>) -> Result<(), Problem> {
        let names = |it: &FixInForce| comp_ids(&it.terms.definition).map(String::from);
        let mut taken: BTreeSet<_> = self.after.fix.values().map(names).collect();
        for (place, new) in added {
            let definition = &new.terms.definition;
            let id = fix_id(comp_ids(definition), new.firm, definition.drop_copy.is_some());
            if !taken.insert(names(&new)) || self.after.fix.contains_key(&id) {
                let fix = "Give every session its own comp ids";
                return Err(place.invalid("sender_comp_id", "is that of another session", fix));
            }
            if self.after.fix.len() == FIX_SESSIONS_MAX {
                let what = format!("would be one session more than {FIX_SESSIONS_MAX}");
                return Err(place.invalid("name", what, "Remove unused sessions"));
            }
            self.put_fix(id, new);
        }
        Ok(())
    }

    fn remove_fix(&mut self, id: u64) -> Result<(), Problem> {
        let Some(FixInForce { terms, orders, firm, .. }) = self.after.fix.remove(&id) else {
            return Ok(());
        };
        let name = terms.definition.name.unwrap_or_default();
        if orders > 0 {
            let detail = format!(
                "FIX session {name} has resting orders ({orders}). Disable it, and run `gavel \
                 venue mass-cancel --session {}`.",
                SessionUuid::of_fix(id)
            );
            return Err(Problem::conflict("orders_live", detail));
        }
        self.plan.touches_risk |= self.before.fix[&id].is_controlled;
        self.plan.draft.remove(Table::Fix, id);
        self.say(format!("FIX session {name} is removed."));
        let absent = self.after.fix.values().filter(|it| it.firm == firm && !it.is_connected);
        let copies = absent
            .map(|it| &it.terms.definition)
            .filter(|it| it.drop_copy.as_deref() == Some("all"));
        let names = Vec::from_iter(copies.filter_map(|it| it.name.as_deref())).join(", ");
        if !names.is_empty() && terms.definition.drop_copy.is_none() {
            self.say(format!(
                "Drop copies that are not logged on ({names}) get only the fills and busts among \
                 the reports of {name} that they lack."
            ));
        }
        Ok(())
    }

    pub(super) fn set_fix_numbers(&mut self, name: &str, to: FixNumbers) -> Result<(), Problem> {
        let (id, old) = self.before.fix_session(name)?;
        let given = [("next_in", to.next_in), ("next_out", to.next_out)];
        let given: Vec<_> = given.into_iter().filter_map(|(key, it)| Some((key, it?))).collect();
        if given.is_empty() || given.iter().any(|(_, it)| !(1..=SEQ_NUM_MAX).contains(it)) {
            let detail = format!("Give next_in, next_out or both, between 1 and {SEQ_NUM_MAX}.");
            return Err(Problem::invalid(detail));
        }
        if old.is_connected {
            let detail = format!(
                "FIX session {name} is logged on. Run `gavel fix disconnect {}` first, or \
                 disable it.",
                gavel_api::shell_word(name)
            );
            return Err(Problem::conflict("logged_on", detail));
        }
        let mut new = old.clone();
        new.terms.numbers = Some((to, self.context.now.0));
        self.store_fix(id, new);
        let said: Vec<_> = given.iter().map(|(key, number)| format!("{key} {number}")).collect();
        self.say(format!("FIX session {name} has {} at its next Logon.", said.join(" and ")));
        Ok(())
    }

    /// The gateway takes any number of the firm's next Logon, and lets its own jump ahead.
    pub(super) fn confirm_rollback(mut self) -> Self {
        for id in self.before.unconfirmed_fix_sessions() {
            let mut new = self.before.fix[&id].clone();
            let name = new.terms.definition.name.clone().unwrap_or_default();
            let numbers = FixNumbers { next_in: Some(1), next_out: None };
            new.terms.numbers = Some((numbers, self.context.now.0));
            self.store_fix(id, new);
            self.say(format!("FIX session {name} opens at its next Logon."));
        }
        self
    }

    fn overlay_fix(
        &self,
        old: Option<&FixInForce>,
        given: &FixSession,
        firms: &BTreeMap<String, FirmId>,
    ) -> Result<FixInForce, InvalidField> {
        let had = old.map(|it| it.terms.definition.clone()).unwrap_or_default();
        let definition = overlay(&had, given)?;
        let firm = match given.firm.as_deref() {
            None => old.map_or(FirmId::NONE, |it| it.firm),
            Some(name) => firm_named(name, firms)?,
        };
        let fixed = [
            ("firm", old.is_some_and(|it| it.firm == firm)),
            ("version", had.version == definition.version),
            ("sender_comp_id", had.sender_comp_id == definition.sender_comp_id),
            ("target_comp_id", had.target_comp_id == definition.target_comp_id),
            ("drop_copy", had.drop_copy.is_some() == definition.drop_copy.is_some()),
        ];
        if let Some((key, _)) = fixed.iter().find(|(_, is_same)| old.is_some() && !is_same) {
            return Err(InvalidField::new(
                key,
                "cannot change",
                "Remove the session, and add a new one",
            ));
        }
        self.check_fix_firm(firm, &had, &definition)?;
        let schedule =
            |it: &FixSession| (it.reset.clone(), it.reset_zone.clone(), it.reset_days.clone());
        let kept = old.filter(|_| schedule(&had) == schedule(&definition));
        let reset_since_ns = kept.map_or(self.context.now.0, |it| it.terms.reset_since_ns);
        let numbers = old.and_then(|it| it.terms.numbers);
        let is_same_time = had.reset == definition.reset && had.reset_zone == definition.reset_zone;
        let mut terms = FixTerms { definition, reset_since_ns, reset_times: Vec::new(), numbers };
        if let Some(old) = old.filter(|_| is_same_time) {
            terms.reset_times.clone_from(&old.terms.reset_times);
        } else if let Some(new) = ResetSchedule::of(&terms).filter(|it| it.needs_tzdata()) {
            terms.reset_times = new.adopted(self.context.now)?;
        }
        Ok(FixInForce { terms, firm, is_connected: false, orders: 0, is_controlled: false })
    }

    fn check_fix_firm(
        &self,
        firm: FirmId,
        old: &FixSession,
        new: &FixSession,
    ) -> Result<(), InvalidField> {
        let Some(firm) = self.after.firms.get(&firm) else { return Ok(()) };
        let was_enabled = old.name.is_some() && old.disabled.is_none();
        if firm.has_left && new.disabled.is_none() && !was_enabled {
            return Err(InvalidField::new("firm", "has left the venue", "Admit it again first"));
        }
        let is_foreign = |(name, id): &(&String, &u32)| {
            old.accounts.as_ref().and_then(|it| it.get(*name)) != Some(id)
                && !firm.owns(Account(**id))
        };
        match new.accounts.iter().flatten().find(is_foreign).filter(|_| !firm.has_left) {
            None => Ok(()),
            Some((name, id)) => {
                let what = format!("has {name} = {id}, which is no account of {}", firm.name);
                Err(InvalidField::new("accounts", what, "Give the account to the firm first"))
            }
        }
    }

    /// Adds a session's new entry and a description of the change to the plan, if it has changed.
    fn put_fix(&mut self, id: u64, new: FixInForce) {
        let old = self.after.fix.get(&id);
        if old.is_some_and(|old| old.terms == new.terms) {
            return;
        }
        let had = old.map(|it| &it.terms.definition);
        let has = &new.terms.definition;
        self.plan.withdrawn_fix.extend(had.is_some_and(|had| withdraws(had, has)).then_some(id));
        self.plan.grants_admin |= new.firm == FirmId::NONE && shows_more(had, has);
        let hash = |it: &FixInForce| it.terms.definition.password_hash.clone();
        let document = |it: &FixInForce, word: &str| FixSession {
            password_hash: hash(it).map(|_| word.into()),
            ..self.after.fix_definition(it)
        };
        let is_new_hash = old.and_then(hash).is_some_and(|it| Some(it) != hash(&new));
        let fields = differences(
            old.map(|it| document(it, "set")).as_ref(),
            &document(&new, if is_new_hash { "replaced" } else { "set" }),
        );
        let name = new.terms.definition.name.as_deref().unwrap_or_default();
        let verb = if old.is_some() { "changes" } else { "is added" };
        self.say(format!("FIX session {name} {verb}: {fields}."));
        self.store_fix(id, new);
    }

    pub(super) fn store_fix(&mut self, id: u64, new: FixInForce) {
        let FixSession { drop_copy, disabled, .. } = &new.terms.definition;
        let role = if drop_copy.is_some() { KeyRole::Read } else { KeyRole::Trade };
        let entry =
            FixEntry { firm: new.firm, role, is_disabled: disabled.is_some(), reserved: [0; 2] };
        let is_same_text = |old: &FixInForce| {
            let definition = FixSession { disabled: *disabled, ..old.terms.definition.clone() };
            FixTerms { definition, ..old.terms.clone() } == new.terms
        };
        let stored = self.after.fix.get(&id).filter(|_| self.before.fix.contains_key(&id));
        if stored.is_some_and(is_same_text) {
            self.plan.draft.fix_rights(id, &entry);
        } else {
            self.plan.draft.fix_session(id, &entry, &new.text());
        }
        self.after.fix.insert(id, new);
    }
}

/// True if a change of a drop copy lets somebody read what they could not read before.
fn shows_more(old: Option<&FixSession>, new: &FixSession) -> bool {
    let access = |it: &FixSession| {
        (it.drop_copy.clone(), it.password_hash.clone(), it.certificate.clone(), it.disabled)
    };
    new.drop_copy.is_some() && new.disabled.is_none() && old.map(access) != Some(access(new))
}

/// A session's definition with the request's values applied, in canonical form and without its
/// firm.
fn overlay(old: &FixSession, given: &FixSession) -> Result<FixSession, InvalidField> {
    let text = |given: &Option<String>, old: &Option<String>| {
        given.as_ref().or(old.as_ref()).map(|it| it.trim().to_owned()).filter(|it| !it.is_empty())
    };
    check_name("name", given.name.as_deref().unwrap_or_default())?;
    let version = text(&given.version, &old.version).unwrap_or_else(|| VERSIONS[0].into());
    let cancel = text(&given.cancel_on_disconnect, &old.cancel_on_disconnect);
    let new = FixSession {
        name: given.name.clone(),
        sender_comp_id: text(&given.sender_comp_id, &old.sender_comp_id).or(given.name.clone()),
        target_comp_id: text(&given.target_comp_id, &old.target_comp_id)
            .or_else(|| Some(DEFAULT_TARGET.into())),
        version: one_of("version", Some(version), &VERSIONS)?,
        password_hash: text(&given.password_hash, &old.password_hash),
        certificate: text(&given.certificate, &old.certificate),
        accounts: given.accounts.clone().or(old.accounts.clone()).filter(|it| !it.is_empty()),
        cancel_on_disconnect: one_of("cancel_on_disconnect", cancel, &CANCEL_TYPES)?
            .filter(|it| it != CANCEL_TYPES[0]),
        cancel_after_ms: given.cancel_after_ms.or(old.cancel_after_ms),
        drop_copy: one_of("drop_copy", text(&given.drop_copy, &old.drop_copy), &["fills", "all"])?,
        disabled: given.disabled.or(old.disabled).filter(|it| *it),
        reset_zone: text(&given.reset_zone, &old.reset_zone),
        reset: given.reset.clone().or(old.reset.clone()).filter(|it| !it.0.trim().is_empty()),
        reset_days: given.reset_days.clone().or(old.reset_days.clone()).filter(|it| !it.is_empty()),
        ..FixSession::default()
    };
    check(&new)?;
    let new = with_schedule(new, given)?;
    // Check only a new zone, so that a host that lacks the old one can still disable the session.
    if let Some(name) = new.reset_zone.as_deref().filter(|_| new.reset_zone != old.reset_zone) {
        check_zone(name).map_err(|invalid| InvalidField { key: "reset_zone", ..invalid })?;
    }
    Ok(new)
}

fn one_of(
    key: &'static str,
    word: Option<String>,
    all: &[&str],
) -> Result<Option<String>, InvalidField> {
    let Some(word) = word else { return Ok(None) };
    let known = all.iter().find(|it| it.eq_ignore_ascii_case(&word));
    let invalid = || {
        InvalidField::new(key, format!("is {word:?}"), format!("Choose from {}", all.join(", ")))
    };
    known.map(|it| Some((*it).to_owned())).ok_or_else(invalid)
}

fn check(session: &FixSession) -> Result<(), InvalidField> {
    let [_, sender, target] = comp_ids(session);
    let accounts = session.accounts.iter().flatten();
    let texts = [("sender_comp_id", sender), ("target_comp_id", target)].into_iter();
    for (key, text) in texts.chain(accounts.clone().map(|(name, _)| ("accounts", name.as_str()))) {
        let is_plain = text.bytes().all(|byte| (b' '..=b'~').contains(&byte));
        if !is_plain || !(1..=TEXT_BYTES_MAX).contains(&text.len()) {
            let fix = format!("Write 1 to {TEXT_BYTES_MAX} printable ASCII characters");
            return Err(InvalidField::new(key, format!("has {}", gavel_text::shown(text)), fix));
        }
    }
    let hash = session.password_hash.as_deref();
    let (key, what, fix) = if accounts.clone().count() > ACCOUNT_NAMES_MAX {
        ("accounts", format!("has more than {ACCOUNT_NAMES_MAX} names"), "Use numbers in tag 1")
    } else if accounts.clone().any(|(_, id)| *id == 0) {
        ("accounts", "has 0, which means no account".into(), "Accounts begin at 1")
    } else if hash.is_some_and(|it| PasswordHash::parse(it).is_none()) {
        ("password_hash", "is no hash".into(), "Write what `gavel fix hash-password` prints")
    } else if hash.is_none() && session.certificate.is_none() {
        ("password_hash", "is missing".into(), "Give the session a password or a certificate")
    } else if session.certificate.as_ref().is_some_and(|it| it.chars().count() > TEXT_BYTES_MAX) {
        ("certificate", "is too long".into(), "Write the certificate's common name")
    } else if session.drop_copy.is_some() && session.cancel_on_disconnect.is_some() {
        let fix = "Set it for the sessions that enter the orders";
        ("cancel_on_disconnect", "is given for a drop copy, which has no orders".into(), fix)
    } else if session.cancel_after_ms.is_some_and(|it| it > CANCEL_AFTER_MS_MAX) {
        ("cancel_after_ms", format!("exceeds {CANCEL_AFTER_MS_MAX}"), "Choose a shorter time")
    } else {
        return Ok(());
    };
    Err(InvalidField::new(key, what, fix))
}

/// Checks the schedule of sequence number resets, and writes it in canonical form. A zone and
/// weekdays apply only to a reset at a time of day.
fn with_schedule(new: FixSession, given: &FixSession) -> Result<FixSession, InvalidField> {
    let reset = new.reset.as_ref().map(|it| it.0.trim().to_ascii_lowercase());
    let Some(time) = reset.as_ref().filter(|it| *it != RESET_AT_LOGON) else {
        let has_zone = given.reset_zone.is_some() && new.reset_zone.is_some();
        if has_zone || given.reset_days.is_some() && new.reset_days.is_some() {
            let fix = "Write it as HH:MM, or leave out reset_zone and reset_days";
            return Err(InvalidField::new("reset", "is no time of day", fix));
        }
        let reset = reset.map(Into::into);
        return Ok(FixSession { reset, reset_zone: None, reset_days: None, ..new });
    };
    let seconds = time_of_day(time).ok_or_else(|| {
        InvalidField::new("reset", format!("is {time:?}"), "Write a time of day as HH:MM, or logon")
    })?;
    let days = new.reset_days.as_deref().map(|names| weekdays(Some(names))).transpose();
    let reset_days =
        days.map_err(|invalid| InvalidField { key: "reset_days", ..invalid })?.map(weekday_names);
    Ok(FixSession { reset: Some(clock(seconds).into()), reset_days, ..new })
}
