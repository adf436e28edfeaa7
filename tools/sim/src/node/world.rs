//! The scheduler of a single node, its disk, its network and its clients.
//!
//! One thread and virtual time. At every step the seed picks an actor: an agent (with changing
//! weights), the disk, a client, the handshaker, or the fault injector. Time advances a little with
//! each step, and jumps when all are idle. Busy periods, in which clients submit, alternate with
//! quiet ones, in which the idle log records how far it is durable and sessions are kept alive.
//!
//! Inputs -> outputs: a seed and a profile -> a storm (faults under load), a calm (no faults), and
//! the final checks.
//! Invariants: the same seed, profile and mutation give the same events, bit for bit.
//! Limits: [`STEPS_MAX`], [`CALM_STEPS_MAX`], [`CALM_NS`].
//! Not here: the invariants (shared/check), the faults (fault_schedule.rs).

use super::process::{AGENTS, Node, SHADOW};
use crate::node::profile::Profile;
use crate::shared::check::{CLIENTS_MAX, Oracle, Shared, Snapshots, Verdict, Violation};
use crate::shared::client::{ClientLimits, SimClient, Turn};
use crate::shared::countdown::Countdown;
use crate::shared::fault_schedule::FaultSchedule;
use crate::shared::mutation::Mutation;
use crate::shared::net::{Net, NetLimits};
use crate::shared::outcome::Setup;
use crate::shared::reduction::Reduction;
use crate::shared::timeline::Happened;
use gavel_client::initiator::Now as ClientNow;
use gavel_contract::{Now, Plan};
use gavel_journal::simulated_disk::{MemoryDisk, Random as DiskRandom};
use gavel_types::Nanos;
use gavel_types::Random;

/// Most steps of a storm: a day takes about 20 million.
pub(crate) const STEPS_MAX: u64 = 60_000_000;
/// Most steps of the calm after it.
pub(crate) const CALM_STEPS_MAX: u64 = 8_000_000;
/// Virtual time after the last fault within which every client must be answered (ns).
pub(crate) const CALM_NS: u64 = 30_000_000_000;
/// Virtual time that a step takes, at most (ns).
const STEP_NS: u64 = 1_500;
/// Steps without work after which time jumps.
const IDLE_STEPS: u32 = 48;
/// UTC when the world begins.
const START_UTC_NS: u64 = 1_700_000_000_000_000_000;
/// Virtual time between two submissions of one of four clients in a busy stretch, at most (ns).
const ACT_NS: u64 = 3_000_000;
/// Longest busy stretch (ns).
const BUSY_NS: u64 = 12_000_000;
/// Time between the end of a process and the next start, at most (ns).
const DOWN_NS: u64 = 400_000_000;
/// The mean number of steps between two requests for a snapshot.
const ASK_ONE_IN_STEPS: u64 = 60_000;
/// Steps between two draws of the scheduling weights.
const WEIGHT_STEPS: u64 = 4_096;

/// The state of a single node's run.
pub(crate) struct World {
    pub(crate) profile: &'static Profile,
    pub(crate) plan: Plan,
    pub(crate) random: Random,
    pub(crate) time: Nanos,
    /// How far UTC is ahead of virtual time; negative if behind.
    pub(crate) skew_ns: i64,
    pub(crate) disk: MemoryDisk,
    pub(crate) net: Net,
    pub(crate) node: Option<Node>,
    pub(crate) clients: Vec<SimClient>,
    pub(crate) checkers: Shared,
    pub(crate) schedule: FaultSchedule,
    pub(crate) reduction: Reduction,
    /// The step of the next fault.
    pub(crate) next_fault_at: u64,
    pub(crate) asleep_until: [Nanos; AGENTS],
    pub(crate) start_at: Nanos,
    pub(crate) stop_at: Nanos,
    pub(crate) stalled_until: Nanos,
    pub(crate) full_until: Nanos,
    disk_random: DiskRandom,
    client_random: Random,
    pub(crate) oracle: Oracle,
    pub(crate) snapshots: Snapshots,
    pub(crate) mutation: Option<Mutation>,
    pub(crate) countdown: Countdown,
    pub(crate) incarnation: u64,
    pub(super) steps: u64,
    idle: u32,
    /// One bit for each agent that ran since the last work was done. An agent with a low weight may
    /// not run for [`IDLE_STEPS`] and still have work. Timer-driven work does not count.
    looked: u8,
    weights: [u32; AGENTS],
    is_in_order: bool,
    turns_at: Nanos,
    is_busy: bool,
    is_storm: bool,
    pub(super) submitted: u64,
}

