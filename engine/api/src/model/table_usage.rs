//! The tables that all firms use, and how full each is.

documents! {
    /// A table that all firms use.
    #[derive(Copy, Eq)]
    #[serde(rename_all = "snake_case")]
    pub enum SharedTable {
        /// Sessions that cannot be evicted.
        Sessions,
        /// Connections of the order port.
        Connections,
        /// Live orders.
        Orders,
        /// Price levels of the fullest *ladder*: one instrument's bids, asks, buy or sell stops.
        Levels,
        /// Pages of the books' price index; each covers a range of neighbouring prices.
        Pages,
        /// Positions of accounts and firms that are tracked for risk limits.
        Positions,
        /// Limits of accounts and firms by instrument or currency, and collars in percent.
        ScopedLimits,
        /// Accounts with limits or a kill switch.
        Accounts,
        /// Accounts that firms own.
        FirmAccounts,
        /// Instruments, except delisted ones that a new instrument may replace.
        Instruments,
        /// Firms, including those that have left the venue.
        Firms,
        /// FIX sessions of the reference data.
        FixSessions,
        /// Rows of the reference data.
        Rows,
        /// Bytes of today's (UTC) entries of the audit trail.
        AuditTrail,
        /// Assets. Only a venue that has one lists this table and those below.
        Assets,
        /// Balances: one account in one asset.
        Balances,
        /// Text ids of transfers.
        TransferIds,
        /// Senders of numbered transfers.
        Senders,
        /// Open reservations for withdrawals.
        Reservations,
    }

    /// How much of a table, or of a firm's quota of it, is in use.
    pub struct TableUse {
        /// The table.
        pub table: SharedTable,
        /// Places in use.
        pub used: u64,
        /// All places.
        pub capacity: u64,
        /// For a quota, its firm. For levels, the instrument of the fullest ladder.
        pub of: Option<String>,
    }
}

impl SharedTable {
    /// The table's name in JSON and in labels.
    #[must_use]
    pub fn name(self) -> String {
        serde_json::json!(self).as_str().unwrap_or_default().into()
    }
}
