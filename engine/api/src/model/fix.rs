//! FIX sessions as operators see them, and what a FIX gateway reads from a node.

use super::FixSession;

/// The beginning of every password hash.
pub const PASSWORD_HASH_PREFIX: &str = "pbkdf2-sha256$";

documents! {
    /// The sequence numbers with which a FIX session goes on at its next Logon.
    #[derive(Copy, Default)]
    #[serde(deny_unknown_fields)]
    pub struct FixNumbers {
        /// The MsgSeqNum of the firm's next message.
        #[schemars(range(min = 1, max = i32::MAX))]
        pub next_in: Option<u64>,
        /// The MsgSeqNum of the gateway's next message.
        #[schemars(range(min = 1, max = i32::MAX))]
        pub next_out: Option<u64>,
    }

    /// A FIX session's definition, and the operators' settings for its sequence numbers.
    pub struct FixTerms {
        /// The session's definition.
        pub definition: FixSession,
        /// When its schedule of resets was set (Unix ns). Earlier resets do not count.
        pub reset_since_ns: u64,
        /// The instants of its resets in a named zone, as runs of days. Each pair is a run's last
        /// date (days since 1970), and the seconds from a date's midnight in UTC to its reset.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub reset_times: Vec<(u32, i32)>,
        /// The numbers that an operator set last, and when (Unix ns).
        pub numbers: Option<(FixNumbers, u64)>,
    }

    /// A FIX session of the reference data, or of an *open* gateway, which accepts unregistered
    /// ones.
    pub struct FixSessionState {
        /// The session's definition, without the password hash; none at an open gateway.
        pub definition: Option<FixSession>,
        /// The UUID of the binary session that gateways use for this FIX session.
        pub session: String,
        /// True if a gateway is connected to the node for this session.
        pub connected: bool,
        /// How long the session has been without a gateway (s); none if it never logged on.
        pub away_s: Option<u64>,
        /// The session's resting orders.
        pub live_orders: u32,
        /// The number of the next report in the binary session `session`.
        pub next_report: u64,
    }

    /// The FIX sessions.
    pub struct FixSessions {
        /// Ordered by name.
        pub sessions: Vec<FixSessionState>,
    }

    /// The FIX sessions, and which of them are closed.
    pub struct FixSessionList {
        /// Ordered by name.
        pub sessions: Vec<FixSessionState>,
        /// The UUIDs of those whose Logons are refused until a rollback is confirmed.
        #[serde(default)]
        pub closed: Vec<String>,
    }

    /// What a FIX gateway needs of the reference data.
    pub struct FixTable {
        /// A number that rises with each change of the reference data, and that no restore repeats.
        pub revision: u64,
        /// Clients must sign with a key; otherwise they must not.
        pub requires_keys: bool,
        /// Every member serves TLS: the matching rules are of version 7 or later.
        #[serde(default)]
        pub has_tls: bool,
        /// The venue's fingerprint; null until this node has its identity.
        pub fingerprint: Option<String>,
        /// Pairs of a session's id (part of its UUID) and terms; none if the caller is up to date.
        pub sessions: Option<Vec<(u64, FixTerms)>>,
    }

    /// What a FIX gateway needs of the venue before it answers a Logon.
    pub struct FixVenue {
        /// The FIX sessions.
        #[serde(flatten)]
        pub table: FixTable,
        /// The newest rollback; none if there was none, and in a stale read.
        pub rollback: Option<FixRollback>,
    }

    /// What a FIX gateway must know of the feed before it shows a book.
    #[derive(Default)]
    pub struct FixFeed {
        /// False under the matching rules of releases whose gateways have no market data.
        pub is_upgraded: bool,
        /// False while the feed shows only a part of some book.
        pub is_whole: bool,
        /// One for each channel; empty without a session.
        pub positions: Vec<FeedPosition>,
    }

    /// A channel's session, and the number of its next message.
    pub struct FeedPosition {
        pub session: String,
        pub next: u64,
    }

    /// Instruments' prices after all that is committed.
    #[derive(Default)]
    pub struct FixPrices {
        /// Those of the wanted instruments that the venue has.
        pub instruments: Vec<FixInstrumentPrices>,
        /// Where the feed stands at these prices: one for each channel; empty without a session.
        pub positions: Vec<FeedPosition>,
    }

    /// An instrument's phase and prices. Prices are in units of 10^-9.
    pub struct FixInstrumentPrices {
        /// SecurityID (tag 48).
        pub symbol: u32,
        /// The code of the trading phase in the binary protocol.
        pub phase: u8,
        /// The code of the auction's cause in the binary protocol.
        pub cause: u8,
        /// The lower and the upper limit of the static band.
        pub band: [Option<i64>; 2],
        /// The lowest and the highest price of a trade that leaves no price range.
        pub range: [Option<i64>; 2],
        /// The reference price.
        pub reference: Option<i64>,
        /// The price around which ranges and collars lie.
        pub last: Option<i64>,
        /// The newest trade that is not busted, if trades were asked for.
        pub last_trade: Option<FixLastTrade>,
        /// The node cannot tell which trade is the newest.
        pub lacks_trades: bool,
    }

    /// A trade, or an auction's whole volume.
    #[derive(Copy)]
    pub struct FixLastTrade {
        /// When it happened (Unix ns).
        pub time_ns: u64,
        /// The price in units of 10^-9.
        pub price: i64,
        /// The quantity in units of 10^-`qty_scale`.
        pub qty: u64,
        /// The decimals of the instrument's quantities at the trade.
        pub qty_scale: u8,
    }

    /// A restore, a `cluster alone`, or the start of an old image.
    pub struct FixRollback {
        /// When the new history began (Unix ns).
        pub time_ns: u64,
        /// It happened under older matching rules, so gateways may have let firms in since.
        pub under_old_rules: bool,
        /// The periods whose reports this and earlier rollbacks have undone, newest first.
        pub void: Vec<VoidPeriod>,
        /// The ids of the sessions that are still closed, in rising order; none under older rules.
        pub closed: Option<Vec<u64>>,
    }

    /// A time in which a lost history has made its reports.
    pub struct VoidPeriod {
        /// The time of the last record before it (Unix ns).
        pub from_ns: u64,
        /// The time of the first record after it (Unix ns).
        pub until_ns: u64,
        /// The last ExecID (tag 17) before it.
        pub last_exec_id: u64,
    }

    /// One side of a trade or of a bust. Prices are in units of 10^-9.
    #[derive(Default)]
    pub struct FixFill {
        /// The record that made the trade or the bust.
        pub index: u64,
        /// The row's place among the trades and busts of that record.
        pub nth: u32,
        /// The entry is a bust of the fill.
        pub bust: bool,
        /// When the trade happened (Unix ns).
        pub time_ns: u64,
        /// The trade's trading day, in days since 1970.
        pub day: Option<u16>,
        /// TrdMatchID (tag 880).
        pub trade_id: u64,
        /// The UUID of the order's session, as bytes; zeros if that is another firm's.
        pub session: [u8; 16],
        /// OrderID (tag 37).
        pub order_id: u64,
        /// ClOrdID (tag 11) in that session.
        pub cl_ord_id: u64,
        /// ExecID (tag 17) of the fill.
        pub exec_id: u64,
        /// Account (tag 1).
        pub account: u32,
        /// SecurityID (tag 48).
        pub symbol: u32,
        /// The instrument's name at the trade.
        pub symbol_name: Option<String>,
        /// The decimals of its quantities at the trade.
        pub qty_scale: Option<u8>,
        /// The entry is the buyer's side.
        pub buy: bool,
        /// The order was the aggressor.
        pub aggressor: bool,
        /// The trade was of an auction.
        #[serde(default)]
        pub auction: bool,
        /// LastPx (tag 31).
        pub price: i64,
        /// LastQty (tag 32).
        pub qty: u64,
        /// CumQty (tag 14) after the fill.
        pub cum_qty: u64,
        /// LeavesQty (tag 151) after the fill.
        pub leaves_qty: u64,
        /// Commission (tag 12) of a funded fill, as a decimal number.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub fee: Option<String>,
        /// CommCurrency (tag 479).
        #[serde(skip_serializing_if = "Option::is_none")]
        pub fee_asset: Option<String>,
    }

    /// The trading day of the instruments that follow one calendar, or none.
    pub struct FixDay {
        /// In days since 1970.
        pub day: u16,
        /// When it began (Unix ns).
        pub begins_ns: u64,
        /// The instruments' ids.
        pub symbols: Vec<u32>,
    }

    /// A page of the fills and busts of a drop copy's firm.
    #[derive(Default)]
    pub struct FixFills {
        /// In the order of the log.
        pub fills: Vec<FixFill>,
        /// The cursor to send as the parameter `after` to get the next page.
        pub cursor: String,
        /// Every fill up to and including this record is in this page or before it.
        pub whole_until: u64,
        /// The node has no more for now.
        pub finished: bool,
        /// A message that says which trades the node lacks, if any.
        pub missing: Option<String>,
        /// If the request had no `after`: when the day that it asked for began (Unix ns).
        pub day_begins_ns: u64,
        /// If the request had no `after`: the instruments' trading days.
        #[serde(default)]
        pub days: Vec<FixDay>,
        /// The instant at which those days were current (Unix ns).
        pub at_ns: Option<u64>,
        /// The record from which to read the reports of those days.
        pub reports_from: Option<u64>,
        /// The UUID and the next report number of each session of the firm.
        pub sessions: Vec<([u8; 16], u64)>,
    }

    /// Consecutive reports of a session, as the order port sends them.
    #[derive(Default)]
    pub struct ReportPage {
        /// Whole frames, in Base64; empty if there are no more.
        pub frames: String,
        /// For a binary session: the units over time of the page's instruments, oldest first.
        #[serde(default)]
        pub units: Vec<PastUnits>,
    }

    /// An instrument's name and scale of quantities during some time.
    pub struct PastUnits {
        /// SecurityID (tag 48).
        pub symbol: u32,
        /// The last record for which they are known to hold.
        pub until: u64,
        /// Symbol (tag 55).
        pub name: String,
        /// The decimals of a quantity.
        pub qty_scale: u8,
    }
}

/// Where a page of a drop copy's fills begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FillsFrom {
    /// After this cursor. If the flag is set, the node answers even if it lacks some trades.
    After(String, bool),
    /// Asks for an empty page whose cursor lies before the current trading day. A venue without a
    /// calendar uses the day in UTC or, if the flag is set, the oldest trade that the node keeps.
    Day(bool),
    /// As `Day(false)`, for the trading days at this instant (Unix ns).
    DayAt(u64),
}

/// The first report that the caller wants. The page may begin earlier, and begins later only if the
/// node no longer has that report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReportsFrom {
    /// At the report with this number.
    Number(u64),
    /// At the first report after this record.
    After(u64),
}

documents! {
    /// Proofs of checked passwords (*tickets*), which FIX gateways exchange through a node.
    #[derive(Default)]
    #[serde(default, deny_unknown_fields)]
    pub struct FixTickets {
        /// A random id that changes when the node restarts. A gateway sends the last that it got.
        pub run: u32,
        /// How many tickets the node has stored since it started. A gateway sends the last count
        /// that it got, and receives only the tickets stored since.
        pub count: u32,
        /// Texts that only gateways can read.
        pub tickets: Vec<String>,
    }
}
