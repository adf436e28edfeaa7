//! Findings about the venue: blocks on order entry, and halts.

use super::findings::Findings;
use gavel_api::model::Severity::Warning;
use gavel_api::model::{Scope, Status};

/// Most kill switches or halted symbols named in a finding.
const NAMED_MAX: usize = 3;

pub(super) fn check(found: &mut Findings, status: &Status) {
    let venue = &status.venue;
    if venue.stopped {
        let summary = "Order entry is stopped; cancels still work.";
        found.add(Warning, "orders_stopped", summary, "To resume, run `gavel venue start-orders`.");
    }
    if venue.sessions_stopped > 0 {
        let summary = format!("Sessions with order entry stopped: {}.", venue.sessions_stopped);
        let action =
            "See `gavel venue sessions`; resume with `gavel venue start-orders --session ID`.";
        found.add(Warning, "sessions_stopped", summary, action);
    }
    if let Some(first) = venue.firms_stopped.first() {
        let summary = format!("Firms with order entry stopped: {}.", venue.firms_stopped.len());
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
    if !venue.halted.is_empty() {
        let mut names = venue.halted[..venue.halted.len().min(NAMED_MAX)].join(", ");
        if let rest @ 1.. = venue.halted.len().saturating_sub(NAMED_MAX) {
            names += &format!(" and {rest} more");
        }
        let summary = format!("Trading is halted in {names}.");
        let action = "A price band or an operator did that, and only an operator ends it: run \
                      `gavel venue phase SYMBOL continuous`.";
        found.add(Warning, "symbols_halted", summary, action);
    }
}
