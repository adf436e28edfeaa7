//! A node's life cycle: start, serve, stop.
//!
//! Inputs -> outputs: a checked [`Start`] -> a node that serves until it is asked to stop.
//! Invariants: no client is served before recovery has succeeded and memory is allocated and
//! locked; a failed write ends the process with its own status.
//! Limits: [`STOP_GRACE`] for clients to be told that the node stops.
//! Not here: agents (gavel-pipeline), ports (gavel-io).

use crate::admin::{self, Listener};
use crate::background::Priority::{Lowest, Normal};
use crate::cli::Start;
use crate::clock_step::ClockStep;
use crate::diagnosis::Diagnosis;
use crate::member::{self, Member};
use crate::prepare::in_the_way;
use crate::ready::ReadyFile;
use crate::signals::{Signal, Signals};
use crate::store::{Silenced, silenced};
use crate::supervisor::Supervisor;
use crate::trace::Trace;
use crate::transport::{self, Transport};
use crate::watch::Watch;
use crate::{
    alone, authenticator, background, control, events, exit, fits, hosted, registration, say, tile,
    tuned, written_under,
};
use gavel_book::Book;
use gavel_config::{DurableMode, Host, HotAlloc};
use gavel_contract::{Agent, Clock, LogReader, LogStore, Now, StoreFault};
use gavel_io::clock::SystemClock;
use gavel_io::codec::Zstd;
use gavel_io::credentials::Ed25519;
use gavel_io::doorbell::Sleeper;
use gavel_io::files::DataFiles;
use gavel_io::storage::{self, FileLogStore, LogDirectory, StoreOptions, TailingReader};
use gavel_io::tcp::{TcpEgress, TcpIngress};
use gavel_io::{cpu, hot_alloc, memory};
use gavel_journal::Journal;
use gavel_pipeline::{Assembly, Authenticator, AuthenticatorLinks, Handles, PortTypes, Ports};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::time::{Duration, Instant};

/// How long a stopping node waits for its clients to be notified.
const STOP_GRACE: Duration = Duration::from_millis(500);

/// Why a node did not start, or ended.
#[derive(Debug)]
pub struct Failure {
    /// Exit status.
    pub code: u8,
    /// The message for the operator.
    pub what: String,
}

impl Failure {
    pub(crate) fn new(code: u8, what: impl std::fmt::Display) -> Self {
        Self { code, what: what.to_string() }
    }
}

/// The CPUs and NUMA nodes that a topology may use on this host.
#[must_use]
pub fn host() -> Host {
    let allowed_cpus = cpu::allowed_cpus();
    let numa_nodes = allowed_cpus.iter().map(|cpu| cpu::numa_node(*cpu).unwrap_or(0)).collect();
    Host { allowed_cpus, numa_nodes, fifo: false }
}

pub(crate) type Make<M> = gavel_pipeline::NewMachine<M>;
pub(crate) type MakeBook = Make<Book>;

/// The port types of a real host, with this order port.
pub(crate) struct HostPorts<I = TcpIngress, E = TcpEgress>(std::marker::PhantomData<(I, E)>);

impl<I: gavel_contract::Ingress, E: gavel_contract::Egress> PortTypes for HostPorts<I, E> {
    type Store = Silenced<FileLogStore>;
    type Log = TailingReader;
    type Files = DataFiles;
    type Codec = Zstd;
    type Ingress = I;
    type Egress = E;
}

pub(crate) type NodePorts<I = TcpIngress, E = TcpEgress> = Ports<HostPorts<I, E>>;
pub(crate) type Node<M = Book, I = TcpIngress, E = TcpEgress> = Assembly<M, HostPorts<I, E>>;

