//! Ends the process when the replicator meets a fault.

use crate::disk::log_behind_archive_check;
use crate::events::{self, event};
use crate::exit;
use crate::start::ready_file::ReadyFile;
use gavel_contract::{Agent, Now};
use gavel_history::data_directory::truncated_records::OrphanFiles;
use gavel_history::data_directory::vote_file::VoteFile;
use gavel_io::allocation_guard;
use gavel_io::peers::PeerNet;
use gavel_pipeline::Difference;
use gavel_replication::{Replicator, ReplicatorFault};
use gavel_types::Nanos;
use std::sync::Arc;

pub(super) type NodeReplicator = Replicator<PeerNet, VoteFile, OrphanFiles>;

/// The replicator on its tile: a fault ends the process at once.
pub(crate) struct FailStop(pub(crate) NodeReplicator, pub(crate) Arc<ReadyFile>);

impl Agent for FailStop {
    fn name(&self) -> &'static str {
        self.0.name()
    }

    #[inline(always)]
    fn due_at(&mut self, now: Nanos) -> Nanos {
        self.0.due_at(now)
    }

    #[inline(always)]
    fn has_feedback(&mut self, now: Nanos) -> bool {
        self.0.has_feedback(now)
    }

    #[inline(always)]
    fn duty_cycle(&mut self, now: Now) -> usize {
        let work = self.0.duty_cycle(now);
        if let Some(fault) = self.0.fault() {
            fail_stop(fault, &self.1);
        }
        work
    }
}

#[cold]
fn fail_stop(fault: &ReplicatorFault, ready: &ReadyFile) -> ! {
    allocation_guard::mark_cold();
    ready.remove();
    event!(ReplicationFailed, "{}", describe(fault));
    events::finish();
    std::process::exit(i32::from(status_of(fault)));
}

/// The exit status for a fault. A log that does not fit the configuration gets the same status as
/// at startup.
fn status_of(fault: &ReplicatorFault) -> u8 {
    match fault {
        ReplicatorFault::LargerLimits { .. }
        | ReplicatorFault::BehindArchive { .. }
        | ReplicatorFault::OtherInstruments(_)
        | ReplicatorFault::UnreadableRecord(_) => exit::RECOVERY,
        _ => exit::STORAGE,
    }
}

fn describe(fault: &ReplicatorFault) -> String {
    match fault {
        ReplicatorFault::Vote(fault) => format!(
            "{fault}. A member that cannot write its vote must stop, or it could vote twice. \
             Check the disk, then restart"
        ),
        ReplicatorFault::OlderLeader(node) => format!(
            "the primary, node {node}, runs a release that is too old for this build. Go back to \
             that release here, and upgrade the cluster one release at a time"
        ),
        ReplicatorFault::NewerRules(version) => format!(
            "the cluster's log has version {version} of the matching rules, which this node does \
             not support. Upgrade it, or raise cluster.matching_rules_max"
        ),
        ReplicatorFault::LargerLimits { logged, own } => {
            format!("the cluster's log {}", Difference::Smaller { logged: *logged, given: *own })
        }
        ReplicatorFault::OtherInstruments(index) => format!(
            "record {index} of the cluster's log was written under other instruments or \
             conventions. Give this node the [[symbol]] list and [conventions] of the others"
        ),
        ReplicatorFault::UnreadableRecord(index) => format!(
            "record {index} of the cluster's log cannot be read by this build. Upgrade this node \
             to the primary's version; if it has that, run `gavel data journal verify` on the \
             primary"
        ),
        ReplicatorFault::BehindArchive { last, archived } => {
            log_behind_archive_check::refusal(*last, *archived)
        }
        ReplicatorFault::Contradiction(node) => format!(
            "node {node} violates the consensus protocol: it would truncate committed records, \
             or two nodes lead. Stop it, and check whether two clusters share a name and a key"
        ),
    }
}
