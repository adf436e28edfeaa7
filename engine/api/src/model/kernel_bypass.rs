//! What a node reports about kernel bypass.

documents! {
    /// AF_XDP on one interface. Counters begin with the process.
    #[derive(Default)]
    pub struct Bypass {
        /// The interface's name.
        pub interface: String,
        /// The XDP mode, whether frames are copied, and the queues; null without AF_XDP sockets.
        pub mode: Option<String>,
        /// The XDP program runs in the card's driver.
        pub native: bool,
        /// Why no traffic is bypassed, and the remedy; null while AF_XDP is in use.
        pub obstacle: Option<String>,
        /// Why the driver refused the XDP program, and the remedy; null if there is nothing to
        /// cure.
        pub drawback: Option<String>,
        /// Frames of clients and peers received through AF_XDP.
        pub received_frames: u64,
        /// Frames sent through AF_XDP.
        pub sent_frames: u64,
        /// Frames that were redirected to the node and lost.
        pub dropped_frames: u64,
        /// True if frames were dropped in the last minute.
        pub dropped_recently: bool,
        /// True if the latest frame came without the time of its arrival.
        #[serde(default)]
        pub lacks_timestamps: bool,
        /// A thread of the node polls the card.
        #[serde(default)]
        pub busy_polling: bool,
        /// Why frames wait for interrupts or timers, and the remedy; null if there is nothing to
        /// cure.
        #[serde(default)]
        pub polling_drawback: Option<String>,
        /// The clients' traffic; null if only the cluster's other nodes use this interface.
        pub orders: Option<BypassedOrders>,
    }

    /// How much of the clients' traffic goes through AF_XDP.
    #[derive(Default)]
    pub struct BypassedOrders {
        /// The part of `totals.received_bytes` that came through AF_XDP.
        pub received_bytes: u64,
        /// The part of `totals.sent_bytes` that left through AF_XDP.
        pub sent_bytes: u64,
        /// Open connections through AF_XDP.
        pub connections: u64,
        /// Open connections from other hosts that the kernel serves.
        pub kernel_connections: u64,
    }
}