/// Starts a node and serves until it is asked to stop.
///
/// # Errors
/// [`Failure`] with the exit status and what to tell the operator.
#[expect(clippy::too_many_lines, reason = "the steps of a start, in their order")]
pub fn serve(start: Start) -> Result<(), Failure> {
    // Install the signal handlers first, so that no signal is lost during recovery.
    let signals = Signals::take().map_err(no_thread)?;
    let supervisor = Supervisor::start().map_err(no_thread)?;
    let began = Instant::now();
    let settings = &start.settings;
    say::opening(&start);
    let verdict = fits::look(&start);
    for warning in &verdict.warnings {
        say::event!(HostLimit, "{warning}");
    }
    if let Some(refusal) = verdict.refusal.or_else(|| tuned::look(&start)) {
        return Err(Failure::new(exit::USAGE, refusal));
    }
    if let Some(what) = in_the_way(&settings.data_dir).or(hosted::foreign(&settings.data_dir)) {
        return Err(Failure::new(exit::DIRECTORY, what));
    }
    let mut directory = LogDirectory::open(&settings.data_dir)
        .map_err(|fault| Failure::new(exit::DIRECTORY, fault))?;
    let ready = ReadyFile::claim(start.ready_file.as_deref())
        .map_err(|error| Failure::new(exit::USAGE, error))?;
    let incarnation =
        directory.next_incarnation().map_err(|fault| Failure::new(exit::DIRECTORY, fault))?;
    events::record_in(&settings.data_dir);
    let store = directory
        .store(&store_options(&start))
        .map_err(|fault| Failure::new(exit::DIRECTORY, fault))?;
    let medium = directory.medium();
    let mut notes = store.notes().to_vec();
    notes.extend(medium.remark);
    let mode = say::Mode { name: name(store.mode()), notes, keeps: medium.keeps };
    let clock = SystemClock::new();
    let Transport { ingress, egress, peers, mut readiness } = transport::open(&start, &clock)?;
    let address = ingress.local_address();
    let admin = admin::listen(&start)?;
    readiness.extend(store.readiness());
    let (store, full_disk) = silenced(store);
    let ports = Ports {
        store,
        log: directory.tailing_reader().map_err(|f| Failure::new(exit::DIRECTORY, f))?,
        files: DataFiles::new(&settings.data_dir, settings.files_bytes_per_s_max),
        codec: Zstd::new().map_err(|error| Failure::new(exit::USAGE, error))?,
        ingress,
        egress,
    };
    let plan = settings.plan.book.clone();
    let make: MakeBook = Box::new(move || Book::new(&plan));
    let opened = began.elapsed();
    let mut log = directory
        .ahead_reader(&start.topology.housekeeping)
        .map_err(|fault| Failure::new(exit::DIRECTORY, fault))?;
    let (mut node, member) = match &settings.cluster {
        None => (alone(&start, make, &mut log, incarnation, &clock, ports)?, None),
        Some(cluster) => {
            let supply =
                directory.tailing_reader().map_err(|f| Failure::new(exit::DIRECTORY, f))?;
            let of = (settings.data_dir.as_path(), &settings.plan);
            let (logs, ports) = ((&mut log, supply), (ports, peers));
            let made = member::assemble(cluster, of, make, logs, incarnation, &clock, ports)?;
            (made.0, Some(made.1))
        }
    };
    written_under::keep(&settings.data_dir, &start.text);
    // Recovery is done: free the read-ahead thread and its buffers.
    drop(log);
    if let Some(segment) = node.handles.recovered.unprepared {
        directory
            .remove_unprepared(segment, settings.plan.journal.segment_bytes)
            .map_err(|fault| Failure::new(exit::DIRECTORY, fault))?;
    }
    let locking = Instant::now();
    let locked = memory::lock_all();
    let locking = locking.elapsed();
    say::recovered(&node.handles);
    say::memory(&node.handles.memory, &locked);
    let times = say::Times { whole: began.elapsed(), opening: opened, locking };
    admin.iter().for_each(|listener| listener.announce(&start));
    say::serving(&start, address, &mode, &node.handles.restart.times, &times);
    hot_alloc::set_mode(match settings.hot_alloc {
        HotAlloc::Count => hot_alloc::HotMode::Count,
        HotAlloc::Abort => hot_alloc::HotMode::Abort,
    });
    let step = ClockStep::resume(&settings.data_dir, node.sequencer.step_guard(), clock.now());
    let watch = Watch::new(&node.handles, full_disk, step);
    readiness.extend(member.as_ref().map(|member| member.readiness));
    // Without a sleeper, a parked tile polls for work at short intervals.
    let sleeper =
        (start.topology.tiles.len() == 1).then(|| Sleeper::new(&readiness).ok()).flatten();
    let parts = (node, member, sleeper);
    let ended = run(&start, parts, &clock, (&signals, supervisor), watch, (&ready, address, admin));
    ready.remove();
    ended
}

