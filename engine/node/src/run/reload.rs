//! What SIGHUP and `gavel node config reload` read again: `[admin]`, the clients' keys, the cluster
//! key.
//!
//! Invariants: an unusable file changes nothing. Once a reload has ended, the credentials that it
//! withdrew grant no access.
//! Not here: the admin API's own files (admin/changes/configuration.rs); systemd
//! (observe/reload_result.rs).

use crate::admin::Service;
use crate::cluster::peer_network_maintenance;
use crate::events::event;
use crate::start::Start;
use crate::start::credentials::read_keys;

/// Carries a reload out, on the main thread.
pub(crate) fn run(start: &Start, service: &Service) {
    peer_network_maintenance::reload_key(start);
    match start.settings.keys.as_deref().map(|path| (path, read_keys(path))) {
        None => event!(
            Reloaded,
            "SIGHUP: the node goes on. Except for [admin] and the cluster key, its configuration \
             is read at the next start; SIGTERM stops it"
        ),
        Some((path, Ok(keys))) => service.reload_keys(path, keys),
        Some((_, Err(error))) => event!(
            ReloadFailed,
            "{error} The keys that were read before stay in force: correct the file, and send \
             HUP again"
        ),
    }
    if let Err(problem) = service.reload_admin() {
        event!(ReloadFailed, "[admin]: {problem}");
    }
}
