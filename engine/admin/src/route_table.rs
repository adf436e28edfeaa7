//! The table of routes, from which the router and the OpenAPI document are made.

use crate::access_control::Role::{Admin, Clearing, Custodian, Gateway, Operator, Risk};
use crate::authenticated_request::{Call, ok};
use crate::fix_logon_tickets::FixTickets;
use crate::health_rules::ProbeKind;
use crate::route_definition::{
    BOOK, ORDER, Route, SESSIONS, SYMBOL, change, operation, probe, read,
};
use crate::{
    fix_routes, ledger_routes, metrics, openapi, read_handlers, trade_query_handlers, venue_routes,
};
use gavel_api::model::{
    AckRule, Audit, Bands, Book, Change, ConfigCheck, ConfigText, Configuration, Definition, Empty,
    Join, Leave, Limits, Maintenance, MemberLimits, Operation, Order, PhaseChange, Replication,
    RoleChange, Scope, Sessions, Status, SymbolMove, SymbolSettings, Target, Transfer, Verify,
};
use gavel_api::model::{AllLimits, KillSwitches, Symbols};
use gavel_api::model::{Asset, LedgerSummary, TRANSFERS_ROUTE, Transfers};
use gavel_api::model::{
    Calendar, Calendars, Firm, Firms, Instrument, Key, Keys, LimitChange, VenueAudit, VenueChange,
    VenueFile,
};
use gavel_api::model::{
    Export, Exposure, Feed, Market, PositionChange, QuoteLimits, ScopedLimit, Split,
};
use gavel_api::model::{
    FixFeed, FixFills, FixNumbers, FixPrices, FixSession, FixSessionList, FixVenue, ReportPage,
};
use gavel_api::{CSV, Problem};
use schemars::JsonSchema;

/// Most bytes of the venue's document, and of a request with transfers.
const VENUE_BYTES_MAX: usize = 32 << 20;

