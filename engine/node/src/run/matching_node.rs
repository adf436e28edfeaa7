//! The life cycle of a matching node.
//!
//! Inputs -> outputs: a checked [`Start`] -> a node that serves until it is asked to stop.
//! Invariants: no client is served before recovery has succeeded and memory is allocated and
//! locked; a failed write ends the process with its own status.
//! Limits: `STOP_GRACE` for clients to be told that the node stops; `STOP_WRITE_WAIT`.
//! Not here: agents (gavel-pipeline), ports (gavel-io).

use super::agent_schedule::{Schedule, Turns};
use super::archiving::Archiving;
use super::banner::{Banner, Times};
use super::clock_and_disk_monitor::Watch;
use super::duty_cycle_trace::{Trace, Traced};
use super::feed_thread_placement::{self, FEED, News, Waker};
use super::handshakes::Handshakes;
use super::idle_strategy::Idler;
use super::main_loop::{Life, Serving, reexec};
use super::order_transport_setup::{self, OrderEgress, OrderIngress, Transport};
use super::recover::{Recovered, Storage};
use super::signals::{Signal, Signals};
use super::systemd;
use super::{agent_thread, authenticator, directory_registration, lifecycle_messages, reload};
use crate::accepted_client_keys::KeySender;
use crate::admin::{self, Listener};
use crate::cluster::start_member::Member;
use crate::disk::concrete_node_types::Node;
use crate::disk::fail_stop::FailStop;
use crate::disk::lock_data_directory;
use crate::events::{self, Kind, event};
pub use crate::exit::Failure;
use crate::exit::no_thread;
use crate::feed;
use crate::observe::{Agents, Examiner};
use crate::poison::{applied_high_water_mark, crash_report};
use crate::start::ready_file::ReadyFile;
use crate::start::{Start, resource_checks, tuning_checks};
use crate::venue::configured_reference_data::Found;
use crate::void_poison_record::startup::{self, Next};
use gavel_book::Book;
use gavel_config::{HotAlloc, Tile};
use gavel_contract::Clock;
use gavel_io::ed25519_auth::Ed25519;
use gavel_io::thread_wakeup::{self, Sleeper};
use gavel_io::{allocation_guard, cpu, memory_locking};
use gavel_pipeline::{Assembly, Handles, NewMachine};
use gavel_types::Nanos;
use std::hash::{BuildHasher, RandomState};
use std::net::SocketAddr;
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

/// How long a stopping node waits for its clients to be notified.
const STOP_GRACE: Duration = Duration::from_millis(500);
/// How long a stopping member then waits for its disk.
const STOP_WRITE_WAIT: Duration = Duration::from_secs(20);

type Ports = (SocketAddr, Handshakes, Option<Listener>, Option<feed::Sockets>);

