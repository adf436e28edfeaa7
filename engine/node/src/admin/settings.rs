//! Showing, checking and reloading the configuration.
//!
//! Invariants: a reload that fails changes nothing.

use super::reload_result;
use super::service::Service;
use crate::start::admin_files::{AdminFiles, check_exposure, load};
use crate::start::credentials::read_keys;
use crate::start::origin::Origin;
use crate::start::parse_budget;
use gavel_admin::model::{Applied, ConfigCheck, Configuration, Difference, Setting};
use gavel_admin::{Problem, lock};
use gavel_config::{AdminSettings, Settings, effective_keys};
use gavel_contract::SessionKey;
use gavel_io::peers::ClusterKey;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

/// Held while a configuration is parsed: the memory budget (parse_budget.rs) covers one parse at a
/// time.
static PARSING: Mutex<()> = Mutex::new(());

fn is_reloadable(key: &str) -> bool {
    key.starts_with("admin.") && key != "admin.listen"
}

impl Service {
    /// The configuration keys in force, ignoring command-line flags.
    fn keys_in_force(&self) -> BTreeMap<String, (String, bool)> {
        let mut keys = effective_keys(&self.start.text);
        keys.extend(
            effective_keys(&self.loaded().text).into_iter().filter(|(key, _)| is_reloadable(key)),
        );
        keys
    }

    pub(super) fn show_configuration(&self) -> Configuration {
        let setting = |(key, (value, is_set)): (String, (String, bool))| {
            let setting = match self.start.flags.iter().find(|(name, _)| *name == key) {
                Some((_, value)) => Setting { value: format!("{value:?}"), origin: "flag".into() },
                None => Setting { value, origin: if is_set { "file" } else { "default" }.into() },
            };
            (key, setting)
        };
        let file = self.start.config_file.as_ref().map(|path| path.display().to_string());
        Configuration { file, keys: self.keys_in_force().into_iter().map(setting).collect() }
    }

    fn differences(&self, text: &str) -> Vec<Difference> {
        let mut new = effective_keys(text);
        let differs = |(key, (old, _)): (String, (String, bool))| {
            let (new, needs_restart) = (new.remove(&key)?.0, !is_reloadable(&key));
            (old != new).then_some(Difference { key, old, new, needs_restart })
        };
        self.keys_in_force().into_iter().filter_map(differs).collect()
    }

    /// Validates a configuration. Opens no file that `text` names, so that a caller cannot probe
    /// the host with it.
    pub(super) fn validate(&self, text: Option<&str>) -> ConfigCheck {
        let _one_at_a_time = lock(&PARSING);
        let source = text
            .map(|text| parse_budget::check("text", text).map(|()| ("text".into(), text.into())));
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
                let (old, new) = (&self.start.settings.plan.book, &settings.plan.book);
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
    fn read_admin(&self, keys: &[SessionKey]) -> Result<AdminFiles, Problem> {
        let own = &self.start.settings;
        let loaded = self.start.read_configuration().and_then(|(file, text)| {
            let admin =
                AdminSettings { listen: own.admin.listen, ..Settings::parse(&file, &text)?.admin };
            load(&admin, keys, (&file, &text))
        });
        let loaded = loaded.map_err(not_reloaded)?;
        if loaded.settings.tls.is_some() != own.admin.tls.is_some() {
            return Err(not_reloaded("Switching TLS on or off needs a restart."));
        }
        if loaded.settings.users.is_empty() && !self.loaded().settings.users.is_empty() {
            return Err(not_reloaded(
                "Removing all admin.users opens the API, and needs a restart.",
            ));
        }
        Ok(loaded)
    }

    /// Reloads `[admin]`, even if the other reloadable files are invalid.
    pub(super) fn reload_admin(&self) -> Result<(), Problem> {
        let _one_at_a_time = lock(&PARSING);
        let loaded = self.read_admin(&lock(&self.keys))?;
        *lock(&self.examiner.loaded) = Arc::new(loaded);
        Ok(())
    }

    /// Checks every file that a reload reads, and says what it changes.
    pub(super) fn check_reload(&self) -> Result<Applied, Problem> {
        let (_one_at_a_time, own) = (lock(&PARSING), &self.start.settings);
        let keys = own.keys.as_deref().map(read_keys).transpose().map_err(not_reloaded)?;
        let cluster_key = own.cluster.as_ref().map(|cluster| ClusterKey::read(&cluster.key));
        let cluster_key = cluster_key.transpose().map_err(|why| not_reloaded(format!("{why}.")))?;
        let loaded = self.read_admin(&keys.unwrap_or_default())?;
        let mut summary = "Keys, users and certificates are reloaded.".to_owned();
        summary.extend(cluster_key.map(|key| format!(" Cluster keys accepted: {}.", key.count())));
        let before = self.loaded();
        let gone = before.key_names.iter().filter(|(id, _)| !loaded.key_names.contains_key(id));
        let gone: Vec<_> = gone.map(|(_, name)| format!("{name:?}")).collect();
        if !gone.is_empty() {
            summary += &format!(
                " Withdrawn: {}. Their connections are ended; resting orders stay, except by \
                 cancel-on-disconnect.",
                gone.join(", ")
            );
        }
        if own.cluster.is_some() {
            summary += " This holds for this node only: reload every member.";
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