pub(crate) const NEVER: Nanos = Nanos(u64::MAX);

impl World {
    /// Creates the world, with no process started yet.
    #[must_use]
    pub(crate) fn new(
        setup: &Setup,
        profile: &'static Profile,
        mutation: Option<Mutation>,
        countdown: Countdown,
    ) -> Self {
        let Setup { seed, reduction, checkers } = setup.clone();
        assert!(profile.clients <= CLIENTS_MAX, "clients have sessions of their own");
        let mut random = Random::new(seed);
        let plan = profile.plan(seed, &mut random);
        let limits = NetLimits {
            connections: plan.session.connections_max as usize,
            socket_bytes: profile.socket_bytes(&mut random),
        };
        let client_limits = ClientLimits {
            history_may_be_lost: profile.is_lossy,
            act_ns: ACT_NS * profile.clients as u64 / 4,
            habits: profile.habits,
        };
        let client = |client| SimClient::new(client, client_limits, &mut random, mutation);
        let mut clients: Vec<SimClient> = (0..profile.clients).map(client).collect();
        clients.iter_mut().take(profile.tls_clients).for_each(SimClient::use_tls);
        clients.truncate(Reduction::of(reduction.clients, profile.clients));
        let of_rules = mutation.and_then(Mutation::of_rules);
        let mut oracle = Oracle::new(&plan);
        of_rules.into_iter().for_each(|bug| oracle.plant(bug));
        Self {
            net: Net::new(limits, random.split()),
            disk: MemoryDisk::new(plan.journal.segment_bytes),
            disk_random: DiskRandom::new(random.word()),
            client_random: random.split(),
            oracle,
            snapshots: Snapshots::new(&plan, of_rules),
            profile,
            plan,
            random,
            time: Nanos(0),
            skew_ns: 0,
            node: None,
            clients,
            checkers,
            schedule: FaultSchedule::new(seed, &reduction),
            reduction,
            next_fault_at: profile.fault_one_in_steps,
            asleep_until: [Nanos(0); AGENTS],
            start_at: Nanos(0),
            stop_at: NEVER,
            stalled_until: Nanos(0),
            full_until: Nanos(0),
            mutation,
            countdown,
            incarnation: 0,
            steps: 0,
            idle: 0,
            looked: 0,
            weights: [1; AGENTS],
            is_in_order: false,
            turns_at: Nanos(0),
            is_busy: false,
            is_storm: true,
            submitted: 0,
        }
    }

    /// Runs the storm, the calm after it and the final checks.
    ///
    /// # Errors
    /// The first [`Violation`].
    pub(crate) fn run(&mut self) -> Verdict {
        let whole = self.profile.seconds * 1_000_000_000;
        let end = self.reduction.until_ns.unwrap_or(whole);
        let least =
            self.reduction.until_ns.map_or(self.commands_max().min(self.profile.commands), |_| 0);
        while self.steps < STEPS_MAX && (self.submitted < least || self.time.0 < end) {
            self.step()?;
        }
        self.is_storm = false;
        self.clear_up();
        let until = Nanos(self.time.0 + CALM_NS);
        let last_step = self.steps + CALM_STEPS_MAX;
        while !self.is_at_rest() {
            if self.time > until || self.steps > last_step {
                return Err(self.unanswered());
            }
            self.step()?;
        }
        self.judge()
    }

    /// Runs one actor once.
    ///
    /// # Errors
    /// The first [`Violation`], if it has shown by then.
    pub(crate) fn step(&mut self) -> Verdict {
        self.steps += 1;
        self.time.0 += self.random.below(STEP_NS);
        self.checkers.borrow_mut().timeline.at(self.steps, self.time);
        self.run_due_events()?;
        let worked = match self.random.below(32) {
            0..=18 => self.agent_turn()?,
            19..=22 => self.disk_turn(),
            23..=30 => self.client_turn(),
            _ if self.node.as_mut().is_some_and(|node| node.handshaker.work(drop)) => true,
            _ => {
                self.jump();
                false
            }
        };
        if worked {
            self.idle = 0;
            self.looked = 0;
        } else {
            self.idle = self.idle.saturating_add(1);
        }
        self.checkers.borrow().verdict()
    }

