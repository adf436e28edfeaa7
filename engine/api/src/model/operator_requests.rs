//! Requests that change something, and their results.

use super::digest_comparison::Verification;
use super::instrument::Bands;
use super::risk_limits::Limits;
use super::symbol::{PhaseChange, SymbolSettings};
use super::symbol_move::{MoveStatus, SymbolMove};
use super::venue_controls::{Scope, Target};
use super::venue_file::VenueChange;
use crate::problem_details::Problem;
use std::collections::BTreeMap;

/// A change that the node is asked to make.
#[derive(Clone, Debug, PartialEq)]
pub enum Change {
    /// Reject new orders and replaces.
    StopOrders(Scope),
    /// Accept new orders and replaces again.
    StartOrders(Scope),
    /// Activate a kill switch.
    Kill(Scope),
    /// Release a kill switch.
    Release(Scope),
    /// Cancel live orders.
    MassCancel(Scope),
    /// Replace the limits of an account or a session.
    SetLimits(String, Limits),
    /// Close a session's connection.
    Disconnect(Target),
    /// Move a symbol to a trading phase. Symbols are named by id or name.
    SetPhase(String, PhaseChange),
    /// Change a symbol's price bands.
    SetBands(String, Bands),
    /// Bust the trade with this id.
    Bust(u64),
    /// Change instruments, calendars, firms, keys or their limits.
    Venue(Box<VenueChange>),
    /// Deposit, withdraw or transfer money.
    Money(super::Transfers),
    /// Hand leadership to another node.
    Transfer(Transfer),
    /// Make this node the primary.
    Promote,
    /// Enter or leave maintenance.
    Maintenance(Maintenance),
    /// Add a member.
    Join(Join),
    /// Remove a member.
    Leave(Leave),
    /// Make a learner a voter, or a voter a learner.
    SetRole(RoleChange),
    /// Change the acknowledgement rule.
    SetAckRule(AckRule),
    /// Raise the matching rules to the newest version.
    Upgrade,
    /// Compare the state of all members.
    Verify(Verify),
    /// Take a step of a symbol's move.
    Move(SymbolMove),
    /// End the feed's session, and begin the next.
    FeedSession,
    /// Write a snapshot.
    Snapshot,
    /// Write a backup.
    Backup,
    /// Read keys, users and certificates again.
    Reload,
}

