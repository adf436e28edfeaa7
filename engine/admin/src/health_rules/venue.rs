//! Health issues about the venue: blocks on order entry, halts, and auctions that do not trade.

use super::issue_collector::HealthIssues;
use gavel_api::model::Severity::Warning;
use gavel_api::model::{LedgerSummary, Scope, Status};

/// Most kill switches or symbols named in a health issue.
const NAMED_MAX: usize = 3;

pub(super) fn check(found: &mut HealthIssues, status: &Status) {
    let venue = &status.venue;
    check_ledger(found, &venue.ledger);
    if venue.closed {
        let summary = "The venue is closed after a recovery; cancels still work.";
        let action = "Repeat the changes that were lost, and then run `gavel venue open`.";
        found.add(Warning, "venue_closed", summary, action);
    }
    if let Some(names) = first_names(&venue.quarantined) {
        let summary = format!("A poison record has halted {names}.");
        let action = "Upgrade to a build without the bug, and then run `gavel venue open --symbol \
                      SYMBOL`.";
        found.add(Warning, "symbols_quarantined", summary, action);
    }
    if let Some(names) = first_names(&venue.blocked_sessions) {
        let summary = format!("A poison record has blocked requests of {names}.");
        let action = "Upgrade to a build without the bug, and then run `gavel venue open \
                      --sessions`.";
        found.add(Warning, "sessions_blocked", summary, action);
    }
    if venue.stopped {
        let summary = "Order entry is stopped; cancels still work.";
        let action = "To resume, run `gavel venue start-orders`. If no member can archive, \
                      mend that instead.";
        found.add(Warning, "orders_stopped", summary, action);
    }
    if venue.sessions_stopped > 0 {
        let summary = format!("Sessions with order entry stopped: {}.", venue.sessions_stopped);
        let action =
            "See `gavel venue sessions`; resume with `gavel venue start-orders --session ID`.";
        found.add(Warning, "sessions_stopped", summary, action);
    }
    if let Some(first) = venue.firms_stopped.first() {
        let summary = format!("Firms with order entry stopped: {}.", venue.firms_stopped.len());
        let first = gavel_api::shell_word(first);
        let action = format!(
            "See `gavel venue firm show`; resume with `gavel venue start-orders --firm {first}`."
        );
        found.add(Warning, "firms_stopped", summary, &action);
    }
    if let Some(first) = venue.kill_switches.first() {
        let mut names: Vec<_> =
            venue.kill_switches.iter().take(NAMED_MAX).map(Scope::to_string).collect();
        if venue.kill_switches.len() > NAMED_MAX {
            names.push(format!("and {} more", venue.kill_switches.len() - NAMED_MAX));
        }
        let summary = format!("A kill switch is active for {}.", names.join(", "));
        let target = match first {
            Scope::Venue {} => "",
            Scope::Firm { .. } | Scope::Symbol { .. } => " NAME",
            _ => " ID",
        };
        let flag = if matches!(first, Scope::Member { .. }) { "account" } else { first.kind() };
        let action = format!("To release it, run `gavel venue kill-switch off --{flag}{target}`.");
        found.add(Warning, "kill_switch", summary, &action);
    }
    if let Some(names) = first_names(&venue.halted) {
        let summary = format!("Trading is halted in {names}.");
        let action = "A price band or an operator did that, and only an operator ends it: \
                      `gavel venue phase SYMBOL scheduled` returns to the calendar's present \
                      phase. Add `--auction` to collect orders first, and then repeat the command \
                      without it.";
        found.add(Warning, "symbols_halted", summary, action);
    }
    if let Some(names) = first_names(&venue.calls_overdue) {
        let summary = format!("The auction keeps being extended in {names}.");
        let action = "Its price is outside the extension range, or orders are stopped. To accept \
                      the price, run `gavel venue phase SYMBOL continuous`.";
        found.add(Warning, "call_overdue", summary, action);
    }
    if let Some(names) = first_names(&venue.disjoint_ranges) {
        let summary = format!("No price is inside both price ranges in {names}.");
        let action = "Nothing can trade there. Centre both ranges on one price with `gavel venue \
                      phase SYMBOL continuous --reference PRICE`, or widen them.";
        found.add(Warning, "ranges_disjoint", summary, action);
    }
    if let Some(names) = first_names(&venue.auctions_dropped) {
        let summary = format!("The day has ended without its last auction in {names}.");
        let action = "Its price was out of range, trading was halted or in another phase, orders \
                      were stopped, or its contract expired. Check the closing price. An \
                      extension needs two call lengths before the calendar's next day.";
        found.add(Warning, "auction_dropped", summary, action);
    }
}

fn check_ledger(found: &mut HealthIssues, ledger: &LedgerSummary) {
    if ledger.unreconciled && !ledger.assets.is_empty() {
        let summary = "Withdrawals are refused, because the venue was restored or rolled back. \
                       After a restore or a site switch, funded instruments are halted too.";
        let action = "Enter the custodian's lost transfers again with --reenter, and then run \
                      `gavel ledger reconcile`, or open the venue with --reconcile.";
        found.add(Warning, "ledger_unreconciled", summary, action);
    }
    if let count @ 1.. = ledger.debtors {
        let summary = format!("Accounts that owe, and so cannot withdraw: {count}.");
        let action = "See `gavel ledger balances --owing`. Deposit or transfer what they owe, \
                      cancel their orders, or have them sell other assets.";
        found.add(Warning, "accounts_owe", summary, action);
    }
}

fn first_names(all: &[String]) -> Option<String> {
    let mut names = all[..all.len().min(NAMED_MAX)].join(", ");
    if let rest @ 1.. = all.len().saturating_sub(NAMED_MAX) {
        names += &format!(" and {rest} more");
    }
    (!all.is_empty()).then_some(names)
}
