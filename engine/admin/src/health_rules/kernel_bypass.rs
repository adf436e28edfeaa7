//! Health issues about kernel bypass. They are warnings, because the kernel serves what AF_XDP does
//! not.

use super::issue_collector::HealthIssues;
use gavel_api::model::Bypass;
use gavel_api::model::Severity::Warning;

pub(super) fn check(found: &mut HealthIssues, bypass: &Bypass) {
    let name = &bypass.interface;
    if let Some(obstacle) = &bypass.obstacle {
        let (cause, remedy) = split(obstacle);
        let summary = format!("AF_XDP is configured on {name} and not in use: {cause}.");
        found.add(Warning, "bypass_off", summary, &remedy);
        return;
    }
    if let Some(drawback) = &bypass.drawback {
        let (cause, remedy) = split(drawback);
        let summary = format!("AF_XDP runs in the slower generic mode: {cause}.");
        found.add(Warning, "bypass_generic", summary, &remedy);
    }
    if let Some(drawback) = &bypass.polling_drawback {
        let (cause, remedy) = split(drawback);
        let summary = format!("Frames wait for interrupts: {cause}.");
        found.add(Warning, "bypass_interrupts", summary, &remedy);
    }
    if let Some(count @ 1..) = bypass.orders.as_ref().map(|orders| orders.kernel_connections) {
        let summary =
            format!("Connections from other hosts that the kernel serves, not AF_XDP: {count}.");
        let action = format!(
            "If they began while AF_XDP was off, have their clients connect again. Otherwise they \
             do not arrive on {name}, or not on the address's VLAN: see `ss -tn` and xdp.orders."
        );
        found.add(Warning, "bypass_partial", summary, &action);
    }
    if bypass.lacks_timestamps && bypass.orders.is_some() {
        let summary = format!(
            "Frames on {name} have no timestamps, so orders may be sequenced out of their order \
             of arrival."
        );
        let action = "Restart the loader with this release. If that does not help, the card's \
                      driver leaves no room for a timestamp: remove xdp.orders.";
        found.add(Warning, "bypass_no_timestamps", summary, action);
    }
    if bypass.dropped_recently {
        let summary = format!("AF_XDP has dropped frames on {name} in the last minute.");
        let action = "Check whether a hot thread stalled, or a firm flooded the port. Before Linux \
                      6.6, also turn off GRO below the interface, and TSO at the far end of a \
                      virtual link.";
        found.add(Warning, "bypass_drops", summary, action);
    }
}

/// Splits a problem's message into its first sentence, the cause, and the rest, the remedy.
fn split(trouble: &str) -> (&str, String) {
    let (cause, remedy) = trouble.split_once(". ").unwrap_or((trouble, "See the loader's log"));
    (cause, format!("{remedy}."))
}
