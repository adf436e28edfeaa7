//! The node's handlers of the admin API and of the control socket.
//!
//! ```text
//! gavel-admin (HTTP) --> Service --> reads/, changes/ --> `observe`, `venue`
//! the control socket --> Control --> Cluster --control ring--> replicator
//! ```
//!
//! Not here: HTTP, access and audit (gavel-admin); the documents (gavel-api).

mod audit_events;
mod changes;
mod cluster_changes;
mod control_socket;
mod dispatch;
mod emergency_control_wins;
mod export_caches;
mod listen;
mod reads;
mod service;

pub(crate) use listen::{Listener, listen, remove_socket};
pub(crate) use service::Service;

use crate::accepted_client_keys::KeySender;
use crate::cluster::start_member::Member;
use crate::observe::{Examiner, duty_probes};
use crate::venue::configured_reference_data::Found;
use crate::venue::shadow_query_server::Asker;
use cluster_changes::Cluster;
use control_socket::Control;
use gavel_admin::Node;
use gavel_pipeline::Handles;
use std::sync::Arc;

/// Sets up the handling of operators' changes, which every kind of node has.
pub(crate) fn control(examiner: Examiner, member: Option<&Member>) -> Control {
    let changes =
        audit_events::changes(&examiner.start.settings.data_dir, Arc::clone(&examiner.diagnosis));
    let replicator = member.map(|member| Arc::clone(&member.control));
    Control { cluster: Arc::new(Cluster { examiner: Arc::new(examiner), replicator }), changes }
}

/// Starts the diagnosis and the control socket of a directory node. Their threads run on the
/// caller's CPUs.
pub(crate) fn start_hosted(control: &Control) {
    let Cluster { examiner, replicator } = &*control.cluster;
    control.serve();
    duty_probes::start(Arc::clone(examiner), replicator.clone());
    let examined = Arc::clone(examiner);
    examiner.diagnosis.start(move || examined.status(), replicator.clone());
}

/// Starts a matching node's diagnosis and sync thread, a member's control socket, and the admin API
/// if there is a listener. Their threads run on the caller's CPUs.
pub(crate) fn start(
    control: &Control,
    listener: Option<Listener>,
    handles: &mut Handles,
    ends: (Asker, KeySender),
    found: Found,
) -> std::io::Result<Arc<Service>> {
    let Cluster { examiner, replicator } = &*control.cluster;
    if replicator.is_some() {
        control.serve();
    }
    let member = examiner.start.settings.cluster.as_ref().zip(listener.as_ref());
    let url = member.map(|(cluster, listener)| listener.url_at(&cluster.own().orders));
    if let Some(url) = &url {
        crate::cluster::peer_network_maintenance::announce_admin_url(url);
    }
    let node = (Arc::clone(examiner), replicator.clone());
    let reference_handle = crate::venue::start(node, handles, ends, found, url)?;
    let service = Arc::new(Service::new(&control.cluster, reference_handle, handles));
    if let Some(listener) = listener {
        control.cluster.resume_maintenance();
        let socket = listen::open_socket(&examiner.start.settings.data_dir);
        gavel_admin::serve(listener.socket, socket, service.clone(), Arc::clone(&control.changes))?;
    }
    duty_probes::start(Arc::clone(examiner), replicator.clone());
    let examined = Arc::clone(&service);
    examiner.diagnosis.start(move || examined.health(), replicator.clone());
    Ok(service)
}
