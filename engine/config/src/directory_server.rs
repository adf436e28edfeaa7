//! `[directory_server]`: a directory node's TLS, users, roles and quota.
//!
//! Not here: reading the files that the section names (the node); what a role allows (the server).

use crate::ConfigError;
use crate::raw_config::{AdminUser, DirectoryRole, File};
use crate::validated_config::Check;
use std::path::PathBuf;

const SECTION: &str = "directory_server";
const BUILT_IN_ROLES: [&str; 4] = ["viewer", "reader", "writer", "admin"];

/// The validated values of `[directory_server]`. default.toml explains the keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirectoryServerSettings {
    /// The files of the server's certificate and of its private key; `None` without TLS.
    pub tls: Option<(PathBuf, PathBuf)>,
    pub client_ca: Option<PathBuf>,
    pub peer_ca: Option<PathBuf>,
    pub peer_name: Option<String>,
    pub allow_plaintext: bool,
    pub users: Vec<AdminUser>,
    pub roles: Vec<DirectoryRole>,
    pub quota_mib: u32,
    pub history_mib: u32,
    pub progress_ms: u32,
}

impl Check<'_> {
    pub(crate) fn directory_server(
        &self,
        file: &File,
    ) -> Result<DirectoryServerSettings, ConfigError> {
        let raw = &file.directory_server;
        let refuse = |key, what: &str, fix| self.refuse(SECTION, 0, key, what.into(), fix);
        let given = |text: &String| (!text.is_empty()).then(|| text.clone());
        let path = |text: &String| given(text).map(PathBuf::from);
        let tls =
            self.tls_and_users(SECTION, [&raw.tls_cert, &raw.tls_key, &raw.client_ca], &raw.users)?;
        let peer_ca = path(&raw.peer_ca).or_else(|| path(&raw.client_ca));
        if tls.is_none() && peer_ca.is_some() {
            return Err(refuse(
                "peer_ca",
                "is set, but TLS is not",
                "Set both tls_cert and tls_key",
            ));
        } else if tls.is_some() && peer_ca.is_none() && file.cluster.peers.len() > 1 {
            let what = "is set, but no authority by which to verify the other nodes";
            return Err(refuse("tls_cert", what, "Set directory_server.peer_ca"));
        }
        let mut roles = BUILT_IN_ROLES.to_vec();
        for DirectoryRole { name, .. } in &raw.roles {
            if name.is_empty() || roles.contains(&name.as_str()) {
                let what = format!("has an empty, repeated or built-in name: {name:?}");
                return Err(refuse("roles", &what, "Give each role a name of its own"));
            }
            roles.push(name);
        }
        if let Some(user) = raw.users.iter().find(|user| !roles.contains(&user.role.as_str())) {
            let what = format!("gives {:?} the unknown role {:?}", user.name, user.role);
            let fix = "Choose viewer, reader, writer, admin or one of directory_server.roles";
            return Err(refuse("users", &what, fix));
        }
        Ok(DirectoryServerSettings {
            tls,
            client_ca: path(&raw.client_ca),
            peer_ca,
            peer_name: given(&raw.peer_name),
            allow_plaintext: raw.allow_plaintext,
            users: raw.users.clone(),
            roles: raw.roles.clone(),
            quota_mib: self.range((SECTION, "quota_mib"), raw.quota_mib, (1, u32::MAX))?,
            history_mib: self.range((SECTION, "history_mib"), raw.history_mib, (1, u32::MAX))?,
            progress_ms: self.range((SECTION, "progress_ms"), raw.progress_ms, (100, u32::MAX))?,
        })
    }
}

#[cfg(test)]
mod tests {
    use crate::Settings;

    #[test]
    fn a_user_needs_a_known_role_and_a_way_to_authenticate() {
        let refusal = |keys: &str| {
            Settings::parse("d.toml", &format!("[directory_server]\n{keys}"))
                .unwrap_err()
                .to_string()
        };
        let unknown = refusal(r#"users = [{ name = "a", role = "root", token_file = "t" }]"#);
        assert!(unknown.contains("d.toml:2") && unknown.contains("unknown role"), "{unknown}");
        let helpless = refusal(r#"users = [{ name = "a", role = "admin" }]"#);
        assert!(helpless.contains("directory_server.client_ca"), "{helpless}");
        assert!(refusal(r#"roles = [{ name = "admin" }]"#).contains("built-in"));
    }
}
