//! Every limit of a node, validated. Made by gavel-config; nothing else decides a size.

use crate::MemberAddress;
use alloc::string::String;
use alloc::vec::Vec;
use gavel_types::limits::{OPERATORS_MAX, SPARE_CONNECTIONS};
use gavel_types::{AckRule, DefineSymbol, Price, Qty, StpInstruction, SymbolId, VenueLimits};

/// One instrument.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SymbolSpec {
    /// SecurityID (FIX tag 48).
    pub symbol: SymbolId,
    /// A human-readable name.
    pub name: String,
    /// Smallest price step (units of 10^-9), at least 1.
    pub tick: Price,
    /// Smallest quantity step, at least 1.
    pub lot: Qty,
    /// Lowest price accepted, at least one tick.
    pub price_min: Price,
    /// Highest price accepted.
    pub price_max: Price,
    /// Largest quantity of one order.
    pub qty_max: Qty,
    /// A quantity of 1 is 10^-scale units of the instrument, at most 18.
    pub qty_scale: u8,
    /// The self-trade prevention for orders that ask for the default. Never `Default` itself.
    pub stp: StpInstruction,
    /// How far from the opposite best price a market order may trade; 0 for no limit.
    pub protection: Price,
}

impl SymbolSpec {
    /// The DefineSymbol command that is equivalent to this instrument.
    #[must_use]
    pub fn definition(&self) -> DefineSymbol {
        DefineSymbol {
            request_id: 0,
            tick: self.tick,
            price_min: self.price_min,
            price_max: self.price_max,
            lot: self.lot,
            qty_max: self.qty_max,
            protection: self.protection,
            symbol: self.symbol,
            qty_scale: self.qty_scale,
            stp: self.stp,
            reserved: [0; 2],
        }
    }
}

/// Matching behaviours that differ between venues. All false is Gavel's default behaviour.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Conventions {
    /// Refuse a replace to a quantity at or below the filled quantity; otherwise it cancels the
    /// order.
    pub refuse_replace_to_filled: bool,
    /// A replace that would trade at once is refused; else it trades.
    pub refuse_replace_that_trades: bool,
    /// A replace that lowers the quantity loses time priority; otherwise it keeps it.
    pub requeue_on_decrease: bool,
    /// An iceberg keeps time priority when its display is refilled; otherwise it loses it.
    pub iceberg_keeps_place: bool,
    /// Refuse a stop order whose stop price is already reached; otherwise it triggers at once.
    pub refuse_stop_beyond_last: bool,
    /// What is left of a market order rests at the price of its last trade; else it is cancelled.
    pub market_rest_rests: bool,
    /// A post-only order that is replaced may trade; else a replace that would trade is refused.
    pub post_only_on_entry_only: bool,
    /// Breaks ties between auction prices with equal volume and surplus by the surplus side: the
    /// highest price if only bids are left over, the lowest if only asks are. Otherwise the
    /// reference price alone decides.
    pub surplus_before_reference: bool,
    /// The static band bounds only the prices of new orders; else it bounds every trade too.
    pub band_on_entry_only: bool,
}

/// When the trading days of a symbol begin and end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TradingHours {
    /// SecurityID (FIX tag 48).
    pub symbol: SymbolId,
    /// Local time at which a day begins (s after midnight).
    pub begins_s: u32,
    /// Local time at which a day ends (s after midnight); on the next day unless it is after
    /// `begins_s`. If the two are equal, trading days follow each other without a break.
    pub ends_s: u32,
    /// Local time minus UTC (s).
    pub utc_offset_s: i32,
    /// Days of the week on which trading days begin: bit 0 is Monday.
    pub weekdays: u8,
}

