//! What SIGHUP and `gavel config reload` read again: `[admin]`, the clients' keys, the cluster key.
//!
//! Invariants: an unusable file changes nothing. Once a reload has ended, the credentials that it
//! withdrew grant no access.
//! Not here: the admin API's own files (admin/settings.rs); systemd (reload.rs).

use crate::admin::Service;
use crate::cli::Start;
use crate::prepare::read_keys;
use crate::{authenticator, member, say};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

/// Counts of the reloads that the main thread has begun and ended.
static BEGUN: AtomicU64 = AtomicU64::new(0);
static ENDED: AtomicU64 = AtomicU64::new(0);

/// Asks the main thread for a reload. The returned function returns true once that reload has
/// ended.
pub(crate) fn request() -> impl Fn() -> bool {
    let begun = BEGUN.load(Ordering::Acquire);
    // Raising a valid signal cannot fail.
    let _ = signal_hook::low_level::raise(signal_hook::consts::SIGHUP);
    move || ENDED.load(Ordering::Acquire) > begun
}

/// Carries a reload out, on the main thread.
pub(crate) fn run(
    start: &Start,
    authenticator: Option<&authenticator::Running>,
    admin: Option<&Service>,
) {
    BEGUN.fetch_add(1, Ordering::AcqRel);
    member::network::reload_key(start);
    match start.settings.keys.as_ref().zip(authenticator) {
        Some((path, authenticator)) => reload_keys(path, authenticator, admin),
        None => say::nothing_read_again(),
    }
    admin.inspect(|admin| admin.hang_up());
    ENDED.fetch_add(1, Ordering::AcqRel);
}

fn reload_keys(path: &Path, authenticator: &authenticator::Running, admin: Option<&Service>) {
    match read_keys(path) {
        Ok(keys) => {
            let count = keys.len();
            admin.inspect(|admin| gavel_admin::lock(&admin.keys).clone_from(&keys));
            authenticator.know(keys);
            say::keys_read_again(path, count);
        }
        Err(error) => say::event!(
            ReloadFailed,
            "{error} The keys that were read before stay in force: correct the file, and send \
             HUP again"
        ),
    }
}
