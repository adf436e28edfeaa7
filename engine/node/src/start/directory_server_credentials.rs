//! Reads the certificates and passwords that `[directory_server]` names, at start and at a reload.
//!
//! Invariants: a reload that fails changes nothing; only a restart switches TLS off; beyond
//! loopback the port has users and TLS, unless the operator has waived them.
//! Not here: access control (gavel-directory-server).

use super::credentials::{check_dates, read_file, read_tls, read_tokens};
use super::path_expansion::Origin;
use super::validated_inputs::Start;
use gavel_api::tls::{self, ServerTls};
use gavel_config::{ConfigError, DirectoryServerSettings, Exposure, Guards, Port, Settings};
use gavel_io::peers::ClusterKey;

/// The directory server's settings and credentials, which a reload replaces.
pub struct Loaded {
    /// The `[directory_server]` section.
    pub settings: DirectoryServerSettings,
    /// The server-side TLS configuration.
    pub tls: Option<ServerTls>,
    /// The TLS client with which a standby connects to the leader.
    pub peer_tls: Option<tls::Connector>,
    /// Each user's password; `None` for a user with a client certificate.
    pub passwords: Vec<Option<String>>,
    /// Proves to the leader that forwarded writes come from a member.
    pub cluster_key: ClusterKey,
}

/// Reads the files named by the configuration that the node was started with.
///
/// # Errors
/// If a file is unreadable or invalid.
pub fn read(start: &Start) -> Result<Loaded, ConfigError> {
    let file = start.config_file.as_ref().map(|path| path.display().to_string());
    load(start, &start.settings.directory_server, (&file.unwrap_or_default(), &start.text))
}

/// Reads the configuration file again, and the files that it names.
///
/// # Errors
/// As [`read`], and if the configuration is invalid.
pub fn read_again(start: &Start) -> Result<Loaded, ConfigError> {
    let (file, text) = start.read_configuration()?;
    let settings = Settings::parse(&file, &text)?.directory_server;
    if settings.tls.is_none() && start.settings.directory_server.tls.is_some() {
        let key = Origin { name: "directory_server.tls_cert", file: &file, line: None };
        return Err(key.refuse("is not set any more", "Restart the node to switch TLS off"));
    }
    refuse_exposure(start, &settings, (&file, &text))?;
    load(start, &settings, (&file, &text))
}

/// Applies the rule for all ports to the configuration that the node was started with.
///
/// # Errors
/// If the port lacks users or TLS beyond loopback.
pub fn check_exposure(start: &Start) -> Result<(), ConfigError> {
    let file = start.config_file.as_ref().map(|path| path.display().to_string());
    let settings = &start.settings.directory_server;
    refuse_exposure(start, settings, (&file.unwrap_or_default(), &start.text))
}

fn refuse_exposure(
    start: &Start,
    settings: &DirectoryServerSettings,
    source: (&str, &str),
) -> Result<(), ConfigError> {
    let address = start.settings.listen;
    let guards = Guards {
        has_credentials: !settings.users.is_empty(),
        has_tls: settings.tls.is_some(),
        is_open: start.settings.is_open,
        allows_plaintext: settings.allow_plaintext,
    };
    let Exposure::Refused { lacks, fix } = Port::Directory.exposure(address, guards) else {
        return Ok(());
    };
    let what = format!("is {address}: beyond loopback the directory needs {lacks}");
    Err(Origin::key("orders.listen", source).refuse(&what, fix))
}

/// For `--check`: reads the files, if the section names any, and checks the dates of the node's
/// certificates.
pub(crate) fn check(start: &Start) -> Result<(), ConfigError> {
    let file = start.config_file.as_ref().map(|path| path.display().to_string());
    let file = &file.unwrap_or_default();
    let key = |name: &'static str| Origin::key(name, (file, &start.text));
    check_dates(start.admin.access.tls.as_ref(), &key("admin.tls_cert"))?;
    let settings = &start.settings.directory_server;
    if settings.tls.is_none() && settings.users.is_empty() {
        return Ok(());
    }
    check_dates(read(start)?.tls.as_ref(), &key("directory_server.tls_cert"))
}

fn load(
    start: &Start,
    settings: &DirectoryServerSettings,
    (file, text): (&str, &str),
) -> Result<Loaded, ConfigError> {
    let key = |name: &'static str| Origin::key(name, (file, text));
    let tls_keys =
        ["directory_server.tls_cert", "directory_server.tls_key", "directory_server.client_ca"];
    let tls = read_tls(settings.tls.as_ref(), settings.client_ca.as_deref(), &tls_keys.map(key))?;
    let peer_tls = settings.peer_ca.as_ref().map(|path| {
        let key = key("directory_server.peer_ca");
        let client = tls::client(&read_file(&key, path)?.1, None);
        client.map_err(|why| key.refuse(&format!("cannot be used: {why}"), "Check the file"))
    });
    let cluster = start.settings.cluster.as_ref();
    let cluster =
        cluster.ok_or_else(|| key("cluster.name").refuse("is not set", "Add [cluster]"))?;
    let unusable = |why| key("cluster.key").refuse("cannot be used", &format!("{why}"));
    Ok(Loaded {
        settings: settings.clone(),
        tls,
        peer_tls: peer_tls.transpose()?.map(|client| std::sync::Arc::new(client).into()),
        passwords: read_tokens(&settings.users, &key("directory_server.users"))?,
        cluster_key: ClusterKey::read(&cluster.key).map_err(unusable)?,
    })
}
