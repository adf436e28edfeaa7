//! Tells the admin API and systemd whether a reload has worked, which a signal alone cannot.
//!
//! ```text
//! gaveld --reload PID --SIGHUP--> the node --$RUNTIME_DIRECTORY/reloads--> exit status
//! ```
//!
//! The file holds the number of reloads so far, then a line for each failure of the last one.
//!
//! Invariants: a reload has failed if it has logged `reload_failed`. A systemd credential is a copy
//! made at startup, so rereading one counts as a failure too: withdrawn keys would stay valid.
//! Limits: `gaveld --reload` waits at most [`ANSWER_MAX`] for the node's answer.
//! Not here: what is reloaded (run/reload.rs).
//! Source: systemd.service(5), `ExecReload=`; systemd.exec(5), `LoadCredential=`.

use crate::events::{self, Kind, event};
use crate::exit;
use gavel_api::model::{HealthIssue, Severity};
use gavel_api::{Problem, lock};
use gavel_io::atomic_file::{Care, replace};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock};
use std::time::{Duration, Instant};

const NAME: &str = "reloads";
/// Longest wait for the node's answer; less than systemd's default timeout.
const ANSWER_MAX: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(10);

/// The configuration keys that name a systemd credential.
static COPIED: OnceLock<Vec<String>> = OnceLock::new();

/// Why the last reload could not use a file.
static FAILURE: Mutex<Option<String>> = Mutex::new(None);

/// Counts of the reloads that the main thread has begun and ended.
static BEGUN: AtomicU64 = AtomicU64::new(0);
static ENDED: AtomicU64 = AtomicU64::new(0);

/// Asks the main thread for a reload. The returned function returns true once that reload has
/// ended.
pub(crate) fn trigger() -> impl Fn() -> bool {
    let begun = BEGUN.load(Ordering::Acquire);
    // Raising a valid signal cannot fail.
    let _ = signal_hook::low_level::raise(signal_hook::consts::SIGHUP);
    move || ENDED.load(Ordering::Acquire) > begun
}

/// Fails if the last reload could not use a file.
pub(crate) fn outcome() -> Result<(), Problem> {
    let failed = |why| Problem::conflict("reload_failed", format!("The reload failed: {why}"));
    lock(&FAILURE).as_ref().map_or(Ok(()), |why| Err(failed(why)))
}

/// A health issue if the last reload has failed.
pub(crate) fn issue() -> Option<HealthIssue> {
    let summary = format!("The last reload failed: {}", lock(&FAILURE).as_ref()?);
    let action = "What that file withdraws is still valid, and the next start may refuse it.";
    Some(HealthIssue::new(Severity::Warning, "reload_failed", summary, action))
}

/// Called once at startup: notes which keys name systemd credentials, and creates the result file.
pub(crate) fn prepare(configuration: &str) {
    COPIED.get_or_init(|| copied_keys(configuration));
    if let Some(file) = file().filter(|file| !file.exists()) {
        answer(&file, 0, &[]);
    }
}

/// The configuration keys that name a systemd credential, whose changes a reload cannot see.
pub(crate) fn copied() -> &'static [String] {
    COPIED.get().map_or(&[], Vec::as_slice)
}

/// Runs a reload in the node, and leaves its result for [`request`].
pub(crate) fn run(reload: impl Fn()) {
    BEGUN.fetch_add(1, Ordering::AcqRel);
    let mut failures = events::collect(Kind::ReloadFailed, reload);
    *lock(&FAILURE) = failures.first().cloned();
    ENDED.fetch_add(1, Ordering::AcqRel);
    failures.extend(events::collect(Kind::ReloadFailed, || {
        for key in copied() {
            let why = format!(
                "{key} names a systemd credential, which is a copy made at the start: a change of \
                 its file takes effect only by `systemctl restart`"
            );
            // Only warn about the cluster key: it rarely changes, and must not make every reload of
            // the other files fail.
            let kind = if key == "cluster.key" { Kind::ConfigSuspect } else { Kind::ReloadFailed };
            events::emit(kind, &why);
        }
    }));
    if let Some(file) = file() {
        answer(&file, read(&file).map_or(0, |(count, _)| count) + 1, &failures);
    }
}

/// `gaveld --reload`: has the node with this process id reload, and returns the exit status.
pub(crate) fn request(process: u32) -> u8 {
    let failures = ask(process).unwrap_or_else(|why| vec![why]);
    failures.iter().for_each(|why| event!(ReloadFailed, "{why}"));
    if failures.is_empty() { exit::OK } else { exit::USAGE }
}

fn ask(process: u32) -> Result<Vec<String>, String> {
    let file = file().ok_or(
        "--reload is for ExecReload= of a unit with RuntimeDirectory=. Elsewhere, send SIGHUP; \
         a matching node also takes `gavel node config reload`",
    )?;
    let before = read(&file);
    gavel_io::signals::hang_up(process)
        .map_err(|error| format!("process {process} cannot be signalled: {error}"))?;
    let Some((before, _)) = before else {
        event!(Reloaded, "the node is an older build: its events say whether it has reloaded");
        return Ok(Vec::new());
    };
    let began = Instant::now();
    while began.elapsed() < ANSWER_MAX {
        if let Some((_, failures)) = read(&file).filter(|(count, _)| *count > before) {
            return Ok(failures);
        }
        std::thread::park_timeout(POLL);
    }
    Err(format!("the node has not confirmed the reload within {ANSWER_MAX:?}: read its events"))
}

fn copied_keys(configuration: &str) -> Vec<String> {
    let is_copy = |value: &str| {
        value.contains("CREDENTIALS_DIRECTORY") || value.contains("/run/credentials/")
    };
    let keys = gavel_config::effective_keys(configuration).into_iter();
    keys.filter(|(_, (value, _))| is_copy(value)).map(|(key, _)| key).collect()
}

fn file() -> Option<PathBuf> {
    let directories = std::env::var_os("RUNTIME_DIRECTORY")?;
    std::env::split_paths(&directories).next().map(|directory| directory.join(NAME))
}

fn read(file: &Path) -> Option<(u64, Vec<String>)> {
    let text = fs::read_to_string(file).ok()?;
    let mut lines = text.lines();
    Some((lines.next()?.parse().ok()?, lines.map(String::from).collect()))
}

fn answer(file: &Path, count: u64, failures: &[String]) {
    let lines = failures.iter().map(|why| gavel_text::printable(why) + "\n");
    let text = format!("{count}\n{}", lines.collect::<String>());
    // If the write fails, `gaveld --reload` times out.
    let _ = replace(file, text.as_bytes(), Care::Visible);
}

#[cfg(test)]
mod tests {
    #[test]
    fn files_that_systemd_has_copied_are_recognised() {
        let text = "[sessions]\nkeys = '$CREDENTIALS_DIRECTORY/keys'\n[admin]\ntls_key = '/etc/key'\n\
                    users = [{ name = 'a', role = 'viewer', token_file = '/run/credentials/g/t' }]";
        assert_eq!(super::copied_keys(text), ["admin.users", "sessions.keys"]);
    }
}
