//! What a cluster member has beyond a single node: the replicator and the peer network.
//!
//! Not here: what a cluster does (gavel-replication); a member's files (disk).

pub(crate) mod fail_stop;
pub(crate) mod handle;
pub(crate) mod member;
pub(crate) mod network;
pub(crate) mod preconditions;
mod roster_updates;
mod successor;
pub(crate) mod transitions;
