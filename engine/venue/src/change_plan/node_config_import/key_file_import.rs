//! Compares a node's key file with the reference data's keys, and plans the file's changes.
//!
//! Invariants: a revoked or replaced key becomes valid again only if this node's file withdrew it,
//! and an operator has just put it back. Only an entry's edited fields reach the reference data.

use super::{Planner, Seed};
use crate::change_plan::client_keys::{fingerprint, replaced, unowned};
use crate::reference_data_copy::{ClientKey, KeyOrigin, VenueState};
use crate::state_to_documents;
use gavel_api::model::Key;
use gavel_contract::SessionKey;
use gavel_types::{Feature, FirmId};
use std::collections::{BTreeMap, BTreeSet};

/// The warning of a member that becomes the primary after its `sessions.keys` was removed.
const KEYS_STAY: &str = "This node has no sessions.keys any more. Authentication stays on until a \
                         venue file sets requires_keys = false.";

impl Seed {
    /// The names of the valid keys that came from some key file, and that `file` omits or gives
    /// other rights.
    #[must_use]
    pub fn outlasting<'a>(venue: &'a VenueState, file: &[SessionKey]) -> Vec<&'a str> {
        let listed: BTreeMap<_, _> = file.iter().map(|it| (it.public_key, unowned(it))).collect();
        let rights = |it: &ClientKey| {
            (it.key.identity.role, it.is_gateway, it.is_custodian, it.key.sessions.clone())
        };
        let differs =
            |it: &&ClientKey| listed.get(&it.key.public_key).map(rights) != Some(rights(it));
        let filed = venue.valid_keys().filter(|it| it.origin.is_file);
        filed.filter(differs).map(|it| it.key.name.as_str()).collect()
    }

    /// Says how a key file and the valid keys without a firm differ, if they do.
    #[must_use]
    pub fn key_differences(venue: &VenueState, file: &[SessionKey]) -> Vec<String> {
        let valid: BTreeMap<_, _> = venue.valid_keys().map(|it| (it.key.public_key, it)).collect();
        let listed: BTreeSet<_> = file.iter().map(|it| it.public_key).collect();
        let own = venue.valid_keys().filter(|it| it.firm == FirmId::NONE).map(|it| &it.key);
        let names = |keys: Vec<&SessionKey>, what: &str| {
            let names: Vec<_> = keys.iter().map(|key| format!("{:?}", key.name)).collect();
            (!names.is_empty()).then(|| format!("{what}: {}.", names.join(", ")))
        };
        let unlisted = own.filter(|it| !listed.contains(&it.public_key)).collect();
        let invalid = file.iter().filter(|it| !valid.contains_key(&it.public_key)).collect();
        let is_other = |it: &&SessionKey| {
            let rights = |key: &SessionKey| (key.identity.role, key.sessions.clone());
            valid
                .get(&it.public_key)
                .is_some_and(|own| rights(&own.key) != rights(&unowned(it).key))
        };
        let other = file.iter().filter(is_other).collect();
        let unlisted = names(unlisted, "Not in the file, and valid until `gavel venue key revoke`");
        let other = names(other, "Valid with another role or other sessions than the file says");
        unlisted
            .into_iter()
            .chain(other)
            .chain(names(invalid, "In the file, and not valid"))
            .collect()
    }

    /// Records in this seed the edits of `file` that another node has logged already, so that they
    /// are not planned again. Applies them to `read` too, this node's last reading of the file.
    pub fn follow_keys(
        &mut self,
        read: &mut Vec<SessionKey>,
        file: &[SessionKey],
        venue: &VenueState,
    ) {
        let Some(taken) = &mut self.keys else { return };
        let id = |key: &SessionKey| key.identity.key_id;
        let listed: BTreeSet<_> = file.iter().map(id).collect();
        let is_gone =
            |id| !listed.contains(&id) && venue.keys.get(&id).is_some_and(|it| it.is_revoked);
        let is_logged = |key: &&SessionKey| {
            let own = unowned(key);
            let stored = venue.keys.get(&id(key));
            stored.is_some_and(|it| (&it.key, it.is_gateway) == (&own.key, own.is_gateway))
        };
        let logged: BTreeMap<_, _> = file.iter().filter(is_logged).map(|it| (id(it), it)).collect();
        taken.retain(|id, _| !is_gone(*id));
        taken.extend(
            logged.iter().map(|(id, key)| (*id, state_to_documents::key(&unowned(key), None))),
        );
        read.retain(|key| !is_gone(id(key)) && !logged.contains_key(&id(key)));
        self.agreed.extend(logged.keys().map(|id| (*id, venue.keys[id].origin.revision)));
        read.extend(logged.into_values().cloned());
    }

    /// The reference data's valid keys that match their entries in this seed's key file.
    fn agreeing<'a>(&self, venue: &'a VenueState) -> impl Iterator<Item = &'a ClientKey> {
        let entry = |it: &ClientKey| self.keys.as_ref()?.get(&it.key.identity.key_id);
        venue.valid_keys().filter(move |it| entry(it) == Some(&state_to_documents::key(it, None)))
    }

    /// True if the file has this key's public key under its id.
    fn has_public_key_of(&self, key: &ClientKey) -> bool {
        let entry = self.keys.as_ref().and_then(|keys| keys.get(&key.key.identity.key_id));
        entry.is_some_and(|it| it.public_key == state_to_documents::key(key, None).public_key)
    }

    /// Adds to `self.replaced` the public keys of the `last` key file that the change replaces.
    fn note_replaced(&mut self, last: &Self, before: &VenueState, after: &VenueState) {
        let filed = before.valid_keys().filter(|it| last.has_public_key_of(it));
        self.replaced.extend(filed.map(|it| fingerprint(&it.key.public_key)));
        let replaced = replaced(after);
        self.replaced.retain(|it| replaced.contains_key(it));
    }

    pub(super) fn note_agreement(&mut self, venue: &VenueState) {
        let agreeing = self.agreeing(venue).map(|it| (it.key.identity.key_id, it.origin.revision));
        let agreeing: Vec<_> = agreeing.collect();
        self.agreed.retain(|id, _| self.keys.as_ref().is_some_and(|keys| keys.contains_key(id)));
        self.agreed.extend(agreeing);
    }
}

