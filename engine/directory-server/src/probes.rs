//! Health probes in etcd's forms: /health, /livez, /readyz and gRPC's health service.
//!
//! Invariants: a probe that fails names the health issue (the diagnosed problem) behind it; /livez
//! fails only for problems that a restart would cure.

use crate::health_issues::{self, REMOVED, STORE_FULL};
use crate::service_channel::Port;
use crate::shared_state::Hub;
use gavel_directory::Error;
use gavel_directory::etcd::{RangeRequest, RangeResponse};
use gavel_directory::protocol::{Call, HealthResponse, Reply, ServingStatus};
use hyper::StatusCode;
use serde_json::{Value, json};
use std::fmt::Write;
use std::rc::Rc;
use std::time::Duration;

/// A node is healthy if it can answer a linearizable read in this time.
const READ_TIMEOUT: Duration = Duration::from_secs(1);
/// The polling interval of a watch on gRPC's health service.
const WATCH_PERIOD: Duration = Duration::from_millis(100);
const READY_CHECKS: [&str; 4] =
    ["data_corruption", "serializable_read", "linearizable_read", "non_learner"];

fn is_excluded(query: &str, name: &str) -> bool {
    query.split('&').any(|pair| pair.strip_prefix("exclude=") == Some(name))
}

/// Why the node cannot answer reads from its own copy of the store; `None` if it can.
fn copy_refusal(hub: &Hub) -> Option<&'static str> {
    if hub.is_removed.get() {
        Some(REMOVED)
    } else if hub.is_stopping() {
        Some("stopping")
    } else {
        (!hub.service.borrow().serves_own_copy()).then_some(health_issues::NOT_JOINED)
    }
}

/// Tries a serializable or linearizable read. If it fails, returns the code of the health issue
/// that explains why.
async fn read_refusal(hub: &Rc<Hub>, serializable: bool) -> Option<&'static str> {
    if let Some(code) = copy_refusal(hub) {
        return Some(code);
    }
    let read = Call::Range(RangeRequest { serializable, ..RangeRequest::key("health") });
    let answer = tokio::time::timeout(READ_TIMEOUT, hub.call::<RangeResponse>(read)).await;
    match answer {
        Ok(Ok(_)) => None,
        _ if hub.has_leader() => Some("read_unconfirmed"),
        _ => Some("no_leader"),
    }
}

/// `/health`: etcd's two fields, plus the node's health issues if the caller is authenticated.
pub(crate) async fn health(hub: &Rc<Hub>, query: &str, is_user: bool) -> (StatusCode, Value) {
    let refusal = read_refusal(hub, query.contains("serializable=true")).await;
    let issues = health_issues::all(hub);
    let is_full = issues.iter().any(|it| [STORE_FULL, "disk_full"].contains(&&*it.code));
    let reason = match refusal {
        Some("no_leader") => "RAFT NO LEADER".into(),
        Some(code) => code.replace('_', " ").to_uppercase(),
        None if is_full && !is_excluded(query, "NOSPACE") => "ALARM NOSPACE".into(),
        None => String::new(),
    };
    let status = if reason.is_empty() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    let health = reason.is_empty().to_string();
    let mut body = json!({"health": health, "reason": reason});
    if is_user {
        body["findings"] = json!(issues);
    }
    (status, body)
}

/// Answers `/livez`, `/readyz` or one check, such as `/readyz/non_learner`; else returns `None`.
pub(crate) async fn checks(hub: &Rc<Hub>, path: &str, query: &str) -> Option<(StatusCode, String)> {
    let (probe, only) = path.get(1..)?.split_once('/').unwrap_or((path.get(1..)?, ""));
    let names = match probe {
        "livez" => &["serializable_read"][..],
        "readyz" => &READY_CHECKS,
        _ => return None,
    };
    (only.is_empty() || names.contains(&only)).then_some(())?;
    let mut report = String::new();
    let mut passes = true;
    for name in names.iter().filter(|it| [**it, ""].contains(&only) && !is_excluded(query, it)) {
        let refusal = match *name {
            // Answering at all proves liveness: this thread also serves the reads.
            _ if probe == "livez" => None,
            "data_corruption" => health_issues::corruption(hub),
            "non_learner" => hub.is_learner.get().then_some("learner"),
            _ => read_refusal(hub, *name == "serializable_read").await,
        };
        passes &= refusal.is_none();
        let _ = match refusal {
            Some(code) => {
                writeln!(report, "[-]{name} failed: {}", health_issues::explain(hub, code))
            }
            None => writeln!(report, "[+]{name} ok"),
        };
    }
    Some(match (passes, query.split('&').any(|it| it.starts_with("verbose"))) {
        (false, _) => (StatusCode::SERVICE_UNAVAILABLE, report),
        (true, true) => (StatusCode::OK, report + "ok\n"),
        (true, false) => (StatusCode::OK, "ok\n".into()),
    })
}

/// Answers gRPC's health check. As in etcd, it needs no leader, and a named `service` is unknown.
pub(crate) fn serving_status(hub: &Hub, service: &str) -> HealthResponse {
    let status = match copy_refusal(hub) {
        _ if !service.is_empty() => ServingStatus::SERVICE_UNKNOWN,
        Some(_) => ServingStatus::NOT_SERVING,
        None => ServingStatus::SERVING,
    };
    HealthResponse { status, header: None }
}

/// Reports the serving status and each change of it, until the call is dropped.
pub(crate) async fn watch_health(port: &Port, service: &str) -> Result<Reply, Error> {
    let mut told = None;
    let mut ticks = tokio::time::interval(WATCH_PERIOD);
    loop {
        ticks.tick().await;
        let now = serving_status(&port.hub, service);
        if told.replace(now.status) != Some(now.status) {
            port.answer(0, Ok(Reply::WatchHealth(now)));
        }
    }
}
