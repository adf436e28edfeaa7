//! What SIGHUP and `gavel node config reload` read again: `[admin]`, the clients' keys, the cluster
//! key.
//!
//! Invariants: an unusable file changes nothing. Once a reload has ended, the credentials that it
//! withdrew grant no access.
//! Not here: the admin API's own files (admin/settings.rs); systemd (admin/reload_result.rs).

use super::{authenticator, messages};
use crate::admin::Service;
use crate::cluster::network;
use crate::events::event;
use crate::start::Start;
use crate::start::credentials::read_keys;
use std::path::Path;

/// Carries a reload out, on the main thread.
pub(crate) fn run(
    start: &Start,
    authenticator: Option<&authenticator::Running>,
    admin: Option<&Service>,
) {
    network::reload_key(start);
    match start.settings.keys.as_ref().zip(authenticator) {
        Some((path, authenticator)) => reload_keys(path, authenticator, admin),
        None => messages::reloaded_without_keys(),
    }
    admin.inspect(|admin| admin.reload());
}

fn reload_keys(path: &Path, authenticator: &authenticator::Running, admin: Option<&Service>) {
    match read_keys(path) {
        Ok(keys) => {
            let count = keys.len();
            admin.inspect(|admin| gavel_admin::lock(&admin.keys).clone_from(&keys));
            authenticator.replace_keys(keys);
            messages::keys_reloaded(path, count);
        }
        Err(error) => event!(
            ReloadFailed,
            "{error} The keys that were read before stay in force: correct the file, and send \
             HUP again"
        ),
    }
}
