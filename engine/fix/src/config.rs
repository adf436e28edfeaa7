//! What the venue's operators decide about a session.

use crate::Version;
use gavel_types::{Account, Nanos};
use std::collections::BTreeMap;

/// The settings of one session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    pub version: Version,
    /// The firm's SenderCompID.
    pub sender: String,
    /// The firm's TargetCompID: the venue's name.
    pub target: String,
    pub service: Service,
    /// The numbers of accounts, by their text in Account (1). Digits need no entry.
    pub accounts: BTreeMap<String, Account>,
    /// Any other text is an account too, with a number made from it.
    pub takes_any_account: bool,
    /// Every connection begins at number 1 in both directions.
    pub resets_on_logon: bool,
    /// Cancel on disconnect covers a lost connection, and the firm's own Logout. The node does the
    /// cancelling, except after a Logon that is refused.
    pub cancels_after_loss: bool,
    pub cancels_after_logout: bool,
    /// The memory for sent messages that can be sent again. Reports that the firm may not have
    /// received take up to eight times as much.
    pub resend_bytes: usize,
    /// The number of reports between two checkpoints of a session with few live orders.
    pub checkpoint_reports: u64,
    #[cfg(feature = "mutate")]
    pub mutation: Option<Mutation>,
}

impl Config {
    /// A session for orders, with every default.
    #[must_use]
    pub fn new(version: Version, sender: &str, target: &str) -> Self {
        Self {
            version,
            sender: sender.to_owned(),
            target: target.to_owned(),
            service: Service::Orders,
            accounts: BTreeMap::new(),
            takes_any_account: false,
            resets_on_logon: false,
            cancels_after_loss: false,
            cancels_after_logout: false,
            resend_bytes: 32 << 20,
            checkpoint_reports: 16_384,
            #[cfg(feature = "mutate")]
            mutation: None,
        }
    }
}

/// What a session does with application messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Service {
    Orders,
    /// Sends copies of a firm's reports, and takes no order.
    DropCopy,
    /// Sends orders and security definitions back, as QuickFIX's acceptance definitions expect.
    Echo,
}

/// Sequence numbers that an operator has set. They apply once, at the next Logon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Numbers {
    /// When the operator set them (UTC). A later reset supersedes them.
    pub at: Nanos,
    /// The number expected of the firm's Logon.
    pub next_in: Option<u64>,
    /// The number of the venue's Logon.
    pub next_out: Option<u64>,
}

/// A bug that can be planted, to test the simulator's checkers.
#[cfg(feature = "mutate")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutation {
    /// An order counts as received when its memo is in the log.
    MemoCountsAsOrder,
    /// An order that is in the log does not count as received.
    OrderNotCounted,
    /// A gateway submits its queue although another gateway has had the session.
    TakeoverIgnored,
    /// A reset discards the reports that the firm has not received.
    ResetDropsReports,
    /// A scheduled reset is not remembered, and happens again.
    ResetForgotten,
    /// A checkpoint lacks what each order has traded.
    AvgPxForgotten,
    /// A takeover reads no further back than the last checkpoint.
    SearchStopsEarly,
    /// A gap fill also covers messages that were not sent yet.
    GapFillOvertakes,
    /// A ResendRequest behind a gap is not answered.
    ResendWaitsForGap,
    /// An order with PossResend is entered again.
    PossResendEntered,
    /// The link passes memos on after the other reports of a poll.
    ReportsUnsorted,
    /// After a new connection, the link lets the session write before it has the missed reports.
    MissingIgnored,
    /// A copy that is sent again after a reset lacks PossResend.
    CopyUnflagged,
    /// A new reader copies the fills of the last copy's record again.
    CopyRepeatsFill,
    /// The reader does not go back to an order's first report.
    CopyLacksOrder,
    /// A new reader skips the reports that follow the last copy in the same record.
    CopySkipsRestOfRecord,
    /// When a page of fills ends inside a record, the reader forgets what it has copied of it.
    CopyRepeatsStartOfRecord,
    /// The reader believes a node that lags when it says that a session has no more reports.
    CopyTrustsLaggard,
    /// The two sides of a bust are copied in the order of their fills, and not of their positions.
    CopyBustsUnsorted,
}