documents! {
    /// A request without parameters.
    #[serde(deny_unknown_fields)]
    pub struct Empty {}

    /// A transfer of leadership.
    #[serde(deny_unknown_fields)]
    pub struct Transfer {
        /// The next leader; by default the voter with the longest log.
        pub to: Option<u8>,
    }

    /// Entering or leaving maintenance.
    #[serde(deny_unknown_fields)]
    pub struct Maintenance {
        /// True to enter.
        pub enabled: bool,
    }

    /// A node that joins the cluster.
    #[serde(deny_unknown_fields)]
    pub struct Join {
        /// The new node's id.
        pub node: u8,
        /// Where the other nodes reach it (HOST:PORT).
        pub address: String,
        /// Where clients reach it (HOST:PORT).
        pub orders: String,
        /// The node stays a learner instead of becoming a voter once it has caught up.
        #[serde(default)]
        pub learner: bool,
        /// The node votes, and holds no copy of the log.
        #[serde(default)]
        pub witness: bool,
        /// A member to remove once the new one has caught up.
        pub replaces: Option<u8>,
    }

    /// A member that gains or loses its vote.
    #[serde(deny_unknown_fields)]
    pub struct RoleChange {
        /// The member's node id.
        pub node: u8,
        /// True makes it a learner, false a voter.
        pub learner: bool,
    }

    /// When an order counts as acknowledged.
    #[serde(deny_unknown_fields)]
    pub struct AckRule {
        /// quorum, held, local, memory, or how many nodes must have an order: durable=2,held=3.
        pub rule: String,
    }

    /// A comparison of all members' state.
    #[serde(deny_unknown_fields)]
    pub struct Verify {
        /// How long to wait for all members' digests; by default 30, at most 3,600.
        pub wait_seconds: Option<u32>,
    }

    /// A node that leaves the cluster.
    #[serde(deny_unknown_fields)]
    pub struct Leave {
        /// The leaving node's id.
        pub node: u8,
    }

    /// The result of a change.
    #[derive(Default)]
    pub struct Applied {
        /// False if the state was already as requested.
        pub changed: bool,
        /// The change was only checked; the other fields say what it would do.
        pub dry_run: bool,
        /// The result in a sentence.
        pub summary: String,
        /// The log record of the change, the snapshot or the backup; for a symbol, the record as of
        /// which `symbol` is shown.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub index: Option<u64>,
        /// Each difference that a change of the venue has made, in a sentence.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub changes: Option<Vec<String>>,
        /// Orders cancelled.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub cancelled: Option<u64>,
        /// The leader afterwards.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub leader: Option<u8>,
        /// Where the backup is.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub path: Option<String>,
        /// The keys that differed at a reload.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub differences: Option<Vec<Difference>>,
        /// The symbol after a step of its move.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub symbol_move: Option<MoveStatus>,
        /// The symbol after a change of its definition, phase or bands.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub symbol: Option<SymbolSettings>,
        /// What a comparison of the members has found.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub verification: Option<Verification>,
        /// What has become of each transfer of money, in the request's order.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub transfers: Option<Vec<super::TransferAnswer>>,
        /// The log position of those transfers, for `after` in the sender's next request.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub position: Option<String>,
        /// After a dry run of transfers: the value for `continues` in a dry run of further ones.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub dry_run_id: Option<String>,
    }

    /// The state of a long operation.
    #[derive(Copy)]
    #[serde(rename_all = "snake_case")]
    pub enum OperationState {
        /// The operation is under way.
        Running,
        /// See `result`.
        Succeeded,
        /// See `error`.
        Failed,
    }

    /// A change that takes a while.
    pub struct Operation {
        /// The `seq` of the audit record of its start.
        pub id: u64,
        /// Method and path.
        pub request: String,
        /// The operation's state.
        pub state: OperationState,
        /// The result, once it has succeeded.
        pub result: Option<Applied>,
        /// The error, once it has failed.
        pub error: Option<Problem>,
    }

    /// One attempt to change something.
    #[derive(Default)]
    pub struct AuditRecord {
        /// The record's number on this node.
        pub seq: u64,
        /// When it ended (Unix milliseconds).
        pub time_ms: u64,
        /// The user's name, or `etcd API`.
        pub actor: String,
        /// The caller's address, `admin.sock` or `etcd API`.
        pub source: String,
        /// Method and path.
        pub request: String,
        /// SHA-256 of method, path and the uncut `body`.
        pub request_hash: String,
        /// The body without its secrets, cut to 1,024 characters.
        pub body: String,
        /// The caller's `reason`.
        pub reason: Option<String>,
        /// The long operation that ended with this record.
        pub operation: Option<u64>,
        /// The HTTP status.
        pub status: u16,
        /// The summary or the error.
        pub result: String,
        /// The `hash` of the record before.
        pub previous: String,
        /// SHA-256 of this record's JSON with an empty `hash`.
        pub hash: String,
    }

    /// A part of the audit trail.
    pub struct Audit {
        /// At most 1,000 records, oldest first.
        pub records: Vec<AuditRecord>,
        /// The newest record of the trail.
        pub last_seq: u64,
        /// The first record that is missing or does not match the hash chain.
        pub broken_at: Option<u64>,
    }

    /// A snapshot on the disk.
    pub struct SnapshotFile {
        /// The last record that it holds.
        pub index: u64,
        /// Size of the file.
        pub bytes: u64,
        /// When it was written (Unix seconds).
        pub time: f64,
    }

    /// The configuration in force. It names the files of secrets and holds none.
    pub struct Configuration {
        /// The file it was read from.
        pub file: Option<String>,
        /// Every key, as `section.key`.
        pub keys: BTreeMap<String, Setting>,
    }

    /// One key of the configuration.
    pub struct Setting {
        /// The key's value in TOML.
        pub value: String,
        /// default, file or flag; log if the venue has changed since it took the file's value.
        pub origin: String,
    }

    /// A configuration to check.
    #[serde(deny_unknown_fields)]
    pub struct ConfigText {
        /// TOML; by default the node's file as it is now.
        pub text: Option<String>,
    }

    /// The result of checking a configuration.
    pub struct ConfigCheck {
        /// The configuration parses, and its symbols and conventions fit the log.
        pub valid: bool,
        /// What is wrong with it.
        pub error: Option<String>,
        /// How it differs from the one in force.
        pub differences: Vec<Difference>,
    }

    /// A key that differs from the configuration in force.
    pub struct Difference {
        /// `section.key`.
        pub key: String,
        /// The value in force.
        pub old: String,
        /// The new value.
        pub new: String,
        /// A reload does not apply it.
        pub needs_restart: bool,
    }
}

impl Applied {
    /// A result with a summary only.
    #[must_use]
    pub fn new(changed: bool, summary: impl Into<String>) -> Self {
        Self { changed, summary: summary.into(), ..Self::default() }
    }
}
