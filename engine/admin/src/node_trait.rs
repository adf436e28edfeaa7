//! What the admin API asks of the node behind it. A read's parameter `how` is the *consistency*
//! that it needs: whether it may be stale, or must show all that was acknowledged before it.

use crate::access_control;
use gavel_api::Problem;
use gavel_api::model::{
    Applied, Book, Change, ConfigCheck, Configuration, Consistency, Note, Order, Replication,
    Sessions, SnapshotFile, Status, SymbolSettings, Venue,
};
use gavel_api::model::{
    BalancePage, BalancePageQuery, Calendars, Firms, Keys, VenueAudit, VenueFile,
};
use gavel_api::model::{Export, ExportPage, Exposure, ListQuery, Market, TradeQuery};
use gavel_api::model::{
    FillsFrom, FixFeed, FixFills, FixPrices, FixRollback, FixSessions, FixTable, ReportPage,
    ReportsFrom,
};
use std::sync::Arc;
use std::time::Instant;

/// Who asks for a change, and why.
#[derive(Clone, Debug)]
pub struct Caller {
    pub(crate) user: access_control::User,
    /// The note to log with the change, without its summary.
    pub(crate) note: Note,
    pub(crate) received: Instant,
}

impl Caller {
    /// When the request arrived, before any time that it spent in a queue.
    #[must_use]
    pub fn received(&self) -> Instant {
        self.received
    }

    /// The note to log with the caller's change.
    #[must_use]
    pub fn note(&self, summary: impl Into<String>) -> Note {
        Note { summary: summary.into(), ..self.note.clone() }
    }

    /// Checks that the caller has `role`, for a change that needs more rights than its route does.
    ///
    /// # Errors
    /// 403 if the caller lacks it.
    pub fn require(&self, role: access_control::Role) -> Result<(), Problem> {
        self.user.require(role)
    }
}

/// The state of a change that has passed its checks.
pub struct Progress {
    /// The change's result. While `pending` is set, this is only the expected result.
    pub applied: Applied,
    /// Waits until the change is in force. `None` if it is already, and after a dry run.
    pub pending: Option<Pending>,
}

/// A function that waits until a change is in force. When called with `true`, the function also
/// resends a request that seems to be lost.
pub type Pending = Box<dyn FnOnce(bool) -> Result<Applied, Problem> + Send>;

impl From<Applied> for Progress {
    fn from(applied: Applied) -> Self {
        Self { applied, pending: None }
    }
}

impl Progress {
    pub(crate) fn finish(self) -> Result<Applied, Problem> {
        self.pending.map_or(Ok(self.applied), |wait| wait(true))
    }
}

/// The tables of the venue that a read needs. The others stay empty.
#[derive(Clone, Copy, Debug)]
pub enum Tables {
    All,
    /// Sessions, accounts, scoped limits and protections.
    Limits,
    Ledger,
    Symbols,
}

/// The node behind the API. Every method but `access`, `local_user` and `report_denial` may block.
pub trait Node: Send + Sync {
    /// The users and certificates in force.
    fn access(&self) -> Arc<access_control::Access>;

    /// The id of the user of this host who has made this TCP connection, if that is known.
    fn local_user(&self, accepted: std::os::fd::BorrowedFd<'_>) -> Option<u32>;

    /// Tells the node's event log of a request that was refused for its credentials or its role.
    fn report_denial(&self, what: &str);

    /// The state of the node, sampled after the call began.
    fn status(&self) -> Status;

    /// As `status`, but it reads no table: the result's field `venue` may be a second old.
    fn health(&self) -> Status;

    /// The replicator's view of the cluster, without the figures that come from samples.
    ///
    /// # Errors
    /// On a single node, or if the replicator does not answer.
    fn replication(&self) -> Result<Replication, Problem>;

    /// True if this node runs a restored copy that is not the venue.
    fn is_rehearsal(&self) -> bool {
        false
    }

    /// The proof of this node's history, if that history replaces older ones.
    fn history_proof(&self) -> Option<String> {
        None
    }

    /// Stops this node for good if `proof` is valid, and of a newer history of its cluster.
    fn take_history_proof(&self, _proof: &str) {}

    /// This node's term, for a caller that has seen the term `seen`. `None` if it has no terms.
    ///
    /// # Errors
    /// If `seen` is of a newer history than this node's.
    fn term_since(&self, _seen: u64) -> Result<Option<u64>, Problem> {
        Ok(None)
    }

    /// Checks a change and begins it. A dry run only checks it.
    ///
    /// # Errors
    /// If the change is refused or its outcome is unknown.
    fn begin(&self, change: &Change, caller: &Caller, dry_run: bool) -> Result<Progress, Problem>;

    /// This node as one that runs a venue; `None` for a directory node.
    fn matching(&self) -> Option<&dyn MatchingNode>;
}

/// What a node that runs a venue has beyond [`Node`]. Every method may block.
pub trait MatchingNode {
    /// Waits until this node has all that any node acknowledged before the call.
    ///
    /// # Errors
    /// If no primary confirms that in time.
    fn catch_up(&self) -> Result<(), Problem>;

    /// Sessions, accounts (`members`) and symbols, read after the call began.
    ///
    /// # Errors
    /// If the executor does not answer.
    fn venue(&self, tables: Tables) -> Result<Venue, Problem>;

