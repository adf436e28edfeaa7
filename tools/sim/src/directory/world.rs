//! The scheduler of a directory's run: faults under load, a period without faults, a crash of all
//! nodes, and the final checks.

use super::check::History;
use super::clients::{Client, Role};
use super::host::{Host, Process};
use super::watchers::Watcher;
use super::{MS, NODES};
use crate::shared::check::{Verdict, Violation};
use crate::shared::fault_schedule::FaultSchedule;
use crate::shared::outcome::Setup;
use crate::shared::reduction::Reduction;
use crate::shared::timeline::Happened;
use crate::venue::archive::Archives;
use crate::venue::world::{START_UTC_NS, Setting, cluster_plan};
use gavel_contract::{Now, ReplicatedLog};
use gavel_directory::Mutation;
use gavel_journal::simulated_disk::Random as DiskRandom;
use gavel_pipeline::ShadowNews;
use gavel_replication::memory::Net;
use gavel_types::Nanos;
use gavel_types::Random;

pub(crate) const FAULTS: [&str; 8] =
    ["crash", "crash_all", "pause", "service_busy", "partition", "disk_stall", "lossy", "transfer"];

const STORM_NS: u64 = 20_000 * MS;
/// The time within which the cluster must settle after the faults.
const CALM_NS: u64 = 60_000 * MS;
const WATCHERS: usize = 4;

pub(super) struct World {
    pub(super) history: History,
    pub(super) schedule: FaultSchedule,
    pub(super) rounds: u64,
    setting: Setting,
    hosts: Vec<Host>,
    clients: Vec<Client>,
    watchers: Vec<Watcher>,
    reduction: Reduction,
    random: Random,
    disk_random: DiskRandom,
    began: u64,
}

/// What a client needs for its turn.
pub(super) struct Turn<'a> {
    pub(super) hosts: &'a mut [Host],
    pub(super) history: &'a mut History,
    pub(super) random: &'a mut Random,
    pub(super) time: u64,
    pub(super) is_storm: bool,
}

impl World {
    pub(super) fn new(setup: &Setup, roles: &[Role], mutation: Option<Mutation>) -> Self {
        let checkers = setup.checkers.clone();
        let mut random = Random::new(setup.seed);
        let mut plan = crate::node::Profile::named("calm")
            .expect("a profile's name")
            .plan(setup.seed, &mut random);
        plan.reports.bytes_max = 0;
        let cluster = cluster_plan(&crate::venue::PROFILES[0], 0);
        let wires = Net::new(random.word());
        let orders_max = plan.book.orders_max;
        let archives = Archives::new(setup.seed, plan.journal.segment_bytes);
        let setting =
            Setting { archives, plan, cluster, wires, checkers, planted: None, orders_max };
        let host = |id| Host::new(id, &setting, mutation, random.split());
        let hosts: Vec<_> = (1..=NODES as u8).map(host).collect();
        let roles = &roles[..Reduction::of(setup.reduction.clients, roles.len())];
        Self {
            clients: roles.iter().map(|role| Client::new(*role, &hosts, &mut random)).collect(),
            watchers: (0..WATCHERS).map(|_| Watcher::default()).collect(),
            history: History::default(),
            schedule: FaultSchedule::new(setup.seed, &setup.reduction),
            rounds: 0,
            reduction: setup.reduction.clone(),
            disk_random: DiskRandom::new(random.word()),
            began: setting.wires.now.get(),
            setting,
            hosts,
            random,
        }
    }

    pub(super) fn run(&mut self) -> Verdict {
        let mut fault_at = 1_500 * MS;
        while self.elapsed_ns() < self.reduction.until_ns.unwrap_or(STORM_NS) {
            if self.elapsed_ns() >= fault_at {
                fault_at += self.inflict();
            }
            let count = self.history.operations.len() as u64;
            self.round(self.reduction.commands.is_none_or(|most| count < most))?;
        }
        self.come_to_rest()?;
        self.hosts.iter_mut().for_each(|host| host.crash(&self.setting));
        self.come_to_rest()?;
        self.history.judge()
    }

    fn time(&self) -> u64 {
        self.setting.wires.now.get()
    }

    pub(super) fn elapsed_ns(&self) -> u64 {
        self.time() - self.began
    }

    fn note(&self, what: String) {
        self.setting.checkers.borrow_mut().timeline.note(Happened::Fault { what });
    }

    /// Runs until all calls are answered, all leases have ended, and nodes and watchers are
    /// current.
    fn come_to_rest(&mut self) -> Verdict {
        let until = self.time() + CALM_NS;
        while self.time() < until {
            self.round(false)?;
            let revision = self.history.revision();
            let is_current = |host: &mut Host| {
                let usage = host.process.as_mut().map(|it| it.service.log().machine().usage());
                usage.is_some_and(|usage| usage.revision == revision && usage.leases == 0)
            };
            if self.hosts.iter_mut().all(is_current)
                && self.clients.iter().all(Client::is_idle)
                && self.watchers.iter().all(|watcher| watcher.is_current(&self.history))
            {
                return Ok(());
            }
        }
        Err(Violation::new(
            "liveness",
            "a call, a lease, a node or a watcher does not come to rest",
        ))
    }

