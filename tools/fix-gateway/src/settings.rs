//! The gateway's configuration: its file, the flags that override it, and the files that it names.
//!
//! Invariants: default.toml has every key at its default. Passwords cross a network only under TLS
//! or with `allow_plaintext`. `open`, which admits unregistered sessions, needs a loopback address.

use crate::ServeArgs;
use crate::gateway::event;
use crate::market::Addresses;
use crate::members::Resolved;
use crate::passwords::Passwords;
use crate::scratch::ScratchFile;
use anyhow::{Context, Result, anyhow, ensure};
use gavel_api::client::{Client, Credentials};
use gavel_api::tls::{Identity, ServerTls, TlsFile};
use gavel_client::Key;
use gavel_config::{ConfigError, Exposure, Guards, Port, expand, from_toml};
use gavel_fix::Scratch;
use gavel_io::ed25519_auth::is_exposed;
use rustix::fs::{Access, access};
use std::net::{Ipv4Addr, SocketAddr, ToSocketAddrs};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub(crate) const DEFAULT_TOML: &str = include_str!("../default.toml");
const MANUAL: &str = "`gavel fix serve --print-config` explains every key";
/// The highest `connections_max`. Each connection takes a thread.
const CONNECTIONS_MOST: usize = 16_384;

/// The keys of the file, which default.toml explains.
#[derive(Clone, Debug, PartialEq, serde::Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Keys {
    listen: String,
    metrics: String,
    pub(crate) open_metrics: bool,
    nodes: Vec<String>,
    key: String,
    pub(crate) plaintext_to_nodes: bool,
    pub(crate) admin: Vec<String>,
    admin_token_file: String,
    admin_ca: String,
    pub(crate) rehearsal: bool,
    tls_cert: String,
    tls_key: String,
    client_ca: String,
    allow_tls12: bool,
    allow_plaintext: bool,
    log_dir: String,
    pub(crate) log_keep_days: u32,
    scratch_dir: String,
    pub(crate) connections_max: usize,
    pub(crate) messages_per_s: u32,
    pub(crate) ignored_tags: Vec<i32>,
    pub(crate) send_cancelled_orders: bool,
    pub(crate) followed_max: usize,
    pub(crate) market_data: bool,
    pub(crate) feed_interfaces: Vec<Ipv4Addr>,
    pub(crate) feed_sources: Vec<Ipv4Addr>,
    pub(crate) feed_itch: Addresses,
    pub(crate) feed_wide: Addresses,
    pub(crate) open: bool,
    pub(crate) open_target: String,
    pub(crate) open_senders: Vec<String>,
    pub(crate) open_echo: bool,
}

impl Default for Keys {
    fn default() -> Self {
        Self {
            listen: "127.0.0.1:9880".into(),
            metrics: "127.0.0.1:9881".into(),
            open_metrics: false,
            nodes: vec!["127.0.0.1:9010".into()],
            key: String::new(),
            plaintext_to_nodes: false,
            admin: vec!["http://127.0.0.1:8080".into()],
            admin_token_file: String::new(),
            admin_ca: String::new(),
            rehearsal: false,
            tls_cert: String::new(),
            tls_key: String::new(),
            client_ca: String::new(),
            allow_tls12: false,
            allow_plaintext: false,
            log_dir: String::new(),
            log_keep_days: 30,
            scratch_dir: "/var/tmp".into(),
            connections_max: 2_048,
            messages_per_s: 0,
            ignored_tags: Vec::new(),
            send_cancelled_orders: false,
            followed_max: 32,
            market_data: true,
            feed_interfaces: Vec::new(),
            feed_sources: Vec::new(),
            feed_itch: Addresses::default(),
            feed_wide: Addresses::default(),
            open: false,
            open_target: gavel_venue::fix_sessions::DEFAULT_TARGET.into(),
            open_senders: Vec::new(),
            open_echo: false,
        }
    }
}

impl Keys {
    /// True if these keys differ from those in force in a way that needs a restart.
    pub(crate) fn needs_restart(&self, in_force: &Self) -> bool {
        let Self { admin_token_file, admin_ca, tls_cert, tls_key, client_ca, .. } = self.clone();
        let rest = Self { allow_tls12: self.allow_tls12, ..in_force.clone() };
        *self != Self { admin_token_file, admin_ca, tls_cert, tls_key, client_ca, ..rest }
    }
}

/// The keys in force, with the file that they came from.
pub(crate) struct Settings {
    pub(crate) keys: Keys,
    file: String,
    text: String,
    default_token_file: Option<PathBuf>,
}

