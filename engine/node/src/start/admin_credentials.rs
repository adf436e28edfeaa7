//! The `[admin]` section with the tokens and certificates that it names.
//!
//! Invariants: the API listens beyond loopback only with TLS and a user, also after a reload.

use super::credentials::{read_tls, read_tokens};
use super::path_expansion::{Origin, absolute};
use gavel_admin::access_control::{Access, Role, User};
use gavel_config::{AdminListen, AdminSettings, AdminUser, ConfigError};
use std::sync::Arc;

/// The admin settings and credentials that a reload replaces.
#[derive(Clone, Debug)]
pub(crate) struct AdminFiles {
    pub(crate) settings: AdminSettings,
    pub(crate) access: Arc<Access>,
    /// The text of the configuration file that these settings come from.
    pub(crate) text: String,
}

/// Reads the files that `[admin]` names. `file` and `text` are the configuration's name and text.
pub(crate) fn load(
    settings: &AdminSettings,
    (file, text): (&str, &str),
) -> Result<AdminFiles, ConfigError> {
    let key = |name: &'static str| Origin::key(name, (file, text));
    check_exposure(settings, &key("admin.listen"))?;
    let tls_keys = ["admin.tls_cert", "admin.tls_key", "admin.client_ca"].map(key);
    let tls = read_tls(settings.tls.as_ref(), settings.client_ca.as_deref(), &tls_keys)?;
    let users = users(settings, &key("admin.users"))?;
    let backup_dir = settings.backup_dir.as_ref();
    let backup_dir = backup_dir.map(|path| key("admin.backup_dir").path(path, &mut Vec::new()));
    let backup_dir = backup_dir.transpose()?.as_deref().map(absolute);
    Ok(AdminFiles {
        settings: AdminSettings { backup_dir, ..settings.clone() },
        access: Arc::new(Access { users, open_probes: settings.open_probes, tls }),
        text: text.into(),
    })
}

pub(crate) fn check_exposure(
    settings: &AdminSettings,
    key: &Origin<'_>,
) -> Result<(), ConfigError> {
    let AdminListen::At(address) = settings.listen else { return Ok(()) };
    if address.ip().is_loopback() || (settings.tls.is_some() && !settings.users.is_empty()) {
        return Ok(());
    }
    let what = format!("is {address}: beyond loopback the admin API needs TLS and credentials");
    Err(key.refuse(&what, "Set admin.tls_cert, admin.tls_key and admin.users, or use 127.0.0.1"))
}

fn users(settings: &AdminSettings, key: &Origin<'_>) -> Result<Vec<User>, ConfigError> {
    let user = |(user, token): (&AdminUser, Option<String>)| {
        let role = Role::parse(&user.role).ok_or_else(|| {
            let what = format!("gives {:?} the role {:?}", user.name, user.role);
            key.refuse(
                &what,
                "Choose viewer, operator, clearing, risk, gateway, custodian or admin",
            )
        })?;
        Ok(User::new(&user.name, role, token.as_deref()))
    };
    settings.users.iter().zip(read_tokens(&settings.users, key)?).map(user).collect()
}
