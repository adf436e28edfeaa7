//! A directory node as its admin API and its service see it. It has a status, and takes changes of
//! its cluster. It serves the API only on the Unix socket.

use super::cluster_changes::Cluster;
use super::{audit_events, listen};
use crate::cluster::start_member::Member;
use crate::events::event;
use crate::observe::{Examiner, duty_probes};
use gavel_admin::access_control::Access;
use gavel_admin::{Begin, Caller, Changes, InternalRequest, MatchingNode, Node, Progress};
use gavel_api::Problem;
use gavel_api::model::{Change, Replication, Status};
use std::os::fd::BorrowedFd;
use std::sync::Arc;

/// A directory node's place in its cluster. Its methods block.
pub struct DirectoryMember {
    cluster: Arc<Cluster>,
    changes: Arc<Changes>,
}

impl DirectoryMember {
    pub(crate) fn new(examiner: Examiner, member: &Member) -> Arc<Self> {
        let changes = audit_events::changes(&examiner);
        Arc::new(Self { cluster: Cluster::new(examiner, Some(member)), changes })
    }

    /// Starts the diagnosis and the admin API. Their threads run on the caller's CPUs.
    pub(crate) fn start(self: &Arc<Self>) -> std::io::Result<()> {
        let Cluster { examiner, replicator, .. } = &*self.cluster;
        self.cluster.resume_maintenance();
        let socket = listen::open_socket(&examiner.start.settings.data_dir);
        gavel_admin::serve(None, socket, self.clone(), Arc::clone(&self.changes))?;
        duty_probes::start(Arc::clone(examiner), replicator.clone());
        let examined = Arc::clone(examiner);
        examiner.diagnosis.start(move || examined.status(), replicator.clone());
        Ok(())
    }

    /// The replicator's view of the cluster; `None` if it does not answer.
    #[must_use]
    pub fn view(&self) -> Option<Replication> {
        self.cluster.status().ok()
    }

    /// Begins a handover for a client of etcd's API, with the admin API's checks and audit.
    ///
    /// # Errors
    /// If the handover is refused.
    pub fn transfer(&self, to: u8) -> Result<(), Problem> {
        let cluster = Arc::clone(&self.cluster);
        let begin: Begin = Arc::new(move |change, _, dry_run| cluster.begin(change, dry_run));
        let request = InternalRequest {
            source: "etcd API",
            route: "POST /admin/transfer_leadership",
            body: serde_json::json!({ "to": to }),
        };
        request.submit(&self.changes, &begin).map(drop)
    }
}

impl Node for DirectoryMember {
    fn access(&self) -> Arc<Access> {
        Arc::clone(&self.cluster.examiner.loaded().access)
    }

    fn local_user(&self, _: BorrowedFd<'_>) -> Option<u32> {
        None
    }

    fn report_denial(&self, what: &str) {
        event!(AdminDenied, "{what}");
    }

    fn status(&self) -> Status {
        self.health()
    }

    fn health(&self) -> Status {
        self.cluster.examiner.status()
    }

    fn replication(&self) -> Result<Replication, Problem> {
        self.cluster.status()
    }

    fn begin(&self, change: &Change, _: &Caller, dry_run: bool) -> Result<Progress, Problem> {
        self.cluster.begin(change, dry_run)
    }

    fn matching(&self) -> Option<&dyn MatchingNode> {
        None
    }
}
