//! The node's side of the admin API and of the control socket.
//!
//! ```text
//! hot agents --probes: rings--> monitor --> Service --> gavel-admin (HTTP)
//! sequencer  <--control ring--------------- Service
//! replicator <--control ring-- Cluster <--- Service, and Control for the socket
//! ```
//!
//! Invariants: hot threads publish on a timer, so a scrape costs them nothing; they never wait for
//! this module, and drop samples when a ring is full.
//! Not here: HTTP, access, audit and the formats (gavel-admin).

mod api;
mod ask;
mod audit;
mod bust;
mod cluster_changes;
mod commit;
mod feed;
mod fix;
mod keeper;
mod listen;
mod market;
mod move_settings;
mod overtaking;
mod reads;
mod register;
mod service;
mod session;
mod settings;
mod socket;
mod storage_changes;
mod symbol_changes;
mod symbol_move;
mod trades;
pub(crate) mod trail;
mod venue_changes;

pub(crate) use ask::answering;
pub(crate) use keeper::Found;
pub(crate) use listen::{Listener, listen};
pub(crate) use service::Service;

use crate::cluster::member::Member;
use crate::keys::KeySender;
use crate::observe::Examiner;
use cluster_changes::Cluster;
use gavel_admin::Node;
use gavel_pipeline::Handles;
use socket::Control;
use std::sync::Arc;

/// Sets up the handling of operators' changes, which every kind of node has.
pub(crate) fn control(examiner: Examiner, member: Option<&Member>) -> Control {
    let changes =
        audit::changes(&examiner.start.settings.data_dir, Arc::clone(&examiner.diagnosis));
    let replicator = member.map(|member| Arc::clone(&member.control));
    Control { cluster: Arc::new(Cluster { examiner: Arc::new(examiner), replicator }), changes }
}

/// Starts the diagnosis and the control socket of a directory node. Their threads run on the
/// caller's CPUs.
pub(crate) fn start_hosted(control: &Control) {
    let Cluster { examiner, replicator } = &*control.cluster;
    control.serve();
    let examined = Arc::clone(examiner);
    examiner.diagnosis.start(move || examined.status(), replicator.clone());
}

/// Starts a matching node's diagnosis and keeper, a member's control socket, and the admin API if
/// there is a listener. Their threads run on the caller's CPUs.
pub(crate) fn start(
    control: &Control,
    listener: Option<Listener>,
    handles: &mut Handles,
    (asker, authenticator): (ask::Asker, KeySender),
    found: Found,
) -> std::io::Result<Arc<Service>> {
    let Cluster { examiner, replicator } = &*control.cluster;
    if replicator.is_some() {
        control.serve();
    }
    let (keeper, requests) = std::sync::mpsc::channel();
    let service = Service::new(&examiner.start, &control.cluster, handles, (asker, keeper), found);
    let member = examiner.start.settings.cluster.as_ref().zip(listener.as_ref());
    let url = member.map(|(cluster, listener)| listener.url_at(&cluster.own().orders));
    keeper::start(&service, authenticator, url, requests)?;
    if let Some(listener) = listener {
        control.cluster.resume_maintenance();
        gavel_admin::serve(listener.socket, service.clone(), Arc::clone(&control.changes))?;
    }
    let examined = Arc::clone(&service);
    examiner.diagnosis.start(move || examined.health(), replicator.clone());
    Ok(service)
}
