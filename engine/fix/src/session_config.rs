//! What the venue's operators decide about a session.

use crate::codec::integer;
use crate::spill_storage::Memory;
use crate::{Scratch, Version};
use gavel_types::{Account, ExecId, Nanos};
use std::collections::BTreeMap;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// The size of the blocks that a session puts into the scratch space.
const BLOCK_BYTES: usize = 32 << 10;

/// Most void periods that a News message names.
pub(crate) const VOID_PERIODS_MAX: usize = 8;

/// The settings of one session.
#[derive(Clone, Debug)]
pub struct Config {
    pub version: Version,
    /// The firm's SenderCompID.
    pub sender: String,
    /// The firm's TargetCompID: the venue's name.
    pub target: String,
    pub service: Service,
    /// The name of the session's firm, if it has one.
    pub firm: Option<String>,
    /// Account numbers by the name that a firm sends in Account (1). A number needs no entry.
    pub accounts: BTreeMap<String, Account>,
    /// Whether a name that `accounts` lacks is accepted too, with its hash as the account number.
    pub takes_any_account: bool,
    /// The tags of fields that could change an order's meaning, but only describe at this venue.
    pub ignored_tags: Vec<i32>,
    /// Whether an order that has waited is entered even if a later request takes it back.
    pub sends_cancelled_orders: bool,
    /// Whether every Logon resets the sequence numbers of both directions to 1.
    pub resets_on_logon: bool,
    /// When an operator added the session, or last set its schedule of resets (UTC); 0 if unknown.
    pub defined_at: Nanos,
    /// Whether the session's orders are cancelled after a lost connection, and after the firm's
    /// Logout. The node cancels them by itself; after a refused Logon the gateway asks it to.
    pub cancels_after_loss: bool,
    pub cancels_after_logout: bool,
    /// Most bytes of sent messages kept for resends. The store may grow to eight times this rather
    /// than drop a report that the firm may lack.
    pub resend_bytes: usize,
    /// A checkpoint is written after this many reports, or after more if many orders are live.
    pub checkpoint_reports: u64,
    pub scratch: Arc<dyn Scratch>,
    #[cfg(feature = "mutate")]
    pub mutation: Option<Mutation>,
}

impl Config {
    /// The account for which a value of Account (1) stands.
    pub(crate) fn account_of(&self, text: &[u8]) -> Option<Account> {
        let named = str::from_utf8(text).ok().and_then(|text| self.accounts.get(text));
        let digits = || u32::try_from(integer(text)?).ok().filter(|number| *number < u32::MAX);
        // A hashed account number has the highest bit set and the next one clear.
        let made_up = || self.takes_any_account.then(|| (xxh3_64(text) as u32 >> 2) | 1 << 31);
        named.copied().or_else(|| digits().or_else(made_up).map(Account))
    }

    /// The value of Account (1) for an account: its name in this session, or else its number.
    pub(crate) fn name_of(&self, account: Account) -> String {
        let named = self.accounts.iter().find(|it| *it.1 == account);
        named.map_or_else(|| account.0.to_string(), |it| it.0.clone())
    }

    /// A session for orders, with every default.
    #[must_use]
    pub fn new(version: Version, sender: &str, target: &str) -> Self {
        Self {
            version,
            sender: sender.to_owned(),
            target: target.to_owned(),
            service: Service::Orders,
            firm: None,
            accounts: BTreeMap::new(),
            takes_any_account: false,
            ignored_tags: Vec::new(),
            sends_cancelled_orders: false,
            resets_on_logon: false,
            defined_at: Nanos(0),
            cancels_after_loss: false,
            cancels_after_logout: false,
            resend_bytes: 32 << 20,
            checkpoint_reports: 16_384,
            scratch: Arc::new(Memory),
            #[cfg(feature = "mutate")]
            mutation: None,
        }
    }

    pub(crate) fn block_bytes(&self) -> usize {
        BLOCK_BYTES.min(self.resend_bytes / 16)
    }
}

