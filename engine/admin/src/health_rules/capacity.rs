//! Health issues about nearly full tables that all firms use, and about firms' nearly used quotas.

use super::issue_collector::HealthIssues;
use gavel_api::model::Severity::Warning;
use gavel_api::model::{SharedTable, TableUse, VenueSummary};

/// Most quotas that a health issue names.
const NAMED_MAX: usize = 3;

pub(super) fn check(found: &mut HealthIssues, venue: &VenueSummary) {
    let (orders, others) = crowded(&venue.tables).partition(|it| it.table == SharedTable::Orders);
    for (code, tables) in [("book_nearly_full", orders), ("table_nearly_full", others)] {
        let tables: Vec<&TableUse> = tables;
        if !tables.is_empty() {
            let named: Vec<_> = tables.iter().map(|it| words(it)).collect();
            let remedies: Vec<_> = tables.iter().map(|it| remedy(it.table)).collect();
            found.add(
                Warning,
                code,
                format!("Nearly full: {}.", named.join(", ")),
                &remedies.join(" "),
            );
        }
    }
    let mut quotas: Vec<_> = crowded(&venue.quotas).map(words).collect();
    if let rest @ 1.. = quotas.len().saturating_sub(NAMED_MAX) {
        quotas.splice(NAMED_MAX.., [format!("and {rest} more")]);
    }
    if !quotas.is_empty() {
        let summary = format!("Quotas that are nearly used: {}.", quotas.join(", "));
        let action = "Tell the firm, or raise its quota with `gavel venue firm change`.";
        found.add(Warning, "share_nearly_used", summary, action);
    }
    if venue.quotas_undecided {
        let summary = "Firms have unlimited quotas, so one of them can fill a table that all need.";
        let action = "Run `gavel venue firm default-shares on`, or `off` to keep it so.";
        found.add(Warning, "shares_unlimited", summary, action);
    }
}

/// The tables that are at least three quarters full, which is when default quotas can begin to
/// refuse a firm's requests.
fn crowded(tables: &[TableUse]) -> impl Iterator<Item = &TableUse> {
    tables.iter().filter(|it| it.capacity > 0 && it.used * 4 >= it.capacity * 3)
}

fn words(TableUse { table, used, capacity, of }: &TableUse) -> String {
    let of = of.as_ref().map(|name| format!(" of {name}")).unwrap_or_default();
    format!("{}{of} ({used} of {capacity})", table.name().replace('_', " "))
}

fn remedy(table: SharedTable) -> &'static str {
    match table {
        SharedTable::Sessions => {
            "See `gavel venue sessions`, or raise sessions.sessions_max and restart."
        }
        SharedTable::Connections => "Raise orders.connections_max and restart.",
        SharedTable::Orders => "Raise book.orders_max and restart.",
        SharedTable::Levels => "Cancel far orders, or raise book.levels_max and restart.",
        SharedTable::Pages => "Raise book.pages_max and restart.",
        SharedTable::Positions => {
            "Delist ended instruments, or raise book.positions_max and restart."
        }
        SharedTable::ScopedLimits => {
            "Remove unused limits, or raise book.positions_max and restart."
        }
        SharedTable::Accounts => "Remove unused limits, or raise book.accounts_max and restart.",
        SharedTable::FirmAccounts => "Take unused accounts from their firms.",
        SharedTable::Instruments => {
            "Delist ended instruments, or raise book.symbols_max and restart."
        }
        SharedTable::Assets => "Add further assets at another cluster.",
        SharedTable::Balances => "Raise book.balances_max and restart.",
        SharedTable::TransferIds => {
            "Number the transfers (--sender), or raise book.transfer_ids_max and restart."
        }
        SharedTable::Senders => {
            "Use the known senders, or raise book.transfer_ids_max and restart."
        }
        SharedTable::Reservations => {
            "Complete or release reservations, or raise book.transfer_ids_max and restart."
        }
        SharedTable::Firms => "Admit further firms at another cluster.",
        SharedTable::FixSessions => "Remove unused FIX sessions.",
        SharedTable::Rows => "Remove unused FIX sessions, or their names of accounts.",
        SharedTable::AuditTrail => {
            "Read older audit entries from the log, with `gavel data audit`."
        }
    }
}
