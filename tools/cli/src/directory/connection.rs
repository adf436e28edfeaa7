//! How the verbs reach the directory: endpoints, TLS and user, named as etcdctl names them.

use anyhow::{Context, Result, bail, ensure};
use gavel_directory_client::{Api, Config, Directory, Tls, User};
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::time::Duration;

#[derive(Debug, clap::Args)]
pub(crate) struct Connection {
    /// The directory's nodes [default: $ETCDCTL_ENDPOINTS, else 127.0.0.1:2379].
    #[arg(long, global = true, value_name = "HOST:PORT,...")]
    endpoints: Option<String>,
    /// Speak etcd's API instead of the binary protocol. The endpoints may then be etcd's.
    #[arg(long, global = true)]
    pub(super) etcd: bool,
    /// Use TLS, and trust this authority (PEM) [default: $ETCDCTL_CACERT].
    #[arg(long, global = true, value_name = "FILE")]
    cacert: Option<PathBuf>,
    /// A client certificate (PEM) [default: $ETCDCTL_CERT].
    #[arg(long, global = true, value_name = "FILE")]
    cert: Option<PathBuf>,
    /// The certificate's private key (PEM) [default: $ETCDCTL_KEY].
    #[arg(long = "key", id = "private_key", global = true, value_name = "FILE")]
    private_key: Option<PathBuf>,
    /// The directory's user [default: $ETCDCTL_USER].
    #[arg(long, global = true, value_name = "NAME[:PASSWORD]")]
    user: Option<String>,
    /// A file with that user's password [default: the password in $ETCDCTL_PASSWORD].
    #[arg(long, global = true, value_name = "FILE")]
    password_file: Option<PathBuf>,
    /// Longest wait for one answer.
    #[arg(long, global = true, default_value_t = 10_000, value_name = "MS")]
    timeout_ms: u32,
    /// Print one line of JSON.
    #[arg(long, global = true)]
    pub(super) json: bool,
}

fn variable(name: &str) -> Option<String> {
    std::env::var(format!("ETCDCTL_{name}")).ok().filter(|value| !value.is_empty())
}

/// Reads the file that a flag names or, without the flag, the file that the environment variable
/// names.
fn file(flag: Option<&Path>, name: &str) -> Result<Option<String>> {
    let path = flag.map(PathBuf::from).or_else(|| variable(name).map(PathBuf::from));
    Ok(path.map(|path| gavel_text::read(&path)).transpose()?)
}

impl Connection {
    pub(crate) fn config(&self) -> Result<Config> {
        let named = self.endpoints.clone().or_else(|| variable("ENDPOINTS"));
        let named = named.as_deref().unwrap_or("127.0.0.1:2379");
        let mut config = Config::new(resolve(named)?);
        config.api = if self.etcd { Api::Etcd } else { Api::Binary };
        config.timeout = Duration::from_millis(self.timeout_ms.into());
        (config.tls, config.user) = (self.tls(named)?, self.user()?);
        Ok(config)
    }

    fn tls(&self, endpoints: &str) -> Result<Option<Tls>> {
        let is_asked = endpoints.contains("https://");
        let ca = file(self.cacert.as_deref(), "CACERT")?;
        let Some(ca) = ca.filter(|_| is_asked || !endpoints.contains("http://")) else {
            ensure!(!is_asked, "{endpoints}: https needs the authority's certificate (--cacert)");
            return Ok(None);
        };
        let chain = file(self.cert.as_deref(), "CERT")?;
        let key = file(self.private_key.as_deref(), "KEY")?;
        ensure!(chain.is_some() == key.is_some(), "--cert and --key are given together");
        let mut tls = Tls::new(&ca, chain.as_deref().zip(key.as_deref()))?;
        for node in bare(endpoints).split(',').map(str::trim) {
            let host = node.rsplit_once(':').filter(|_| node.parse::<SocketAddr>().is_err());
            let Some((host, _)) = host else { continue };
            let mut addresses = node.to_socket_addrs().into_iter().flatten();
            addresses.try_for_each(|address| tls.expect_name(address, host))?;
        }
        Ok(Some(tls))
    }

    fn user(&self) -> Result<Option<User>> {
        let Some(user) = self.user.clone().or_else(|| variable("USER")) else {
            ensure!(self.password_file.is_none(), "--password-file needs --user");
            return Ok(None);
        };
        Ok(Some(match (&self.password_file, user.split_once(':')) {
            (None, Some((name, password))) => User::new(name, password),
            (Some(path), None) => User::new(&user, gavel_text::read(path)?.trim()),
            (Some(_), Some(_)) => bail!("--user has a password, and --password-file is given too"),
            (None, None) => {
                let missing = || format!("user {user} needs a password: give --password-file");
                User::new(&user, variable("PASSWORD").with_context(missing)?)
            }
        }))
    }

    pub(super) fn client(&self) -> Result<Directory> {
        self.config().map(Directory::new)
    }

    /// Prints the JSON with `--json`, and otherwise the lines of text.
    pub(super) fn print(&self, json: &serde_json::Value, lines: impl IntoIterator<Item = String>) {
        match self.json {
            true => println!("{json}"),
            false => lines.into_iter().for_each(|line| println!("{line}")),
        }
    }

    /// Prints the JSON, or a line for each of its fields.
    pub(crate) fn print_fields(&self, json: &serde_json::Value) {
        let fields = json.as_object().into_iter().flatten();
        self.print(json, fields.map(|(name, value)| format!("{name:<16}{value}")));
    }
}

fn bare(endpoints: &str) -> String {
    endpoints.replace("https://", "").replace("http://", "").replace('/', "")
}

/// Resolves a comma-separated list of `HOST:PORT`, each with or without `http://` or `https://`.
pub(super) fn resolve(text: &str) -> Result<Vec<SocketAddr>> {
    crate::session::resolve(&bare(text))
}
