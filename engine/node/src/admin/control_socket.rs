//! The node's side of the control socket. A request that changes something becomes a call of the
//! admin API's route for it, so it gets the same checks and the same audit record.
//!
//! Invariants: the caller is answered once the change is accepted, as every build of `gavel`
//! expects. The caller then polls until the change is in force (control/await_completion.rs).

use super::cluster_changes::{Cluster, socket_text};
use crate::control::membership_requests::{Change, Role};
use crate::control::{Answer, Envelope, Request, socket};
use crate::events::event;
use gavel_admin::{Begin, Changes, LocalRequest};
use gavel_api::Problem;
use gavel_contract::CopyRule;
use gavel_types::SetAck;
use serde_json::{Value, json};
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::thread;

/// Answers the requests of the control socket, and those that a directory's service passes on.
#[derive(Clone)]
pub(crate) struct Control {
    pub(super) cluster: Arc<Cluster>,
    pub(super) changes: Arc<Changes>,
}

impl Control {
    /// `source` names the channel that the request came by, for the audit trail.
    pub(crate) fn answer(&self, source: &'static str, envelope: &Envelope) -> Answer {
        let request = envelope.request;
        let reason = envelope.reason.clone();
        let Some((route, body)) = route(request) else { return self.read(request) };
        let dry_run = envelope.dry_run || matches!(request, Request::CheckMembers(_));
        let cluster = Arc::clone(&self.cluster);
        let begin: Begin = Arc::new(move |change, _, dry_run| {
            let progress = cluster.begin(change, dry_run)?;
            // A transfer that changes nothing is a success over HTTP, but existing scripts expect
            // the socket to refuse it.
            if matches!(request, Request::Transfer(_)) && !progress.applied.changed {
                let why = "that node cannot take over: it is the primary already";
                return Err(Problem::conflict("no_successor", why));
            }
            Ok(progress)
        });
        let local = LocalRequest { source, route, body, dry_run, reason };
        match (local.submit(&self.changes, &begin), request) {
            (Err(problem), _) => Answer::Refused(socket_text(problem)),
            (Ok(applied), _) if envelope.dry_run => Answer::Checked(applied.summary),
            (Ok(applied), Request::Transfer(_)) => {
                applied.leader.map_or(Answer::Proposed, Answer::Transferring)
            }
            (Ok(_), _) => Answer::Proposed,
        }
    }

    /// Answers a request for the status or the health issues, and refuses a change that has no
    /// route.
    fn read(&self, request: Request) -> Answer {
        match (request, &self.cluster.replicator) {
            (Request::HealthIssues, _) => {
                Answer::HealthIssues(self.cluster.examiner.diagnosis.issues())
            }
            (Request::Status, Some(replicator)) => replicator.answer(request),
            _ => Answer::Refused(
                "a member cannot become a witness: remove it and add it again".into(),
            ),
        }
    }

    /// Serves the socket until the process ends. A failure to open it is only logged.
    pub(super) fn serve(&self) {
        let own = self.clone();
        let data = &self.cluster.examiner.start.settings.data_dir;
        let started = socket::bind(data).and_then(|listener| {
            let accept = move || listener.incoming().flatten().for_each(|it| own.serve_one(it));
            thread::Builder::new().name("gavel-control".into()).spawn(accept)
        });
        if let Err(error) = started {
            event!(
                HostLimit,
                "no control socket in {}: {error}. The node serves orders, but `gavel cluster` \
                 cannot reach it",
                data.display()
            );
        }
    }

    /// Answers one caller. A change runs on its own thread if possible, so that requests for the
    /// status need not wait for the change's disk writes.
    fn serve_one(&self, caller: UnixStream) {
        let Some(envelope) = socket::receive(&caller) else { return };
        let own = self.clone();
        let is_change = route(envelope.request).is_some();
        let job =
            Arc::new(move || socket::reply(&caller, &own.answer("control socket", &envelope)));
        let shared = Arc::clone(&job);
        let thread = thread::Builder::new().name("gavel-change".into());
        if !is_change || thread.spawn(move || shared()).is_err() {
            job();
        }
    }
}

/// The route of the admin API that makes the requested change, and its body.
fn route(request: Request) -> Option<(&'static str, Value)> {
    Some(match request {
        Request::Status | Request::HealthIssues => return None,
        Request::Transfer(to) => ("POST /admin/transfer_leadership", json!({ "to": to })),
        Request::Promote => ("POST /admin/promote_to_primary", json!({})),
        Request::Maintenance(enabled) => ("POST /admin/maintenance", json!({ "enabled": enabled })),
        Request::Verify => ("POST /admin/verify", json!({})),
        Request::UpgradeRules => ("POST /admin/upgrade", json!({})),
        Request::Rule { durable, held } => {
            let rule = CopyRule::from(SetAck { durable, held, reserved: [0; 6] });
            ("POST /admin/ack_rule", json!({ "rule": rule.to_string() }))
        }
        Request::Members(change) | Request::CheckMembers(change) => match change {
            Change::Add { node, address, orders, role, replaces } => {
                let body = json!({
                    "node": node, "address": address.to_string(), "orders": orders.to_string(),
                    "learner": role == Role::Learner, "witness": role == Role::Witness,
                    "replaces": replaces,
                });
                ("POST /admin/join_cluster", body)
            }
            Change::Remove { node } => ("POST /admin/leave_cluster", json!({ "node": node })),
            Change::SetRole { role: Role::Witness, .. } => return None,
            Change::SetRole { node, role } => (
                "POST /admin/member_role",
                json!({ "node": node, "learner": role == Role::Learner }),
            ),
        },
    })
}