    /// The risk limits of `member`: an account, or a session that exists or is in the reference
    /// data.
    ///
    /// # Errors
    /// If `member` is neither, or the executor does not answer.
    fn limits(&self, member: &str) -> Result<gavel_api::model::MemberLimits, Problem>;

    /// The best levels of a symbol, by name or id.
    ///
    /// # Errors
    /// If there is no such symbol, or the consistency cannot be had in time.
    fn book(&self, symbol: &str, depth: u8, how: Consistency) -> Result<Book, Problem>;

    /// The settings of a symbol, by name or id.
    ///
    /// # Errors
    /// If there is no such symbol, or the consistency cannot be had in time.
    fn symbol(&self, symbol: &str, how: Consistency) -> Result<SymbolSettings, Problem>;

    /// An order of a session, by its ClOrdID.
    ///
    /// # Errors
    /// If it is unknown, or the consistency cannot be had in time.
    fn order(&self, session: &str, cl_ord_id: &str, how: Consistency) -> Result<Order, Problem>;

    /// The sessions.
    ///
    /// # Errors
    /// If the consistency cannot be had in time.
    fn sessions(&self, how: Consistency) -> Result<Sessions, Problem>;

    /// A page of trades, positions or summaries.
    ///
    /// # Errors
    /// If the query names something unknown, or the node lacks trades that it selects.
    fn export(&self, export: Export, query: &TradeQuery) -> Result<ExportPage, Problem>;

    /// A page of balances or reservations.
    ///
    /// # Errors
    /// If the query names something unknown, or the consistency cannot be had in time.
    fn balances(&self, query: BalancePageQuery) -> Result<BalancePage, Problem>;

    /// Instruments with their prices and volumes.
    ///
    /// # Errors
    /// If the shadow does not answer.
    fn market(&self, query: &ListQuery) -> Result<Market, Problem>;

    /// Firms with their use of limits.
    ///
    /// # Errors
    /// If the shadow does not answer.
    fn exposure(&self, query: &ListQuery) -> Result<Exposure, Problem>;

    /// Instruments, calendars, firms, keys and limits.
    ///
    /// # Errors
    /// If the consistency cannot be had in time.
    fn venue_file(&self, how: Consistency) -> Result<VenueFile, Problem>;

    /// The calendars.
    ///
    /// # Errors
    /// If the consistency cannot be had in time.
    fn calendars(&self, how: Consistency) -> Result<Calendars, Problem>;

    /// The firms.
    ///
    /// # Errors
    /// If the consistency cannot be had in time.
    fn firms(&self, how: Consistency) -> Result<Firms, Problem>;

    /// The clients' keys.
    ///
    /// # Errors
    /// If the consistency cannot be had in time.
    fn keys(&self, how: Consistency) -> Result<Keys, Problem>;

    /// The FIX sessions.
    ///
    /// # Errors
    /// If the consistency cannot be had in time.
    fn fix_sessions(&self, how: Consistency) -> Result<FixSessions, Problem>;

    /// The FIX sessions with their secrets. `known` is the revision of the reference data that the
    /// caller already has; if it is still current, the answer omits the sessions.
    ///
    /// # Errors
    /// If the consistency cannot be had in time, or the venue is not founded yet.
    fn fix_table(&self, known: Option<u64>, how: Consistency) -> Result<FixTable, Problem>;

    /// The UUIDs of the FIX sessions that are closed after a rollback.
    ///
    /// # Errors
    /// If the node cannot tell in time.
    fn closed_fix_sessions(&self) -> Result<Vec<String>, Problem> {
        Ok(Vec::new())
    }

    /// The venue's newest rollback, as of the last read that was not stale.
    ///
    /// # Errors
    /// If the node cannot tell in time.
    fn fix_rollback(&self) -> Result<Option<FixRollback>, Problem> {
        Ok(None)
    }

    /// The feed's position after all that is committed.
    ///
    /// # Errors
    /// If the node cannot tell in time.
    fn fix_feed(&self) -> Result<FixFeed, Problem> {
        Ok(FixFeed::default())
    }

    /// The prices of the instruments with these ids and, `with_trades`, their last trades.
    ///
    /// # Errors
    /// If the node cannot tell in time.
    fn fix_prices(&self, _symbols: Vec<u32>, _with_trades: bool) -> Result<FixPrices, Problem> {
        Ok(FixPrices::default())
    }

    /// A page of the fills and busts that the drop copy with this name gets.
    ///
    /// # Errors
    /// If there is no such drop copy, or the node lacks trades.
    fn fix_fills(&self, name: &str, from: &FillsFrom) -> Result<FixFills, Problem>;

    /// A page of the stored reports of a session, by its UUID.
    ///
    /// # Errors
    /// If the shadow does not answer.
    fn reports(&self, session: &str, from: ReportsFrom) -> Result<ReportPage, Problem>;

    /// The entries of the log's audit trail after number `after`; with `None`, the newest entries.
    ///
    /// # Errors
    /// If the consistency cannot be had in time.
    fn venue_audit(&self, after: Option<u64>, how: Consistency) -> Result<VenueAudit, Problem>;

    /// The snapshots on the disk, newest first.
    fn snapshots(&self) -> Vec<SnapshotFile>;

    /// The configuration in force.
    fn configuration(&self) -> Configuration;

    /// Compares `text`, or with `None` the node's file on disk, with the configuration in force.
    fn check_configuration(&self, text: Option<&str>) -> ConfigCheck;
}
