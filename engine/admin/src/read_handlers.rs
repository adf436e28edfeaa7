//! Handlers that change nothing.

use crate::authenticated_request::{Call, Reply, ok};
use crate::firms_data;
use crate::handler_state::Api;
use crate::health_rules::{self, ProbeKind};
use crate::node_trait::Tables;
use crate::route_definition::{Parameter, Values};
use base64::Engine;
use gavel_api::Problem;
use gavel_api::model::{
    AllLimits, Audit, Configuration, Consistency, DEPTH_MAX, KillSwitches, Limits, MemberLimits,
    Probe, SnapshotFile, StageLatency, Status, Symbols,
};
use schemars::JsonSchema;
use serde::Serialize;
use sha2::{Digest, Sha256};

const PAGE: &str = include_str!("status.html");
const SCRIPT: &str = concat!(include_str!("status.js"), include_str!("market.js"));
const DEFAULT_DEPTH: u8 = 10;

/// Defines response objects with one field each, so that more fields can be added later.
macro_rules! envelopes {
    ($($name:ident { $field:ident: $type:ty })+) => {
        $(#[derive(Serialize, JsonSchema)]
        pub(crate) struct $name { $field: $type })+
    };
}

envelopes! {
    Version { version: &'static str }
    Latency { stages: Vec<StageLatency> }
    Snapshots { snapshots: Vec<SnapshotFile> }
}

/// What a support request needs. It holds no orders, no secrets, and no firm's fees or limits.
#[derive(Serialize, JsonSchema)]
pub(crate) struct SupportBundle {
    status: Status,
    configuration: Configuration,
    snapshots: Vec<SnapshotFile>,
    audit: Audit,
}

pub(crate) fn probe(api: &Api, call: &Call, kind: ProbeKind) -> Reply {
    let mut reasons = health_rules::failures(&api.node.health(), kind);
    let ok = reasons.is_empty();
    if call.user.is_none() {
        reasons.clear();
    }
    Reply::json(if ok { 200 } else { 503 }, &Probe { ok, reasons })
}

/// Serves the status page, with a content security policy that allows only the page's own script.
pub(crate) fn page(_: &Api, _: &Call) -> Result<Reply, Problem> {
    let page = PAGE.replacen("<script>", &format!("<script>{SCRIPT}"), 1);
    let digest = Sha256::digest(SCRIPT);
    let policy = format!(
        "default-src 'none'; script-src 'sha256-{}'; style-src 'unsafe-inline'; \
         connect-src 'self'; img-src data:; frame-ancestors 'none'",
        base64::engine::general_purpose::STANDARD.encode(digest)
    );
    let reply = Reply::new(200, "text/html; charset=utf-8", page.into_bytes());
    Ok(reply.with("content-security-policy", policy))
}

pub(crate) fn version(_: &Api, _: &Call) -> Result<Reply, Problem> {
    ok(&Version { version: gavel_text::version() })
}

/// The parameter of the status.
pub(crate) const QUICK_STATUS: &[Parameter] =
    &[("quick", Values::Flag, "Read no table: `venue` may be a second old, and `host` is partial")];

pub(crate) fn status(api: &Api, call: &Call) -> Result<Reply, Problem> {
    let is_quick = call.query("quick")? == Some(true);
    let mut status = if is_quick { api.node.health() } else { api.node.status() };
    if call.user.is_none() {
        firms_data::status_for_guest(&mut status);
    } else if call.user().is_viewer() {
        firms_data::hide_in_sessions(&mut status.venue.busiest_sessions);
    }
    ok(&status)
}

/// The parameter of a node's view of its cluster.
pub(crate) const QUICK_REPLICATION: &[Parameter] = &[(
    "quick",
    Values::Flag,
    "At a member: wait for no samples, and leave out lag, queue, traffic, links and `applied_index`",
)];

pub(crate) fn replication(api: &Api, call: &Call) -> Result<Reply, Problem> {
    let is_quick = call.query("quick")? == Some(true);
    ok(&if is_quick { api.node.replication()? } else { api.node.health().replication })
}

pub(crate) fn audit(api: &Api, call: &Call) -> Result<Reply, Problem> {
    let mut audit = api.changes.audit.read(call.query("after")?);
    if call.user().is_viewer() {
        firms_data::hide_in_audit(&mut audit);
    }
    ok(&audit)
}

pub(crate) fn latency(api: &Api, _: &Call) -> Result<Reply, Problem> {
    ok(&Latency { stages: api.node.health().latency })
}

pub(crate) fn sessions(api: &Api, call: &Call) -> Result<Reply, Problem> {
    let mut answer = api.matching()?.sessions(consistency(call)?)?;
    if call.user().is_viewer() {
        firms_data::hide_in_sessions(&mut answer.sessions);
    }
    ok(&answer)
}

pub(crate) fn book(api: &Api, call: &Call) -> Result<Reply, Problem> {
    let depth = call.query("depth")?.unwrap_or(DEFAULT_DEPTH);
    if !(1..=DEPTH_MAX).contains(&depth) {
        return Err(Problem::malformed(format!("depth is between 1 and {DEPTH_MAX}.")));
    }
    ok(&api.matching()?.book(&call.parameter, depth, consistency(call)?)?)
}

pub(crate) fn order(api: &Api, call: &Call) -> Result<Reply, Problem> {
    let missing = || Problem::malformed("Name the order with ?cl_ord_id=ID.");
    let cl_ord_id: String = call.query("cl_ord_id")?.ok_or_else(missing)?;
    ok(&api.matching()?.order(&call.parameter, &cl_ord_id, consistency(call)?)?)
}

pub(crate) fn consistency(call: &Call) -> Result<Consistency, Problem> {
    let is_stale = call.query("stale")? == Some(true);
    Ok(if is_stale { Consistency::Stale } else { Consistency::Linearizable })
}

/// The parameter of the reads that were released as stale ones, and stay so by default.
pub(crate) const CONFIRM: &[Parameter] =
    &[("stale", Values::Flag, "If false, the primary confirms that the answer is current")];

fn confirm_if_asked(api: &Api, call: &Call) -> Result<(), Problem> {
    if call.query("stale")? == Some(false) { api.matching()?.catch_up() } else { Ok(()) }
}

pub(crate) fn symbols(api: &Api, call: &Call) -> Result<Reply, Problem> {
    confirm_if_asked(api, call)?;
    ok(&Symbols { symbols: api.matching()?.venue(Tables::Symbols)?.symbols })
}

pub(crate) fn symbol(api: &Api, call: &Call) -> Result<Reply, Problem> {
    ok(&api.matching()?.symbol(&call.parameter, consistency(call)?)?)
}

pub(crate) fn kill_switches(api: &Api, call: &Call) -> Result<Reply, Problem> {
    confirm_if_asked(api, call)?;
    let venue = api.matching()?.venue(Tables::All)?;
    let own_kill_switches = venue.own_kill_switches.clone();
    ok(&KillSwitches { kill_switches: venue.kill_switches(), own_kill_switches })
}

pub(crate) fn all_limits(api: &Api, call: &Call) -> Result<Reply, Problem> {
    confirm_if_asked(api, call)?;
    let venue = api.matching()?.venue(Tables::Limits)?;
    let mut unlisted = venue.protections.clone();
    venue.members.iter().for_each(|it| _ = unlisted.remove(&it.account));
    let accounts = (venue.members.iter().map(|it| (it.account, it.limits.clone())))
        .chain(unlisted.into_keys().map(|account| (account, Limits::default())))
        .map(|(account, limits)| venue.account_limits(account, limits));
    let sessions =
        venue.sessions.iter().map(|it| MemberLimits::new(it.id.clone(), it.limits.clone()));
    let has_any = |it: &MemberLimits| {
        it.limits != Limits::default() || !it.scoped_limits.is_empty() || it.protection.is_some()
    };
    let members = accounts.chain(sessions).filter(has_any).collect();
    ok(&AllLimits { members })
}

pub(crate) fn limits(api: &Api, call: &Call) -> Result<Reply, Problem> {
    confirm_if_asked(api, call)?;
    let limits = api.matching()?.limits(&call.parameter)?;
    Ok(Reply::json(200, &limits).with("etag", format!("\"{}\"", limits.version)))
}

pub(crate) fn snapshots(api: &Api, _: &Call) -> Result<Reply, Problem> {
    ok(&Snapshots { snapshots: api.matching()?.snapshots() })
}

pub(crate) fn support_bundle(api: &Api, _: &Call) -> Result<Reply, Problem> {
    let mut bundle = SupportBundle {
        status: api.node.status(),
        configuration: api.matching()?.configuration(),
        snapshots: api.matching()?.snapshots(),
        audit: api.changes.audit.read(None),
    };
    firms_data::hide_in_sessions(&mut bundle.status.venue.busiest_sessions);
    firms_data::hide_in_audit(&mut bundle.audit);
    ok(&bundle)
}