/// What a session does with application messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Service {
    Orders,
    /// Sends copies of a firm's reports, and takes no order.
    DropCopy,
    /// Sends orders and security definitions back, as QuickFIX's acceptance tests expect.
    Echo,
}

/// Sequence numbers that an operator has set. They apply once, at the next Logon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Numbers {
    /// When the operator set them (UTC). A later reset supersedes them.
    pub at: Nanos,
    /// The MsgSeqNum that the firm's next Logon must have.
    pub next_in: Option<u64>,
    /// The MsgSeqNum of the venue's answer to that Logon.
    pub next_out: Option<u64>,
}

/// The venue's newest rollback, as the nodes name it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Rollback {
    /// When the new history began (UTC); 0 if there was no rollback.
    pub at: Nanos,
    /// True if gateways of an older build, which close no session, may have served firms since.
    pub is_under_old_rules: bool,
    /// True if the nodes list the closed sessions, and this one is not among them.
    pub is_confirmed: bool,
    /// The periods that this and earlier rollbacks have undone, newest first.
    pub void: [Option<Void>; VOID_PERIODS_MAX],
}

/// A period whose reports are void. It lies between two records that stand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Void {
    pub from: Nanos,
    pub until: Nanos,
    /// The venue's last ExecID before the period. It decides within the first millisecond.
    pub last_exec_id: ExecId,
}

impl Rollback {
    /// A rollback under the current rules.
    #[must_use]
    pub fn at(at: Nanos) -> Self {
        Self { at, ..Self::default() }
    }
}

/// A bug that can be planted, to test the simulator's checkers.
#[cfg(feature = "mutate")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutation {
    /// An order counts as received once the memo before it is logged, even if the order is not.
    MemoCountsAsOrder,
    /// An order that is in the log does not count as received.
    OrderNotCounted,
    /// A gateway submits its pending requests although another one has taken the session over.
    TakeoverIgnored,
    /// A reset discards the reports that the firm has not received.
    ResetDropsReports,
    /// The firm's Logout counts as its receipt of all reports that were made.
    LogoutIsProof,
    /// A firm that has missed a reset is trusted to ask for the reports that it lacks.
    DoubtIgnored,
    /// A scheduled reset is not remembered, and happens again.
    ResetForgotten,
    /// A checkpoint lacks what each order has traded.
    AvgPxForgotten,
    /// A gateway that takes over does not recover the messages from before the last checkpoint.
    SearchStopsEarly,
    /// A gap fill also covers messages that were not sent yet.
    GapFillOvertakes,
    /// A ResendRequest whose own MsgSeqNum is too high is not answered.
    ResendWaitsForGap,
    /// A gateway sends the bust of an order that it does not know without searching for it.
    BustNotRecalled,
    /// An order with PossResend is entered again.
    PossResendEntered,
    /// Reports and memos that arrive together from the node are not sorted by their numbers.
    ReportsUnsorted,
    /// After reconnecting to the node, a session submits requests before it has the missed reports.
    MissingIgnored,
    /// A firm is let in after a rollback, and is asked for its old orders.
    RollbackIgnored,
    /// A gateway that follows a session applies a restored log's reports to the lost history.
    FollowerMixesHistories,
    /// A firm gets no new snapshot after a gap fill has made it skip market data.
    SkippedPricesForgotten,
    /// A drop copy omits PossResend from the reports that it sends again after a reset.
    CopyUnflagged,
    /// A restarted drop copy repeats the fills of the log record at which it had stopped.
    CopyRepeatsFill,
    /// A drop copy does not look up an order's first report, and so lacks the order's FIX fields.
    CopyLacksOrder,
    /// A restarted drop copy skips the rest of the log record at which it had stopped.
    CopySkipsRestOfRecord,
    /// A drop copy repeats reports of a log record whose fills it has fetched in two requests.
    CopyRepeatsStartOfRecord,
    /// A drop copy believes a lagging node that says that a session has no more reports.
    CopyTrustsLaggard,
    /// A drop copy does not sort the two sides of a bust, so a restart between them can skip one.
    CopyBustsUnsorted,
    /// A drop copy asks no other node when one lacks a session's older reports.
    CopyTrustsShortPage,
}
