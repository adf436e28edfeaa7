//! The node's handlers of the admin API.
//!
//! ```text
//! gavel-admin (HTTP) --> Service --> reads/, changes/ --> `observe`, `venue`
//!                               `--> Cluster --control ring--> replicator
//! ```
//!
//! Not here: HTTP, access and audit (gavel-admin); the documents (gavel-api).

mod audit_events;
mod await_completion;
mod changes;
mod cluster_changes;
mod directory_member;
mod dispatch;
mod emergency_control_wins;
mod export_caches;
mod listen;
mod reads;
mod service;

pub use await_completion::await_members;
pub use directory_member::DirectoryMember;
pub(crate) use listen::{Listener, listen, remove_socket};
pub(crate) use service::Service;

use crate::accepted_client_keys::KeySender;
use crate::cluster::start_member::Member;
use crate::observe::{Examiner, duty_probes};
use crate::venue::configured_reference_data::Found;
use crate::venue::shadow_query_server::Asker;
use cluster_changes::Cluster;
use gavel_admin::Node;
use gavel_pipeline::Handles;
use std::sync::Arc;

/// Starts a matching node's diagnosis, sync thread and admin API. Without a listener, a member of a
/// cluster still serves the API on its Unix socket. The threads run on the caller's CPUs.
pub(crate) fn start(
    (examiner, member): (Examiner, Option<&Member>),
    listener: Option<Listener>,
    handles: &mut Handles,
    ends: (Asker, KeySender),
    found: Found,
) -> std::io::Result<Arc<Service>> {
    let cluster = Cluster::new(examiner, member);
    let Cluster { examiner, replicator, .. } = &*cluster;
    let member = examiner.start.settings.cluster.as_ref().zip(listener.as_ref());
    let url = member.map(|(cluster, listener)| listener.url_at(&cluster.own().orders));
    if let Some(url) = &url {
        crate::cluster::peer_network_maintenance::announce_admin_url(url);
    }
    let node = (Arc::clone(examiner), replicator.clone());
    let writer = crate::venue::start(node, handles, ends, found, url)?;
    let service = Arc::new(Service::new(&cluster, writer, handles));
    if listener.is_some() || replicator.is_some() {
        cluster.resume_maintenance();
        let socket = listen::open_socket(&examiner.start.settings.data_dir);
        let port = listener.map(|listener| listener.socket);
        gavel_admin::serve(port, socket, service.clone(), audit_events::changes(examiner))?;
    }
    duty_probes::start(Arc::clone(examiner), replicator.clone());
    let examined = Arc::clone(&service);
    examiner.diagnosis.start(move || examined.health(), replicator.clone());
    Ok(service)
}
