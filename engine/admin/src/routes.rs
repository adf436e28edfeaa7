//! The table of routes, from which the router and the OpenAPI document are made.

use crate::access::Role::{self, Operator, Risk, Viewer};
use crate::call::{Call, JSON, Reply};
use crate::health::ProbeKind;
use crate::model::{
    Applied, Audit, Book, Change, ConfigCheck, ConfigText, Configuration, Empty, Join, Leave,
    Limits, Maintenance, MemberLimits, Operation, Order, Probe, Replication, Scope, Sessions,
    Status, SymbolMove, Target, Transfer,
};
use crate::server::Api;
use crate::{Problem, metrics, openapi, reads};
use schemars::{JsonSchema, Schema, SchemaGenerator};

pub(crate) type Parse = fn(&Call) -> Result<Change, Problem>;
type Read = fn(&Api, &Call) -> Result<Reply, Problem>;
type SchemaOf = fn(&mut SchemaGenerator) -> Schema;

#[derive(Clone, Copy)]
pub(crate) enum Handler {
    /// Answers 200 or 503.
    Probe(ProbeKind),
    Read(Read),
    /// Answers when the change has taken effect.
    Change(Parse),
    /// Answers 202 with an operation's id.
    Operation(Parse),
}

#[derive(Clone, Copy)]
pub(crate) struct Route {
    /// Method and path.
    pub(crate) request: &'static str,
    pub(crate) summary: &'static str,
    pub(crate) role: Role,
    pub(crate) handler: Handler,
    pub(crate) body: Option<SchemaOf>,
    pub(crate) needs_body: bool,
    pub(crate) takes_large_body: bool,
    pub(crate) media_type: &'static str,
    pub(crate) response: SchemaOf,
}

pub(crate) const SESSIONS: &str = "GET /admin/sessions";
pub(crate) const BOOK: &str = "GET /admin/book/{symbol}";
pub(crate) const ORDER: &str = "GET /admin/session/{id}/order";

pub(crate) static ROUTES: &[Route] = &[
    probe("GET /livez", "Whether every hot agent runs", ProbeKind::Live),
    probe("GET /readyz", "Whether the node is caught up and in service", ProbeKind::Ready),
    probe("GET /healthz", "Whether nothing critical is wrong", ProbeKind::Healthy),
    probe("GET /primary", "Whether this node serves clients", ProbeKind::Primary),
    read::<String>("GET /", "The status page", reads::page).media("text/html"),
    read::<serde_json::Value>(
        "GET /openapi.json",
        "This document",
        |_, _| ok(&openapi::document()),
    ),
    read::<reads::Version>("GET /version", "Gavel's version", reads::version),
    read::<String>("GET /metrics", "Prometheus metrics", metrics::standard).media("text/plain"),
    read::<String>("GET /metrics/compat", "Ready-made rates and averages", metrics::compat)
        .media("text/plain"),
    read::<Status>("GET /admin/status", "The state of the node", |api, _| ok(&api.node.status())),
    read::<Replication>("GET /admin/replication_status", "Role, term and lag", |api, _| {
        ok(&api.node.status().replication)
    }),
    read::<reads::Latency>("GET /admin/latency", "Latency by stage", reads::latency),
    read::<Sessions>(SESSIONS, "The sessions", reads::sessions),
    read::<Book>(BOOK, "The best price levels of a symbol", reads::book),
    read::<Order>(ORDER, "An order of a session", reads::order).role(Risk),
    read::<reads::Symbols>("GET /admin/symbols", "The symbols", reads::symbols),
    read::<reads::KillSwitches>(
        "GET /admin/kill_switch",
        "Active kill switches",
        reads::kill_switches,
    ),
    read::<reads::AllLimits>("GET /admin/limits", "All risk limits", reads::all_limits),
    read::<MemberLimits>(
        "GET /admin/limits/{member}",
        "Risk limits of an account or a session",
        reads::limits,
    ),
    read::<reads::Snapshots>("GET /admin/snapshots", "The snapshots", reads::snapshots),
    read::<Operation>("GET /admin/ops/{id}", "A long operation", |api, call| {
        ok(&api.changes.operation(&call.parameter)?)
    }),
    read::<Audit>("GET /admin/audit", "The audit trail", |api, call| {
        ok(&api.changes.audit.read(call.query("after")?))
    }),
    read::<Configuration>("GET /admin/config", "The configuration in force", |api, _| {
        ok(&api.node.configuration())
    })
    .role(Operator),
    read::<ConfigCheck>("POST /admin/config/validate", "Check a configuration", |api, call| {
        ok(&api.node.check_configuration(call.json::<ConfigText>()?.text.as_deref()))
    })
    .takes::<ConfigText>()
    .large()
    .role(Operator),
    read::<reads::SupportBundle>(
        "POST /admin/support_bundle",
        "Status, configuration and recent changes in one document",
        reads::support_bundle,
    )
    .role(Operator),
    change("POST /admin/config/reload", "Read keys, users and certificates again", |call| {
        bare(call, Change::Reload)
    }),
    change("POST /admin/stop_accepting_orders", "Reject new orders; cancels work", |call| {
        venue_by_default(call).map(Change::StopOrders)
    })
    .takes::<OptionalScope>(),
    change("POST /admin/start_accepting_orders", "Accept new orders again", |call| {
        venue_by_default(call).map(Change::StartOrders)
    })
    .takes::<OptionalScope>(),
    change("POST /admin/kill_switch", "Cancel live orders and reject new ones", |call| {
        call.json().map(Change::Kill)
    })
    .needs::<Scope>()
    .role(Risk),
    change("DELETE /admin/kill_switch", "Release a kill switch", |call| {
        call.json().map(Change::Release)
    })
    .needs::<Scope>()
    .role(Risk),
    change("POST /admin/mass_cancel", "Cancel live orders", |call| {
        call.json().map(Change::MassCancel)
    })
    .needs::<Scope>()
    .role(Risk),
    change("PUT /admin/limits/{member}", "Replace risk limits", set_limits)
        .needs::<Limits>()
        .role(Risk),
    change("POST /admin/session/{id}/disconnect", "Close a session's connection", |call| {
        bare(call, Change::Disconnect(Target::Name(call.parameter.clone())))
    })
    .role(Risk),
    change("POST /admin/transfer_leadership", "Hand over to another node", |call| {
        call.json().map(Change::Transfer)
    })
    .takes::<Transfer>(),
    change("POST /admin/promote_to_primary", "Take over from the primary", |call| {
        bare(call, Change::Promote)
    }),
    change("POST /admin/maintenance", "Enter or leave maintenance", |call| {
        call.json().map(Change::Maintenance)
    })
    .needs::<Maintenance>(),
    change("POST /admin/symbol_move", "Take a step of a symbol's move between clusters", |call| {
        call.json().map(Change::Move)
    })
    .needs::<SymbolMove>()
    .large(),
    operation("POST /admin/join_cluster", "Add a member", |call| call.json().map(Change::Join))
        .needs::<Join>(),
    operation("POST /admin/leave_cluster", "Remove a member", |call| {
        call.json().map(Change::Leave)
    })
    .needs::<Leave>(),
    operation("POST /admin/snapshot", "Write a snapshot", |call| bare(call, Change::Snapshot)),
    operation("POST /admin/backup", "Write a backup", |call| bare(call, Change::Backup)),
];

