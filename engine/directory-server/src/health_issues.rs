//! Health issues (problems that need an operator's attention) that only a directory node can have.
//!
//! Invariants: /health, /readyz, the call Status, metrics and events all show the same health
//! issues.
//! Not here: the health issues about the cluster and the disk, and the events (gavel-node).

use crate::shared_state::Hub;
use gavel_api::model::Severity::{Critical, Warning};
use gavel_api::model::{ClusterRole, HealthIssue, Severity};
use gavel_contract::ReplicatedLog;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

pub(crate) const NOT_JOINED: &str = "not_joined";
pub(crate) const REMOVED: &str = "removed";
pub(crate) const STORE_FULL: &str = "store_full";
const OPEN: &str = "port_open";
const UNPROTECTED: &str = "port_unprotected";
const EXPIRING: &str = "certificate_expiring";
const FORWARDING_FAILS: &str = "forwarding_fails";
const OWN: [&str; 6] = [NOT_JOINED, STORE_FULL, OPEN, UNPROTECTED, EXPIRING, FORWARDING_FAILS];
/// Marker file in the data directory. It exists from a start with an empty store until the node has
/// caught up once.
const JOINING_FILE: &str = "joining";
/// Interval between two checks of the node's status.
const PERIOD: Duration = Duration::from_millis(100);
/// How long before its expiry a certificate is reported (s).
const CERTIFICATE_NOTICE_S: f64 = 14.0 * 86_400.0;

/// The node's health issues. The directory's own are current; those about the cluster and the disk
/// may be half a second old.
pub(crate) fn all(hub: &Hub) -> Vec<HealthIssue> {
    let mut all = hub.diagnosis.latest().map(|status| status.issues.clone()).unwrap_or_default();
    all.retain(|issue| !OWN.contains(&issue.code.as_str()));
    all.extend(own(hub));
    all.sort_by_key(|issue| issue.severity);
    all
}

/// The text for a failed health probe: `code`, with its health issue's summary and advice if any.
pub(crate) fn explain(hub: &Hub, code: &str) -> String {
    let issue = all(hub).into_iter().find(|issue| issue.code == code);
    issue.map_or(code.into(), |it| format!("{code}: {} {}", it.summary, it.action))
}

/// The code of a health issue that says that this node's state cannot be trusted.
pub(crate) fn corruption(hub: &Hub) -> Option<&'static str> {
    let issues = all(hub);
    let has = |code: &&str| issues.iter().any(|it| it.code == *code && it.severity == Critical);
    ["state_mismatch", "log_repair"].into_iter().find(has)
}

fn own(hub: &Hub) -> Vec<HealthIssue> {
    let mut found = Vec::new();
    let mut add = |severity: Severity, code: &str, summary: String, action: &str| {
        found.push(HealthIssue::new(severity, code, summary, action));
    };
    let service = &mut *hub.service.borrow_mut();
    let access = hub.access.borrow();
    let member = hub.member.borrow();
    let own = member.as_ref().and_then(|it| it.member(it.node));
    if own.is_some_and(|own| own.is(ClusterRole::Witness)) {
        let summary = "This node is a witness: it has no copy of the store, and serves no client.";
        add(Warning, NOT_JOINED, summary.into(), "Give clients only the other nodes' addresses.");
    } else if !service.serves_own_copy() && hub.started.elapsed() > Duration::from_secs(1) {
        let summary = "This node began with an empty store and has not caught up yet, so reads \
                       and watches wait.";
        add(Warning, NOT_JOINED, summary.into(), "Use the other nodes until it has.");
    }
    let machine = service.log().machine();
    if machine.is_full() {
        let used = machine.usage().live_bytes;
        let quota = machine.quota().live_bytes;
        let summary = format!(
            "The store is full, and refuses puts and new leases: keys and leases take {used} \
             bytes of a quota of {quota}."
        );
        let action = "Delete keys, or raise directory_server.quota_mib on every node and reload.";
        add(Critical, STORE_FULL, summary, action);
    }
    let lacks = match (access.takes_plaintext(), access.requires_user) {
        (true, false) => "TLS and users: every client can read and change every key",
        (true, true) => "requiring TLS: passwords and keys can be read on the network",
        (false, false) => "users: every client can read and change every key",
        (false, true) => "",
    };
    if !lacks.is_empty() && !hub.address.ip().to_canonical().is_loopback() {
        let summary = format!("The port {} is open beyond loopback without {lacks}.", hub.address);
        let action = "Set up TLS and authentication in [directory_server]: see \
                      docs/operating/directory.md.";
        add(Warning, if access.requires_user { UNPROTECTED } else { OPEN }, summary, action);
    }
    let now = gavel_api::unix_seconds(SystemTime::now());
    if let Some(expiry) = access.files.tls.as_ref().and_then(|tls| tls.expiry_time)
        && expiry < now + CERTIFICATE_NOTICE_S
    {
        let summary = match ((expiry - now) / 86_400.0).floor() {
            ..0.0 => "The directory's certificate has expired.".into(),
            days => format!("The directory's certificate expires in {days} days."),
        };
        let action = "Replace the files of directory_server.tls_cert and tls_key, and reload.";
        add(Warning, EXPIRING, summary, action);
    }
    if let Some((why, action)) =
        hub.forward_failure.borrow().as_ref().filter(|_| !service.log().leadership().leads)
    {
        add(Critical, FORWARDING_FAILS, format!("Writes at this node time out: {why}."), action);
    }
    found
}

/// Creates [`JOINING_FILE`] in `data` if the store is empty. Returns that file's path if it exists,
/// to be removed once the node has caught up.
pub(crate) fn mark_joining(
    data: &std::path::Path,
    is_empty: bool,
) -> std::io::Result<Option<PathBuf>> {
    let path = data.join(JOINING_FILE);
    if is_empty {
        std::fs::File::create(&path)?;
        std::fs::File::open(data)?.sync_all()?;
    }
    Ok(path.try_exists()?.then_some(path))
}

/// Polls the node's role and membership in the cluster, for ever.
pub(crate) async fn monitor(hub: Rc<Hub>, mut joining_file: Option<PathBuf>) {
    let mut ticks = tokio::time::interval(PERIOD);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        hub.diagnosis.report(own(&hub));
        let joined = joining_file.take_if(|_| hub.service.borrow().has_caught_up());
        let node = Arc::clone(&hub.node);
        let asked = tokio::task::spawn_blocking(move || {
            // If the marker file cannot be removed, the next start only waits for the cluster once
            // more.
            let _ = joined.map(std::fs::remove_file);
            node.view()
        });
        let Ok(Some(status)) = asked.await else { continue };
        let own = status.member(status.node);
        hub.is_learner.set(own.is_some_and(|it| it.is(ClusterRole::Learner)));
        let is_superseded = status.directories.superseded.contains(&status.node);
        hub.set_removed(is_superseded || own.is_some_and(|it| it.state == "removed"));
        hub.member.replace(Some(status));
    }
}
