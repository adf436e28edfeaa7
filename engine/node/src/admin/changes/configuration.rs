//! Showing, checking and reloading the configuration.
//!
//! Invariants: a reload that fails changes nothing.

use crate::admin::service::Service;
use crate::events::event;
use crate::observe::reload_result;
use crate::start::admin_credentials::{AdminFiles, check_exposure, load};
use crate::start::credentials::read_keys;
use crate::start::parser_memory_cap;
use crate::start::path_expansion::Origin;
use gavel_api::model::{Applied, ConfigCheck, Configuration, Difference, Setting};
use gavel_api::{Problem, lock};
use gavel_config::{AdminSettings, Settings, effective_keys};
use gavel_contract::{Clock, SessionKey};
use gavel_io::peers::ClusterKey;
use gavel_venue::Seed;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::{Arc, Mutex};

/// Held while a configuration is parsed: the memory budget covers one parse at a
/// time.
static PARSING: Mutex<()> = Mutex::new(());

const STANDBY: &str = " This node is a standby: changes of its key file are logged only if it becomes \
                       the primary. Reload the primary, or use `gavel venue key`.";

fn is_reloadable(key: &str) -> bool {
    key.starts_with("admin.") && key != "admin.listen"
}

impl Service {
    /// Each configuration key's value in force, and whether the file sets it. Flags are ignored.
    fn keys_in_force(&self) -> BTreeMap<String, (String, bool)> {
        let mut keys = effective_keys(&self.start.text);
        let reloaded = effective_keys(&self.examiner.loaded().text);
        keys.extend(reloaded.into_iter().filter(|(key, _)| is_reloadable(key)));
        keys
    }

    pub(in crate::admin) fn show_configuration(&self) -> Configuration {
        let setting = |(key, (value, is_set)): (String, (String, bool))| {
            let setting = match self.start.flags.iter().find(|(name, _)| *name == key) {
                Some((_, value)) => Setting { value: format!("{value:?}"), origin: "flag".into() },
                None => Setting { value, origin: if is_set { "file" } else { "default" }.into() },
            };
            (key, setting)
        };
        let file = self.start.config_file.as_ref().map(|path| path.display().to_string());
        let mut keys: BTreeMap<_, _> = self.keys_in_force().into_iter().map(setting).collect();
        for (key, verb) in self.overruled() {
            let value = format!("\"see `gavel venue {verb}`\"");
            keys.insert(key.into(), Setting { value, origin: "log".into() });
        }
        Configuration { file, keys }
    }

    /// The configuration keys that the reference data overrules, each with the verb of `gavel
    /// venue` that shows the value in force.
    fn overruled(&self) -> Vec<(&'static str, &'static str)> {
        // Refresh this node's copy of the reference data. The call gives up soon if the shadow is
        // stuck.
        let _ = self.writer.keep(None);
        let venue = self.reader.cached_venue();
        let keys = lock(&self.writer.files).keys.clone();
        let overruled =
            Seed::new(&self.start.settings, &keys).overruled(&venue, &self.reader.configured);
        let named = [("symbol", "show"), ("hours", "calendar show"), ("sessions.keys", "key show")];
        named.into_iter().zip(overruled).filter_map(|(key, is_so)| is_so.then_some(key)).collect()
    }

    fn differences(&self, text: &str) -> Vec<Difference> {
        let mut new = effective_keys(text);
        let differs = |(key, (old, _)): (String, (String, bool))| {
            let new = new.remove(&key)?.0;
            let needs_restart = !is_reloadable(&key);
            (old != new).then_some(Difference { key, old, new, needs_restart })
        };
        self.keys_in_force().into_iter().filter_map(differs).collect()
    }

    /// Validates a configuration. Opens no file that `text` names, so that a caller cannot probe
    /// the host with it.
    pub(in crate::admin) fn validate(&self, text: Option<&str>) -> ConfigCheck {
        let _one_at_a_time = lock(&PARSING);
        let source = text.map(|text| {
            parser_memory_cap::check("text", text).map(|()| ("text".into(), text.into()))
        });
        let parsed =
            source.unwrap_or_else(|| self.start.read_configuration()).and_then(|(file, text)| {
                let settings = Settings::parse(&file, &text)?;
                check_exposure(
                    &settings.admin,
                    &Origin { name: "admin.listen", file: &file, line: None },
                )?;
                Ok((settings, self.differences(&text)))
            });
        let (errors, differences) = match parsed {
            Err(error) => (vec![error.to_string()], Vec::new()),
            Ok((settings, differences)) => {
                let old = &self.start.settings.plan.book;
                let new = &settings.plan.book;
                let mut errors = gavel_config::changes(old, new);
                if !old.limits().fit_in(&new.limits()) {
                    errors.push("the limits of [book] and sessions_max cannot be lowered".into());
                }
                (errors, differences)
            }
        };
        let valid = errors.is_empty();
        ConfigCheck { valid, error: (!valid).then(|| errors.join("; ")), differences }
    }

    /// Reads the reloadable keys of the configuration, and the files that they name.
    fn read_admin(&self) -> Result<AdminFiles, Problem> {
        let own = &self.start.settings;
        let loaded = self.start.read_configuration().and_then(|(file, text)| {
            let admin =
                AdminSettings { listen: own.admin.listen, ..Settings::parse(&file, &text)?.admin };
            load(&admin, (&file, &text))?.with_token_dir(self.start.admin.token_dir.as_deref())
        });
        let loaded = loaded.map_err(not_reloaded)?;
        if loaded.settings.tls.is_some() != own.admin.tls.is_some() {
            return Err(not_reloaded("Switching TLS on or off needs a restart."));
        }
        if loaded.settings.users.is_empty() && !self.examiner.loaded().settings.users.is_empty() {
            return Err(not_reloaded(
                "Removing all admin.users opens the API to root and the node's user, and needs a \
                 restart.",
            ));
        }
        Ok(loaded)
    }

