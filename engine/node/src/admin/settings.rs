//! Tokens and certificates from their files; showing, checking and reloading the configuration.
//!
//! Invariants: the API listens beyond loopback only with TLS and a user, also after a reload; a
//! reload that fails changes nothing.

use super::Service;
use crate::cli::Start;
use crate::parse_budget;
use crate::prepare::{Asked, read_keys, whole};
use gavel_admin::access::{Access, Role, User};
use gavel_admin::model::{Applied, ConfigCheck, Configuration, Difference, Setting};
use gavel_admin::tls::{Identity, ServerTls};
use gavel_admin::{Problem, lock};
use gavel_config::{AdminListen, AdminSettings, AdminUser, ConfigError, Settings};
use gavel_config::{effective_keys, line_of};
use gavel_contract::SessionKey;
use gavel_io::peers::ClusterKey;
use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

const TOKEN_CHARS: std::ops::RangeInclusive<usize> = 16..=4_096;

/// Held while a configuration is parsed: the memory budget (parse_budget.rs) covers one parse at a
/// time.
static PARSING: Mutex<()> = Mutex::new(());

/// The admin settings and credentials that a reload replaces.
#[derive(Clone, Debug)]
pub(crate) struct Loaded {
    pub(super) settings: AdminSettings,
    pub(super) access: Arc<Access>,
    /// Names of the clients' keys, by id.
    pub(super) key_names: BTreeMap<u64, String>,
    /// The configuration that this was read from.
    text: String,
}

/// Reads the files that `[admin]` names. `file` and `text` are the configuration's.
pub(crate) fn load(
    settings: &AdminSettings,
    keys: &[SessionKey],
    (file, text): (&str, &str),
) -> Result<Loaded, ConfigError> {
    let key = |name: &'static str| Asked {
        name,
        file,
        line: line_of(text, "admin", 0, name.trim_start_matches("admin.")),
    };
    check_exposure(settings, &key("admin.listen"))?;
    let tls_keys = ["admin.tls_cert", "admin.tls_key", "admin.client_ca"].map(key);
    let tls = read_tls(settings.tls.as_ref(), settings.client_ca.as_deref(), &tls_keys)?;
    let users = users(settings, &key("admin.users"))?;
    let backup_dir = settings.backup_dir.as_ref();
    let backup_dir = backup_dir.map(|path| key("admin.backup_dir").path(path, &mut Vec::new()));
    let backup_dir = backup_dir.transpose()?.as_deref().map(whole);
    Ok(Loaded {
        settings: AdminSettings { backup_dir, ..settings.clone() },
        access: Arc::new(Access { users, open_probes: settings.open_probes, tls }),
        key_names: keys.iter().map(|key| (key.identity.key_id, key.name.clone())).collect(),
        text: text.into(),
    })
}

fn check_exposure(settings: &AdminSettings, key: &Asked<'_>) -> Result<(), ConfigError> {
    let AdminListen::At(address) = settings.listen else { return Ok(()) };
    if address.ip().is_loopback() || (settings.tls.is_some() && !settings.users.is_empty()) {
        return Ok(());
    }
    let what = format!("is {address}: beyond loopback the admin API needs TLS and credentials");
    Err(key.refuse(&what, "Set admin.tls_cert, admin.tls_key and admin.users, or use 127.0.0.1"))
}

