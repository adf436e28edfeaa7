//! The kinds of events. An id never changes: operators filter and alert on it.

use serde::{Deserialize, Serialize};

/// How urgent an event is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Level {
    /// Normal operation; `--quiet` does not print it.
    Info,
    /// The node serves, and needs attention.
    Warning,
    /// The node, or a part of it, has stopped working.
    Error,
}

impl Level {
    /// The level's name in JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Info => "info",
            Self::Warning => "warning",
            Self::Error => "error",
        }
    }
}

macro_rules! kinds {
    ($($kind:ident $id:literal $level:ident,)*) => {
        /// What happened. docs/reference/events.md explains each kind.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Kind {
            $(#[doc = $id] $kind,)*
        }

        const KINDS: &[(&str, Level)] = &[$(($id, Level::$level),)*];
    };
}

kinds! {
    Starting "starting" Info,
    Startup "startup" Info,
    Serving "serving" Info,
    Stopping "stopping" Info,
    Stopped "stopped" Info,
    StoppedUnwritten "stopped_unwritten" Error,
    Failed "failed" Error,
    Panic "panic" Error,
    PoisonRecord "poison_record" Error,
    RecordVoided "record_voided" Warning,
    ClientRolledBack "client_rolled_back" Warning,
    Stalled "stalled" Error,
    HealthIssue "finding" Warning,
    CriticalIssue "critical_finding" Error,
    Restricted "restricted" Info,
    IssueEnded "finding_ended" Info,
    HostLimit "host_limit" Warning,
    TransportFallback "transport_fallback" Warning,
    BypassInUse "bypass_in_use" Info,
    PathAmbiguous "path_ambiguous" Warning,
    ConfigSuspect "config_suspect" Warning,
    NotDurable "not_durable" Warning,
    WriteFailed "write_failed" Error,
    IntakeStopped "intake_stopped" Error,
    IntakeResumed "intake_resumed" Info,
    SegmentRemoved "segment_removed" Warning,
    Snapshot "snapshot" Info,
    SnapshotDamaged "snapshot_damaged" Warning,
    DiskDamage "disk_damage" Warning,
    DiskDamageRepaired "disk_damage_repaired" Warning,
    SnapshotFailed "snapshot_failed" Warning,
    SnapshotsStopped "snapshots_stopped" Error,
    ReportsLost "reports_lost" Warning,
    TradesLost "trades_lost" Warning,
    ArchiveGap "archive_gap" Error,
    ArchiveIncomplete "archive_incomplete" Warning,
    ArchiveRolledBack "archive_rolled_back" Warning,
    CleanupFailed "cleanup_failed" Warning,
    DayOrdersLeft "day_orders_left" Warning,
    ClockBehind "clock_behind" Warning,
    ClockCaughtUp "clock_caught_up" Warning,
    ClockStepped "clock_stepped" Warning,
    SlowReader "slow_reader" Warning,
    LogonRefused "logon_refused" Warning,
    IdentityStored "identity_stored" Info,
    Reloaded "reloaded" Info,
    ReloadFailed "reload_failed" Warning,
    AdminChange "admin_change" Info,
    AdminDenied "admin_denied" Warning,
    AuditFailed "audit_failed" Warning,
    Registered "registered" Info,
    Unregistered "unregistered" Warning,
    SignalIgnored "signal_ignored" Warning,
    Leader "leader" Info,
    NoLeader "no_leader" Error,
    PeerSilent "peer_silent" Warning,
    PeerBack "peer_back" Info,
    PeerRefused "peer_refused" Warning,
    Diverged "diverged" Error,
    PeerDiverged "peer_diverged" Warning,
    Repaired "repaired" Warning,
    Verified "verified" Info,
    Impaired "impaired" Warning,
    Recovered "recovered" Info,
    RulesUpgraded "rules_upgraded" Info,
    Rebuilding "rebuilding" Warning,
    MembersChanged "members_changed" Info,
    MembersUnsaved "members_unsaved" Warning,
    SnapshotReceived "snapshot_received" Info,
    RolledBack "rolled_back" Warning,
    ReplicationFailed "replication_failed" Error,
}

impl Kind {
    /// The kind's stable id.
    #[must_use]
    pub const fn id(self) -> &'static str {
        KINDS[self as usize].0
    }

    pub(super) const fn level(self) -> Level {
        KINDS[self as usize].1
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_id_is_in_the_manual_with_its_level() {
        let page = include_str!("../../../../docs/reference/events.md");
        for (id, level) in super::KINDS {
            let row = format!("| `{id}` | {} |", level.name());
            assert!(page.contains(&row), "docs/reference/events.md lacks the row {row}");
        }
    }
}
