//! One process of the node: made by `assemble()`, as in production.
//!
//! Inputs -> outputs: a disk and a network -> agents to be given turns.
//! Invariants: recovery agrees with the oracle before the first cycle; the shadow's output is
//! checked before another agent acts on it.
//! Not here: when a process dies.

use super::world::World;
use crate::shared::check::{Oracle, Shared, Snapshots, Verdict, Violation};
use crate::shared::client::SimClient;
use crate::shared::crash::CrashPoint;
use crate::shared::machine::SimBook;
use crate::shared::mutation::Mutation;
use crate::shared::net::Net;
use crate::shared::ports::{
    NetEgress, PortContext, SimEgress, SimFiles, SimIngress, SimReader, SimStore, StartClock,
};
use crate::shared::timeline::Happened;
use crate::shared::turns::Turns;
use gavel_book::Book;
use gavel_contract::{Agent, Now, Plan, SegmentNo};
use gavel_journal::simulated_disk::MemoryDisk;
use gavel_pipeline::snapshot::Plain;
use gavel_pipeline::{Assembly, Handles, PortTypes, Ports, ShadowNews, StartMode, assemble};
use gavel_tls::{Handshaker, Identity, TlsIngress};
use gavel_types::Index;
use std::sync::{Arc, LazyLock, OnceLock};
use std::task::Waker;

/// The number of agents in a node.
pub(crate) const AGENTS: usize = 6;

/// The shadow's index among the agents.
pub(crate) const SHADOW: usize = 5;

/// Records after which the node updates a key of TLS.
const RECORDS_PER_KEY: u64 = 20;

static IDENTITY: LazyLock<Arc<OnceLock<Identity>>> =
    LazyLock::new(|| Arc::new(Identity::generate().expect("the system gives randomness").into()));

pub(crate) struct NodePorts;

impl PortTypes for NodePorts {
    type Store = SimStore;
    type Log = SimReader;
    type Files = SimFiles;
    type Codec = Plain;
    type Ingress = TlsIngress<SimIngress>;
    type Egress = SimEgress;
}

/// A running process.
pub(crate) struct Node {
    pub(super) assembly: Assembly<SimBook, NodePorts>,
    pub(super) crash: CrashPoint,
    pub(super) turns: Turns,
    pub(super) handshaker: Handshaker,
    /// The last snapshot that was checked, and the last checked floor (the first log segment still
    /// needed).
    announced: Index,
    floor: SegmentNo,
}

impl Node {
    /// Starts a process, and compares its recovered state with the oracle's. Returns None if an
    /// injected storage failure made it refuse to start.
    ///
    /// # Errors
    /// If recovery refuses for another reason, or the state differs from the log's.
    pub(crate) fn start(world: &mut World) -> Result<Option<Self>, Violation> {
        let now = world.now();
        let incarnation = world.incarnation;
        let mutation = world.mutation;
        let World { plan, disk, net, checkers, countdown, oracle, snapshots, .. } = world;
        let told = checkers.borrow().durable.told();
        let honest = oracle.extend(disk, &mut checkers.borrow_mut().sights)?;
        if honest.last.index < told {
            return Err(Violation::new(
                "survival",
                format!(
                    "clients were told of record {told}, and the log that survived ends at {}",
                    honest.last.index
                ),
            ));
        }
        checkers.borrow_mut().ledger.confirm(oracle)?;
        snapshots.on_start(disk)?;
        let crash = CrashPoint::default();
        let context = PortContext {
            crash: crash.clone(),
            checkers: checkers.clone(),
            countdown: countdown.clone(),
            mutation,
        };
        let failed = || (countdown.failed(), disk.file_calls_failed());
        let failed_before = failed();
        let store = SimStore::new(disk, &plan.journal, context.clone());
        net.listen();
        let mut log = SimReader::new(disk, &context);
        let (ingress, egress, handshaker) = order_port(net, plan, &context);
        let ports = Ports {
            store,
            log: SimReader::tailing(disk, &context),
            files: SimFiles::new(disk, context.clone()),
            codec: Plain,
            ingress,
            egress,
        };
        let of_book = plan.book.clone();
        let new_book = Box::new(move || SimBook::new(Book::new(&of_book), mutation));
        let number = match mutation {
            Some(Mutation::IncarnationReused) => incarnation.min(1),
            _ => incarnation,
        };
        let clock = StartClock(now);
        let assembled =
            assemble(plan, new_book, &mut log, number, &clock, ports, StartMode::Single);
        let assembly = match assembled {
            Ok(assembly) => assembly,
            Err(_) if failed() != failed_before => return Ok(None),
            Err(refusal) => {
                return Err(Violation::new("recovery", format!("it refuses: {refusal}")));
            }
        };
        if failed() == failed_before {
            snapshots.on_started(&assembly.handles.restart, disk)?;
        }
        note_start(&assembly.handles, incarnation, checkers);
        oracle.agree(assembly.executor.machine(), "after recovery")?;
        let announced = Index(0);
        let floor = SegmentNo(0);
        let turns = Turns::default();
        let mut node = Self { turns, handshaker, assembly, crash, announced, floor };
        node.plant(mutation);
        Ok(Some(node))
    }

