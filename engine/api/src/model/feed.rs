//! What a node reports about the public feed.

use std::collections::BTreeMap;

documents! {
    /// The market data feed.
    #[derive(Default)]
    pub struct Feed {
        /// False if `[feed]` is off at this node. The other fields are empty then.
        pub enabled: bool,
        /// Where the venue's clients connect: this node's address, or those of all members.
        pub orders: Vec<String>,
        /// Why this node, as the primary, cannot begin a session; null if it can.
        pub obstacle: Option<String>,
        /// The ITCH channel and the wide channel.
        pub channels: Vec<FeedChannel>,
    }

    /// One channel of the feed.
    #[derive(Default)]
    pub struct FeedChannel {
        /// `itch` or `wide`.
        pub channel: String,
        /// The session's name in MoldUDP64; null if there is no session.
        pub session: Option<String>,
        /// The oldest message that this node can send again.
        pub first: u64,
        /// The number of the next message that will be published.
        pub next: u64,
        /// `next`, plus the number of messages that wait for their records to be committed.
        pub next_made: u64,
        /// The destinations of the channel's lines A and B.
        pub outlets: Vec<FeedOutlet>,
        /// This node's re-request server (UDP).
        pub rerequest: String,
        /// This node's GLIMPSE server (TCP).
        pub glimpse: String,
        /// Re-requests by outcome: answered, too_old, unknown, malformed, limited, refused.
        pub requests: BTreeMap<String, u64>,
        /// GLIMPSE connections by outcome: sent, left (by the client), refused, failed.
        pub snapshots: BTreeMap<String, u64>,
    }

    /// One destination of a line.
    #[derive(Default)]
    pub struct FeedOutlet {
        /// `a` or `b`.
        pub line: String,
        /// The multicast group or the subscriber (IP:PORT).
        pub to: String,
        /// This node's address on that network.
        pub interface: String,
        /// Packets that this node has sent.
        pub packets: u64,
        /// Packets that the kernel has refused.
        pub errors: u64,
        /// Why the last packet did not leave; null if it did.
        pub error: Option<String>,
    }
}
