//! The node's side of the admin API.
//!
//! ```text
//! hot agents --probes: rings--> monitor --> Service --> gavel-admin (HTTP)
//! sequencer  <--control ring--------------- Service --> replicator's control ring
//! ```
//!
//! Invariants: hot threads publish on a timer, so a scrape costs them nothing; they never wait for
//! this module, and drop samples when a ring is full.
//! Not here: HTTP, access, audit and the formats (gavel-admin).

mod cluster_changes;
mod cluster_view;
mod directories;
mod examiner;
mod export;
mod host;
mod latency;
mod listen;
mod monitor;
mod observers;
mod probe;
mod queries;
mod service;
pub(crate) mod settings;
mod symbol_move;
mod tables;
mod venue_changes;

pub(crate) use examiner::Examiner;
pub(crate) use listen::{Listener, listen};
pub(crate) use monitor::Agents;
pub(crate) use observers::{Readers, probes};
pub(crate) use service::Service;
pub(crate) use settings::{Loaded, load};

use crate::cli::Start;
use crate::control::Replicator;
use crate::diagnosis::Diagnosis;
use gavel_admin::Node;
use gavel_io::peers::AddressBook;
use gavel_pipeline::Handles;
use std::sync::Arc;

/// Starts a matching node's health diagnosis, and its admin API if there is a listener.
pub(crate) fn start(
    start: &Start,
    (listener, readers): (Option<Listener>, Readers),
    handles: &mut Handles,
    (replicator, peers): (&Option<Arc<Replicator>>, Option<AddressBook>),
    diagnosis: &Arc<Diagnosis>,
) -> std::io::Result<Option<Arc<Service>>> {
    let agents = if replicator.is_some() { Agents::Member } else { Agents::Single };
    let examiner = Examiner::new(start, (readers, agents), handles, peers, Arc::clone(diagnosis));
    let Some(listener) = listener else {
        diagnosis.start(move || examiner.status(), replicator.clone());
        return Ok(None);
    };
    let service = Service::start(start, listener, examiner, handles, replicator)?;
    let examined = Arc::clone(&service);
    diagnosis.start(move || examined.health(), replicator.clone());
    Ok(Some(service))
}