/// Assembles the agents of a single node. Refuses a cluster member's data directory.
fn alone(
    start: &Start,
    make: MakeBook,
    log: &mut impl LogReader,
    incarnation: u64,
    clock: &SystemClock,
    ports: NodePorts,
) -> Result<Node, Failure> {
    let data = start.settings.data_dir.display();
    if member::is_member(&start.settings.data_dir) {
        let what = format!(
            "the log in {data} is a cluster member's and may hold uncommitted records. Start it \
             with its [cluster] section. To continue with this copy alone, stop all other nodes \
             permanently and run `gavel cluster alone {data}`"
        );
        return Err(Failure::new(exit::RECOVERY, what));
    }
    let of = (start.settings.data_dir.as_path(), &start.settings.plan);
    alone::start(of, make, log, incarnation, clock, ports)
}

/// The store's mode, by its name in the configuration.
fn name(mode: storage::DurableMode) -> &'static str {
    match mode {
        storage::DurableMode::UringDsync => DurableMode::UringDsync.name(),
        storage::DurableMode::UringFdatasync => DurableMode::UringFdatasync.name(),
        storage::DurableMode::Thread => DurableMode::Thread.name(),
    }
}

pub(crate) fn store_options(start: &Start) -> StoreOptions {
    let settings = &start.settings;
    let journal = &settings.plan.journal;
    let mut options = StoreOptions::new(
        journal.blocks_in_flight_max + 1,
        journal.block_bytes_max,
        journal.segment_bytes,
    );
    options.housekeeping_cpus.clone_from(&start.topology.housekeeping);
    match settings.durable_mode {
        // Not uring-dsync, which saves a wake-up: its completion runs in a kernel worker that is
        // bound to one CPU, and waits a scheduler tick whenever a thread spins there.
        DurableMode::Auto => {}
        DurableMode::UringDsync => options.mode = storage::DurableMode::UringDsync,
        DurableMode::UringFdatasync => options.mode = storage::DurableMode::UringFdatasync,
        DurableMode::Thread => options.mode = storage::DurableMode::Thread,
    }
    options
}

/// Wraps the journal so that a storage fault ends the process at once, from the journal's thread.
pub(crate) struct FailStop<S: LogStore>(pub(crate) Journal<S>, pub(crate) Arc<ReadyFile>);

impl<S: LogStore> Agent for FailStop<S> {
    fn name(&self) -> &'static str {
        self.0.name()
    }

    #[inline]
    fn duty_cycle(&mut self, now: Now) -> usize {
        let work = self.0.duty_cycle(now);
        if let Some(fault) = self.0.fault() {
            fail_stop(fault, &self.1);
        }
        work
    }
}

#[cold]
fn fail_stop(fault: &StoreFault, ready: &ReadyFile) -> ! {
    hot_alloc::mark_cold();
    ready.remove();
    say::event!(
        WriteFailed,
        "{fault}. A failed write of the log is never retried, because its data may or may not be \
         on the disk. The node exits; what was acknowledged is durable. Check the disk, then \
         start again: recovery finds the end of the log."
    );
    events::finish();
    std::process::exit(i32::from(exit::STORAGE));
}