/// The valid keys for which the reference data does not say whether they came from a key file.
pub(super) fn unclaimed(venue: &VenueState) -> impl Iterator<Item = &ClientKey> {
    venue.valid_keys().filter(|it| it.origin == KeyOrigin::default())
}

/// True if the reference data's key may have changed later than the file's entry, which was edited
/// from `had` to `has`. `agreed` is the key's revision when file and reference data last matched;
/// it reveals a change that was made and then undone.
fn is_newer(stored: &ClientKey, (had, has, agreed): (Option<&Key>, &Key, Option<&u64>)) -> bool {
    let in_force = state_to_documents::key(stored, None);
    let has_changed = agreed.is_some_and(|it| *it != stored.origin.revision);
    in_force != *has && (Some(&in_force) != had || has_changed)
}

/// Gives a file's key the reference data's values in the fields that the file's edit has not
/// touched, because the file may be out of date in those.
fn keep_unedited(key: &mut ClientKey, stored: &ClientKey, (had, has): (&Key, &Key)) {
    if had.public_key == has.public_key {
        key.key.public_key = stored.key.public_key;
    }
    if had.role == has.role {
        key.key.identity.role = stored.key.identity.role;
        key.is_gateway = stored.is_gateway;
        key.is_custodian = stored.is_custodian;
    }
    if had.sessions == has.sessions {
        key.key.sessions.clone_from(&stored.key.sessions);
    }
}

