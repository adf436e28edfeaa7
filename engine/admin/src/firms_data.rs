//! Takes firms' data out of the answers for those who may not see it.
//!
//! Invariants: a guest sees no firm, account, session, key or operator, and no money. A viewer and
//! the support bundle have no firm's fees or limits, and no reason of a freeze.
//! Not here: the routes that are refused as a whole (route_table.rs).

use gavel_api::model::{
    AccountLimits, Audit, Firm, Limits, Market, Scope, Session, Status, VenueAudit, VenueSummary,
};

/// Stands in for the text of a change that may name fees or limits, or give a freeze's reason.
const HIDDEN: &str = "(hidden: it concerns firms)";

/// The paths of such changes, with all below them.
const FIRMS_PATHS: [&str; 4] =
    ["/admin/firms", "/admin/limits", "/admin/ledger/freezes", "/admin/symbol_move"];

/// Leaves a guest the node's figures. Any health issue's text may name a firm, so only its code
/// stays.
pub(crate) fn status_for_guest(status: &mut Status) {
    for issue in &mut status.issues {
        issue.summary = format!("The node has the health issue {}.", issue.code);
        issue.action = "For the details, run `gavel status` as root or as the node's user.".into();
    }
    status.order_port.iter_mut().for_each(|port| port.plaintext_keys.clear());
    let mut venue = std::mem::take(&mut status.venue);
    venue.kill_switches.retain(|it| matches!(it, Scope::Venue {} | Scope::Symbol { .. }));
    status.venue = VenueSummary {
        stopped: venue.stopped,
        kill_switches: venue.kill_switches,
        halted: venue.halted,
        closed: venue.closed,
        quotes: venue.quotes,
        sessions_connected: venue.sessions_connected,
        sessions_disconnected: venue.sessions_disconnected,
        orders: venue.orders,
        orders_max: venue.orders_max,
        levels: venue.levels,
        ..VenueSummary::default()
    };
}

/// Leaves a guest what the public feed tells too.
pub(crate) fn market_for_guest(market: &mut Market) {
    let lines = market.instruments.iter_mut().chain(&mut market.chosen);
    let of_lines = lines.flat_map(|line| &mut line.interruptions);
    for interruption in of_lines.chain(&mut market.interruptions) {
        interruption.user = None;
        interruption.reason = None;
    }
}

pub(crate) fn hide_in_firm(firm: &mut Firm) {
    firm.maker_fee = None;
    firm.taker_fee = None;
    firm.auction_fee = None;
    firm.limits = None;
    firm.scoped_limits = None;
}

pub(crate) fn hide_in_accounts(accounts: &mut Vec<AccountLimits>) {
    accounts.retain(|it| it.frozen.is_some());
    for account in accounts {
        *account = AccountLimits { id: account.id, frozen: account.frozen, ..Default::default() };
    }
}

pub(crate) fn hide_in_sessions(sessions: &mut [Session]) {
    sessions.iter_mut().for_each(|session| session.limits = Limits::default());
}

pub(crate) fn hide_in_audit(audit: &mut Audit) {
    let mut follows_hidden = true;
    for record in &mut audit.records {
        // A digest of a hidden record could test guesses.
        if follows_hidden {
            record.previous.clear();
        }
        follows_hidden = concerns_firms(&record.request);
        if follows_hidden {
            record.result = HIDDEN.into();
            record.reason = None;
            record.body.clear();
            record.request_hash.clear();
            record.hash.clear();
        }
    }
}

pub(crate) fn hide_in_venue_audit(audit: &mut VenueAudit) {
    let notes = audit.entries.iter_mut().map(|entry| &mut entry.note);
    for note in notes.filter(|note| concerns_firms(&note.request)) {
        note.summary = HIDDEN.into();
        note.reason = None;
        note.changes.clear();
    }
}

fn concerns_firms(request: &str) -> bool {
    let path = request.split_once(' ').map_or("", |(_, path)| path);
    matches!(request, "PATCH /admin/venue" | "order port")
        || FIRMS_PATHS.iter().any(|it| path.starts_with(it))
}