fn run(
    start: &Start,
    (node, member, sleeper): (Node, Option<Member>, Option<Sleeper>),
    clock: &SystemClock,
    (signals, mut supervisor): (&Signals, Supervisor),
    mut watch: Watch,
    (ready, address, listener): (&Arc<ReadyFile>, SocketAddr, Option<Listener>),
) -> Result<(), Failure> {
    let Assembly { gateway, sequencer, journal, executor, egress, shadow, mut handles, .. } = node;
    let trace = start.trace.as_ref().map(|path| (Trace::new(clock), path));
    let timed = trace.as_ref().map(|(trace, _)| trace);
    let (probes, readers) = admin::probes(clock, listener.is_some());
    let mut agents = vec![
        placed(probes.gateway.attach(gateway), timed),
        placed(probes.sequencer.attach(sequencer), timed),
        placed(probes.journal.attach(FailStop(journal, Arc::clone(ready))), timed),
        placed(probes.executor.attach(executor), timed),
        placed(probes.egress.attach(egress), timed),
    ];
    let stop = Arc::new(AtomicBool::new(false));
    let (mut must_restart, mut control, mut held, mut peers) = (None, None, None, None);
    let supplier = member.map(|member| {
        agents.push(placed(probes.replicator.attach(member.replicator), timed));
        (must_restart, control) = (Some(member.must_restart), Some(member.control));
        (held, peers) = (member.memory, Some(member.peers));
        member.supplier
    });
    let authenticator =
        handles.authenticator.take().map(|links| authenticate(start, links, clock, &stop));
    let authenticator = authenticator.transpose()?;
    let tiles = seat(start, agents, sleeper, clock, &stop)?;
    move_to_housekeeping(start)?;
    if !signals.is_to_serve() {
        // Another thread is ending the process.
        return Ok(());
    }
    // Later allocations are not on the hot path, and must not count against the locked-memory
    // limit.
    let _ = memory::lock_no_more();
    // The control socket must be open before the ready file appears.
    let diagnosis = Arc::clone(&watch.diagnosis);
    control.iter().for_each(|control| hear_operators(start, control, &diagnosis));
    registration::start(start, address, listener.as_ref()).map_err(no_thread)?;
    let admin =
        admin::start(start, (listener, readers), &mut handles, (&control, peers), &diagnosis);
    let admin = admin.map_err(no_thread)?;
    ready.publish(address).map_err(|error| Failure::new(exit::USAGE, error))?;
    supervisor.ready(address);
    let shadow = shadow.with_read_pause(background::SHADOW_READ_PAUSE_NS);
    background::start(shadow, Lowest, clock.clone(), Arc::clone(&stop)).map_err(no_thread)?;
    if let Some(supplier) = supplier {
        background::start(supplier, Normal, clock.clone(), Arc::clone(&stop)).map_err(no_thread)?;
    }
    let mut look = |handles: &mut Handles| {
        supervisor.look(&tiles, control.as_deref());
        watch.look(handles, clock.now(), admin.as_deref());
        must_restart.as_ref().is_some_and(|must| must.cause().is_some())
    };
    let reload = || crate::reread::run(start, authenticator.as_ref(), admin.as_deref());
    let ending = serve_on(signals, reload, &mut handles, &mut look);
    ready.remove();
    if ending == Ending::Anew {
        say::begins_anew(must_restart.and_then(|must| must.cause()));
        events::finish();
        return Err(member::begin_anew(held, &start.cpus));
    }
    supervisor.stopping();
    diagnosis.note(|facts| facts.is_stopping = true);
    say::stopping();
    control.inspect(|control| control.step_down());
    handles.stop.set(true);
    wait_for_clients(signals);
    stop.store(true, Ordering::Release);
    tiles.into_iter().for_each(tile::Running::join);
    authenticator.into_iter().for_each(authenticator::Running::join);
    if let Some((trace, path)) = trace {
        let what = |error| format!("{}: the trace: {error}", path.display());
        trace.write(path).map_err(|error| Failure::new(exit::USAGE, what(error)))?;
    }
    say::stopped(&handles, hot_alloc::counted());
    Ok(())
}

/// Confines the calling thread to the housekeeping CPUs, if the topology names any.
fn move_to_housekeeping(start: &Start) -> Result<(), Failure> {
    if start.topology.housekeeping.is_empty() {
        return Ok(());
    }
    cpu::confine_current(&start.topology.housekeeping)
        .map_err(|fault| Failure::new(exit::USAGE, fault))
}

/// Gives clients time to receive their last reports; a second signal cuts it short.
fn wait_for_clients(signals: &Signals) {
    let deadline = Instant::now() + STOP_GRACE;
    while Instant::now() < deadline && signals.wait(Watch::EVERY) != Some(Signal::Stop) {}
}