/// Starts a node and serves until it is asked to stop.
///
/// # Errors
/// [`Failure`] with the exit status and what to tell the operator.
pub fn serve(start: &Start) -> Result<(), Failure> {
    let life = Life::begin(start)?;
    let began = Instant::now();
    let settings = &start.settings;
    let mut banner = Banner::begin(start);
    move_near_tiles(start)?;
    let verdict = resource_checks::check(start);
    verdict.warnings.iter().for_each(|warning| event!(HostLimit, "{warning}"));
    let untuned = verdict.refusal.map_or_else(|| tuning_checks::check(start), Err);
    let untuned = untuned.map_err(Failure::usage)?;
    let (mut storage, store) =
        Storage::open(start, lock_data_directory::for_matching(&settings.data_dir)?)?;
    crash_report::install(&settings.data_dir).map_err(no_thread)?;
    let next = startup::before_recovery(settings, systemd::failed)
        .map_err(|why| Failure::new(crate::exit::RECOVERY, format!("{why:#}")))?;
    if next == Next::Restart {
        drop((storage, store));
        events::finish();
        return Err(reexec(None, &start.cpus));
    }
    banner.storage(start, &storage.directory, &store);
    start.identity.open(settings)?;
    let Transport { address, ingress, egress, handshakes, peers, readiness, names, memory } =
        order_transport_setup::open(start, &life.clock)?;
    names.iter().for_each(|name| banner.add("transport", name));
    let listener = admin::listen(start)?;
    let feed = settings.feed.as_ref().map(feed::Sockets::open).transpose()?;
    feed.iter().for_each(|feed| banner.add("feed", &feed.describe()));
    let opening = began.elapsed();
    let plan = settings.plan.book.clone();
    let hash_key = RandomState::new().hash_one(());
    let make: NewMachine<Book> = Box::new(move || {
        Book::new(&plan).with_hash_key(hash_key).with_probe(Some(crash_report::own_probe()))
    });
    let ports = (store, ingress, egress);
    let mut recovered =
        storage.recover((start, &life.clock), (&settings.plan, make), ports, peers)?;
    recovered.readiness.extend(readiness);
    recovered.node.handles.memory.extend(memory);
    crash_report::follow_commit(recovered.node.handles.commit.clone());
    applied_high_water_mark::keep_noting(&settings.data_dir).map_err(no_thread)?;
    startup::answer_peers(&settings.data_dir);
    start.identity.start(settings)?;
    if next == Next::RecoverCautiously {
        let until = Nanos(life.clock.now().mono.0 + startup::CAUTION_NS);
        let node = &mut recovered.node;
        match recovered.member {
            Some(_) => node.sequencer.execute_committed_only(until),
            None => node.executor.apply_durable_only(node.handles.durable.clone(), until),
        }
    }
    if recovered.member.is_some() {
        recovered.node.shadow.fetch_history();
    }
    let archive = Archiving::attach(&mut recovered.node, settings, &storage.directory)?;
    let handles = &recovered.node.handles;
    let locking = Instant::now();
    let locked = memory_locking::lock_all();
    let times = Times { whole: began.elapsed(), opening, locking: locking.elapsed() };
    banner.add("recovery", &lifecycle_messages::recovered(handles));
    banner.memory(handles, &locked);
    banner.times(handles, &times);
    untuned.inspect(|summary| banner.add("not tuned", summary));
    banner.print(start, address, listener.as_ref().map(|it| it.describe(start)).as_deref());
    allocation_guard::set_mode(match settings.hot_alloc {
        HotAlloc::Count => allocation_guard::HotMode::Count,
        HotAlloc::Abort => allocation_guard::HotMode::Abort,
    });
    run(life, recovered, archive, &storage.ready, (address, handshakes, listener, feed))
}

/// Starts the threads of a recovered node, serves, and stops them.
fn run(
    mut life: Life<'_>,
    Recovered { mut node, member, watch, readiness }: Recovered<Book, OrderIngress, OrderEgress>,
    mut archive: Option<Archiving>,
    ready: &Arc<ReadyFile>,
    (address, handshakes, listener, feed): Ports,
) -> Result<(), Failure> {
    let found = follow_reference_data(&life, &mut node);
    let (authenticator, keys) = authenticate(&life, &mut node, &found)?;
    node.egress.wake_shadow_by(life.shadow.waker());
    node.shadow.wake_tile_by(thread_wakeup::tile_waker());
    let Assembly { gateway, sequencer, journal, executor, egress, shadow, mut handles, .. } = node;
    let start = life.start;
    let (replicator, mut member) = member.unzip();
    let trace = start.trace.as_ref().map(|_| Trace::new(&life.clock));
    let (probes, readers) = crate::observe::probes(&life.clock, listener.is_some());
    let news = News::of(&handles);
    let feed = feed.zip(handles.feed.take()).map(|(sockets, links)| sockets.attach(links, address));
    let (feed, servers) = feed.unzip();
    let traced = trace.as_ref();
    let journal = FailStop(journal, Arc::clone(ready));
    let agents = Schedule {
        gateway: Some(Traced::new(probes.gateway.attach(gateway), traced)),
        sequencer: Some(Traced::new(probes.sequencer.attach(sequencer), traced)),
        replicator: replicator.map(|it| Traced::new(probes.replicator.attach(it), traced)),
        journal: Some(Traced::new(probes.journal.attach(journal), traced)),
        executor: Some(Traced::new(probes.executor.attach(executor), traced)),
        egress: Some(Traced::new(probes.egress.attach(egress), traced)),
        feed: feed.map(|it| Box::new(Traced::new(it, traced)) as _),
        ..Schedule::default()
    };
    // A sleeper lets a tile wait for I/O readiness. Without one, an idle tile polls for work at
    // short intervals.
    let sleeper = (start.topology.tiles.len() == 1).then(|| Sleeper::new(&readiness).ok());
    move_to_housekeeping(start)?;
    handshakes.start().map_err(no_thread)?;
    let tiles = start_tiles(&life, agents, sleeper.flatten(), news)?;
    if !life.signals.begin_serving() {
        // Another thread is ending the process.
        return Ok(());
    }
    // Later allocations are not on the hot path, and must not count as locked memory.
    let _ = memory_locking::lock_no_more();
    directory_registration::start(start, address, listener.as_ref(), &handles.durable)
        .map_err(no_thread)?;
    archive.iter_mut().for_each(|archive| archive.poll(&watch.diagnosis));
    let probed = (readers, if member.is_some() { Agents::Member } else { Agents::Single });
    let mut examiner = Examiner::new(start, probed, &handles, member.as_ref(), &watch.diagnosis);
    examiner.feed = servers.as_ref().map(|it| Arc::clone(&it.figures));
    let (shadow, asker) =
        crate::venue::shadow_query_server::answering(shadow.paced(), Arc::clone(&life.shadow));
    let node = (examiner, member.as_ref());
    let service =
        admin::start(node, listener, &mut handles, (asker, keys), found).map_err(no_thread)?;
    servers.map_or(Ok(()), |servers| serve_feed(servers, &service))?;
    archive.iter_mut().try_for_each(|archive| archive.watch(&service.writer))?;
    let handles = &mut handles;
    let reload = &|| reload::run(start, &service);
    let serving = Serving {
        address,
        ready,
        tiles: &tiles,
        handles,
        member: member.as_mut(),
        admin: Some(&*service),
        watch,
        archive: archive.as_mut(),
        reload,
    };
    life.serve(shadow, serving)?;
    events::announce(Kind::Stopping, "Stopping: telling clients.");
    member.iter().for_each(|member| member.control.step_down());
    handles.stop.set(true);
    thread_wakeup::ring();
    wait_for_clients(&life.signals);
    let written = member.iter().try_for_each(|member| wait_for_log(member, handles, &life.signals));
    if archive.is_some() {
        wait_for_executor(handles, &life.signals);
    }
    life.end(tiles);
    archive.iter_mut().for_each(Archiving::drain);
    authenticator.join();
    admin::remove_socket(&start.settings.data_dir);
    trace.zip(start.trace.as_deref()).map_or(Ok(()), write_trace)?;
    lifecycle_messages::stopped(handles, allocation_guard::counted());
    written
}

