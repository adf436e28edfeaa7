//! Tells a directory node's data directory from a matching node's.

use gavel_config::Settings;
use gavel_contract::Plan;
use std::path::Path;

/// A data directory with this file belongs to the directory service.
pub const MARKER: &str = "directory";

/// True if this data directory is a directory node's.
pub fn is_hosted(data: &Path) -> bool {
    data.join(MARKER).is_file()
}

/// The Plan of a directory node: the configured one without instruments, feed and stored reports. A
/// venue may lack those too, so only [`MARKER`] identifies a directory node's log.
pub fn hosted_plan(settings: &Settings) -> Plan {
    let mut plan = settings.plan.clone();
    plan.book.symbols.clear();
    plan.hours.clear();
    plan.feed = None;
    plan.reports.bytes_max = 0;
    plan.session.connections_max = 1;
    plan
}

/// Refuses a directory node's data directory, which the matching engine and its
/// tools must not use.
pub fn refuse_hosted(data: &Path) -> Result<(), String> {
    if !is_hosted(data) {
        return Ok(());
    }
    let data = data.display();
    Err(format!("{data} holds the log of a directory node, which `gavel directory serve` runs"))
}
