//! The life cycle of a cluster member whose state machine is the directory instead of the book.
//!
//! Inputs -> outputs: a [`Start`] and a service -> a node that serves until stopped.
//! Invariants: sequencer, journal and replicator have a tile of their own, so a slow request
//! delays no heartbeat.
//! Not here: the service's protocol; the admin API (admin/directory_member.rs).

pub use crate::admin::DirectoryMember;

use super::agent_schedule::AnySchedule;
use super::idle_strategy::Idler;
use super::main_loop::{Life, Serving};
use super::recover::{Recovered, Storage};
use super::{agent_thread, lifecycle_messages};
use crate::admin;
use crate::cluster::peer_network_maintenance;
use crate::disk::fail_stop::FailStop;
use crate::disk::lock_data_directory;
use crate::events::{self, Kind, event};
use crate::exit::{Failure, no_thread};
use crate::observe::health_issues::Diagnosis;
use crate::observe::{Agents, Examiner};
use crate::start::Start;
use gavel_contract::{AT_ONCE, Agent, CopyRule, Now};
use gavel_directory::Directory;
use gavel_history::data_directory::node_kind;
use gavel_io::clock::SystemClock;
use gavel_io::thread_wakeup::{self, Sleeper};
use gavel_pipeline::{NewMachine, NoOrders, Replica, ReplicaParts, Sequencer};
use gavel_replication::ReadIndex;
use gavel_types::{Index, Nanos};
use std::net::SocketAddr;
use std::sync::Arc;
use std::task::Waker;

/// What the node hands to the *service*, the thread that serves the directory's clients.
pub struct Hosted {
    pub replica: Replica<Directory>,
    pub clock: SystemClock,
    pub node: Arc<DirectoryMember>,
    /// The node's health issues, to which the service may add its own.
    pub diagnosis: Arc<Diagnosis>,
}

/// A service that runs on a thread of its own.
pub trait Service {
    /// The address that clients connect to.
    fn address(&self) -> SocketAddr;

    /// A waker that the node calls when new records are ready, or a linearizable read may proceed.
    fn waker(&self) -> Waker;

    /// Reloads the service's files, and returns once they are in force.
    ///
    /// # Errors
    /// If the files cannot be used, or are not in force in time.
    fn reload(&self) -> Result<(), String>;

    /// Before the node stops: sends clients elsewhere, and completes the calls under way.
    fn drain(&self);
}

fn reload(start: &Start, service: &dyn Service) {
    peer_network_maintenance::reload_key(start);
    match service.reload() {
        Ok(()) => event!(Reloaded, "[directory_server] and its files are reloaded"),
        Err(why) => event!(ReloadFailed, "{why}"),
    }
}

/// Starts the thread that serves clients.
pub type StartService<'a> = Box<dyn FnOnce(Hosted) -> Result<Box<dyn Service + 'a>, Failure> + 'a>;

/// Serves until it is asked to stop. Not generic, so that the agents are compiled in this crate
/// only.
///
/// # Errors
/// [`Failure`] with the exit status and what to tell the operator.
///
/// # Panics
/// If the configuration has no `[cluster]` section.
pub fn serve(start: &Start, service: StartService<'_>) -> Result<(), Failure> {
    let mut life = Life::begin(start)?;
    let (mut storage, store) =
        Storage::open(start, lock_data_directory::for_hosted(&start.settings.data_dir)?)?;
    let plan = node_kind::hosted_plan(&start.settings);
    let clock = life.clock.clone();
    let make: NewMachine<Directory> = Box::new(Directory::default);
    let Recovered { node, member, watch, readiness } =
        storage.recover((start, &clock), (&plan, make), (store, NoOrders, NoOrders), None)?;
    let (mut replicator, mut member) = member.expect("a directory node has a [cluster] section");
    replicator.0.announce_commits();
    events::announce(
        Kind::Startup,
        &format!("  recovery    {}", lifecycle_messages::recovered(&node.handles)),
    );
    let reads = replicator.0.read_index();
    let ReplicaParts { replica, sequencer, journal, mut shadow, mut handles } =
        node.into_replica(reads.clone());
    shadow.wake_tile_by(thread_wakeup::tile_waker());
    let (probes, readers) = crate::observe::probes(&clock, false);
    let probed = (readers, Agents::Hosted);
    let diagnosis = Arc::clone(&watch.diagnosis);
    let examiner = Examiner::new(start, probed, &handles, Some(&member), &diagnosis);
    let node = DirectoryMember::new(examiner, &member);
    let service =
        service(Hosted { replica, clock: clock.clone(), node: Arc::clone(&node), diagnosis })?;
    let address = service.address();
    let waker = service.waker();
    let agents = Box::new(AnySchedule {
        sequencer: Some(Box::new(Waking { sequencer, reads, waker, seen: Default::default() })),
        replicator: Some(Box::new(probes.replicator.attach(replicator))),
        journal: Some(Box::new(FailStop(journal, Arc::clone(&storage.ready)))),
        ..AnySchedule::default()
    });
    let place = &start.topology.tiles[0];
    let idler =
        Idler::new(place.idle, Sleeper::new(&readiness).ok()).without_polling().fitted_to_build();
    let tile =
        agent_thread::start((place, None), agents, clock, Arc::clone(&life.stop), idler, drop);
    let tiles = vec![tile.map_err(no_thread)?];
    if !life.signals.begin_serving() {
        return Ok(());
    }
    node.start().map_err(no_thread)?;
    if start.settings.cluster.as_ref().is_some_and(|it| it.plan.ack != CopyRule::QUORUM) {
        event!(
            ConfigSuspect,
            "cluster.ack has no effect: a directory acknowledges by the rule quorum"
        );
    }
    event!(Startup, "the directory serves etcd's API and the binary protocol on {address}");
    let serving = Serving {
        address,
        ready: &storage.ready,
        tiles: &tiles,
        handles: &mut handles,
        member: Some(&mut member),
        admin: None,
        watch,
        archive: None,
        reload: &|| reload(start, &*service),
    };
    life.serve(shadow.paced(), serving)?;
    service.drain();
    member.control.step_down();
    life.end(tiles);
    admin::remove_socket(&start.settings.data_dir);
    event!(Stopped, "stopped; durable up to record {}", handles.durable.read().index);
    Ok(())
}

/// The sequencer, which also wakes the service for new records and for reads that may proceed.
struct Waking {
    sequencer: Sequencer,
    reads: ReadIndex,
    waker: Waker,
    seen: (u64, Index),
}

impl Agent for Waking {
    fn name(&self) -> &'static str {
        self.sequencer.name()
    }

    fn due_at(&mut self, now: Nanos) -> Nanos {
        if self.reads.answered() == self.seen.0 { self.sequencer.due_at(now) } else { AT_ONCE }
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