fn write_trace((trace, path): (Trace, &std::path::Path)) -> Result<(), Failure> {
    let failure = |error| Failure::usage(format!("{}: the trace: {error}", path.display()));
    trace.write(path).map_err(failure)
}

/// Starts the feed's recovery servers, which take their snapshots from the shadow.
fn serve_feed(servers: feed::Servers, service: &Arc<admin::Service>) -> Result<(), Failure> {
    let service = Arc::clone(service);
    let reads = service.reader.replicator.as_ref().map(|it| it.reads.clone());
    let snapshot = move |channel| service.writer.feed_snapshot(channel);
    servers.start(&reads.unwrap_or_default(), snapshot).map_err(no_thread)
}

/// Confines the calling thread to the topology's CPUs before it allocates the tiles' memory. Linux
/// takes a page from the NUMA node of the thread that first touches it.
fn move_near_tiles(Start { topology, .. }: &Start) -> Result<(), Failure> {
    if topology.housekeeping.is_empty() || topology.pinned().next().is_none() {
        return Ok(());
    }
    let cpus: Vec<usize> = topology.pinned().chain(topology.housekeeping.iter().copied()).collect();
    cpu::confine_current(&cpus).map_err(Failure::usage)
}

/// Confines all threads that exist so far to the housekeeping CPUs, if the topology names any.
fn move_to_housekeeping(start: &Start) -> Result<(), Failure> {
    if start.topology.housekeeping.is_empty() {
        return Ok(());
    }
    cpu::confine_process(&start.topology.housekeeping).map_err(Failure::usage)
}

/// Gives clients time to receive their last reports; a second signal cuts it short.
fn wait_for_clients(signals: &Signals) {
    let deadline = Instant::now() + STOP_GRACE;
    while Instant::now() < deadline && signals.wait(Watch::EVERY) != Some(Signal::Stop) {}
}

/// Lets the journal write what a member has received: a weak rule has counted on those copies. A
/// full disk or a second signal cuts it short.
fn wait_for_log(member: &Member, handles: &Handles, signals: &Signals) -> Result<(), Failure> {
    let Some(last) = member.control.halt() else { return Ok(()) };
    let deadline = Instant::now() + STOP_WRITE_WAIT;
    let durable = || handles.durable.read().index;
    while durable() < last {
        let gives_up = signals.wait(Watch::EVERY) == Some(Signal::Stop)
            || handles.intake.is_set()
            || Instant::now() >= deadline;
        if gives_up && durable() < last {
            lifecycle_messages::unwritten(durable(), last);
            let what = "the node has stopped before its disk had all records. Check the disk";
            return Err(Failure::new(crate::exit::STORAGE, what));
        }
    }
    Ok(())
}

