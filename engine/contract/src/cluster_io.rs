//! The ports of a cluster member: frames to and from peers, two clocks for leases, and the vote
//! file.
//!
//! Frames come only from peers whose current process has proved that it knows the cluster's key;
//! the port drops and counts all others (SAFETY 15).

use crate::StoreFault;
use gavel_types::{LogRecord, Nanos, NodeId};

/// The transport that carries a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    /// Reliable and ordered while the connection lasts.
    Stream,
    /// May be lost, duplicated or delayed, but is not held up by a full stream.
    Datagram,
}

/// The way that datagrams take to a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DatagramPath {
    /// They are not known to arrive.
    #[default]
    Lost,
    /// Through the kernel. One datagram is cheaper than a write to the stream, and several are not.
    Kernel,
    /// Past the kernel. They are always cheaper than the stream.
    Bypass,
}

/// Longest frame on [`Lane::Datagram`].
pub const DATAGRAM_BYTES_MAX: usize = 1_200;

/// Longest frame on [`Lane::Stream`].
pub const PEER_FRAME_BYTES_MAX: usize = 256 << 10;

/// An event on the connection to a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerEvent {
    /// A new stream is connected. Frames sent on an older one may be lost.
    Up(NodeId),
    /// The stream broke. This suggests that the peer died, but does not prove it.
    Down(NodeId),
    /// The probe started by [`Peers::probe`] was refused. A node keeps the probed port open for as
    /// long as its process runs, so that process has ended (SAFETY 12, 13).
    Refused(NodeId),
    /// A frame was received.
    Frame {
        from: NodeId,
        lane: Lane,
        /// The frame's length.
        bytes: usize,
    },
}

/// Both clocks that a lease is measured by (SAFETY 10).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LeaseClocks {
    /// Counts while the host is suspended (CLOCK_BOOTTIME).
    pub boot: Nanos,
    /// Is not slewed (CLOCK_MONOTONIC_RAW).
    pub raw: Nanos,
}

/// The network to the other nodes. Never blocks.
pub trait Peers {
    /// Sends `head` and `body` as one frame, whole or not at all. Returns false if there is no
    /// connection or the send buffer is full; the protocol retransmits.
    fn send(&mut self, to: NodeId, lane: Lane, head: &[u8], body: &[u8]) -> bool;

    /// Transmits the frames that [`Peers::send`] has buffered.
    fn flush(&mut self) {}

    /// The way that datagrams take to this node at present.
    fn datagram_path(&self, _to: NodeId) -> DatagramPath {
        DatagramPath::Lost
    }

    /// False if [`Peers::poll`] would return nothing and have no effect. It makes no system call.
    fn has_input(&mut self) -> bool {
        true
    }

    /// Free bytes in the send buffer of the stream to a node; 0 if there is no stream.
    fn room_bytes(&self, to: NodeId) -> usize;

    /// The next event; a frame's bytes are put into `into`, which holds [`PEER_FRAME_BYTES_MAX`].
    fn poll(&mut self, into: &mut [u8]) -> Option<PeerEvent>;

    /// Checks whether the node's process is alive: [`PeerEvent::Refused`] follows if it is not.
    fn probe(&mut self, node: NodeId);

    /// Sets this node's history generation, which is sent to every node that connects to this one.
    fn set_history(&mut self, _generation: u32) {}

    /// The history generation that `node` sent when this node connected to it; 0 if none. It
    /// arrives even if `node` does not list this node as a member and so never sends it a frame.
    fn history_of(&self, _node: NodeId) -> u32 {
        0
    }

    /// Samples both clocks.
    fn clocks(&self) -> LeaseClocks;
}

/// Durable storage for a member's term and vote. One owner, one thread.
pub trait VoteStore {
    /// Starts a durable write that replaces the previous one. `seq` rises by one with each call.
    fn submit(&mut self, seq: u64, body: &[u8]);

    /// Returns the `seq` of the newest write that has become durable since the last call.
    ///
    /// # Errors
    /// [`StoreFault`] if a write failed: the process must end.
    fn poll(&mut self) -> Result<Option<u64>, StoreFault>;
}

/// Archives the records that a deposed primary has to truncate (`orphans/`). One owner, one thread.
pub trait TailArchive {
    /// Starts archiving these consecutive records. Only one archive may be in progress.
    fn submit(&mut self, records: &[LogRecord]);

    /// Returns true once for each archive that has become durable.
    ///
    /// # Errors
    /// [`StoreFault`] if the write failed. The log must not be truncated then; the write may be
    /// retried.
    fn poll(&mut self) -> Result<bool, StoreFault>;
}
