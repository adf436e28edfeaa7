//! Opens a node's log and recovers its state: the first steps of every kind of node.
//!
//! Inputs -> outputs: a locked data directory, a machine and its ports -> assembled agents.
//! Invariants: a member's log is never served without its cluster.

use super::clock_and_disk_monitor::Watch;
use super::clock_step::ClockStep;
use super::main_loop::reexec;
use crate::cluster::fail_stop::FailStop;
use crate::cluster::start_member::{self, Member};
use crate::disk::concrete_node_types::{Node, NodePorts};
use crate::disk::deferred_error_drop::relay_disk_full;
use crate::disk::{log_behind_archive_check, log_repair};
use crate::events;
use crate::exit::{self, Failure};
use crate::start::Start;
use crate::start::ready_file::ReadyFile;
use gavel_config::{DurableMode, Settings};
use gavel_contract::{Clock, Egress, Ingress, LogReader, OrderMachine, Plan};
use gavel_history::data_directory::{stored_config, vote_file};
use gavel_io::clock::SystemClock;
use gavel_io::file_store::DataFiles;
use gavel_io::storage::{self, FileLogStore, Identity, LogDirectory, StoreOptions};
use gavel_io::xdp::Device;
use gavel_io::zstd_codec::Zstd;
use gavel_pipeline::{NewMachine, Ports, StartMode, assemble};
use std::io::ErrorKind;
use std::os::fd::RawFd;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// How often a start looks whether the log's first segments are prepared.
const SEGMENT_POLL: Duration = Duration::from_millis(1);

/// The data directory and the ready file, which this process holds until the value is dropped.
pub(super) struct Storage {
    pub(super) directory: LogDirectory,
    pub(super) ready: Arc<ReadyFile>,
    incarnation: u64,
    /// True if this start has repaired the log.
    is_repaired: bool,
}

/// A node whose agents are ready to run.
pub(super) struct Recovered<M: OrderMachine, I: Ingress, E: Egress> {
    pub(super) node: Node<M, I, E>,
    /// The replicator and the rest of a cluster member; `None` on a single node.
    pub(super) member: Option<(FailStop, Member)>,
    pub(super) watch: Watch,
    /// The file descriptors of the log and of the peer network that wake a sleeping tile.
    pub(super) readiness: Vec<RawFd>,
}

impl Storage {
    /// Claims the ready file, starts storing events on disk, and opens the log for writing.
    pub(super) fn open(
        start: &Start,
        mut directory: LogDirectory,
    ) -> Result<(Self, FileLogStore), Failure> {
        refuse_tmpfs(&start.settings)?;
        let ready = ReadyFile::claim(start.ready_file.as_deref()).map_err(Failure::usage)?;
        events::record_in(&start.settings.data_dir);
        let is_repaired = log_repair::apply(&mut directory)
            .map_err(|why| Failure::new(exit::RECOVERY, format!("{why:#}")))?;
        let incarnation = directory.next_incarnation().map_err(Failure::directory)?;
        if start.settings.plan.starts_closed {
            // The new incarnation has lifted this guard, and the start may still fail.
            Identity::require_closed_start(&start.settings.data_dir).map_err(Failure::directory)?;
        }
        let store = directory.store(&store_options(start)).map_err(Failure::directory)?;
        Ok((Self { directory, ready, incarnation, is_repaired }, store))
    }

    /// Restores the newest snapshot, replays the log after it, and assembles the agents. `peers` is
    /// the AF_XDP device for the peer network.
    pub(super) fn recover<M: OrderMachine, I: Ingress, E: Egress>(
        &mut self,
        (start, clock): (&Start, &SystemClock),
        (plan, make): (&Plan, NewMachine<M>),
        (store, ingress, egress): (FileLogStore, I, E),
        peers: Option<Device>,
    ) -> Result<Recovered<M, I, E>, Failure> {
        let settings = &start.settings;
        let data = start.settings.data_dir.as_path();
        let mut readiness = Vec::from_iter(store.readiness());
        let (store, full_disk) = relay_disk_full(store);
        let tail = || self.directory.tailing_reader().map_err(Failure::directory);
        let files = DataFiles::new(data, settings.files_bytes_per_s_max);
        let codec = Zstd::new().map_err(Failure::usage)?;
        let ports = Ports { store, log: tail()?, files, codec, ingress, egress };
        let log = self.directory.ahead_reader(&start.topology.housekeeping);
        let mut log = log.map_err(Failure::directory)?;
        let incarnation = self.incarnation;
        let archive_end = log_behind_archive_check::end(settings, Some(self.directory.node_id()));
        let (mut node, member) = match &settings.cluster {
            None => {
                let node = single((data, plan), make, &mut log, incarnation, clock, ports);
                (node.map_err(|refusal| self.repair_from_archive(start, refusal))?, None)
            }
            Some(cluster) => {
                let logs = (&mut log, tail()?);
                let ports = (ports, peers);
                let (node, mut replicator, member) = start_member::assemble(
                    cluster,
                    (data, plan),
                    make,
                    logs,
                    incarnation,
                    clock,
                    ports,
                )?;
                replicator.set_archive_end(archive_end);
                replicator.follow_applied(node.handles.applied.clone());
                readiness.extend(&member.readiness);
                (node, Some((FailStop(replicator, Arc::clone(&self.ready)), member)))
            }
        };
        if let Some(end) = archive_end.filter(|_| member.is_none()) {
            log_behind_archive_check::check_single(data, node.handles.recovered.last, end)
                .map_err(|why| Failure::new(exit::RECOVERY, why))?;
        }
        node.gateway.set_rehearsal(start.rehearsal.is_some());
        stored_config::store(data, &start.text);
        // Recovery is done: free the read-ahead thread and its buffers.
        drop(log);
        if let Some(segment) = node.handles.recovered.unprepared {
            let removed = self.directory.remove_unprepared(segment, plan.journal.segment_bytes);
            removed.map_err(Failure::directory)?;
        }
        // A node that says it is ready must not keep its first client waiting for a segment.
        while !node.journal.prepare_first_segments(clock.now().mono) {
            std::thread::park_timeout(SEGMENT_POLL);
        }
        let step = ClockStep::resume(data, node.sequencer.step_guard(), clock.now());
        let watch = Watch::new(&node.handles, full_disk, step);
        Ok(Recovered { node, member, watch, readiness })
    }