/// Lets the executor apply what is committed, because the archive takes only applied records. A
/// second signal cuts it short.
fn wait_for_executor(handles: &Handles, signals: &Signals) {
    let committed = handles.commit.read().index.min(handles.durable.read().index);
    let deadline = Instant::now() + STOP_WRITE_WAIT;
    while handles.applied.read().index < committed
        && Instant::now() < deadline
        && signals.wait(Watch::EVERY) != Some(Signal::Stop)
    {}
}

/// Starts the authenticator thread on the housekeeping CPUs.
fn authenticate(
    Life { start, clock, stop, .. }: &Life<'_>,
    node: &mut Node<Book, OrderIngress, OrderEgress>,
    found: &Found,
) -> Result<(authenticator::Running, KeySender), Failure> {
    let verifier = Ed25519::new()
        .map_err(|error| Failure::usage(format!("randomness for challenges: {error}")))?;
    let links = node.handles.authenticator.take().expect("one authenticator is started");
    let cpus = start.topology.housekeeping.clone();
    let admitted = Arc::clone(&found.admitted);
    let (running, keys) =
        authenticator::start((links, verifier), admitted, clock.clone(), cpus, Arc::clone(stop))
            .map_err(no_thread)?;
    node.gateway.wake_authenticator_by(keys.thread.waker());
    Ok((running, keys))
}

/// Reads the recovered reference data, and sets up two agents before they run: the gateway learns
/// whether clients need keys, and the sequencer drops `[[hours]]` if calendars have replaced them.
fn follow_reference_data(
    life: &Life<'_>,
    node: &mut Node<Book, OrderIngress, OrderEgress>,
) -> Found {
    let since = node.handles.recovered.last.time;
    let now = life.clock.now().utc;
    let found = Found::new(life.start, node.executor.machine(), since, now);
    node.gateway.require_keys(found.admitted.is_required);
    node.gateway.expect_plaintext(found.admitted.plaintext);
    if life.start.settings.is_open {
        node.gateway.open_to_all();
    }
    node.gateway.trust_keys_through(found.admitted.term);
    if found.is_founded() {
        node.sequencer.end_hours();
    }
    found
}

/// Starts the tiles with their agents, one at a time. Returns once every tile's thread is set up.
fn start_tiles(
    life: &Life<'_>,
    mut agents: impl Turns + Send + 'static,
    mut sleeper: Option<Sleeper>,
    news: Option<News>,
) -> Result<Vec<agent_thread::Running>, Failure> {
    let topology = &life.start.topology;
    let mut tiles = Vec::new();
    if let Some((news, (tile, idler))) = news.zip(feed_thread_placement::tile(topology))
        && let Some(feed) = agents.split_off(&[FEED])
    {
        let running = start_tile(life, &tile, Box::new(feed), idler)?;
        agents.set_feed(Box::new(Waker(news, running.thread())));
        tiles.push(running);
    }
    for tile in &topology.tiles {
        // A node may have no replicator, and no feed.
        if let Some(mine) = agents.split_off(&topology.agents_of(tile)) {
            let idler = Idler::new(tile.idle, sleeper.take()).fitted_to_build();
            tiles.push(start_tile(life, tile, Box::new(mine), idler)?);
        }
    }
    Ok(tiles)
}

fn start_tile(
    Life { start, clock, stop, .. }: &Life<'_>,
    tile: &Tile,
    agents: Box<impl Turns + Send + 'static>,
    idler: Idler,
) -> Result<agent_thread::Running, Failure> {
    let (placed_in, placed) = mpsc::sync_channel(1);
    // A new thread inherits the housekeeping CPUs, if there are any.
    let place = (tile, (!start.topology.housekeeping.is_empty()).then(|| start.cpus.clone()));
    let running =
        agent_thread::start(place, agents, clock.clone(), Arc::clone(stop), idler, move |how| {
            // A failed send means that the main thread no longer waits, so the node is ending.
            let _ = placed_in.send(how);
        });
    let running = running.map_err(no_thread)?;
    let pinned = placed.recv().unwrap_or_else(|_| Err("the tile ended".into()));
    pinned.map_err(|what| Failure::usage(format!("tile {:?}: {what}", tile.name)))?;
    Ok(running)
}
