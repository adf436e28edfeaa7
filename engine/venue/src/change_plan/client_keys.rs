//! Plans the addition, change and revocation of clients' keys.
//!
//! Invariants: a revoked key keeps its id and its public key, and no request makes it valid again.
//! The reference data also remembers the public keys that a key file has replaced under one id.
//! A firm's key stays with that firm while it has sessions, since those hold the firm's reports.

use super::firms::firm_named;
use super::{EntryLocation, Planner, check_name, differences};
use crate::reference_data_copy::{ClientKey, KeyOrigin, VenueState, unknown};
use crate::state_to_documents;
use gavel_api::Problem;
use gavel_api::model::Key;
use gavel_config::{InvalidField, parse_public_key, parse_role, parse_sessions};
use gavel_contract::SessionKey;
use gavel_types::limits::REFERENCE_DATA_ROWS_MAX;
use gavel_types::{Feature, FirmId, Identity, KeyEntry, KeyRole};
use std::collections::{BTreeMap, BTreeSet};

const NEW_KEY: &str = "Make a new key with gaveld --make-key, add it, and revoke the old one";

/// Most replaced public keys that the reference data remembers for one id. The oldest is forgotten
/// first.
const REPLACED_MAX: usize = 64;

/// The first eight bytes of a public key, by which the reference data remembers a replaced one.
pub(super) fn fingerprint(public_key: &[u8; 32]) -> u64 {
    u64::from_be_bytes(std::array::from_fn(|at| public_key[at]))
}

/// Maps the fingerprint of each replaced public key to the key id that had it. Public keys that are
/// in the reference data again are left out.
pub(super) fn replaced(venue: &VenueState) -> BTreeMap<u64, u64> {
    let all = venue.keys.iter().flat_map(|(id, key)| key.replaced.iter().map(|it| (*it, *id)));
    let mut replaced: BTreeMap<_, _> = all.collect();
    venue.keys.values().for_each(|it| _ = replaced.remove(&fingerprint(&it.key.public_key)));
    replaced
}

/// Converts a key to the reference data's form, as not revoked and without a firm.
pub(super) fn unowned(key: &SessionKey) -> ClientKey {
    let mut key = key.clone();
    let is_gateway = key.sessions.pop_if(|it| *it == gavel_config::ALL_FIX_SESSIONS).is_some();
    ClientKey {
        key,
        firm: FirmId::NONE,
        is_revoked: false,
        is_gateway,
        is_custodian: false,
        needs_tls: false,
        is_final: false,
        origin: KeyOrigin::default(),
        replaced: Vec::new(),
    }
}

/// The id of the key that `word` names: as a name, an id, or `id:ID`. If a valid and a revoked key
/// have the same name, it is the valid one.
pub(super) fn find(venue: &VenueState, word: &str) -> Result<u64, Problem> {
    let mut keys = venue.valid_keys().chain(venue.keys.values());
    let named = keys.find(|it| it.key.name == word).map(|it| it.key.identity.key_id);
    let id: Option<u64> = word.strip_prefix("id:").unwrap_or(word).parse().ok();
    match (named, id.filter(|id| venue.keys.contains_key(id))) {
        (Some(named), Some(other)) if named != other => {
            let detail = format!(
                "{word:?} is ambiguous: it is the name of key {named} and the id of another. Write \
                 id:{named} or id:{other}."
            );
            Err(Problem::conflict("ambiguous", detail))
        }
        (named, id) => named.or(id).ok_or_else(|| unknown("key", word, "venue key show")),
    }
}