/// The result of [`Settings::load`]: the resolved addresses, and the contents of the named files.
pub(crate) struct Loaded {
    pub(crate) listen: SocketAddr,
    pub(crate) metrics: Option<SocketAddr>,
    pub(crate) nodes: Resolved,
    pub(crate) key: Option<Key>,
    pub(crate) passwords: Passwords,
    pub(crate) credentials: Credentials,
    pub(crate) tls: Option<ServerTls>,
    pub(crate) log_dir: Option<PathBuf>,
    pub(crate) scratch: Option<Arc<dyn Scratch>>,
}

impl Settings {
    pub(crate) fn read(args: &ServeArgs) -> Result<Self> {
        let mut settings = match &args.config {
            Some(path) => Self::parse(&path.display().to_string(), gavel_text::read(path)?)?,
            None => Self::parse("the command line", String::new())?,
        };
        let keys = &mut settings.keys;
        args.listen.iter().for_each(|it| keys.listen.clone_from(it));
        args.metrics.iter().for_each(|it| keys.metrics.clone_from(it));
        args.nodes.iter().for_each(|it| keys.nodes.clone_from(it));
        args.admin.iter().for_each(|it| keys.admin.clone_from(it));
        keys.open |= args.open;
        settings.default_token_file.clone_from(&args.default_token_file);
        Ok(settings)
    }

    fn parse(file: &str, text: String) -> Result<Self> {
        let keys = toml::from_str(&text).map_err(|error| from_toml(file, &text, &error, MANUAL))?;
        Ok(Self { keys, file: file.into(), text, default_token_file: None })
    }

    /// Checks the keys, resolves the addresses and reads the files.
    pub(crate) fn load(&self) -> Result<Loaded> {
        let keys = &self.keys;
        let listen = self.address("listen", &keys.listen)?;
        let tls = self.tls()?;
        let guards = Guards {
            has_credentials: !keys.open,
            has_tls: tls.is_some(),
            is_open: false,
            allows_plaintext: keys.allow_plaintext,
        };
        if let Exposure::Refused { fix, .. } = Port::Fix.exposure(listen, guards) {
            return Err(match keys.open {
                true => self.refuse("open", "would let a whole network trade", fix),
                false => self.refuse("listen", "is beyond loopback, and TLS is off", fix),
            });
        }
        if keys.open_echo && !keys.open {
            return Err(self.refuse("open_echo", "has no effect", "Set open = true too"));
        }
        if keys.metrics == keys.listen && listen.port() != 0 {
            return Err(self.refuse("metrics", "is the port of listen", "Choose another"));
        }
        if !(1..=CONNECTIONS_MOST).contains(&keys.connections_max) {
            let fix = format!("Choose 1 to {CONNECTIONS_MOST}");
            return Err(self.refuse("connections_max", "is out of range", &fix));
        }
        let metrics = (keys.metrics != "off").then(|| self.address("metrics", &keys.metrics));
        let key = self.secret("key", &keys.key)?.map(|path| Key::read(&path)).transpose();
        Ok(Loaded {
            listen,
            metrics: metrics.transpose()?,
            nodes: self.nodes()?,
            key: key.map_err(|why| self.unreadable("key", &why))?,
            passwords: self.passwords()?,
            credentials: self.credentials()?,
            tls,
            log_dir: self.log_dir()?,
            scratch: self.scratch()?,
        })
    }

    /// Reads the files of TLS; `None` if it is off.
    pub(crate) fn tls(&self) -> Result<Option<ServerTls>> {
        let Keys { tls_cert, tls_key, client_ca, .. } = &self.keys;
        self.secret("tls_key", tls_key)?;
        let ca = self.text_of("client_ca", client_ca)?;
        let identity =
            match (self.text_of("tls_cert", tls_cert)?, self.text_of("tls_key", tls_key)?) {
                (Some(chain_pem), Some(key_pem)) => Identity { chain_pem, key_pem },
                (None, None) if ca.is_none() => return Ok(None),
                (chain, _) => {
                    let key = if chain.is_none() { "tls_cert" } else { "tls_key" };
                    return Err(self.refuse(
                        key,
                        "is missing",
                        "TLS needs both tls_cert and tls_key",
                    ));
                }
            };
        let refuse = |(file, why)| {
            let key = match file {
                TlsFile::Certificate => "tls_cert",
                TlsFile::Key => "tls_key",
                TlsFile::ClientCa => "client_ca",
            };
            self.refuse(key, &format!("is unusable: {why}"), "Correct the file")
        };
        let mut tls = ServerTls::new(&identity, ca.as_deref()).map_err(refuse)?;
        tls.allows_tls12 = self.keys.allow_tls12;
        Ok(Some(tls))
    }