/// Opens a cluster member's control socket. A failure is only logged.
pub(crate) fn hear_operators(
    start: &Start,
    control: &Arc<control::Replicator>,
    diagnosis: &Arc<Diagnosis>,
) {
    let data = &start.settings.data_dir;
    if let Err(error) = control::serve(data, Arc::clone(control), Arc::clone(diagnosis)) {
        say::event!(
            HostLimit,
            "no control socket in {}: {error}. The node serves orders, but `gavel cluster` \
             cannot reach it",
            data.display()
        );
    }
}

/// Boxes an agent for a tile, with tracing of its duty cycles if requested.
fn placed(agent: impl Agent + Send + 'static, trace: Option<&Trace>) -> Box<dyn Agent + Send> {
    match trace {
        Some(trace) => Box::new(trace.of(agent)),
        None => Box::new(agent),
    }
}

/// Why a node stops serving.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    /// A signal asked the node to stop.
    Stop,
    /// The node has executed records that its cluster's log lacks, so it must restart.
    Anew,
}

/// The main loop: handles signals and calls `look` periodically, until the node must stop. `look`
/// returns true if the node must restart.
pub(crate) fn serve_on(
    signals: &Signals,
    reload: impl Fn(),
    handles: &mut Handles,
    look: &mut impl FnMut(&mut Handles) -> bool,
) -> Ending {
    loop {
        match signals.wait(Watch::EVERY) {
            Some(Signal::Stop) => {
                // Check once more, so that a very recent clock step is saved for the next start.
                look(handles);
                return Ending::Stop;
            }
            Some(Signal::Snapshot) => handles.snapshot_asked.add(1),
            Some(Signal::ReadAgain) => crate::reload::run(&reload),
            Some(Signal::Pause) => say::no_pause(),
            None => {}
        }
        if look(handles) {
            return Ending::Anew;
        }
    }
}

/// Starts the authenticator thread on the housekeeping CPUs.
fn authenticate(
    start: &Start,
    links: AuthenticatorLinks,
    clock: &SystemClock,
    stop: &Arc<AtomicBool>,
) -> Result<authenticator::Running, Failure> {
    let verifier = Ed25519::new().map_err(|error| {
        Failure::new(exit::USAGE, format!("randomness for challenges: {error}"))
    })?;
    let agent = Authenticator::new(start.keys.clone(), links, verifier);
    let cpus = start.topology.housekeeping.clone();
    authenticator::start(agent, clock.clone(), cpus, Arc::clone(stop)).map_err(no_thread)
}

/// Explains a failure to spawn a thread, for which the OS says only "Resource temporarily
/// unavailable".
pub(crate) fn no_thread(error: std::io::Error) -> Failure {
    let what = format!(
        "a thread cannot be started: {error}. Raise the limit on threads (ulimit -u, systemd \
         TasksMax, docker --pids-limit), or on memory (ulimit -v, -l)"
    );
    Failure::new(exit::USAGE, what)
}

/// Starts the tiles with their agents, one at a time. Returns once every tile's thread is set up.
fn seat(
    start: &Start,
    mut agents: Vec<Box<dyn Agent + Send>>,
    mut sleeper: Option<Sleeper>,
    clock: &SystemClock,
    stop: &Arc<AtomicBool>,
) -> Result<Vec<tile::Running>, Failure> {
    let mut tiles = Vec::new();
    for tile in &start.topology.tiles {
        let mut mine = Vec::new();
        for name in start.topology.agents_of(tile) {
            // A single node has no replicator.
            mine.extend(agents.extract_if(.., |agent| agent.name() == name));
        }
        if mine.is_empty() {
            continue;
        }
        let (placed_in, placed) = mpsc::sync_channel(1);
        let running =
            tile::start(tile, mine, clock.clone(), Arc::clone(stop), sleeper.take(), move |how| {
                // The receiver waits below; if it is gone the node is ending anyway.
                let _ = placed_in.send(how);
            });
        tiles.push(running.map_err(no_thread)?);
        let seated = placed.recv().unwrap_or_else(|_| Err("the tile ended".into()));
        seated
            .map_err(|what| Failure::new(exit::USAGE, format!("tile {:?}: {what}", tile.name)))?;
    }
    Ok(tiles)
}
