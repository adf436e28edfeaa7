//! The venue's register at this node: reading its committed state, and logging changes of it.
//!
//! ```text
//! the keeper, and the handlers of `admin` --> Registrar --control ring--> sequencer
//!                                                       --closures------> shadow
//!                                                       --queries-------> executor
//! ```
//!
//! Invariants: nothing here needs the admin API. A node without one keeps its register too.
//! Not here: what a change means (gavel-venue); requests and roles (`admin`).

pub(crate) mod answering;
pub(crate) mod ask;
pub(crate) mod busts;
mod closed;
pub(crate) mod commit;
mod copy;
mod current;
mod feed;
mod fetcher;
pub(crate) mod files;
mod keeper;
mod registrar;
mod repeats;
pub(crate) mod trail;
mod transfers;

pub(crate) use registrar::Registrar;

use crate::cluster::handle::ReplicatorHandle;
use crate::keys::KeySender;
use crate::observe::Examiner;
use gavel_pipeline::Handles;
use std::sync::Arc;

/// Starts the threads of keeper.rs and fetcher.rs on the caller's CPUs. A primary logs
/// `admin_url` for its peers.
pub(crate) fn start(
    node: (Arc<Examiner>, Option<Arc<ReplicatorHandle>>),
    handles: &mut Handles,
    (asker, authenticator): (answering::Asker, KeySender),
    found: files::Found,
    admin_url: Option<String>,
) -> std::io::Result<Arc<Registrar>> {
    let (keeper, requests) = std::sync::mpsc::channel();
    let registrar = Arc::new(Registrar::new(node, handles, (asker, keeper), found));
    keeper::start(&registrar, authenticator, admin_url, requests)?;
    fetcher::start(&registrar)?;
    Ok(registrar)
}
