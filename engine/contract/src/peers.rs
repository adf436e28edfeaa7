//! The ports of a cluster's member: frames to and from the other nodes, two clocks for leases, and
//! the file of the vote.
//!
//! Frames come only from peers whose current process has proved that it knows the cluster's key;
//! the port drops and counts all others (SAFETY 15).

use crate::StoreFault;
use gavel_types::{LogRecord, Nanos, NodeId};

/// How a frame travels.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    /// In order and whole, as long as the connection stands.
    Stream,
    /// Alone, and perhaps never, twice or late; a full stream does not delay it.
    Datagram,
}

/// Longest frame on [`Lane::Datagram`].
pub const DATAGRAM_BYTES_MAX: usize = 1_200;

/// Longest frame on [`Lane::Stream`].
pub const PEER_FRAME_BYTES_MAX: usize = 256 << 10;

/// What happened between this node and another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerEvent {
    /// A new stream stands. What was sent on an older one may be lost.
    Up(NodeId),
    /// The stream broke: a sign that the node died, no proof.
    Down(NodeId),
    /// A probe that this node sent after [`Peers::probe`] was refused: no process holds the port
    /// that the node's process holds for its whole life (SAFETY 12, 13).
    Refused(NodeId),
    /// A frame of so many bytes.
    Frame {
        from: NodeId,
        /// Its length.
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

/// The other nodes. Never blocks.
pub trait Peers {
    /// Sends `head` and `body` as one frame, whole or not at all; false if there is no connection,
    /// or no room now: the protocol sends again.
    fn send(&mut self, to: NodeId, lane: Lane, head: &[u8], body: &[u8]) -> bool;

    /// Hands to the network what [`Peers::send`] has gathered.
    fn flush(&mut self) {}

    /// Bytes that the stream to a node takes now; 0 without one.
    fn room_bytes(&self, to: NodeId) -> usize;

    /// The next event; a frame's bytes are put into `into`, which holds [`PEER_FRAME_BYTES_MAX`].
    fn poll(&mut self, into: &mut [u8]) -> Option<PeerEvent>;

    /// Asks whether the node's process lives: [`PeerEvent::Refused`] follows if it does not.
    fn probe(&mut self, node: NodeId);

    /// The generation of this node's history, which is told to every node that dials this one.
    fn set_history(&mut self, _generation: u32) {}

    /// The generation that a node told when it was dialled; 0 if it told none. This reaches a node
    /// that the other does not list, and so never sends a frame to.
    fn history_of(&self, _node: NodeId) -> u32 {
        0
    }

    /// Both clocks now.
    fn clocks(&self) -> LeaseClocks;
}

/// Where a member keeps what it must not forget. One owner, one thread.
pub trait VoteStore {
    /// Starts a durable write; it takes the place of the last one. `seq` is one more each time.
    fn submit(&mut self, seq: u64, body: &[u8]);

    /// The newest write that is durable since the last call.
    ///
    /// # Errors
    /// [`StoreFault`] if a write failed: the process must end.
    fn poll(&mut self) -> Result<Option<u64>, StoreFault>;
}

/// Where a deposed primary keeps the records that it has to cut off (`orphans/`). One owner, one
/// thread.
pub trait TailArchive {
    /// Starts writing an archive of these records, which are next to each other in the log. One at
    /// a time.
    fn submit(&mut self, records: &[LogRecord]);

    /// True once after each archive that is durable.
    ///
    /// # Errors
    /// [`StoreFault`] if it could not be written: nothing may be cut off; it may be tried again.
    fn poll(&mut self) -> Result<bool, StoreFault>;
}
