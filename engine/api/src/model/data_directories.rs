//! The data directories and limits of a cluster's members, as one of them sees them.

documents! {
    /// What is known of the data directories of this node and the nodes connected to it. Each list
    /// holds node ids, and may include this node's.
    #[derive(Default)]
    pub struct Directories {
        /// Nodes that belong to a cluster.
        pub members: Vec<u8>,
        /// The members that hold the newest history.
        pub newest: Vec<u8>,
        /// Members of an older history, which is not served again.
        pub superseded: Vec<u8>,
        /// Nodes with a log but no cluster: after a restore, `cluster alone` or single-node use.
        pub outside: Vec<u8>,
        /// Nodes of another cluster with the same name.
        pub foreign: Vec<u8>,
        /// Nodes whose data directory is an old copy, and that have not been added again.
        pub stale: Vec<u8>,
        /// This node was found to be an old copy in the last 30 seconds.
        pub was_stale: bool,
        /// Nodes without a log and without a cluster.
        pub empty: Vec<u8>,
        /// Nodes that should be voters but have no vote.
        pub without_vote: Vec<u8>,
        /// Voters that cannot lead.
        pub unfit: Vec<u8>,
        /// Nodes whose `cluster.peers` differs from this node's, before a cluster exists.
        pub other_peers: Vec<u8>,
        /// Nodes that should be voters and are not connected.
        pub absent: Vec<u8>,
    }

    /// A limit that this node's configuration raises, and that is not in force yet.
    pub struct PendingLimit {
        /// The limit's key in the configuration.
        pub key: String,
        /// The limit's value in the log.
        pub in_force: u32,
        /// The limit's value in this node's configuration.
        pub configured: u32,
    }

    /// A snapshot that this node is fetching.
    pub struct SnapshotTransfer {
        /// The node that sends it.
        pub from: u8,
        /// The last record that it holds.
        pub index: u64,
        /// Transfers in a row that ended with a file that was damaged or could not be written.
        pub failures: u32,
    }
}

impl Directories {
    /// True if `node` does not count as a member because of what its data directory holds.
    #[must_use]
    pub fn is_uncounted(&self, node: u8) -> bool {
        [&self.superseded, &self.outside, &self.foreign, &self.stale]
            .iter()
            .any(|nodes| nodes.contains(&node))
    }
}
