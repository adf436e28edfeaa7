//! `[directory]`: where the node registers, and under which name.

use crate::ConfigError;
use crate::raw_config::File;
use crate::validated_config::Check;
use gavel_contract::Address;
use std::path::PathBuf;

/// The checked section. default.toml explains the keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirectorySettings {
    /// The directory's nodes, each as HOST:PORT; at least one.
    pub endpoints: Vec<String>,
    pub cluster: String,
    /// The order address to register; `None` for the address that the node listens on.
    pub orders: Option<Address>,
    pub admin_url: Option<String>,
    pub ttl_s: u32,
    pub login: DirectoryLogin,
}

/// What the node trusts and presents when it registers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirectoryLogin {
    /// The CA file for the directory's certificates; `None` for plain HTTP.
    pub ca: Option<PathBuf>,
    /// A client certificate and its key.
    pub identity: Option<(PathBuf, PathBuf)>,
    /// A user, and the file with its password.
    pub user: Option<(String, PathBuf)>,
}

impl Check<'_> {
    pub(crate) fn directory(&self, file: &File) -> Result<Option<DirectorySettings>, ConfigError> {
        let raw = &file.directory;
        if raw.endpoints.is_empty() {
            return Ok(None);
        }
        let refuse =
            |key, value: &str, fix| self.refuse("directory", 0, key, format!("has {value:?}"), fix);
        let is_word = |text: &str| {
            !text.is_empty()
                && !text.contains(|it: char| it == '/' || it.is_whitespace() || it.is_control())
        };
        let given = |text: &String| (!text.is_empty()).then(|| text.clone());
        let mut endpoints = Vec::new();
        for text in &raw.endpoints {
            let scheme = if raw.ca.is_empty() { "http://" } else { "https://" };
            let bare = text.trim_start_matches(scheme).trim_end_matches('/');
            let parts = bare.rsplit_once(':').filter(|(host, port)| {
                is_word(host) && port.parse::<u16>().is_ok() && !host.contains(',')
            });
            parts.ok_or_else(|| {
                refuse("endpoints", text, "Write one HOST:PORT an entry; directory.ca turns TLS on")
            })?;
            endpoints.push(bare.to_owned());
        }
        let cluster = given(&raw.cluster).unwrap_or_else(|| file.cluster.name.clone());
        if !is_word(&cluster) {
            return Err(refuse("cluster", &cluster, "Name the cluster by one word without '/'"));
        }
        let own = file.cluster.peers.iter().find(|peer| peer.id == file.cluster.node);
        let orders = match given(&raw.orders) {
            Some(text) => {
                Some(text.parse().map_err(|_| refuse("orders", &text, "Write HOST:PORT"))?)
            }
            None => own.and_then(|peer| peer.orders.parse().ok()),
        };
        let ttl_s = self.range(("directory", "ttl_s"), raw.ttl_s, (1, 3_600))?;
        Ok(Some(DirectorySettings {
            endpoints,
            cluster,
            orders,
            admin_url: given(&raw.admin_url),
            ttl_s,
            login: self.directory_login(file)?,
        }))
    }

    fn directory_login(&self, file: &File) -> Result<DirectoryLogin, ConfigError> {
        let raw = &file.directory;
        let needs = [
            ("tls_cert", &raw.tls_cert, "tls_key", &raw.tls_key),
            ("tls_key", &raw.tls_key, "tls_cert", &raw.tls_cert),
            ("tls_cert", &raw.tls_cert, "ca", &raw.ca),
            ("user", &raw.user, "token_file", &raw.token_file),
            ("token_file", &raw.token_file, "user", &raw.user),
        ];
        if let Some((key, _, other, _)) =
            needs.iter().find(|it| !it.1.is_empty() && it.3.is_empty())
        {
            let what = format!("is set, but directory.{other} is not");
            return Err(self.refuse("directory", 0, key, what, "Set both"));
        }
        let path = |text: &String| (!text.is_empty()).then(|| PathBuf::from(text));
        Ok(DirectoryLogin {
            ca: path(&raw.ca),
            identity: path(&raw.tls_cert).zip(path(&raw.tls_key)),
            user: path(&raw.token_file).map(|file| (raw.user.clone(), file)),
        })
    }
}
