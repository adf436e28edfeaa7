//! `[admin]`: where the admin API listens and which users it has.
//!
//! Not here: reading the files that the section names (the node).

use crate::raw_config::{AdminUser, File};
use crate::validated_config::Check;
use crate::{ConfigError, DEFAULT_TOML};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;

/// Where the admin API listens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AdminListen {
    /// Loopback port 8080, or a free port if that is taken.
    Default,
    At(SocketAddr),
    Off,
}

impl std::str::FromStr for AdminListen {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            "" => Ok(Self::Default),
            "off" => Ok(Self::Off),
            _ => text
                .parse()
                .map(Self::At)
                .map_err(|_| "Write IP:PORT, such as 127.0.0.1:8080, or off"),
        }
    }
}

/// The checked section. default.toml explains the keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdminSettings {
    pub listen: AdminListen,
    /// Certificate and key.
    pub tls: Option<(PathBuf, PathBuf)>,
    pub client_ca: Option<PathBuf>,
    pub users: Vec<AdminUser>,
    pub open_probes: bool,
    pub backup_dir: Option<PathBuf>,
    pub lag_ms_max: u32,
    /// The tested capacity in messages a second; 0 if it is not known.
    pub capacity_per_s: u32,
}

impl Check<'_> {
    pub(crate) fn admin(
        &self,
        File { admin: raw, .. }: &File,
    ) -> Result<AdminSettings, ConfigError> {
        let refuse = |key, what: &str, fix| self.refuse("admin", 0, key, what.into(), fix);
        let path = |text: &String| (!text.is_empty()).then(|| PathBuf::from(text));
        let listen = raw.listen.parse();
        let listen =
            listen.map_err(|fix| refuse("listen", &format!("is {:?}", raw.listen), fix))?;
        let tls =
            self.tls_and_users("admin", [&raw.tls_cert, &raw.tls_key, &raw.client_ca], &raw.users)?;
        Ok(AdminSettings {
            listen,
            tls,
            client_ca: path(&raw.client_ca),
            users: raw.users.clone(),
            open_probes: raw.open_probes,
            backup_dir: path(&raw.backup_dir),
            lag_ms_max: self.range(("admin", "lag_ms_max"), raw.lag_ms_max, (50, 3_600_000))?,
            capacity_per_s: raw.capacity_per_s,
        })
    }

    /// Checks the keys that `[admin]` and `[directory_server]` share. Returns certificate and key.
    pub(crate) fn tls_and_users(
        &self,
        section: &str,
        [cert, key, client_ca]: [&String; 3],
        users: &[AdminUser],
    ) -> Result<Option<(PathBuf, PathBuf)>, ConfigError> {
        let refuse = |key, what: &str, fix: &str| self.refuse(section, 0, key, what.into(), fix);
        let tls = (!cert.is_empty() && !key.is_empty()).then(|| (cert.into(), key.into()));
        for (key, value) in [("tls_cert", cert), ("tls_key", key), ("client_ca", client_ca)] {
            if tls.is_none() && !value.is_empty() {
                return Err(refuse(key, "is set, but TLS is not", "Set both tls_cert and tls_key"));
            }
        }
        if users.is_empty() && !client_ca.is_empty() {
            let fix = format!("List the certificates' common names in {section}.users");
            return Err(refuse("client_ca", "is set, but there are no users", &fix));
        }
        for (nth, AdminUser { name, token_file, .. }) in users.iter().enumerate() {
            if name.is_empty() || users[..nth].iter().any(|other| other.name == *name) {
                let what = format!("has an empty or repeated name: {name:?}");
                return Err(refuse("users", &what, "Give each user a name of its own"));
            }
            if token_file.is_none() && client_ca.is_empty() {
                let what = format!("gives {name:?} no way to authenticate");
                let fix = format!("Give it a token_file, or set {section}.client_ca");
                return Err(refuse("users", &what, &fix));
            }
        }
        Ok(tls)
    }
}

/// Every key of a valid configuration as `section.key`, with its value in TOML and whether `text`
/// sets it.
#[must_use]
pub fn effective_keys(text: &str) -> BTreeMap<String, (String, bool)> {
    let mut keys = BTreeMap::new();
    for (text, is_set) in [(DEFAULT_TOML, false), ("hours = []", false), (text, true)] {
        for (section, value) in text.parse::<toml::Table>().unwrap_or_default() {
            let toml::Value::Table(table) = value else {
                keys.insert(section, (value.to_string(), is_set));
                continue;
            };
            for (key, value) in table {
                keys.insert(format!("{section}.{key}"), (value.to_string(), is_set));
            }
        }
    }
    if keys["book.sample_instruments"].0 == "false" && !keys["symbol"].1 {
        keys.insert("symbol".into(), ("[]".into(), true));
    }
    keys
}
