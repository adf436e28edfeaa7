//! A cluster's log and its machine, as a port for a service with its own client protocol.

use crate::Now;
use core::net::SocketAddr;
use gavel_types::{Command, Index, NodeId, Term};

/// The leadership as one node knows it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Leadership {
    /// The newest term.
    pub term: Term,
    /// That term's leader and its client address, if known.
    pub leader: Option<(NodeId, SocketAddr)>,
    /// This node leads in `term`.
    pub leads: bool,
}

/// One member's copy of a replicated machine. The machine sees committed records only.
pub trait ReplicatedLog {
    type Machine;

    /// Applies a bounded number of records and updates the leadership. Returns the work done.
    fn poll(&mut self, now: Now) -> usize;

    /// The leadership as of the last poll.
    fn leadership(&self) -> Leadership;

    /// Term and index of the last applied record.
    fn applied(&self) -> (Term, Index);

    /// The machine, for reads and to collect its results. Only records may change its state.
    fn machine(&mut self) -> &mut Self::Machine;

    /// The number of commands that can be appended now.
    fn room(&self) -> usize;

    /// True while this node's disk is full.
    fn is_disk_full(&self) -> bool;

    /// Appends a command as the leader. Of the commands appended in one term, a prefix commits.
    fn append(&mut self, command: Command);

    /// Asks for a read index, and returns the request's number.
    fn request_read(&mut self) -> u64;

    /// The newest answered request, and an index that covers everything committed before it.
    fn read_index(&mut self) -> (u64, Index);
}