impl Planner<'_> {
    pub(super) fn keys(&mut self, given: &[Key]) -> Result<(), Problem> {
        let ids = self.before.keys.iter();
        let mut by_public: BTreeMap<_, _> = ids.map(|(id, it)| (it.key.public_key, *id)).collect();
        let by_name: BTreeMap<_, _> =
            self.before.valid_keys().map(|it| (&it.key.name, it.key.identity.key_id)).collect();
        let firms: BTreeMap<_, _> =
            self.after.firms.iter().map(|(id, it)| (it.name.clone(), *id)).collect();
        let mut last_id = self
            .before
            .keys
            .keys()
            .copied()
            .chain(given.iter().filter_map(|it| it.id))
            .max()
            .unwrap_or(0);
        let mut places = BTreeMap::new();
        let replaced = replaced(self.before);
        for (nth, one) in given.iter().enumerate() {
            let place = EntryLocation::new(
                "key",
                nth,
                one.name.clone().or(one.id.map(|id| id.to_string())),
            );
            let public =
                one.public_key.as_ref().map(|it| parse_public_key(it.trim(), self.context.is_key));
            let public = public.transpose().map_err(|invalid| place.refuse(invalid))?;
            let known = one.id.or_else(|| match public {
                Some(public) => by_public.get(&public).copied(),
                None => by_name.get(one.name.as_ref()?).copied(),
            });
            let id = known.unwrap_or_else(|| {
                last_id = last_id.saturating_add(1);
                last_id
            });
            if places.insert(id, place.clone()).is_some() {
                return Err(place.twice(if one.id.is_some() { "id" } else { "public_key" }));
            }
            let key = self
                .overlay_key(id, (one, public), &firms)
                .map_err(|invalid| place.refuse(invalid))?;
            self.expect(
                &EntryLocation { label: format!("with the id {id}"), ..place.clone() },
                self.before.keys.contains_key(&id),
            )?;
            let owner = *by_public.entry(key.key.public_key).or_insert(id);
            if owner != id && !self.before.keys.contains_key(&id) {
                let what = format!("is that of key {owner} already");
                return Err(place.invalid("public_key", what, "Give every client its own key"));
            }
            if let Some(former) = replaced.get(&fingerprint(&key.key.public_key)) {
                let what = format!("was replaced as key {former}");
                return Err(place.invalid("public_key", what, NEW_KEY));
            }
            if key.is_revoked && one.revoked.is_none() {
                self.plan.why_unchanged = Some(format!("Key {} stays revoked.", key.key.name));
            }
            self.put_key(key);
        }
        self.check_key_names(&places)
    }

    /// Revokes a key for good, even if a key file has withdrawn it before.
    pub(super) fn revoke(&mut self, id: u64) {
        let is_final = self.before.rules.has(Feature::Revocation);
        self.put_key(ClientKey { is_revoked: true, is_final, ..self.before.keys[&id].clone() });
    }

    /// Refuses a new name that another valid key has.
    fn check_key_names(&self, named: &BTreeMap<u64, EntryLocation>) -> Result<(), Problem> {
        let is_new = |it: &&ClientKey| {
            self.before
                .keys
                .get(&it.key.identity.key_id)
                .is_none_or(|old| old.key.name != it.key.name)
        };
        let (new, others): (Vec<_>, Vec<_>) = self.after.valid_keys().partition(is_new);
        let mut names: BTreeSet<_> = others.iter().map(|it| &it.key.name).collect();
        let repeated = new.iter().find(|it| !names.insert(&it.key.name));
        match repeated.and_then(|it| named.get(&it.key.identity.key_id)) {
            None => Ok(()),
            Some(place) => Err(place.invalid(
                "name",
                "is that of another key",
                "Give every key its own name, also one that replaces another",
            )),
        }
    }

    fn overlay_key(
        &self,
        key_id: u64,
        (given, public): (&Key, Option<[u8; 32]>),
        firms: &BTreeMap<String, FirmId>,
    ) -> Result<ClientKey, InvalidField> {
        if key_id == 0 {
            return Err(InvalidField::new(
                "id",
                "is 0",
                "Ids begin at 1: 0 is reserved for clients without a key",
            ));
        }
        let old = self.after.keys.get(&key_id);
        let public_key = public.or(old.map(|it| it.key.public_key));
        let public_key = public_key.ok_or_else(|| {
            InvalidField::new(
                "public_key",
                "is missing",
                "Write the 64 hex digits that gaveld --make-key showed",
            )
        })?;
        let mut new = old.cloned().unwrap_or_else(|| {
            let identity = Identity { key_id, role: KeyRole::Trade };
            unowned(&SessionKey {
                name: String::new(),
                identity,
                public_key,
                firm: FirmId::NONE,
                sessions: Vec::new(),
            })
        });
        if public_key != new.key.public_key {
            let what = format!("is not that of key {key_id}, {:?}", new.key.name);
            return Err(InvalidField::new(
                "public_key",
                what,
                "A new key needs a new id: leave the id out to get one",
            ));
        }
        if new.is_revoked
            && (given.revoked == Some(false)
                || self.expects == super::Expects::New && given.revoked.is_none())
        {
            return Err(InvalidField::new("public_key", "is revoked for good", NEW_KEY));
        }
        if old.is_none() || given.name.as_ref().is_some_and(|name| *name != new.key.name) {
            new.key.name = given.name.clone().unwrap_or_default();
            check_name("name", &new.key.name)?;
        }
        if let Some(name) = &given.role {
            new.is_custodian = name == "custodian";
            (new.key.identity.role, new.is_gateway) = match new.is_custodian {
                true => (KeyRole::Read, false),
                false => parse_role(name)?,
            };
        }
        new.key.sessions =
            given.sessions.as_deref().map_or(Ok(new.key.sessions), parse_sessions)?;
        new.is_revoked |= given.revoked == Some(true);
        new.needs_tls = match given.plaintext {
            Some(true) => false,
            Some(false) => self.require(Feature::Tls, "plaintext").map(|()| true)?,
            None => old.map_or(self.before.rules.has(Feature::Tls), |it| it.needs_tls),
        };
        new.firm = given.firm.as_deref().map_or(Ok(new.firm), |name| firm_named(name, firms))?;
        self.check_firm_of(&new)?;
        self.check_sessions_of(&new, old)?;
        Ok(new)
    }

    /// Refuses to tie a firm's key to a session that another firm has, since it could never log on.
    fn check_sessions_of(
        &self,
        new: &ClientKey,
        old: Option<&ClientKey>,
    ) -> Result<(), InvalidField> {
        let is_added = |id: &_| old.is_none_or(|old| !old.key.sessions.contains(id));
        for id in new.key.sessions.iter().filter(|id| is_added(id) && new.firm != FirmId::NONE) {
            if let Some(&holder) = self.before.session_firms.get(id).filter(|it| **it != new.firm) {
                let holder = self.before.firm_name(holder).unwrap_or_default();
                let what = format!("has {id}, which is a session of the firm {holder}");
                return Err(InvalidField::new("sessions", what, "Choose another session id"));
            }
        }
        Ok(())
    }

    fn check_firm_of(&self, key: &ClientKey) -> Result<(), InvalidField> {
        let id = key.key.identity.key_id;
        let had = self.before.keys.get(&id).map_or(FirmId::NONE, |it| it.firm);
        if had != FirmId::NONE && had != key.firm && self.before.keys_in_use.contains(&id) {
            let firm = self.before.firm_name(had).unwrap_or_default();
            let what = format!("cannot change: the key's sessions hold the reports of {firm}");
            return Err(InvalidField::new("firm", what, NEW_KEY));
        }
        let was_admin =
            self.before.keys.get(&id).is_some_and(|it| it.key.identity.role == KeyRole::Admin);
        if was_admin && had != key.firm && self.before.keys_in_use.contains(&id) {
            let what = "cannot change: an admin key's sessions may hold the reports of any firm";
            return Err(InvalidField::new("firm", what, NEW_KEY));
        }
        let was_custodian = self.before.keys.get(&id).is_some_and(|it| it.is_custodian);
        if (key.is_custodian || was_custodian) && key.firm != FirmId::NONE {
            let fix = "Leave it out: a custodian sees and moves the money of all firms";
            return Err(InvalidField::new("firm", "is given for a custodian's key", fix));
        }
        if key.is_gateway && key.firm != FirmId::NONE {
            let fix = "Leave it out: each FIX session has its own firm";
            return Err(InvalidField::new("firm", "is given for a gateway's key", fix));
        }
        if !key.is_revoked && self.after.firms.get(&key.firm).is_some_and(|firm| firm.has_left) {
            return Err(InvalidField::new("firm", "has left the venue", "Admit it again first"));
        }
        Ok(())
    }

    /// Adds a key's new entry and a description of the change to the plan, if it has changed.
    pub(super) fn put_key(&mut self, new: ClientKey) {
        self.put_key_from(new, false);
    }

    /// As [`Self::put_key`]; `is_file` is true if the change comes from a key file.
    pub(super) fn put_key_from(&mut self, mut new: ClientKey, is_file: bool) {
        let ClientKey { key: SessionKey { name, identity, .. }, is_revoked, is_final, .. } =
            new.clone();
        let old = self.after.keys.get(&identity.key_id);
        new.origin = old.map(|it| it.origin).unwrap_or_default();
        new.replaced = old.map(|it| self.replaced_with(it, &new.key)).unwrap_or_default();
        if old == Some(&new) {
            return;
        }
        // A revocation keeps `origin`, so that the entry does not grow and fits a full reference
        // data.
        if !is_revoked {
            new.origin = KeyOrigin { revision: self.before.revision + 1, is_file };
        }
        let document = |it: &ClientKey| state_to_documents::whole_key(&self.after, it);
        let fields = differences(old.map(document).as_ref(), &document(&new));
        self.say(match old {
            Some(old) if is_revoked && !old.is_revoked => format!(
                "Key {name} is revoked. Its connections end; its resting orders stay, except by \
                 cancel-on-disconnect."
            ),
            Some(old) if is_final && !old.is_final => {
                format!("Key {name} was revoked already, and no key file can bring it back now.")
            }
            Some(_) => format!("Key {name} changes: {fields}."),
            None => format!("Key {name} is added: {fields}."),
        });
        self.store_key(new);
    }

    /// The fingerprints of a key id's earlier public keys, after `new` has replaced `old`.
    fn replaced_with(&self, old: &ClientKey, new: &SessionKey) -> Vec<u64> {
        let mut replaced = old.replaced.clone();
        if old.key.public_key != new.public_key && self.has_spare_rows() {
            replaced.retain(|it| *it != fingerprint(&new.public_key));
            replaced.push(fingerprint(&old.key.public_key));
            replaced.drain(..replaced.len().saturating_sub(REPLACED_MAX));
        }
        replaced
    }

    /// True if the reference data has room for two more rows for every key. Otherwise no optional
    /// facts are stored with keys, since a full reference data could then refuse a key's
    /// withdrawal.
    pub(super) fn has_spare_rows(&self) -> bool {
        self.before.rows + 2 * self.before.keys.len() < REFERENCE_DATA_ROWS_MAX / 8 * 7
    }

    pub(super) fn store_key(&mut self, new: ClientKey) {
        let ClientKey { firm, is_revoked, is_gateway, is_final, .. } = new;
        let public_key = new.key.public_key;
        let Identity { key_id, role } = new.key.identity;
        let entry = KeyEntry {
            public_key,
            firm,
            role,
            is_revoked,
            is_gateway,
            is_final,
            is_custodian: new.is_custodian,
            needs_tls: new.needs_tls,
            reserved: [0; 2],
        };
        self.plan.draft.key(key_id, &entry, &new.text());
        self.after.keys.insert(key_id, new);
    }
}