    /// Injects one fault, half of the time at the leader. Returns the time until the next.
    fn inflict(&mut self) -> u64 {
        let (number, mut random) = self.schedule.next_fault();
        let leads = |host: &mut Host| {
            host.process.as_mut().is_some_and(|it| it.service.log().leadership().leads)
        };
        let any = random.index(NODES);
        let wants_leader = random.one_in(2);
        let at = self.hosts.iter_mut().position(leads).filter(|_| wants_leader).unwrap_or(any);
        let kind = FAULTS[random.weighted(&[5, 1, 3, 2, 3, 2, 1, 2])];
        let until = self.time() + random.below(2_500 * MS);
        let pause_ns = random.below(3_000 * MS);
        if !self.reduction.has_fault(number, kind) {
            return pause_ns;
        }
        self.schedule.record(number, kind);
        self.note(format!("{kind} at node {}, revision {}", at + 1, self.history.revision()));
        let host = &mut self.hosts[at];
        let wires = &self.setting.wires;
        match kind {
            "crash" => host.process.iter().for_each(|it| it.crash.set(random.between(1, 30))),
            "crash_all" => self.hosts.iter_mut().for_each(|host| host.crash(&self.setting)),
            "pause" => host.paused_until = until,
            "service_busy" => host.busy_until = until,
            "disk_stall" => host.stalled_until = until,
            "transfer" => host.process.iter_mut().for_each(Process::hand_over),
            "lossy" => wires.set_lossy(at + 1, until),
            _ => (1..=NODES).for_each(|other| {
                wires.block(at + 1, other, until);
                wires.block(other, at + 1, until);
            }),
        }
        pause_ns
    }

    fn round(&mut self, is_storm: bool) -> Verdict {
        self.rounds += 1;
        let time = self.time();
        let mut worked = false;
        self.setting.checkers.borrow_mut().timeline.at(self.rounds, Nanos(self.elapsed_ns()));
        for at in 0..NODES {
            if self.hosts[at].paused_until <= time {
                worked |= self.host_turn(at)? | self.carry_forward(at, is_storm);
            }
        }
        let Self { hosts, history, random, .. } = self;
        let turn = &mut Turn { hosts, history, random, time, is_storm };
        self.clients.iter_mut().for_each(|client| worked |= client.turn(turn));
        self.watchers.iter_mut().try_for_each(|watcher| watcher.turn(turn))?;
        let wires = &self.setting.wires;
        let arrival_ns = wires.next_arrival().map_or(u64::MAX, |at| at - time);
        let idle_ns = if worked { 0 } else { arrival_ns.min(self.random.below(20 * MS)) };
        wires.advance(self.random.below(MS) + idle_ns);
        wires.broken.take().map_or(Ok(()), |what| Err(Violation::new("wire", what)))
    }

    fn host_turn(&mut self, at: usize) -> Result<bool, Violation> {
        let time = self.time();
        let host = &mut self.hosts[at];
        let mono = self.setting.wires.clocks(at + 1).boot.0 + at as u64 * 1_000_000 * MS;
        let now = Now { mono: Nanos(mono), utc: Nanos(START_UTC_NS + time) };
        let work = host.turn(now, time);
        let Some(process) = &mut host.process else {
            host.start(&self.setting, now)?;
            host.process.iter_mut().for_each(|process| self.history.attach(process));
            self.note(format!("node {} starts", at + 1));
            return Ok(true);
        };
        process.turns.violation.take().map_or(Ok(()), Err)?;
        self.history.audit(process, time)?;
        if let Some(news @ ShadowNews::Diverged { .. }) = process.handles.news.pop() {
            return Err(Violation::new("digest", format!("node {}: {news:?}", at + 1)));
        }
        if process.must_restart.cause().is_some() {
            self.history.sights.see("a snapshot is installed");
            host.crash(&self.setting);
        } else if process.crash.is_dead() {
            host.crash(&self.setting);
            host.paused_until = time + self.random.below(3_000 * MS);
        }
        Ok(host.disk.complete_any(&mut self.disk_random) || work > 0)
    }

    /// Carries a standby's next write to the leader. Now and then the connection breaks after it.
    fn carry_forward(&mut self, at: usize, is_storm: bool) -> bool {
        let from = self.hosts[at].process.as_mut().filter(|_| self.random.one_in(2));
        let Some((to, forward)) = from.and_then(|it| it.mailboxes.uplink.pop_front()) else {
            return false;
        };
        let leader = self.hosts[to].process.as_mut();
        let is_taken = leader.is_some_and(|it| it.service.take_forward(&forward));
        if !is_taken || (is_storm && self.random.one_in(20)) {
            self.hosts[at].process.iter_mut().for_each(|process| process.break_uplink());
        }
        is_taken
    }
}
