//! The counters in a node's status.

use std::collections::BTreeMap;

documents! {
    /// Counters since the process started.
    #[derive(Default)]
    pub struct Totals {
        /// Accepted requests by type: new, cancel, replace.
        pub accepted: BTreeMap<String, u64>,
        /// Rejected requests by type.
        pub rejected: BTreeMap<String, u64>,
        /// Rejected requests by reason.
        pub reject_reasons: BTreeMap<String, u64>,
        /// Trades.
        pub trades: u64,
        /// Mass quotes that were applied.
        #[serde(default)]
        pub mass_quotes: u64,
        /// Refused sides of those mass quotes.
        #[serde(default)]
        pub quote_rejects: u64,
        /// Bytes read from clients.
        pub received_bytes: u64,
        /// Times that a connection lost its place for its backlog.
        #[serde(default)]
        pub backlogs: u64,
        /// Reads that came after a later arrival was sequenced.
        #[serde(default)]
        pub late_arrivals: u64,
        /// Reads with the network card's timestamp.
        #[serde(default)]
        pub card_timestamps: u64,
        /// Bytes sent to clients.
        pub sent_bytes: u64,
        /// Records received from a leader.
        pub received_entries: u64,
        /// Bytes of the appends that were sent to other members over TCP.
        #[serde(default)]
        pub append_stream_bytes: u64,
        /// Bytes of the appends that were sent as datagrams, through AF_XDP.
        #[serde(default)]
        pub append_datagram_bytes: u64,
        /// Times that datagrams with appends were not acknowledged in time.
        #[serde(default)]
        pub append_timeouts: u64,
        /// Records applied.
        pub applied_entries: u64,
        /// Times this node took over without a planned transfer.
        pub failovers: u64,
        /// Times the rule `local` fell back to `quorum`.
        pub ack_fallbacks: u64,
        /// Comparisons in which members' states differed.
        pub state_hash_mismatches: u64,
        /// Log events that were dropped because a queue was full or a write failed.
        pub events_dropped: u64,
        /// Table rows that the matching thread has copied for operators and for the status.
        #[serde(default)]
        pub executor_rows_read: u64,
    }
}
