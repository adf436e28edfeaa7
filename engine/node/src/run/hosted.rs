//! The life cycle of a cluster member whose state machine is the directory instead of the book.
//!
//! Inputs -> outputs: a [`Start`], a machine and its service -> a node that serves until stopped.
//! Invariants: sequencer, journal and replicator have a tile of their own, so a slow request
//! delays no heartbeat.
//! Not here: the service's protocol; the admin API, which such a node does not have.

use crate::admin::{self, Agents, Examiner};
use crate::background::Priority::{Lowest, Normal};
use crate::boot::{self, Ending, FailStop, Failure, Make, Node, no_thread};
use crate::cli::Start;
use crate::clock_step::ClockStep;
use crate::diagnosis::Diagnosis;
use crate::idle::Idler;
use crate::member::{self, Member};
use crate::ready::ReadyFile;
use crate::signals::Signals;
use crate::store::silenced;
use crate::supervisor::Supervisor;
use crate::watch::Watch;
use crate::{background, control, events, exit, prepare, say, tile};
use gavel_config::Settings;
use gavel_contract::{Agent, Clock, LogReader, Now, OrderMachine, Plan};
use gavel_io::clock::SystemClock;
use gavel_io::codec::Zstd;
use gavel_io::doorbell::Sleeper;
use gavel_io::files::DataFiles;
use gavel_io::storage::{LogDirectory, SegmentReader};
use gavel_pipeline::{Handles, NoOrders, Ports, Replica, ReplicaParts, Sequencer};
use gavel_replication::ReadIndex;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Waker;

/// A data directory with this file belongs to the directory service.
pub(crate) const MARKER: &str = "directory";

/// What a service is started with.
pub struct Hosted<M> {
    pub replica: Replica<M>,
    pub clock: SystemClock,
    /// Sends a request to the replicator, as the control socket does, and blocks until the answer.
    pub control: Arc<dyn Fn(control::Request) -> control::Answer + Send + Sync>,
    /// The node's findings, to which the service may add its own.
    pub diagnosis: Arc<Diagnosis>,
}

/// A service that runs on a thread of its own.
pub trait Service {
    /// The address that clients connect to.
    fn address(&self) -> SocketAddr;

    /// A waker that the node calls when new records or a read index are ready for the replica.
    fn waker(&self) -> Waker;

    /// Reloads the service's files, and returns once they are in force.
    ///
    /// # Errors
    /// If the files cannot be used; nothing has changed then.
    fn reload(&self) -> Result<(), String>;

    /// Before the node stops: sends clients elsewhere, and completes the calls under way.
    fn drain(&self);
}

fn reload(start: &Start, service: &impl Service) {
    member::network::reload_key(start);
    match service.reload() {
        Ok(()) => say::event!(Reloaded, "[directory_server] and its files are reloaded"),
        Err(why) => say::event!(ReloadFailed, "{why} Nothing was reloaded."),
    }
}

/// True if this data directory is a directory node's.
#[must_use]
pub fn is_hosted(data: &Path) -> bool {
    data.join(MARKER).is_file()
}

/// The plan of a hosted machine. It has no instruments, so its digest differs from that of every
/// matching engine, and these refuse its log.
pub(crate) fn plan(settings: &Settings) -> Plan {
    let mut plan = settings.plan.clone();
    plan.book.symbols.clear();
    plan.hours.clear();
    plan.reports.bytes_max = 0;
    plan.session.connections_max = 1;
    plan
}

/// An error message if this is a directory node's data directory, which the matching engine and its
/// tools must not use.
pub(crate) fn foreign(data: &Path) -> Option<String> {
    is_hosted(data).then(|| {
        let data = data.display();
        format!("{data} holds the log of a directory node, which `gavel directory serve` runs")
    })
}

fn unusable(fault: impl std::fmt::Display) -> Failure {
    Failure::new(exit::DIRECTORY, fault)
}

fn open(data: &Path) -> Result<LogDirectory, Failure> {
    prepare::in_the_way(data).map_or(Ok(()), |what| Err(unusable(what)))?;
    let directory = LogDirectory::open(data).map_err(unusable)?;
    if foreign(data).is_none() {
        if SegmentReader::new(data).segments().is_ok_and(|found| !found.is_empty()) {
            let data = data.display();
            return Err(unusable(format!("{data} holds a matching engine's log: name another")));
        }
        let made = std::fs::File::create(data.join(MARKER)).and_then(|file| file.sync_all());
        made.map_err(|error| unusable(format!("{}: {error}", data.display())))?;
    }
    Ok(directory)
}

