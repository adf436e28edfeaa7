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

mod api;
mod audit;
mod cluster_changes;
mod cluster_view;
pub mod diagnosis;
mod directories;
mod episodes;
mod examiner;
mod export;
mod host;
mod latency;
mod listen;
mod monitor;
mod observers;
mod probe;
mod queries;
mod reads;
pub(crate) mod reload_result;
mod service;
mod settings;
mod socket;
mod storage_changes;
mod symbol_move;
mod tables;
mod venue_changes;
mod wait;

pub(crate) use examiner::Examiner;
pub(crate) use listen::{Listener, listen};
pub(crate) use monitor::Agents;
pub(crate) use observers::probes;
pub(crate) use service::Service;

use crate::cluster::member::Member;
use crate::start::Start;
use gavel_admin::Node;
use gavel_pipeline::Handles;
use std::sync::Arc;

/// Starts the node's diagnosis, a member's control socket, and the admin API if there is a
/// listener. Their threads run on the caller's CPUs.
pub(crate) fn start(
    start: &Start,
    examiner: Examiner,
    member: Option<&Member>,
    (listener, handles): (Option<Listener>, &mut Handles),
) -> std::io::Result<Option<Arc<Service>>> {
    let (data, diagnosis) = (&start.settings.data_dir, Arc::clone(&examiner.diagnosis));
    let replicator = member.map(|member| Arc::clone(&member.control));
    if let Some(replicator) = replicator.clone() {
        socket::serve(data, replicator, Arc::clone(&diagnosis));
    }
    let Some(listener) = listener else {
        diagnosis.start(move || examiner.status(), replicator);
        return Ok(None);
    };
    let service = Service::new(start, examiner, handles, &replicator);
    service.resume_maintenance();
    gavel_admin::serve(
        listener.socket,
        service.clone(),
        audit::changes(data, Arc::clone(&diagnosis)),
    )?;
    let examined = Arc::clone(&service);
    diagnosis.start(move || examined.health(), replicator);
    Ok(Some(service))
}