    /// Reloads `[admin]`, even if the other reloadable files are invalid.
    pub(crate) fn reload_admin(&self) -> Result<(), Problem> {
        let _one_at_a_time = lock(&PARSING);
        let loaded = self.read_admin()?;
        *lock(&self.examiner.loaded) = Arc::new(loaded);
        Ok(())
    }

    /// Describes for the operator what a reload would do if the clients' key file held `keys`.
    fn describe_keys(&self, keys: Vec<SessionKey>) -> Result<String, Problem> {
        let (venue, is_primary, mut files) = (
            self.reader.cached_venue(),
            self.reader.is_primary(),
            lock(&self.writer.files).clone(),
        );
        let before = std::mem::replace(&mut files.keys, keys);
        let planned = files.plan(&self.start, &venue, is_primary, self.clock.now().utc)?;
        let listed = files.keys.iter().map(|key| key.identity.key_id);
        // A standby logs no change, so a reload there withdraws no key of the reference data.
        let after =
            if is_primary || !self.reader.has_reference_data() { &planned.after } else { &*venue };
        let valid = after.valid_keys().map(|it| it.key.identity.key_id);
        let kept: BTreeSet<_> = listed.chain(valid).collect();
        let gone = before.iter().filter(|key| !kept.contains(&key.identity.key_id));
        let gone: Vec<_> = gone.map(|key| format!("{:?}", key.name)).collect();
        let mut summary = String::new();
        if !gone.is_empty() {
            summary += &format!(
                " Withdrawn: {}. Their connections are ended; resting orders stay, except by \
                 cancel-on-disconnect.",
                gone.join(", ")
            );
        }
        let differences = gavel_venue::Seed::key_differences(after, &files.keys);
        summary.extend(planned.ignored.iter().chain(&differences).map(|why| format!(" {why}")));
        summary += match (&self.cluster.replicator, self.reader.has_reference_data(), is_primary) {
            (None, ..) => "",
            (_, false, _) => " The clients' keys hold for this node only.",
            (_, _, true) => " Changes of the clients' keys are logged, and hold on every member.",
            (_, _, false) => STANDBY,
        };
        Ok(summary)
    }

    /// Puts the client keys read from `path` in force, and reports the outcome as an event.
    pub(crate) fn reload_keys(&self, path: &Path, keys: Vec<SessionKey>) {
        let count = keys.len();
        let path = path.display();
        let kept = self.writer.keep(Some(keys.clone()));
        let venue = self.reader.cached_venue();
        let outlasting = Seed::outlasting(&venue, &keys);
        // An invalid calendar gives `invalid_value` too, so check whether the key file is at fault.
        let is_invalid = kept.as_ref().is_err_and(|why| why.code == "invalid_value");
        if is_invalid && let Err(why) = self.describe_keys(keys) {
            return event!(ReloadFailed, "the keys of {path} are not taken: {why}");
        }
        match kept {
            Err(why) if !is_invalid => {
                event!(
                    ReloadFailed,
                    "the changes of {path} are not logged. This node refuses the keys that the \
                     file has lost, but a lowered role does not hold yet: {why}"
                );
            }
            _ if !outlasting.is_empty()
                && self.reader.has_reference_data()
                && self.reader.is_primary() =>
            {
                event!(
                    ReloadFailed,
                    "the changes of {path} are taken, but the keys {outlasting:?} of another version of \
                 that file are still valid as they were. If this file is the right one, revoke \
                 them (`gavel venue key revoke`), and list their successors under new ids. \
                 Otherwise correct this file"
                )
            }
            _ => event!(
                Reloaded,
                "{count} keys are read from {path}. Connections whose key is gone or may do less \
                 are ended. Other changes, except in [admin] and the cluster key, are read at the \
                 next start.{}",
                if self.reader.has_reference_data() && !self.reader.is_primary() {
                    STANDBY
                } else {
                    ""
                }
            ),
        }
    }

    /// Checks every file that a reload reads, and says what it changes.
    pub(in crate::admin) fn check_reload(&self) -> Result<Applied, Problem> {
        let (_one_at_a_time, own) = (lock(&PARSING), &self.start.settings);
        let keys = own.keys.as_deref().map(read_keys).transpose().map_err(not_reloaded)?;
        let cluster_key = own.cluster.as_ref().map(|cluster| ClusterKey::read(&cluster.key));
        let cluster_key = cluster_key.transpose().map_err(|why| not_reloaded(format!("{why}.")))?;
        let loaded = self.read_admin()?;
        let mut summary = "Keys, users and certificates are reloaded.".to_owned();
        summary.extend(cluster_key.map(|key| format!(" Cluster keys accepted: {}.", key.count())));
        summary += &keys.map_or(Ok(String::new()), |keys| self.describe_keys(keys))?;
        if own.cluster.is_some() {
            summary += " Users, certificates and the cluster key are read by this node only: reload every member.";
        }
        for key in reload_result::copied() {
            summary +=
                &format!(" But {key} names a systemd credential, which only a restart renews.");
        }
        let differences = self.differences(&loaded.text);
        if differences.iter().any(|difference| difference.needs_restart) {
            summary += " Some changes need a restart.";
        }
        Ok(Applied { differences: Some(differences), ..Applied::new(true, summary) })
    }
}

fn not_reloaded(why: impl std::fmt::Display) -> Problem {
    Problem::conflict("invalid_configuration", format!("{why} Nothing was reloaded."))
}