impl Planner<'_> {
    /// Marks keys of unknown origin as coming from the key file, if they match the file or their id
    /// is in `inherited`. A reload then fails if such a key stays valid although the file omits it.
    pub(super) fn claim_keys(&mut self, seed: &Seed, inherited: &BTreeSet<u64>) {
        let may_claim = self.before.rules.has(Feature::Revocation) && self.has_spare_rows();
        let id = |it: &ClientKey| it.key.identity.key_id;
        let filed: BTreeSet<_> = seed.agreeing(&self.after).map(id).collect();
        let is_filed = |it: &&ClientKey| filed.contains(&id(it)) || inherited.contains(&id(it));
        let claimed = unclaimed(&self.after).filter(is_filed).filter(|_| may_claim);
        for key in claimed.cloned().collect::<Vec<_>>() {
            self.say(format!("Key {} is noted as the key file's.", key.key.name));
            self.store_key(ClientKey { origin: KeyOrigin { revision: 0, is_file: true }, ..key });
        }
    }

    /// Turns authentication off if an operator has removed `sessions.keys`. A venue that has firms,
    /// or keys of its own, does not depend on that file.
    fn without_key_file(&mut self, last: &Seed, is_fresh: bool) -> Vec<String> {
        let depends = last.keys.is_some()
            && self.before.firms.is_empty()
            && self.before.valid_keys().all(|key| last.has_public_key_of(key));
        if depends && is_fresh {
            self.require_keys(false);
        }
        Vec::from_iter((depends && !is_fresh).then(|| KEYS_STAY.into()))
    }

    pub(super) fn seed_keys(
        &mut self,
        last: &Seed,
        new: &mut Seed,
        (keys, is_fresh): (&[SessionKey], bool),
        new_keys_need_tls: bool,
    ) -> Vec<String> {
        let had = last.keys.clone().unwrap_or_default();
        let is_from_file = |key: &ClientKey| last.has_public_key_of(key);
        let Some(has) = &new.keys else { return self.without_key_file(last, is_fresh) };
        // Match by name too: after a restore, the reference data may have an entry's earlier public
        // key.
        let is_gone = |key: &&ClientKey| {
            let id = key.key.identity.key_id;
            let has_name = had.get(&id).is_some_and(|it| it.name.as_ref() == Some(&key.key.name));
            (is_from_file(key) || has_name) && !has.contains_key(&id)
        };
        for key in self.before.valid_keys().filter(is_gone) {
            new.withdrawn.insert(key.key.identity.key_id);
            self.put_key(ClientKey { is_revoked: true, ..key.clone() });
        }
        let is_changed = |id: &u64| has.contains_key(id) && had.get(id) != has.get(id);
        let owners: BTreeMap<_, _> =
            self.after.keys.iter().map(|(id, it)| (it.key.public_key, *id)).collect();
        let mut replaced = replaced(self.before);
        replaced.retain(|it, _| !(is_fresh && last.replaced.contains(it)));
        let mut ignored = Vec::new();
        let mut returned = BTreeSet::new();
        for key in keys.iter().filter(|it| is_changed(&it.identity.key_id)) {
            let id = key.identity.key_id;
            let ignore = |why: &str| format!("Key {} of the file is ignored: {why}.", key.name);
            if let Some(former) = replaced.get(&fingerprint(&key.public_key)) {
                ignored.push(ignore(&format!("its public key was replaced as key {former}")));
                continue;
            }
            let stored = |id: &u64| {
                self.before
                    .keys
                    .get(id)
                    .filter(|it| !it.is_revoked && has.contains_key(id))
                    .or(self.after.keys.get(id))
            };
            let may_replace = |old: &ClientKey| match old.is_revoked {
                true => {
                    is_fresh && !old.is_final && new.withdrawn.contains(&old.key.identity.key_id)
                }
                false => {
                    (is_from_file(old) || is_fresh && old.origin.is_file)
                        && is_changed(&old.key.identity.key_id)
                        || old.key.identity.key_id == id && old.key.public_key == key.public_key
                }
            };
            let involved = [Some(&id), owners.get(&key.public_key)].into_iter().flatten();
            if let Some(old) = involved.filter_map(stored).find(|old| !may_replace(old)) {
                let why =
                    if old.is_revoked { "is revoked" } else { "has its id or its public key" };
                ignored.push(ignore(&format!("key {} {why}", old.key.identity.key_id)));
                continue;
            }
            let entries = (had.get(&id), &has[&id], last.agreed.get(&id));
            if !is_fresh && self.before.keys.get(&id).is_some_and(|it| is_newer(it, entries)) {
                ignored.push(ignore("it has changed since"));
                continue;
            }
            let firm = self.after.keys.get(&id).map_or(FirmId::NONE, |old| old.firm);
            let mut key = ClientKey { firm, ..unowned(key) };
            let valid = self.before.keys.get(&id).filter(|it| !it.is_revoked);
            if let Some((valid, had)) = valid.zip(had.get(&id)) {
                keep_unedited(&mut key, valid, (had, &has[&id]));
            }
            let same =
                self.after.keys.get(&id).filter(|it| it.key.public_key == key.key.public_key);
            key.needs_tls = same.map_or(new_keys_need_tls, |it| it.needs_tls);
            self.put_key_from(key, true);
            returned.insert(id);
        }
        new.withdrawn.retain(|id| !returned.contains(id));
        new.note_replaced(last, self.before, &self.after);
        if last.keys.is_none() {
            self.require_keys(true);
        }
        ignored
    }
}