/// The venue or a session; without a scope, the venue.
#[derive(JsonSchema)]
#[serde(untagged)]
#[expect(dead_code, reason = "only its schema is used")]
enum OptionalScope {
    Absent(Empty),
    Given(Scope),
}

fn venue_by_default(call: &Call) -> Result<Scope, Problem> {
    call.json().map(|Empty {}| Scope::Venue {}).or_else(|_| call.json())
}

fn set_limits(call: &Call) -> Result<Change, Problem> {
    if call.body.trim_ascii().is_empty() {
        return Err(Problem::malformed("The body is missing. Send {} to remove all limits."));
    }
    Ok(Change::SetLimits(call.parameter.clone(), call.json()?))
}

/// Returns `change` for a request without parameters, refusing any field in the body.
fn bare(call: &Call, change: Change) -> Result<Change, Problem> {
    call.json().map(|Empty {}| change)
}

pub(crate) fn ok(document: &impl serde::Serialize) -> Result<Reply, Problem> {
    Ok(Reply::json(200, document))
}

const fn probe(request: &'static str, summary: &'static str, kind: ProbeKind) -> Route {
    Route::new::<Probe>(request, summary, Handler::Probe(kind))
}

const fn read<T: JsonSchema>(request: &'static str, summary: &'static str, read: Read) -> Route {
    Route::new::<T>(request, summary, Handler::Read(read))
}

const fn change(request: &'static str, summary: &'static str, parse: Parse) -> Route {
    Route::new::<Applied>(request, summary, Handler::Change(parse)).role(Operator)
}

const fn operation(request: &'static str, summary: &'static str, parse: Parse) -> Route {
    Route::new::<Applied>(request, summary, Handler::Operation(parse)).role(Operator)
}

impl Route {
    const fn new<T: JsonSchema>(
        request: &'static str,
        summary: &'static str,
        handler: Handler,
    ) -> Self {
        let response = SchemaGenerator::subschema_for::<T>;
        Self {
            request,
            summary,
            role: Viewer,
            handler,
            body: None,
            needs_body: false,
            takes_large_body: false,
            media_type: JSON,
            response,
        }
    }

    const fn role(self, role: Role) -> Self {
        Self { role, ..self }
    }

    const fn media(self, media_type: &'static str) -> Self {
        Self { media_type, ..self }
    }

    const fn takes<T: JsonSchema>(self) -> Self {
        Self { body: Some(SchemaGenerator::subschema_for::<T>), ..self }
    }

    const fn large(self) -> Self {
        Self { takes_large_body: true, ..self }
    }

    const fn needs<T: JsonSchema>(self) -> Self {
        Self { needs_body: true, ..self.takes::<T>() }
    }

    pub(crate) fn method_and_path(&self) -> (&'static str, &'static str) {
        self.request.split_once(' ').expect("a route is a method and a path")
    }

    pub(crate) fn is_change(&self) -> bool {
        matches!(self.handler, Handler::Change(_) | Handler::Operation(_))
    }

    pub(crate) fn authorize(&self, call: &Call) -> Result<(), Problem> {
        call.user.as_ref().expect("only probes are served without a user").require(self.role)
    }
}