    fn plant(&mut self, mutation: Option<Mutation>) {
        use gavel_journal::Mutation as InJournal;
        use gavel_pipeline::Mutation as InPipeline;
        use gavel_session::Mutation as InSessions;
        let Assembly { gateway, journal, executor, egress, shadow, .. } = &mut self.assembly;
        match mutation {
            Some(Mutation::DurableAtSubmit) => journal.plant(InJournal::DurableAtSubmit),
            Some(Mutation::DurableByAnyCompletion) => {
                journal.plant(InJournal::DurableByAnyCompletion);
            }
            Some(Mutation::ReleaseIgnored) => egress.plant(InPipeline::ReleaseIgnored),
            Some(Mutation::GatewayDropsWhenTight) => gateway.plant(InPipeline::DropsWhenTight),
            Some(Mutation::OrderOfReadiness) => gateway.plant(InPipeline::OrderOfReadiness),
            Some(Mutation::CutoffIgnored) => gateway.plant(InPipeline::CutoffIgnored),
            Some(Mutation::LaterBytesKeepPlace) => gateway.plant(InPipeline::LaterBytesKeepPlace),
            Some(Mutation::SequencesForgotten) => executor.plant(InSessions::SequencesForgotten),
            Some(Mutation::ShadowAheadOfDurable) => shadow.plant(InPipeline::ShadowAheadOfDurable),
            Some(Mutation::SnapshotIndexOffByOne) => {
                shadow.plant(InPipeline::SnapshotIndexOffByOne);
            }
            Some(Mutation::SessionsNotSaved) => shadow.plant(InPipeline::SessionsNotSaved),
            Some(Mutation::SnapshotNameNotSynced) => shadow.plant(InPipeline::DirectoryUnsynced),
            Some(Mutation::FloorOfNewest) => shadow.plant(InPipeline::FloorOfNewest),
            Some(Mutation::FloorBeforeDurable) => shadow.plant(InPipeline::FloorBeforeDurable),
            Some(Mutation::ReportsUnflushed) => shadow.plant(InPipeline::ReportsUnflushed),
            Some(Mutation::FetchOffByOne) => shadow.plant(InPipeline::FetchOffByOne),
            _ => {}
        }
        if let Some(rules) = mutation.and_then(Mutation::of_rules) {
            executor.plant(rules);
        }
    }

    /// Gives an agent its turn; returns its name and how much work there was.
    ///
    /// # Panics
    /// If there is no such agent.
    pub(crate) fn turn(&mut self, agent: usize, now: Now) -> (&'static str, usize) {
        let Assembly { gateway, sequencer, journal, executor, egress, shadow, .. } =
            &mut self.assembly;
        let agents: [&mut dyn Agent; AGENTS] =
            [gateway, sequencer, journal, executor, egress, shadow];
        (agents[agent].name(), self.turns.give(agents[agent], now, &self.crash))
    }