/// Sizes of the machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BookPlan {
    /// The instruments, ascending by symbol.
    pub symbols: Vec<SymbolSpec>,
    /// Most live orders of the venue.
    pub orders_max: u32,
    /// Most price levels of one side of one symbol.
    pub levels_max: u32,
    /// The number of session slots. It includes operators' sessions, which
    /// [`SessionPlan::sessions_max`] does not.
    pub sessions_max: u32,
    /// Most symbols, including those added at run time.
    pub symbols_max: u32,
    /// Most pages of 64 neighbouring prices, all sides of all symbols together.
    pub pages_max: u32,
    /// Most accounts with risk limits.
    pub accounts_max: u32,
    /// Most positions (an account in a symbol) that are counted.
    pub positions_max: u32,
    /// Most balances (an account in an asset); a power of two.
    pub balances_max: u32,
    /// Most text ids of transfers; a power of two.
    pub transfer_ids_max: u32,
    pub conventions: Conventions,
    /// The execution reports after which a record leaves its work to later records. Every node has
    /// [`BookPlan::STEP_REPORTS`]; tests take less, so that small books have steps.
    pub step_reports: u32,
}

impl BookPlan {
    /// The size of a step. It is part of the matching rules, from version 5 on.
    pub const STEP_REPORTS: u32 = 1_024;
    /// The default for `symbols_max`. This and the next three defaults must never change: they are
    /// part of the configuration digest of every log that does not record its limits.
    pub const SYMBOLS_MAX: u32 = 1_024;
    /// The default for `pages_max` (73 MB). It covers the deepest books of four symbols at 16,384
    /// levels a side (a tree of n levels has fewer than 2n pages), so that logs written before this
    /// limit existed replay unchanged.
    pub const PAGES_MAX: u32 = 262_144;
    /// The default for `accounts_max`.
    pub const ACCOUNTS_MAX: u32 = 1_024;
    /// The default for `positions_max`.
    pub const POSITIONS_MAX: u32 = 16_384;

    /// The limits that this plan records in the log.
    #[must_use]
    pub const fn limits(&self) -> VenueLimits {
        VenueLimits {
            orders_max: self.orders_max,
            levels_max: self.levels_max,
            sessions_max: self.sessions_max,
            symbols_max: self.symbols_max,
            pages_max: self.pages_max,
            accounts_max: self.accounts_max,
            positions_max: self.positions_max,
            balances_max: self.balances_max,
            transfer_ids_max: self.transfer_ids_max,
        }
    }

    /// Default sizes for this number of orders: no symbol, enough levels and pages, few accounts.
    #[must_use]
    pub fn for_orders(orders_max: u32) -> Self {
        Self {
            symbols: Vec::new(),
            orders_max,
            levels_max: orders_max,
            sessions_max: 16,
            symbols_max: 16,
            pages_max: orders_max.saturating_mul(2).clamp(64, 1 << 20),
            accounts_max: 64,
            positions_max: 256,
            balances_max: 256,
            transfer_ids_max: 256,
            conventions: Conventions::default(),
            step_reports: Self::STEP_REPORTS,
        }
    }
}

/// Session limits and timeouts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionPlan {
    /// Most sessions that may be known at one time.
    pub sessions_max: u32,
    /// Most connections at one time, with or without a session.
    pub connections_max: u32,
    /// Shortest keep-alive interval that a client may ask for (ms).
    pub keepalive_min_ms: u32,
    /// Longest keep-alive interval that a client may ask for (ms).
    pub keepalive_max_ms: u32,
    /// A connection that has not established a session within this time is closed (ms).
    pub establish_timeout_ms: u32,
    /// Longest cancel-on-disconnect window that a client may ask for (ms).
    pub cod_window_max_ms: u32,
    /// A session without connection and live orders is forgotten after so long (ms); 0 = never.
    pub idle_expiry_ms: u64,
    /// The sustained message rate allowed per session (per second); 0 = unlimited.
    pub throttle_per_s: u32,
    /// The burst of messages allowed per session, at least 1.
    pub throttle_burst: u32,
    /// Whether only a holder of a key may negotiate and establish.
    pub needs_credentials: bool,
}

impl SessionPlan {
    /// The number of session slots, including those reserved for operators.
    #[must_use]
    pub const fn places(&self) -> u32 {
        self.sessions_max + OPERATORS_MAX
    }

    /// The number of connection slots, including those reserved for operators.
    #[must_use]
    pub const fn connections(&self) -> u32 {
        self.connections_max + SPARE_CONNECTIONS
    }
}

/// The memory for reports that are kept for retransmission.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetransmitPlan {
    /// The size of the pool that all sessions share (bytes).
    pub pool_bytes: usize,
    /// Unit in which sessions take from the pool (bytes).
    pub chunk_bytes: usize,
    /// A connection that lags further than this is closed and catches up by retransmission (bytes).
    pub lag_max_bytes: usize,
}

