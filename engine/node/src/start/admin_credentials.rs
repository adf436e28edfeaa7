//! The `[admin]` section with the tokens and certificates that it names.
//!
//! Invariants: the API listens beyond loopback only with TLS and a user, also after a reload.

use super::credentials::{read_tls, read_tokens};
use super::path_expansion::{Origin, absolute};
use gavel_admin::access_control::{Access, Role, User};
use gavel_config::{AdminListen, AdminSettings, AdminUser, ConfigError, Exposure, Guards, Port};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The admin settings and credentials that a reload replaces.
#[derive(Clone, Debug)]
pub(crate) struct AdminFiles {
    pub(crate) settings: AdminSettings,
    pub(crate) access: Arc<Access>,
    /// The text of the configuration file that these settings come from.
    pub(crate) text: String,
    /// The folder that `--token-dir` names.
    pub(crate) token_dir: Option<PathBuf>,
}

impl AdminFiles {
    /// Adds a user for each file `ROLE.token` of the folder, which need not exist.
    pub(crate) fn with_token_dir(self, folder: Option<&Path>) -> Result<Self, ConfigError> {
        let Some(folder) = folder.map(absolute) else { return Ok(self) };
        let user = |role: Role| {
            let file = folder.join(role.name()).with_extension("token");
            // A file that cannot be looked at is refused when it is read.
            file.try_exists().unwrap_or(true).then(|| AdminUser {
                name: role.name().into(),
                role: role.name().into(),
                token_file: Some(file),
            })
        };
        let found = Vec::from_iter(Role::ALL.into_iter().filter_map(user));
        let token_dir_users = users(&found, &Origin::flag("--token-dir"))?;
        let loaded = Arc::into_inner(self.access).expect("the files are not in force yet");
        let access = Arc::new(Access { token_dir_users, ..loaded });
        Ok(Self { access, token_dir: Some(folder), ..self })
    }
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
    let access = Access {
        users: users(&settings.users, &key("admin.users"))?,
        token_dir_users: Vec::new(),
        local_admins: vec![0, rustix::process::geteuid().as_raw()],
        open_probes: settings.open_probes,
        tls,
    };
    let backup_dir = settings.backup_dir.as_ref();
    let backup_dir = backup_dir.map(|path| key("admin.backup_dir").path(path, &mut Vec::new()));
    let backup_dir = backup_dir.transpose()?.as_deref().map(absolute);
    Ok(AdminFiles {
        settings: AdminSettings { backup_dir, ..settings.clone() },
        access: Arc::new(access),
        text: text.into(),
        token_dir: None,
    })
}

pub(crate) fn check_exposure(
    settings: &AdminSettings,
    key: &Origin<'_>,
) -> Result<(), ConfigError> {
    let AdminListen::At(address) = settings.listen else { return Ok(()) };
    let guards = Guards {
        has_credentials: !settings.users.is_empty(),
        has_tls: settings.tls.is_some(),
        ..Guards::default()
    };
    let Exposure::Refused { fix, .. } = Port::Admin.exposure(address, guards) else {
        return Ok(());
    };
    let what = format!("is {address}: beyond loopback the admin API needs TLS and credentials");
    Err(key.refuse(&what, fix))
}

fn users(listed: &[AdminUser], key: &Origin<'_>) -> Result<Vec<User>, ConfigError> {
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
    listed.iter().zip(read_tokens(listed, key)?).map(user).collect()
}
