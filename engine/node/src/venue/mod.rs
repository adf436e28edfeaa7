//! The venue's reference data at this node: reading its committed state, and logging changes of it.
//!
//! ```text
//! the sync thread, and the handlers of `admin` --> VenueWriter --control ring--> sequencer
//!                                              --> StateReader --closures------> shadow
//!                                                              --queries-------> executor
//! ```
//!
//! Invariants: nothing here needs the admin API. A node without one keeps its reference data too.
//! Not here: what a change means (gavel-venue); requests and roles (`admin`).

pub(crate) mod archive_stop;
pub(crate) mod audit_trail;
pub(crate) mod bust_window;
pub(crate) mod commit_change;
pub(crate) mod configured_reference_data;
mod control_ring;
mod feed_sessions;
mod fetch_history_from_peers;
mod fix_sessions_closed_by_rollback;
mod history_from_archive;
mod history_in_use;
mod idempotency;
mod ledger_transfers;
mod linearizable_reads;
mod reader;
mod reference_data_cache;
mod reference_data_sync;
pub(crate) mod shadow_queries;
pub(crate) mod shadow_query_server;
mod table_freshness;
mod table_reads;
mod writer;

pub(crate) use ledger_transfers::SentTransfer;
pub(crate) use reader::StateReader;
pub(crate) use writer::VenueWriter;

use crate::accepted_client_keys::KeySender;
use crate::cluster::replicator_handle::ReplicatorHandle;
use crate::observe::Examiner;
use gavel_pipeline::Handles;
use std::sync::Arc;

/// Starts the threads of reference_data_sync.rs, fetch_history_from_peers.rs and table_reads.rs on
/// the caller's CPUs. A primary logs `admin_url` for its peers.
pub(crate) fn start(
    (examiner, replicator): (Arc<Examiner>, Option<Arc<ReplicatorHandle>>),
    handles: &mut Handles,
    (asker, authenticator): (shadow_query_server::Asker, KeySender),
    found: configured_reference_data::Found,
    admin_url: Option<String>,
) -> std::io::Result<Arc<VenueWriter>> {
    let (keeper, requests) = std::sync::mpsc::channel();
    let reader = Arc::new(StateReader::new(examiner, replicator, handles, asker));
    let writer = Arc::new(VenueWriter::new(reader, handles, keeper, found));
    reference_data_sync::start(&writer, authenticator, admin_url, requests)?;
    fetch_history_from_peers::start(&writer.reader)?;
    table_reads::start(&writer.reader)?;
    Ok(writer)
}