/// The write-ahead log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JournalPlan {
    /// Bytes of one segment, a multiple of 4,096.
    pub segment_bytes: u64,
    /// Most bytes of one block, a multiple of 4,096.
    pub block_bytes_max: usize,
    /// Most blocks in flight.
    pub blocks_in_flight_max: usize,
    /// After the log has been idle for this long, an empty block records how far it is durable
    /// (ms).
    pub seal_after_ms: u32,
    /// While the disk is full, the interval between attempts to create a segment (ms).
    pub full_retry_ms: u32,
}

/// Snapshots of the state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotPlan {
    /// Records between two snapshots; 0 for snapshots on request only.
    pub every_records: u64,
    /// How many snapshots are kept, at least 1. Once there are that many, the log before the oldest
    /// is discarded.
    pub keep: u32,
    /// The delay before a failed snapshot is retried (ms). It doubles with each failure.
    pub retry_ms: u32,
    /// The rate at which snapshots and log are re-read to find damage; 0 for on request only.
    pub scrub_bytes_per_s: u64,
}

/// The report store: reports kept on disk for retransmission.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReportStorePlan {
    /// The size limit on disk; the oldest reports are deleted first. 0 disables the store.
    pub bytes_max: u64,
    /// Memory for reports that are not yet on the disk, all sessions together (bytes).
    pub gather_bytes_max: usize,
    /// The number of buffers that carry stored reports to egress, shared by all connections.
    pub pages: usize,
}

impl ReportStorePlan {
    /// Memory for reports that are being gathered, and as much for those that wait for a full disk.
    #[must_use]
    pub const fn memory_bytes(&self) -> usize {
        2 * self.gather_bytes_max
    }
}

/// The memory of the public feed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FeedPlan {
    /// The newest messages of each channel that are kept for re-requests; a power of two.
    pub history_messages: usize,
    /// The depth of the ring in which messages wait for their records' commit; a power of two.
    pub ring_slots: usize,
}

/// Depths of the rings (slots, powers of two).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RingPlan {
    /// Commands.
    pub gateway_to_sequencer: usize,
    /// Commands of the node itself.
    pub control_to_sequencer: usize,
    /// Records to be made durable.
    pub sequencer_to_journal: usize,
    /// Records to be applied.
    pub sequencer_to_executor: usize,
    /// Reports.
    pub executor_to_egress: usize,
    /// Unsequenced messages and retransmission requests.
    pub gateway_to_egress: usize,
    /// Connection events.
    pub egress_to_gateway: usize,
}

/// Every limit of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    /// Sizes of the machine.
    pub book: BookPlan,
    /// Trading hours, each symbol at most once. The resulting phase changes are logged, so replay
    /// does not need the hours.
    pub hours: Vec<TradingHours>,
    /// Session limits and timeouts.
    pub session: SessionPlan,
    /// Memory for retransmission.
    pub retransmit: RetransmitPlan,
    /// The write-ahead log.
    pub journal: JournalPlan,
    /// Snapshots.
    pub snapshot: SnapshotPlan,
    /// The report store.
    pub reports: ReportStorePlan,
    /// The size limit of the trade store; the oldest trades are deleted first. 0 disables it.
    pub trades_bytes_max: u64,
    /// `None` if this node publishes no feed.
    pub feed: Option<FeedPlan>,
    /// Depths of the rings.
    pub ring: RingPlan,
    /// When an order counts as acknowledged.
    pub ack: AckRule,
    /// Time for which a lease is granted (ms). A single node needs no lease: it is 0 there.
    pub lease_ms: u32,
    /// The addresses to which clients are redirected while this node does not lead; empty on a
    /// single node.
    pub members: Vec<MemberAddress>,
    /// True if the venue is closed when this node begins a new history.
    pub starts_closed: bool,
    /// True if an operator has restored this data directory, or switched the venue to it.
    pub is_recovered: bool,
}

/// One line of the memory table that a node prints at start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemoryLine {
    /// What the memory is for.
    pub what: &'static str,
    /// Bytes, all allocated at startup.
    pub bytes: usize,
}