    /// Restarts a single node whose log was refused, if its archive has the damaged records.
    /// Otherwise returns the refusal.
    fn repair_from_archive(&self, start: &Start, refusal: Failure) -> Failure {
        let settings = &start.settings;
        if self.is_repaired
            || settings.archive.is_none()
            || vote_file::is_member(&settings.data_dir)
        {
            return refusal;
        }
        let Ok(Some(mut search)) = log_repair::Search::begin(settings) else { return refusal };
        if let Err(why) = search.finish(&|_| Vec::new()) {
            let what = format!("{} The archive cannot repair it: {why:#}", refusal.what);
            return Failure { what, ..refusal };
        }
        events::event!(
            DiskDamage,
            "the log is damaged. This node restarts to repair it from its archive"
        );
        events::finish();
        reexec(None, &start.cpus)
    }
}

impl Drop for Storage {
    fn drop(&mut self) {
        // Remove the ready file explicitly: the journal's thread may still hold a reference to it.
        self.ready.remove();
    }
}

/// Refuses to serve other hosts from a log that a restart of this host would lose.
fn refuse_tmpfs(settings: &Settings) -> Result<(), Failure> {
    let data = &settings.data_dir;
    if settings.allows_tmpfs || !settings.serves_beyond_loopback() || !storage::is_in_memory(data) {
        return Ok(());
    }
    Err(Failure::usage(format!(
        "{} is on tmpfs or ramfs, so a restart of the host would lose the log, and the node listens \
         beyond loopback. Put the data directory on a disk, or set journal.allow_tmpfs = true",
        data.display()
    )))
}

/// Assembles the agents of a single node, which may be a former cluster member.
fn single<M: OrderMachine, I: Ingress, E: Egress>(
    (data, plan): (&Path, &Plan),
    make: NewMachine<M>,
    log: &mut impl LogReader,
    incarnation: u64,
    clock: &SystemClock,
    ports: NodePorts<I, E>,
) -> Result<Node<M, I, E>, Failure> {
    let name = data.display();
    if vote_file::is_member(data) {
        let what = format!(
            "the log in {name} is a cluster member's and may hold uncommitted records. Start it \
             with its [cluster] section. To continue with this copy alone, stop all other nodes \
             permanently and run `gavel cluster alone {}`",
            gavel_api::shell_word(&name.to_string())
        );
        return Err(Failure::new(exit::RECOVERY, what));
    }
    // Remove the vote file that a start with [cluster] leaves if it never founded a cluster. Such a
    // file binds the node to nothing.
    if let Err(error) = std::fs::remove_file(data.join(vote_file::NAME))
        && error.kind() != ErrorKind::NotFound
    {
        return Err(Failure::directory(format!("{name}: {error}")));
    }
    let vote = vote_file::vouched(data).map_err(Failure::directory)?;
    let mode = vote.map_or(StartMode::Single, StartMode::FormerMember);
    assemble(plan, make, log, incarnation, clock, ports, mode)
        .map_err(|why| Failure::new(exit::RECOVERY, stored_config::refusal(data, &plan.book, &why)))
}

fn store_options(start: &Start) -> StoreOptions {
    let settings = &start.settings;
    let journal = &settings.plan.journal;
    let mut options = StoreOptions::new(
        journal.blocks_in_flight_max + 1,
        journal.block_bytes_max,
        journal.segment_bytes,
    );
    options.housekeeping_cpus.clone_from(&start.topology.housekeeping);
    let disk = storage::DiskQueue::below(&settings.data_dir);
    match settings.durable_mode {
        DurableMode::Auto if storage::is_in_memory(&settings.data_dir) => {
            options.mode = storage::DurableMode::Inline;
        }
        DurableMode::Auto if disk.is_some_and(storage::DiskQueue::needs_no_flush) => {
            options.mode = storage::DurableMode::UringDsync;
        }
        // With uring-dsync, a kernel worker that is bound to one CPU would flush the disk's cache,
        // and wait for a scheduler tick whenever a thread is busy there.
        DurableMode::Auto => {}
        DurableMode::UringDsync => options.mode = storage::DurableMode::UringDsync,
        DurableMode::UringFdatasync => options.mode = storage::DurableMode::UringFdatasync,
        DurableMode::Thread => options.mode = storage::DurableMode::Thread,
    }
    if start.topology.spins("journal") {
        let can_poll = options.mode == storage::DurableMode::UringDsync
            && disk.is_some_and(storage::DiskQueue::can_be_polled);
        options.submission =
            if can_poll { storage::Submission::Polled } else { storage::Submission::ByWorker };
        // The tile looks for completions in every round, so the kernel need not interrupt it.
        options.uring = storage::UringFlavour::Coop;
    }
    options
}
