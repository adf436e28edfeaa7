//! The thread that probes the duties which the replicator cannot see for itself.
//!
//! Inputs -> outputs: interfaces, peers' order ports, the shadow, the feed -> `ProbeResults`, for
//! the replicator and the status.
//! Invariants: a probe judges progress and not speed. The thread touches no disk, and asks the
//! replicator only when a result has changed.
//! Limits: one check in [`CHECK_EVERY`].
//! Not here: the verdict, and what follows from it (gavel-replication, health.rs).

mod feed_lines;
mod order_addresses;
pub(crate) mod shadow;

use super::Examiner;
use crate::cluster::replicator_handle::ReplicatorHandle;
use crate::events::event;
use feed_lines::FeedProbe;
use gavel_replication::{DutyFault, LOG_STALL_NS, ProbeResults, StallCounter};
use order_addresses::{OwnAddressProbe, PeerAddressProbes};
use shadow::ShadowProbe;
use std::sync::Arc;
use std::time::Duration;

const CHECK_EVERY: Duration = Duration::from_millis(100);

/// The number of checks that take at least this long.
const fn checks_in(time: Duration) -> u64 {
    (time.as_millis() / CHECK_EVERY.as_millis()) as u64
}

/// Starts the thread, which runs until the process ends.
pub(crate) fn start(examiner: Arc<Examiner>, replicator: Option<Arc<ReplicatorHandle>>) {
    let run = move || {
        let mut probes = Probes::default();
        let mut reported = Some(ProbeResults::default());
        loop {
            let results = probes.check(&examiner);
            if reported != Some(results) {
                let is_taken = replicator.as_ref().is_none_or(|it| it.report_probes(results));
                reported = is_taken.then_some(results);
                examiner.diagnosis.note(|facts| facts.probed = results);
            }
            std::thread::park_timeout(CHECK_EVERY);
        }
    };
    if let Err(error) = std::thread::Builder::new().name("gavel-duties".into()).spawn(run) {
        event!(HostLimit, "no thread to probe the node's duties: {error}");
    }
}

#[derive(Default)]
struct Probes {
    own_address: OwnAddressProbe,
    peer_addresses: PeerAddressProbes,
    shadow: ShadowProbe,
    feed: [FeedProbe; 2],
    /// The log of a single node, which has no replicator to watch it.
    log: StallCounter,
}

impl Probes {
    fn check(&mut self, examiner: &Examiner) -> ProbeResults {
        let facts = examiner.diagnosis.facts();
        let monitor = examiner.monitor();
        let view = monitor.replication(&examiner.start);
        let listed = monitor.readers.replicator.last.counts.map(|it| it.status.order_addresses);
        drop(monitor);
        let (own, peers): (Vec<_>, Vec<_>) =
            listed.into_iter().flatten().flatten().partition(|(node, _)| node.0 == view.node);
        let mut results = self.peer_addresses.check(&peers);
        let faults = &mut results.faults;

        let listen = examiner.start.settings.listen;
        let bound = (examiner.has_venue && !listen.ip().is_unspecified()).then_some(listen);
        let address = bound.or(own.first().map(|(_, address)| *address));
        let is_down = address.is_some_and(|it| self.own_address.is_down(it.ip()));
        faults.add_if(DutyFault::OrderLinkDown, is_down);

        let thread = examiner.diagnosis.shadow_thread.get();
        let hangs = thread.is_some_and(|it| self.shadow.hangs(it.steps(), || it.is_blocked()));
        faults.add_if(DutyFault::ShadowStalled, hangs || facts.has_shadow_stopped);

        let channels = examiner.feed.iter().flat_map(|feed| feed.outlets(view.primary));
        for (probe, outlets) in self.feed.iter_mut().zip(channels) {
            faults.add_if(DutyFault::FeedDown, probe.is_down(&outlets, view.primary));
        }

        if view.cluster.is_none() {
            let is_full = facts.intake_error.is_some();
            let has_records = view.durable_index < view.last_index && !is_full;
            let checks = self.log.check(view.durable_index, has_records);
            let is_stalled = checks > checks_in(Duration::from_nanos(LOG_STALL_NS));
            faults.add_if(DutyFault::StorageStalled, is_stalled);
            faults.add_if(DutyFault::DiskFull, is_full);
        }
        results
    }
}