    /// Makes the scratch file. A host on which the default folder cannot be written does without.
    fn scratch(&self) -> Result<Option<Arc<dyn Scratch>>> {
        let Some(dir) = self.path("scratch_dir", &self.keys.scratch_dir)? else { return Ok(None) };
        let what = match ScratchFile::create_in(&dir) {
            Ok(file) => return Ok(Some(Arc::new(file))),
            Err(why) => format!("cannot be written: {why}"),
        };
        if self.keys.scratch_dir == Keys::default().scratch_dir {
            event(format_args!("Sessions take more memory, because scratch_dir {what}."));
            return Ok(None);
        }
        Err(self.refuse("scratch_dir", &what, "Name a folder that the gateway's user can write"))
    }

    /// The folder of the message log, if this user can write it or make it. Nothing is created:
    /// root runs `--check`, and the gateway's user could not write what root has made.
    fn log_dir(&self) -> Result<Option<PathBuf>> {
        let Some(dir) = self.path("log_dir", &self.keys.log_dir)? else { return Ok(None) };
        let nearest = dir.ancestors().find(|it| it.exists()).unwrap_or(Path::new("."));
        // With the dot appended, the check fails if the path is a plain file.
        access(nearest.join("."), Access::WRITE_OK | Access::EXEC_OK).map_err(|why| {
            let what = format!("cannot be written at {}: {why}", nearest.display());
            self.refuse("log_dir", &what, "Name a folder that the gateway's user can write")
        })?;
        Ok(Some(dir))
    }

    /// Makes the password checker, with the secret from the file that the setting `key` names.
    fn passwords(&self) -> Result<Passwords> {
        let secrets = self.text_of("key", &self.keys.key)?.map(|it| gavel_text::secrets(&it));
        let secrets = secrets.transpose()?.unwrap_or_default();
        Ok(Passwords::new(secrets.first().map_or(&[], |it| &it[..])))
    }

    pub(crate) fn credentials(&self) -> Result<Credentials> {
        let Keys { admin, admin_token_file, admin_ca, .. } = &self.keys;
        self.secret("admin_token_file", admin_token_file)?;
        let token = self.text_of("admin_token_file", admin_token_file)?.map(|it| it.trim().into());
        let ca_pem = self.text_of("admin_ca", admin_ca)?;
        let loopback_token = if token.is_none() { self.default_token()? } else { None };
        let credentials = Credentials { token, loopback_token, ca_pem, identity: None };
        let fix = "Name each node's admin API, such as https://10.0.0.1:8080";
        if admin.is_empty() {
            return Err(self.refuse("admin", "is empty", fix));
        }
        for url in admin.iter().filter(|place| !gavel_api::failover_client::is_directory(place)) {
            let refuse = |why| self.refuse("admin", &format!("has {url:?}: {why}"), fix);
            Client::new(url, &credentials).map_err(refuse)?;
        }
        Ok(credentials)
    }

    /// The token of `--default-token-file`, if that exists. The node reads the same file, so its
    /// group may have access.
    fn default_token(&self) -> Result<Option<String>> {
        let path = self.default_token_file.as_ref().filter(|it| it.try_exists().unwrap_or(true));
        let Some(path) = path else { return Ok(None) };
        let token = gavel_text::read(path).context("--default-token-file cannot be read")?;
        ensure!(
            path.metadata()?.permissions().mode() & 0o006 == 0,
            "--default-token-file names {}, which is open to every user. Run chmod o= on it.",
            path.display()
        );
        Ok(Some(token.trim().into()))
    }

    /// Resolves the nodes' names. One may have no address yet, since its host may be down.
    fn nodes(&self) -> Result<Resolved> {
        let mut all = Vec::new();
        let fix = "Name each node's order port as HOST:PORT";
        for node in &self.keys.nodes {
            let mut addresses = Vec::new();
            match node.trim().to_socket_addrs() {
                Ok(found) => addresses.extend(found),
                Err(why) if why.kind() == std::io::ErrorKind::InvalidInput => {
                    return Err(self.refuse("nodes", &format!("has {node:?}"), fix));
                }
                Err(why) => crate::gateway::event(format_args!("{node} has no address: {why}.")),
            }
            all.push((node.trim().to_owned(), addresses));
        }
        if all.is_empty() { Err(self.refuse("nodes", "has no address", fix)) } else { Ok(all) }
    }

    fn address(&self, key: &str, text: &str) -> Result<SocketAddr> {
        let fix = "Write IP:PORT, such as 127.0.0.1:9880";
        text.trim().parse().map_err(|_| self.refuse(key, &format!("is {text:?}"), fix))
    }

    /// Expands the variables in `written`, the value of the setting `key`; `None` if it is empty.
    fn path(&self, key: &str, written: &str) -> Result<Option<PathBuf>> {
        let path = (!written.is_empty()).then(|| expand(written, |name| std::env::var(name).ok()));
        path.transpose().map_err(|(what, fix)| self.refuse(key, &what, fix))
    }