    /// Checks the shadow's announced snapshots and its floor before other agents see them.
    ///
    /// # Errors
    /// [`Violation`].
    pub(crate) fn watch_shadow(
        &mut self,
        disk: &MemoryDisk,
        checkers: &Shared,
        oracle: &mut Oracle,
        snapshots: &mut Snapshots,
    ) -> Verdict {
        let checkers = &mut *checkers.borrow_mut();
        let handles = &mut self.assembly.handles;
        let sure = checkers.durable.sure();
        if handles.shadowed.read().index > sure {
            let at = handles.shadowed.read().index;
            let what = format!("the shadow applied record {at}, and a crash now would keep {sure}");
            return Err(Violation::new("durable", what));
        }
        let newest = handles.snapshot.read().index;
        let floor = handles.floor.read().0;
        if newest > self.announced {
            // The snapshot that this process started from was checked at the start.
            let is_new = handles.restart.snapshot != Some(newest);
            self.announced = newest;
            oracle.follow(disk, sure, &mut checkers.sights)?;
            if is_new {
                snapshots.on_announced(newest, disk, oracle)?;
                checkers.sights.see("a snapshot");
                checkers.timeline.note(Happened::Snapshot { index: newest.0 });
            }
        }
        if SegmentNo(floor) > self.floor {
            self.floor = SegmentNo(floor);
            oracle.follow(disk, sure, &mut checkers.sights)?;
            snapshots.on_floor(self.floor, disk)?;
            checkers.timeline.note(Happened::GivenUp { below: floor });
        }
        while let Some(news) = handles.news.pop() {
            checkers.sights.see(match news {
                ShadowNews::Snapshot { .. } => continue,
                ShadowNews::AlreadyThere { .. } => "a snapshot asked for that is there",
                ShadowNews::GaveUp { .. } => "a snapshot given up",
                ShadowNews::ReportsLost { .. } => "stored reports lost",
                ShadowNews::HistoryDamaged { .. } => "stored history damaged",
                ShadowNews::TradesLost { .. } => "stored trades lost",
                ShadowNews::Litter { .. } => "a file that could not be removed",
                ShadowNews::Diverged { .. }
                | ShadowNews::PeerDiverged { .. }
                | ShadowNews::Repaired { .. } => "the state is wrong",
                ShadowNews::Damaged { .. } | ShadowNews::DamageRepaired { .. } => "damage is found",
                ShadowNews::Stopped { .. } => "the shadow stops",
            });
            checkers.timeline.note(Happened::Shadow { what: format!("{news:?}") });
        }
        Ok(())
    }

    /// True if the shadow has applied all durable records, or has stopped.
    #[must_use]
    pub(crate) fn shadow_is_at_rest(&self) -> bool {
        let Assembly { shadow, handles, .. } = &self.assembly;
        shadow.is_stopped() || handles.shadowed.read().index == handles.durable.read().index
    }

    /// Checks the book's invariants and compares the state with the oracle's. Call it once every
    /// record is applied and durable.
    ///
    /// # Errors
    /// [`Violation`].
    pub(crate) fn agree(&self, oracle: &Oracle) -> Result<(), Violation> {
        let machine = self.assembly.executor.machine();
        machine.machine().book().verify();
        oracle.agree(machine, "in the end")?;
        let shadow = self.assembly.shadow.machine();
        shadow.map_or(Ok(()), |machine| oracle.agree(machine, "in the end, the shadow of"))
    }

    /// How far the log is applied, and how far it is durable, by the node's own watermarks.
    #[must_use]
    pub(crate) fn progress(&self) -> (Index, Index) {
        let handles = &self.assembly.handles;
        (handles.applied.read().index, handles.durable.read().index)
    }

    /// The number of the next report that the node will make for a client.
    pub(crate) fn next_report(&self, client: &SimClient) -> u64 {
        client.next_report_of(self.assembly.executor.machine())
    }
}

/// Wraps the network in TLS, as a node wraps its transport.
fn order_port(
    net: &Net,
    plan: &Plan,
    context: &PortContext,
) -> (TlsIngress<SimIngress>, SimEgress, Handshaker) {
    let halves = (SimIngress::new(net, context.clone()), NetEgress(net.clone()));
    let slots = plan.session.connections_max as usize;
    let (mut ingress, mut egress, mut handshakers) =
        gavel_tls::wrap(halves, slots, &IDENTITY, vec![Waker::noop().clone()]);
    egress.limit_keys(RECORDS_PER_KEY);
    ingress.mutation = context.mutation.and_then(Mutation::of_tls);
    egress.mutation = ingress.mutation;
    (ingress, SimEgress::new(net, egress, context.clone()), handshakers.remove(0))
}

/// Records a start in the timeline.
fn note_start(handles: &Handles, incarnation: u64, checkers: &Shared) {
    let last = handles.recovered.last.index;
    let cut = handles.recovered.cut.map_or(String::new(), |cut| cut.to_string());
    let checkers = &mut *checkers.borrow_mut();
    checkers.durable.on_start(last);
    let last = last.0;
    if !cut.is_empty() {
        checkers.sights.see("a torn block is cut");
    }
    if handles.restart.snapshot.is_some() {
        checkers.sights.see("a start from a snapshot");
    }
    if !handles.restart.passed_over.is_empty() {
        checkers.sights.see("a start from an older snapshot");
    }
    checkers.timeline.note(Happened::Started { incarnation, last, cut });
}
