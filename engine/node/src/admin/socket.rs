//! The node's side of the control socket.
//!
//! Limits: one caller at a time.

use super::diagnosis::Diagnosis;
use crate::cluster::handle::ReplicatorHandle;
use crate::control::{Answer, Request, socket};
use crate::events::event;
use std::path::Path;
use std::sync::Arc;

/// Serves a member's control socket until the process ends. A failure to open it is only logged.
pub(crate) fn serve(data: &Path, replicator: Arc<ReplicatorHandle>, diagnosis: Arc<Diagnosis>) {
    let handle = move |request| match request {
        Request::Findings => Answer::Findings(diagnosis.findings()),
        request => replicator.answer(request),
    };
    let started = socket::bind(data).and_then(|listener| {
        std::thread::Builder::new().name("gavel-control".into()).spawn(move || {
            for caller in listener.incoming().flatten() {
                // A caller that disconnects is not an error.
                let _ = socket::answer(&caller, &handle);
            }
        })
    });
    if let Err(error) = started {
        event!(
            HostLimit,
            "no control socket in {}: {error}. The node serves orders, but `gavel cluster` \
             cannot reach it",
            data.display()
        );
    }
}