/// Loads the TLS files. `keys` are the configuration keys of the certificate, the private key and
/// the client CA, for error messages.
pub(crate) fn read_tls(
    identity: Option<&(PathBuf, PathBuf)>,
    client_ca: Option<&Path>,
    keys: &[Asked<'_>; 3],
) -> Result<Option<ServerTls>, ConfigError> {
    let Some((certificate, private_key)) = identity else { return Ok(None) };
    let chain_pem = read_file(&keys[0], certificate)?.1;
    let key_pem = read_secret(&keys[1], private_key)?;
    let ca = client_ca.map(|path| read_file(&keys[2], path)).transpose()?.map(|(_, pem)| pem);
    ServerTls::new(&Identity { chain_pem, key_pem }, ca.as_deref()).map(Some).map_err(|why| {
        let fix = "Check the files of tls_cert, tls_key and client_ca";
        keys[0].refuse(&format!("cannot be used: {why}"), fix)
    })
}

fn users(settings: &AdminSettings, key: &Asked<'_>) -> Result<Vec<User>, ConfigError> {
    let user = |(user, token): (&AdminUser, Option<String>)| {
        let role = Role::parse(&user.role).ok_or_else(|| {
            let what = format!("gives {:?} the role {:?}", user.name, user.role);
            key.refuse(&what, "Choose viewer, operator, risk or admin")
        })?;
        Ok(User::new(&user.name, role, token.as_deref()))
    };
    settings.users.iter().zip(read_tokens(&settings.users, key)?).map(user).collect()
}

/// Each user's token; `None` for a user with a client certificate.
pub(crate) fn read_tokens(
    users: &[AdminUser],
    key: &Asked<'_>,
) -> Result<Vec<Option<String>>, ConfigError> {
    let mut tokens = Vec::new();
    for user in users {
        let fix = "Make one with `openssl rand -hex 32`";
        let refuse = |what: &str| key.refuse(&format!("gives {:?} {what}", user.name), fix);
        let text = user.token_file.as_ref().map(|path| read_secret(key, path)).transpose()?;
        let token = text.map(|text| text.trim().to_owned());
        if let Some(text) = &token {
            if !TOKEN_CHARS.contains(&text.len()) || !text.bytes().all(|b| b.is_ascii_graphic()) {
                let (least, most) = TOKEN_CHARS.into_inner();
                let what =
                    format!("a token that is not one word of {least} to {most} ASCII characters");
                return Err(refuse(&what));
            }
            if tokens.contains(&token) {
                return Err(refuse("the token of another user"));
            }
        }
        tokens.push(token);
    }
    Ok(tokens)
}

/// Name and text of the configuration file as it is now. A pipe cannot be read again.
pub(crate) fn read_configuration(start: &Start) -> Result<(String, String), ConfigError> {
    match start.config_file.as_ref().filter(|path| path.is_file() || !path.exists()) {
        Some(path) => Ok((path.display().to_string(), Asked::flag("--config").text(path)?)),
        None => Ok(("configuration".into(), start.text.clone())),
    }
}

pub(crate) fn read_file(key: &Asked<'_>, written: &Path) -> Result<(PathBuf, String), ConfigError> {
    let path = key.path(written, &mut Vec::new())?;
    key.text(&path).map(|text| (path, text))
}

/// Reads a secret, refusing a file that is open to all users. Group access is allowed, because
/// systemd credentials and Prometheus need it.
pub(crate) fn read_secret(key: &Asked<'_>, written: &Path) -> Result<String, ConfigError> {
    let (path, text) = read_file(key, written)?;
    if path.metadata().is_ok_and(|file| file.permissions().mode() & 0o006 != 0) {
        let what = format!("names {}, a secret that is open to every user", path.display());
        return Err(key.refuse(&what, "Run chmod 600 on it"));
    }
    Ok(text)
}

fn is_reloadable(key: &str) -> bool {
    key.starts_with("admin.") && key != "admin.listen"
}

impl Service {
    pub(super) fn loaded(&self) -> Arc<Loaded> {
        Arc::clone(&lock(&self.loaded))
    }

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
            source.unwrap_or_else(|| read_configuration(&self.start)).and_then(|(file, text)| {
                let settings = Settings::parse(&file, &text)?;
                check_exposure(
                    &settings.admin,
                    &Asked { name: "admin.listen", file: &file, line: None },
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
    fn read_admin(&self, keys: &[SessionKey]) -> Result<Loaded, Problem> {
        let own = &self.start.settings;
        let loaded = read_configuration(&self.start).and_then(|(file, text)| {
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
        *lock(&self.loaded) = Arc::new(loaded);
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
        for key in crate::reload::copied() {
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
