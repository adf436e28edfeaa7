//! What a node reports about its order archive.

documents! {
    /// The folder to which the node copies its log.
    #[derive(Default)]
    pub struct Archive {
        /// The folder.
        pub dir: String,
        /// The last record that is archived; 0 until the folder has been read.
        pub index: u64,
        /// Committed records that are not archived yet.
        pub lag_entries: u64,
        /// The newest file's number and hash, for `gavel data archive verify --head`.
        pub head: Option<String>,
        /// Why the archive does not grow, and the remedy; null while it works.
        pub error: Option<String>,
        /// Records have waited much longer than `archive.delay_s`.
        pub stalled: bool,
        /// More than `archive.hold_mib` of log waits, and no other member can archive it.
        #[serde(default)]
        pub stops_orders: bool,
        /// The free space on the folder's disk; 0 until it is known.
        #[serde(default)]
        pub disk_free_bytes: u64,
        /// The size of that disk; 0 until it is known.
        #[serde(default)]
        pub disk_size_bytes: u64,
        /// The gaps that the archive has recorded since it began.
        pub gaps: u64,
        /// The newest gap, if there is one.
        pub last_gap: Option<ArchiveGap>,
    }

    /// Records that an archive lacks.
    pub struct ArchiveGap {
        /// The first of them.
        pub first: u64,
        /// The last of them.
        pub last: u64,
        /// When the gap was recorded (Unix seconds).
        pub recorded: f64,
    }
}