pub(crate) static ROUTES: &[Route] = &[
    probe("GET /livez", "Whether every hot agent runs", ProbeKind::Live),
    probe("GET /readyz", "Whether the node is caught up and in service", ProbeKind::Ready),
    probe("GET /healthz", "Whether nothing critical is wrong", ProbeKind::Healthy),
    probe("GET /primary", "Whether this node serves clients", ProbeKind::Primary),
    read::<String>("GET /", "The status page", read_handlers::page).media("text/html").public(),
    read::<serde_json::Value>("GET /openapi.json", "The OpenAPI document", |_, _| {
        ok(&openapi::document(ROUTES))
    })
    .public(),
    read::<read_handlers::Version>("GET /version", "Gavel's version", read_handlers::version)
        .public(),
    read::<String>("GET /metrics", "Prometheus metrics", metrics::standard)
        .media("text/plain")
        .public(),
    read::<String>("GET /metrics/compat", "Ready-made rates and averages", metrics::compat)
        .media("text/plain")
        .public(),
    read::<Status>("GET /admin/status", "The state of the node", read_handlers::status)
        .query(read_handlers::QUICK_STATUS)
        .public(),
    read::<Replication>(
        "GET /admin/replication_status",
        "Role, term and lag",
        read_handlers::replication,
    )
    .query(read_handlers::QUICK_REPLICATION),
    read::<read_handlers::Latency>(
        "GET /admin/latency",
        "Latency by stage",
        read_handlers::latency,
    ),
    read::<Sessions>(SESSIONS, "The sessions", read_handlers::sessions).stale(),
    read::<Book>(BOOK, "The best price levels of a symbol", read_handlers::book).stale(),
    read::<Order>(ORDER, "An order of a session", read_handlers::order).role(Risk).stale(),
    read::<Symbols>("GET /admin/symbols", "The symbols", read_handlers::symbols)
        .query(read_handlers::CONFIRM),
    read::<SymbolSettings>(SYMBOL, "A symbol's definition, phase and bands", read_handlers::symbol)
        .stale(),
    read::<KillSwitches>(
        "GET /admin/kill_switch",
        "Active kill switches",
        read_handlers::kill_switches,
    )
    .query(read_handlers::CONFIRM),
    read::<AllLimits>("GET /admin/limits", "All risk limits", read_handlers::all_limits)
        .role(Clearing)
        .query(read_handlers::CONFIRM),
    read::<MemberLimits>(
        "GET /admin/limits/{member}",
        "Risk limits of an account or a session",
        read_handlers::limits,
    )
    .role(Clearing)
    .query(read_handlers::CONFIRM),
    read::<String>("GET /admin/trades", "A page of trades", |api, call| {
        trade_query_handlers::export(api, call, Export::Trades)
    })
    .query(trade_query_handlers::TRADES)
    .media(CSV)
    .slow()
    .role(Clearing),
    read::<String>(
        "GET /admin/positions",
        "What accounts or firms bought and sold",
        |api, call| trade_query_handlers::export(api, call, Export::Positions),
    )
    .query(trade_query_handlers::POSITIONS)
    .media(CSV)
    .slow()
    .role(Clearing),
    read::<String>("GET /admin/summary", "Open, high, low, close and volume", |api, call| {
        trade_query_handlers::export(api, call, Export::Summary)
    })
    .query(trade_query_handlers::SUMMARY)
    .media(CSV)
    .slow(),
    read::<String>(
        "GET /admin/ledger/postings",
        "A page of postings, by days in UTC",
        |api, call| trade_query_handlers::export(api, call, Export::Postings),
    )
    .query(trade_query_handlers::POSTINGS)
    .media(CSV)
    .slow()
    .role(Clearing),
    read::<Market>(
        "GET /admin/market",
        "Instruments with prices and volume",
        trade_query_handlers::market,
    )
    .query(trade_query_handlers::MARKET)
    .public()
    .slow(),
    read::<Exposure>(
        "GET /admin/exposure",
        "Firms with their use of limits",
        trade_query_handlers::exposure,
    )
    .query(trade_query_handlers::EXPOSURE)
    .slow()
    .role(Clearing),
    change(
        "POST /admin/trades/{id}/bust",
        "Bust a trade; it needs a reason",
        trade_query_handlers::bust,
    )
    .role(Risk),
    read::<LedgerSummary>(
        "GET /admin/ledger",
        "The assets with their totals",
        ledger_routes::summary,
    )
    .stale(),
    read::<String>("GET /admin/ledger/balances", "A page of balances", |api, call| {
        ledger_routes::balances(api, call, false)
    })
    .query(ledger_routes::BALANCES)
    .media(CSV)
    .slow()
    .role(Clearing),
    read::<String>("GET /admin/ledger/reservations", "A page of reservations", |api, call| {
        ledger_routes::balances(api, call, true)
    })
    .query(ledger_routes::BALANCES)
    .media(CSV)
    .slow()
    .role(Clearing),
    read::<String>(
        "GET /admin/ledger/transfers",
        "A page of transfers with their results, authors and reasons",
        |api, call| trade_query_handlers::export(api, call, Export::Transfers),
    )
    .query(trade_query_handlers::POSTINGS)
    .media(CSV)
    .slow()
    .role(Clearing),
    read::<Audit>("GET /admin/ledger/audit", "Who sent transfers to this node", |api, call| {
        ok(&api.changes.transfers.read(call.query("after")?))
    })
    .slow()
    .role(Clearing),
    change("POST /admin/ledger/assets", "Add an asset", ledger_routes::add_asset).needs::<Asset>(),
    change("PATCH /admin/ledger/assets/{name}", "Change an asset", ledger_routes::change_asset)
        .needs::<Asset>(),
    change("PUT /admin/ledger/freezes/{account}", "Freeze an account", |call| {
        ledger_routes::freeze(call, true)
    })
    .role(Risk),
    change("DELETE /admin/ledger/freezes/{account}", "End the freeze of an account", |call| {
        ledger_routes::freeze(call, false)
    })
    .role(Risk),
    change(TRANSFERS_ROUTE, "Move money; the answer has each transfer's result", |call| {
        call.large_json().map(Change::Money)
    })
    .needs::<Transfers>()
    .body_up_to(VENUE_BYTES_MAX)
    .role(Custodian),
    change(
        crate::idempotency::RECONCILE_ROUTE,
        "Allow withdrawals after a restore",
        ledger_routes::reconcile,
    ),
    change(crate::idempotency::OPEN_ROUTE, "Open the venue after a recovery", venue_routes::open)
        .needs::<gavel_api::model::Open>(),
    read::<VenueFile>("GET /admin/venue", "The venue as a document", venue_routes::show)
        .stale()
        .slow(),
    read::<VenueAudit>("GET /admin/venue/audit", "The log's audit trail", venue_routes::audit)
        .stale()
        .slow(),
    read::<Calendars>("GET /admin/calendars", "The calendars", venue_routes::calendars)
        .stale()
        .slow(),
    read::<Firms>("GET /admin/firms", "The firms", venue_routes::firms).stale().slow(),
    read::<Keys>("GET /admin/keys", "The clients' keys", venue_routes::keys).stale().slow(),
    read::<Feed>("GET /admin/feed", "The market data feed", |api, _| {
        ok(&api.node.health().feed.unwrap_or_default())
    })
    .public(),
    change("POST /admin/feed/session", "End the feed's session, and begin the next", |call| {
        bare(call, Change::FeedSession)
    }),
    read::<FixSessionList>("GET /admin/fix/sessions", "The FIX sessions", fix_routes::sessions)
        .stale()
        .slow(),
    read::<FixVenue>(
        fix_routes::TABLE_ROUTE,
        "The FIX sessions with their password hashes",
        fix_routes::table,
    )
    .query(fix_routes::TABLE)
    .stale()
    .role(Gateway),
    read::<FixFeed>("GET /admin/fix/feed", "Whether the feed shows whole books", |api, _| {
        ok(&api.matching()?.fix_feed()?)
    })
    .slow()
    .role(Gateway),
    read::<FixPrices>("GET /admin/fix/prices", "Bands, prices and last trades", fix_routes::prices)
        .query(fix_routes::PRICES)
        .slow()
        .role(Gateway),
    read::<FixTickets>(
        "POST /admin/fix/tickets",
        "The gateways' tickets, in exchange for its own",
        fix_routes::tickets,
    )
    .takes::<FixTickets>()
    .large()
    .role(Gateway),
    read::<FixFills>(
        "GET /admin/fix/sessions/{name}/fills",
        "A drop copy's fills",
        fix_routes::fills,
    )
    .query(fix_routes::FILLS)
    .slow()
    .role(Clearing),
    read::<ReportPage>("GET /admin/session/{id}/reports", "Stored reports", fix_routes::reports)
        .query(fix_routes::REPORTS)
        .slow()
        .role(Clearing),
    read::<read_handlers::Snapshots>(
        "GET /admin/snapshots",
        "The snapshots",
        read_handlers::snapshots,
    ),
    read::<Operation>("GET /admin/ops/{id}", "A long operation", |api, call| {
        ok(&api.changes.operation(&call.parameter)?)
    }),
    read::<Audit>("GET /admin/audit", "The audit trail", read_handlers::audit),
    read::<Configuration>("GET /admin/config", "The configuration in force", |api, _| {
        ok(&api.matching()?.configuration())
    })
    .role(Operator),
    read::<ConfigCheck>("POST /admin/config/validate", "Check a configuration", |api, call| {
        ok(&api.matching()?.check_configuration(call.json::<ConfigText>()?.text.as_deref()))
    })
    .takes::<ConfigText>()
    .large()
    .role(Operator),
    read::<read_handlers::SupportBundle>(
        "POST /admin/support_bundle",
        "Status, configuration and recent changes in one document",
        read_handlers::support_bundle,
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
    change("POST /admin/kill_switch", "Set a kill switch; it cancels and blocks", |call| {
        call.json().map(Change::Kill)
    })
    .urgent()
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
    change("PATCH /admin/symbols/{symbol}", "Add a symbol, or change its definition", |call| {
        venue_routes::change(VenueChange::Definition(call.parameter.clone(), call.json()?))
    })
    .takes::<Definition>(),
    change("POST /admin/symbols/{symbol}/phase", "Move a symbol to a trading phase", |call| {
        Ok(Change::SetPhase(call.parameter.clone(), call.json()?))
    })
    .needs::<PhaseChange>(),
    change("PATCH /admin/symbols/{symbol}/bands", "Change a symbol's price bands", |call| {
        Ok(Change::SetBands(call.parameter.clone(), call.json()?))
    })
    .takes::<Bands>()
    .role(Risk),
    change("PATCH /admin/venue", "Bring the venue to what a document says", venue_routes::apply)
        .needs::<VenueFile>()
        .body_up_to(VENUE_BYTES_MAX),
    change("POST /admin/instruments", "List an instrument", venue_routes::add_instrument)
        .needs::<Instrument>(),
    change(
        "PATCH /admin/instruments/{symbol}",
        "Change, suspend, resume or delist an instrument",
        venue_routes::change_instrument,
    )
    .takes::<Instrument>(),
    change("POST /admin/instruments/{symbol}/split", "Split an instrument", venue_routes::split)
        .needs::<Split>()
        .role(Admin),
    change(
        "PUT /admin/instruments/{symbol}/position",
        "Set a counted position",
        venue_routes::set_position,
    )
    .needs::<PositionChange>()
    .role(Risk),
    change("PATCH /admin/calendars/{name}", "Add or change a calendar", venue_routes::set_calendar)
        .takes::<Calendar>(),
    change("DELETE /admin/calendars/{name}", "Remove a calendar", venue_routes::remove_calendar),
    change(
        "POST /admin/calendars/{name}/phase",
        "Move a calendar's instruments to a trading phase",
        venue_routes::set_calendar_phase,
    )
    .needs::<PhaseChange>(),
    change("POST /admin/tzdata/adopt", "Adopt the tz database", venue_routes::adopt_tzdata),
    change("POST /admin/firms", "Admit a firm", venue_routes::admit_firm).needs::<Firm>().large(),
    change("PATCH /admin/firms/{name}", "Change or remove a firm", venue_routes::change_firm)
        .takes::<Firm>()
        .large(),
    change(
        "PATCH /admin/firms/{name}/limits",
        "Change a firm's risk limits",
        venue_routes::limit_firm,
    )
    .takes::<LimitChange>()
    .role(Risk),
    change(
        "PATCH /admin/firms/{name}/limits/scoped",
        "Change a firm's scoped limits",
        venue_routes::limit_firm_in_scope,
    )
    .takes::<ScopedLimit>()
    .role(Risk),
    change(
        "PATCH /admin/limits/{member}/scoped",
        "Change an account's scoped limits",
        venue_routes::limit_account_in_scope,
    )
    .takes::<ScopedLimit>()
    .role(Risk),
    change(
        "PATCH /admin/limits/{member}/protection",
        "Change an account's market-maker protection",
        venue_routes::protect_account,
    )
    .takes::<QuoteLimits>()
    .role(Risk),
    change("POST /admin/keys", "Add a client's key", venue_routes::add_key).needs::<Key>(),
    change("PATCH /admin/keys/{key}", "Change a client's key", venue_routes::change_key)
        .needs::<Key>(),
    change("DELETE /admin/keys/{key}", "Revoke a client's key", venue_routes::revoke_key),
    change("POST /admin/fix/sessions", "Add a FIX session", fix_routes::add)
        .needs::<FixSession>()
        .large(),
    change("PATCH /admin/fix/sessions/{name}", "Change a FIX session", fix_routes::amend)
        .takes::<FixSession>()
        .large(),
    change("DELETE /admin/fix/sessions/{name}", "Remove a FIX session", fix_routes::remove),
    change(
        "POST /admin/fix/sessions/{name}/numbers",
        "Set a FIX session's sequence numbers",
        fix_routes::set_numbers,
    )
    .needs::<FixNumbers>(),
    change(
        crate::idempotency::CONFIRM_ROLLBACK_ROUTE,
        "Open the FIX sessions that a rollback has closed",
        fix_routes::confirm_rollback,
    ),
    change("POST /admin/ack_rule", "Change the acknowledgement rule", |call| {
        call.json().map(Change::SetAckRule)
    })
    .needs::<AckRule>()
    .of_cluster(),
    change("POST /admin/transfer_leadership", "Hand over to another node", |call| {
        call.json().map(Change::Transfer)
    })
    .takes::<Transfer>()
    .of_cluster(),
    change("POST /admin/promote_to_primary", "Take over from the primary", |call| {
        bare(call, Change::Promote)
    })
    .of_cluster(),
    change("POST /admin/maintenance", "Enter or leave maintenance", |call| {
        call.json().map(Change::Maintenance)
    })
    .needs::<Maintenance>()
    .of_cluster(),
    change("POST /admin/symbol_move", "Take a step of a symbol's move between clusters", |call| {
        call.json().map(Change::Move)
    })
    .needs::<SymbolMove>()
    .large(),
    operation("POST /admin/join_cluster", "Add a member", |call| call.json().map(Change::Join))
        .needs::<Join>()
        .of_cluster(),
    operation("POST /admin/leave_cluster", "Remove a member", |call| {
        call.json().map(Change::Leave)
    })
    .needs::<Leave>()
    .of_cluster(),
    operation("POST /admin/member_role", "Make a member a voter or a learner", |call| {
        call.json().map(Change::SetRole)
    })
    .needs::<RoleChange>()
    .of_cluster(),
    operation("POST /admin/upgrade", "Switch to the newest matching rules", |call| {
        bare(call, Change::Upgrade)
    })
    .of_cluster(),
    operation("POST /admin/verify", "Compare the state of all members", |call| {
        call.json().map(Change::Verify)
    })
    .takes::<Verify>()
    .of_cluster(),
    operation("POST /admin/snapshot", "Write a snapshot", |call| bare(call, Change::Snapshot)),
    operation("POST /admin/backup", "Write a backup", |call| bare(call, Change::Backup)),
];

/// The venue, a firm or a session; without a scope, the venue.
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