    /// Upper limit on submitted commands.
    fn commands_max(&self) -> u64 {
        self.reduction.commands.unwrap_or(u64::MAX)
    }

    /// Handles what is due: process starts and stops, busy and quiet periods, faults and their
    /// ends.
    fn run_due_events(&mut self) -> Verdict {
        if self.node.is_none() && self.time >= self.start_at {
            self.start()?;
        }
        if self.time >= self.stop_at {
            self.crash();
        }
        if self.time >= self.stalled_until {
            self.disk.set_stalled(false);
            self.stalled_until = NEVER;
        }
        if self.time >= self.full_until {
            self.disk.set_full(0);
            self.disk.set_files_full(false);
            self.full_until = NEVER;
        }
        if self.time >= self.turns_at {
            self.is_busy = !self.is_busy;
            let most = if self.is_busy { BUSY_NS } else { self.profile.quiet_ns };
            self.turns_at = Nanos(self.time.0 + 1 + self.random.below(most));
        }
        if self.steps.is_multiple_of(WEIGHT_STEPS) {
            self.weights = core::array::from_fn(|_| 1 << (2 * self.random.below(3)));
            self.is_in_order = self.random.one_in(3);
        }
        if self.random.one_in(ASK_ONE_IN_STEPS)
            && let Some(node) = &mut self.node
        {
            node.assembly.handles.snapshot_asked.add(1);
        }
        if self.is_storm && !self.profile.faults.is_empty() && self.steps >= self.next_fault_at {
            self.inject_fault();
        }
        Ok(())
    }

    pub(crate) fn now(&self) -> Now {
        let utc = START_UTC_NS.saturating_add_signed(self.skew_ns) + self.time.0;
        // Each process's monotone clock has a different origin.
        let mono = self.time.0 + self.incarnation * 1_000_000_000_000;
        Now { mono: Nanos(mono), utc: Nanos(utc) }
    }

    fn agent_turn(&mut self) -> Result<bool, Violation> {
        let agent = self.random.weighted(&self.weights);
        let now = self.now();
        let Some(node) = &mut self.node else { return Ok(false) };
        if self.time < self.asleep_until[agent] {
            return Ok(false);
        }
        let (name, work) = node.turn(agent, now);
        node.turns.violation.take().map_or(Ok(()), Err)?;
        self.looked |= 1 << agent;
        if work > 0 {
            let happened = Happened::Worked { agent: name, work: work as u64 };
            self.checkers.borrow_mut().timeline.note(happened);
        }
        if agent == SHADOW {
            let Self { disk, checkers, oracle, snapshots, .. } = self;
            node.watch_shadow(disk, checkers, oracle, snapshots)?;
        }
        // A failed write ends the process at once, as in production.
        if node.crash.is_dead() || node.assembly.journal.fault().is_some() {
            self.crash();
        }
        Ok(work > 0)
    }

    fn disk_turn(&mut self) -> bool {
        if self.is_in_order {
            self.disk.complete_next()
        } else {
            self.disk.complete_any(&mut self.disk_random)
        }
    }

    fn client_turn(&mut self) -> bool {
        let at = self.random.index(self.clients.len());
        let utc = self.now().utc;
        let mut turn = Turn {
            now: ClientNow { mono: self.time, utc },
            net: &self.net,
            submits: self.is_storm && self.is_busy && self.submitted < self.commands_max(),
            random: &mut self.client_random,
            checkers: &self.checkers,
        };
        let (submitted, moved) = self.clients[at].turn(&mut turn);
        self.submitted += submitted;
        moved
    }

    /// Advances time if all actors are idle.
    fn jump(&mut self) {
        if self.idle >= IDLE_STEPS {
            self.idle = 0;
            let quiet = if self.is_storm { self.profile.jump_ns } else { 20_000_000 };
            let most = if self.is_busy && self.is_storm { 100_000 } else { quiet };
            self.time.0 += self.random.below(most);
        }
    }

