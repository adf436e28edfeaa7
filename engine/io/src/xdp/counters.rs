//! The counters of an AF_XDP device. They are shared by its hot thread, the thread that replaces
//! its sockets (the setup thread), and the readers of metrics.
//!
//! Invariants: each number has one writer at a time, so the hot thread needs no locked instruction.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

#[derive(Default)]
pub(crate) struct Number(AtomicU64);

impl Number {
    pub(crate) fn get(&self) -> u64 {
        self.0.load(Relaxed)
    }

    pub(crate) fn set(&self, value: u64) {
        self.0.store(value, Relaxed);
    }

    pub(crate) fn add(&self, more: u64) {
        self.set(self.get() + more);
    }
}

#[derive(Default)]
pub(crate) struct Meter {
    // The counters of traffic and connections are written by the hot thread.
    pub(super) received_frames: Number,
    pub(super) sent_frames: Number,
    /// Frames that the node dropped for lack of buffer space.
    pub(super) own_drops: Number,
    /// 1 if the latest frame had no timestamp.
    pub(super) lacks_timestamps: Number,
    pub(crate) received_bytes: Number,
    pub(crate) sent_bytes: Number,
    pub(crate) connections: Number,
    pub(crate) kernel_connections: Number,
    /// The rounds in which a thread was ready to poll the card.
    pub(super) rounds: Number,
    /// The value of `withdrawals` up to which the TCP stack's resets have left the card.
    pub(crate) withdrawals_answered: Number,
    // The counters that describe the sockets are written by the setup thread.
    pub(super) kernel_drops: Number,
    pub(super) mtu: Number,
    pub(crate) sockets: Number,
    /// How often the sockets have stopped getting the interface's frames.
    pub(crate) withdrawals: Number,
    /// 1 from a withdrawal until new sockets come.
    pub(crate) is_withdrawn: Number,
    /// 1 if the hot thread is to poll queue 0 of the card.
    pub(super) is_polled: Number,
    /// The memory of the sockets' frames.
    pub(super) frame_bytes: Number,
}

/// The traffic of one interface since the node's start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    pub received_frames: u64,
    pub sent_frames: u64,
    /// Frames that XDP passed to the node and that were lost: too long, or not read fast enough.
    pub dropped_frames: u64,
    /// True if the latest frame had no timestamp.
    pub lacks_timestamps: bool,
    /// Bytes that the node has read from clients through AF_XDP.
    pub received_bytes: u64,
    /// Bytes that the node has written to clients through AF_XDP.
    pub sent_bytes: u64,
    /// Open connections of clients through AF_XDP.
    pub connections: u64,
    /// Open connections of clients on other hosts that use the kernel's TCP in place of AF_XDP.
    pub kernel_connections: u64,
}

impl Meter {
    pub(super) fn read(&self) -> Counts {
        Counts {
            received_frames: self.received_frames.get(),
            sent_frames: self.sent_frames.get(),
            dropped_frames: self.own_drops.get() + self.kernel_drops.get(),
            lacks_timestamps: self.lacks_timestamps.get() != 0,
            received_bytes: self.received_bytes.get(),
            sent_bytes: self.sent_bytes.get(),
            connections: self.connections.get(),
            kernel_connections: self.kernel_connections.get(),
        }
    }
}
