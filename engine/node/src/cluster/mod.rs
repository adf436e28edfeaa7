//! What a cluster member has beyond a single node: the replicator and the peer network.
//!
//! Not here: what a cluster does (gavel-replication); a member's files (disk).

pub(crate) mod fail_stop;
mod identity_exchange;
pub(crate) mod leader_change_events;
pub(crate) mod log_repair;
pub(crate) mod member_changes;
pub(crate) mod membership_request_checks;
pub(crate) mod peer_network_maintenance;
pub(crate) mod peer_rpc;
pub(crate) mod refusal_messages;
pub(crate) mod replicator_handle;
mod roster_updates;
pub mod site_switch_checks;
mod split_brain_guard;
pub(crate) mod staleness;
pub(crate) mod start_member;
pub(crate) mod status_document;