/// Serves until it is asked to stop. `service` starts the thread that serves clients.
///
/// # Errors
/// [`Failure`] with the exit status and what to tell the operator.
pub fn serve<M: OrderMachine + Default + Send + 'static, S: Service>(
    start: &Start,
    service: impl FnOnce(Hosted<M>) -> Result<S, Failure>,
) -> Result<(), Failure> {
    let signals = Signals::take().map_err(no_thread)?;
    let mut supervisor = Supervisor::start().map_err(no_thread)?;
    let (clock, stop) = (SystemClock::new(), Arc::new(AtomicBool::new(false)));
    let usage = |error| Failure::new(exit::USAGE, error);
    say::notes(start);
    let mut directory = open(&start.settings.data_dir)?;
    let ready = ReadyFile::claim(start.ready_file.as_deref()).map_err(usage)?;
    let (node, member, mut watch, sleeper) = recover::<M>(start, &mut directory, &clock)?;
    let (reads, control) = (member.replicator.0.read_index(), Arc::clone(&member.control));
    let ReplicaParts { replica, sequencer, journal, shadow, mut handles } =
        node.into_replica(reads.clone());
    let control = Arc::new(move |request| control.answer(request));
    let diagnosis = Arc::clone(&watch.diagnosis);
    let hosted =
        Hosted { replica, clock: clock.clone(), control, diagnosis: Arc::clone(&diagnosis) };
    let service = service(hosted)?;
    let (address, waker) = (service.address(), service.waker());
    let (probes, readers) = admin::probes(&clock, false);
    let agents: Vec<Box<dyn Agent + Send>> = vec![
        Box::new(probes.replicator.attach(member.replicator)),
        Box::new(Waking { sequencer, reads, waker, seen: Default::default() }),
        Box::new(FailStop(journal, Arc::clone(&ready))),
    ];
    let place = &start.topology.tiles[0];
    let idler = Idler::new(place.idle, sleeper).without_polling();
    let tile = tile::start_with(place, agents, clock.clone(), Arc::clone(&stop), idler, drop);
    let tile = tile.map_err(no_thread)?;
    if !signals.is_to_serve() {
        return Ok(());
    }
    let (probed, peers) = ((readers, Agents::Hosted), Some(member.peers));
    let examiner = Examiner::new(start, probed, &handles, peers, Arc::clone(&diagnosis));
    diagnosis.start(move || examiner.status(), Some(Arc::clone(&member.control)));
    boot::hear_operators(start, &member.control, &diagnosis);
    ready.publish(address).map_err(usage)?;
    supervisor.ready(address);
    say::event!(Startup, "the directory serves etcd's API and the binary protocol on {address}");
    let shadow = shadow.with_read_pause(background::SHADOW_READ_PAUSE_NS);
    background::start(shadow, Lowest, clock.clone(), Arc::clone(&stop)).map_err(no_thread)?;
    background::start(member.supplier, Normal, clock.clone(), Arc::clone(&stop))
        .map_err(no_thread)?;
    let reload = || reload(start, &service);
    let ending = boot::serve_on(&signals, reload, &mut handles, &mut |handles: &mut Handles| {
        supervisor.look(std::slice::from_ref(&tile), Some(&member.control));
        watch.look(handles, clock.now(), None);
        member.must_restart.cause().is_some()
    });
    ready.remove();
    if ending == Ending::Anew {
        say::begins_anew(member.must_restart.cause());
        events::finish();
        return Err(member::begin_anew(member.memory, &start.cpus));
    }
    supervisor.stopping();
    diagnosis.note(|facts| facts.is_stopping = true);
    service.drain();
    member.control.step_down();
    stop.store(true, Ordering::Release);
    tile.join();
    say::event!(Stopped, "stopped; durable up to record {}", handles.durable.read().index);
    Ok(())
}

type Recovered<M> = (Node<M, NoOrders, NoOrders>, Member, Watch, Option<Sleeper>);

fn recover<M: OrderMachine + Default + 'static>(
    start: &Start,
    directory: &mut LogDirectory,
    clock: &SystemClock,
) -> Result<Recovered<M>, Failure> {
    let (settings, data) = (&start.settings, start.settings.data_dir.as_path());
    let cluster = settings.cluster.as_ref().expect("a hosted machine runs in a cluster");
    let plan = plan(settings);
    let incarnation = directory.next_incarnation().map_err(unusable)?;
    events::record_in(data);
    let store = directory.store(&boot::store_options(start)).map_err(unusable)?;
    let mut readiness = Vec::from_iter(store.readiness());
    let (store, full_disk) = silenced(store);
    let ports = Ports {
        store,
        log: directory.tailing_reader().map_err(unusable)?,
        files: DataFiles::new(data, settings.files_bytes_per_s_max),
        codec: Zstd::new().map_err(|error| Failure::new(exit::USAGE, error))?,
        ingress: NoOrders,
        egress: NoOrders,
    };
    let log = &mut directory.ahead_reader(&start.topology.housekeeping).map_err(unusable)?;
    let logs = (log, directory.tailing_reader().map_err(unusable)?);
    let make: Make<M> = Box::new(M::default);
    let (mut node, mut member) =
        member::assemble(cluster, (data, &plan), make, logs, incarnation, clock, (ports, None))?;
    if let Some(segment) = node.handles.recovered.unprepared {
        directory.remove_unprepared(segment, plan.journal.segment_bytes).map_err(unusable)?;
    }
    crate::written_under::keep(data, &start.text);
    member.replicator.0.announce_commits();
    say::recovered(&node.handles);
    readiness.push(member.readiness);
    let step = ClockStep::resume(data, node.sequencer.step_guard(), clock.now());
    let watch = Watch::new(&node.handles, full_disk, step);
    Ok((node, member, watch, Sleeper::new(&readiness).ok()))
}

/// The sequencer, which also wakes the service when records or a read index wait for it.
struct Waking {
    sequencer: Sequencer,
    reads: ReadIndex,
    waker: Waker,
    seen: (u64, gavel_types::Index),
}

impl Agent for Waking {
    fn name(&self) -> &'static str {
        self.sequencer.name()
    }

    fn duty_cycle(&mut self, now: Now) -> usize {
        let work = self.sequencer.duty_cycle(now);
        let state = (self.reads.answered(), self.sequencer.given());
        if std::mem::replace(&mut self.seen, state) != state {
            self.waker.wake_by_ref();
        }
        work
    }
}