    /// As [`Self::path`], for a file that other users must not be able to read.
    fn secret(&self, key: &str, written: &str) -> Result<Option<PathBuf>> {
        let mode = |path: &Path| Some(path.metadata().ok()?.permissions().mode());
        match self.path(key, written)? {
            Some(path) if mode(&path).is_some_and(|mode| is_exposed(&path, mode)) => {
                let fix = format!("Run chmod 600 {}", path.display());
                Err(self.refuse(key, "names a file that other users can read", &fix))
            }
            path => Ok(path),
        }
    }

    fn text_of(&self, key: &str, written: &str) -> Result<Option<String>> {
        let text = self.path(key, written)?.map(|path| gavel_text::read(&path));
        text.transpose().map_err(|why| self.unreadable(key, &why))
    }

    fn unreadable(&self, key: &str, why: &gavel_text::Error) -> anyhow::Error {
        let cause = std::error::Error::source(why).map(|it| format!(": {it}")).unwrap_or_default();
        let what = format!("cannot be read: {why}{cause}");
        self.refuse(key, what.trim_end_matches('.'), "Check the file")
    }

    pub(crate) fn refuse(&self, key: &str, what: &str, fix: &str) -> anyhow::Error {
        let names = |line: &str| line.split('=').next().is_some_and(|name| name.trim() == key);
        let line = self.text.lines().position(names).map(|at| at + 1);
        let file = self.file.clone();
        let what = format!("{key} {what}");
        let fix = fix.into();
        anyhow!(ConfigError { file, line, what, fix })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_printed_configuration_has_the_defaults_and_listens_on_loopback() {
        let settings = Settings::parse("default.toml", DEFAULT_TOML.into()).unwrap();
        assert_eq!(settings.keys, Keys::default());
        assert!(settings.load().unwrap().listen.ip().is_loopback());
    }

    #[test]
    fn a_data_directory_may_be_relative() {
        let settings = Settings::parse("fix.toml", "admin = ['demo/node-1']".into()).unwrap();
        assert!(settings.load().is_ok());
    }

    #[test]
    fn the_default_token_is_for_loopback_and_gives_way_to_a_configured_one() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("gateway.token");
        let tokens = |text: &str| {
            let settings = Settings::parse("fix.toml", text.into()).unwrap();
            let settings = Settings { default_token_file: Some(file.clone()), ..settings };
            settings.credentials().map(|it| [it.token, it.loopback_token])
        };
        let set_mode = |mode| std::fs::set_permissions(&file, PermissionsExt::from_mode(mode));
        assert_eq!(tokens("").unwrap(), [None, None]);
        std::fs::write(&file, "secret\n").unwrap();
        set_mode(0o644).unwrap();
        assert!(tokens("").unwrap_err().to_string().contains("open to every user"));
        set_mode(0o640).unwrap();
        assert_eq!(tokens("admin = ['http://n1:8080']").unwrap(), [None, Some("secret".into())]);
        set_mode(0o600).unwrap();
        let named = format!("admin_token_file = '{}'", file.display());
        assert_eq!(tokens(&named).unwrap(), [Some("secret".into()), None]);
    }

    #[test]
    fn a_check_does_not_make_the_folder_of_the_log() {
        let dir = tempfile::tempdir().unwrap();
        let text = format!("log_dir = '{}/new/log'", dir.path().display());
        assert!(Settings::parse("fix.toml", text).unwrap().load().is_ok());
        assert!(!dir.path().join("new").exists());
    }

    #[test]
    fn an_unsafe_or_wrong_configuration_is_refused_with_its_line() {
        let dir = tempfile::tempdir().unwrap();
        let exposed = dir.path().join("gateway.key");
        std::fs::write(&exposed, "00".repeat(32)).unwrap();
        std::fs::set_permissions(&exposed, PermissionsExt::from_mode(0o644)).unwrap();
        for (line, said) in [
            ("listen = '0.0.0.0:9880'", "TLS is off"),
            ("open = true\nlisten = '0.0.0.0:9880'\nallow_plaintext = true", "whole network"),
            ("listen = '9880'", "Write IP:PORT"),
            ("lisen = ''", "unknown field"),
            ("nodes = ['127.0.0.1']", "as HOST:PORT"),
            ("admin = ['https://127.0.0.1:1']", "CA's certificate"),
            ("tls_cert = '/no/such.pem'", "/no/such.pem"),
            ("open_echo = true", "open = true"),
            ("metrics = '127.0.0.1:9880'", "port of listen"),
            ("connections_max = 0", "1 to 16384"),
            (&format!("key = '{}'", exposed.display()), "chmod 600"),
            (&format!("log_dir = '{}/log'", exposed.display()), "cannot be written"),
        ] {
            let loaded = Settings::parse("fix.toml", format!("\n{line}")).and_then(|it| it.load());
            let error = loaded.err().unwrap().to_string();
            assert!(error.starts_with("fix.toml:2") && error.contains(said), "{error}");
        }
    }
}
