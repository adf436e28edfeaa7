//! Health issues about the process and its host.

use super::issue_collector::HealthIssues;
use gavel_api::model::Severity::{Critical, Warning};
use gavel_api::model::Status;

/// A certificate is reported this long before it expires (s).
const CERTIFICATE_NOTICE_S: f64 = 14.0 * 86_400.0;

pub(super) fn check(found: &mut HealthIssues, status: &Status) {
    if let Some(agent) = status.agents.iter().find(|agent| agent.stalled) {
        let summary = format!("The thread of the {} has stopped running.", agent.agent);
        let action = "Check the host's CPU and disk; restart the node if it does not recover.";
        found.add(Critical, "agent_stalled", summary, action);
    }
    if status.stopping {
        found.add(Warning, "stopping", "The node is shutting down.", "Wait for it to exit.");
    }
    if status.maintenance {
        let action = "When the work is done, run `gavel cluster drain --undo`.";
        found.add(Warning, "maintenance", "This node is in maintenance.", action);
    }
    let left = status.host.certificate_expiry_time.map(|time| time - status.time);
    if let Some(left) = left.filter(|left| *left < CERTIFICATE_NOTICE_S) {
        let days = (left / 86_400.0).max(0.0);
        let summary = format!("The admin certificate has {days:.1} days left.");
        let action = "Replace its files and run `gavel node config reload`.";
        found.add(Warning, "certificate_expiring", summary, action);
    }

    if let Some(seconds) = status.host.clock_ahead_seconds {
        let summary = format!(
            "THE CLOCK HAS STEPPED AHEAD by {seconds:.1} s. The log's time does not follow yet, so \
             nothing has expired."
        );
        let action = "If the step is wrong, correct the clock now: once it has lasted, it counts.";
        found.add(Warning, "clock_ahead", summary, action);
    }
    if let Some(seconds) = status.host.clock_behind_seconds {
        let summary = format!(
            "THE CLOCK IS BEHIND the log by {seconds:.1} s: it was set back, or ran ahead earlier. \
             Until it has caught up, time stamps are ahead of it, timers take twice as long, and \
             an order that expires before the log's time is refused."
        );
        found.add(Warning, "clock_behind", summary, "Check what sets this host's clock.");
    }
}