    fn start(&mut self) -> Verdict {
        self.incarnation += 1;
        self.looked = 0;
        self.node = Node::start(self)?;
        if self.node.is_none() {
            // Start it again later, as a service manager would.
            self.crash();
        }
        self.asleep_until = [Nanos(0); AGENTS];
        Ok(())
    }

    /// Ends the process. Anything that was not durable may be lost.
    pub(crate) fn crash(&mut self) {
        if let Some(node) = self.node.take() {
            let sights = &mut self.checkers.borrow_mut().sights;
            (0..node.assembly.journal.counts().stops).for_each(|_| sights.see("intake stops"));
        }
        self.net.crash();
        self.disk = self.disk.crash(self.random.word());
        self.stop_at = NEVER;
        self.stalled_until = NEVER;
        self.full_until = NEVER;
        let most = DOWN_NS >> (2 * self.random.below(4));
        self.start_at = Nanos(self.time.0 + 1 + self.random.below(most));
        let what = "the process ends".to_owned();
        self.checkers.borrow_mut().timeline.note(Happened::Fault { what });
    }

    /// Ends all faults.
    fn clear_up(&mut self) {
        self.disk.set_stalled(false);
        self.disk.set_full(0);
        self.disk.set_files_full(false);
        if self.stop_at != NEVER || self.node.as_ref().is_some_and(|node| node.crash.is_set()) {
            self.crash();
        }
        self.asleep_until = [Nanos(0); AGENTS];
        for client in &mut self.clients {
            client.stall(Nanos(0));
        }
        let what = "the weather clears".to_owned();
        self.checkers.borrow_mut().timeline.note(Happened::Fault { what });
    }

    /// True if every client has all its answers and reports, and the log is idle.
    fn is_at_rest(&self) -> bool {
        let Some(node) = &self.node else { return false };
        let (applied, durable) = node.progress();
        let told = |client: &SimClient| {
            client.is_at_rest() && client.delivery().next() == node.next_report(client)
        };
        self.idle >= IDLE_STEPS
            && self.looked == (1 << AGENTS) - 1
            && applied == durable
            && node.shadow_is_at_rest()
            && self.disk.pending() == 0
            && self.clients.iter().all(told)
    }

    fn unanswered(&self) -> Violation {
        let mut what = format!("{} s after the last fault", CALM_NS / 1_000_000_000);
        for client in &self.clients {
            let made = self.node.as_ref().map_or(0, |node| node.next_report(client));
            what += &format!("; {}, of the node's {made}", client.standing());
        }
        match &self.node {
            Some(node) => {
                let (applied, durable) = node.progress();
                what += &format!("; the node applied {applied} and holds {durable}");
                what += &format!(", its shadow {}", node.assembly.handles.shadowed.read().index);
            }
            None => what += "; there is no node",
        }
        Violation::new("liveness", what)
    }

    /// Runs the final checks on the running node, then crashes it and checks recovery.
    fn judge(&mut self) -> Verdict {
        self.oracle.extend(&self.disk, &mut self.checkers.borrow_mut().sights)?;
        let node = self.node.as_ref().expect("a world at rest has a node");
        node.agree(&self.oracle)?;
        let mut checkers = self.checkers.borrow_mut();
        checkers.ledger.confirm(&self.oracle)?;
        self.oracle.finish()?;
        self.oracle.priority().judge(&self.net.captured(), &mut checkers.sights)?;
        for client in &self.clients {
            let at = client.session();
            let session = checkers.ledger.session(at);
            let told = session.walked();
            let given = self.oracle.reports(at);
            if told != given {
                let what =
                    format!("client {at} was told {told} reports, and the log gives it {given}");
                return Err(Violation::new("ledger", what));
            }
            session.once.finish(client.life())?;
            client.delivery().finish(given)?;
        }
        if self.profile.clients == 1 {
            let replay =
                crate::node::replay::book_digest(&self.plan, &checkers.ledger.session(0).once);
            if replay != self.oracle.book_digest() {
                return Err(Violation::new(
                    "replay",
                    "the client's messages, applied in order, give another book",
                ));
            }
        }
        drop(checkers);
        self.crash();
        self.start()?;
        if self.node.is_none() { self.start() } else { Ok(()) }
    }
}
