//! The scheduler of a venue: a storm (faults under load), a calm (no faults), a restart of all
//! nodes, and the final checks.
//!
//! Inputs -> outputs: a trial -> turns of agents, disks and clients in virtual time.
//! Limits: [`STORM_NS`], [`COMMANDS`], [`FAULTS`], [`CALM_NS`].
//! Not here: faults (fault_schedule.rs), the operator (operator.rs), the invariants (check.rs).

use super::archive::Archives;
use super::bugs::Planted;
use super::check::History;
use super::fault_schedule::{Class, Timed};
use super::member::{AGENTS, ARCHIVER, Member, Process, REPLICATOR, SHADOW};
use super::operator::Operator;
use super::profile::Profile;
use super::settings::ORDERS_STEP;
use crate::shared::check::{Shared, Verdict, Violation};
use crate::shared::client::{ClientLimits, SimClient, Turn};
use crate::shared::fault_schedule::FaultSchedule;
use crate::shared::habits::Habits;
use crate::shared::net::{Net, NetLimits};
use crate::shared::outcome::Setup;
use crate::shared::poison;
use crate::shared::reduction::Reduction;
use crate::shared::timeline::Happened;
use gavel_client::initiator::Now as ClientNow;
use gavel_contract::{
    AckBounds, ClusterPlan, ClusterTiming, CopyRule, DatagramPath, Now, Plan, VerifyPlan,
};
use gavel_journal::simulated_disk::Random as DiskRandom;
use gavel_raft::NodeSet;
use gavel_replication::Mutation;
use gavel_replication::memory::Net as Wires;
use gavel_types::Random;
use gavel_types::{Nanos, NodeId, RulesVersion};
use std::rc::Rc;

pub(super) const MS: u64 = 1_000_000;

/// A storm lasts until it has had this much time, and this many commands and faults (SAFETY 25).
const STORM_NS: u64 = 60_000 * MS;
const COMMANDS: u64 = 5_000;
const FAULTS: usize = 5;
/// A storm ends after this long in any case.
const STORM_NS_MAX: u64 = 10 * STORM_NS;
/// The time within which the venue must settle after the storm.
const CALM_NS: u64 = 60_000 * MS;

/// How long a slow host takes to start from a fetched snapshot.
const SLOW_START_NS: u64 = 6_000 * MS;
const SLOW_EVERY_RECORDS: u64 = 120;

const CLIENTS: usize = 3;
/// The number of hosts if the profile changes members.
const HOSTS: usize = 6;
/// Longest round with work, and longest jump after one without.
const ROUND_NS: u64 = 100_000;
const JUMP_NS: u64 = 30 * MS;
/// UTC when the world begins.
pub(crate) const START_UTC_NS: u64 = 1_700_000_000_000_000_000;

/// The settings and simulated network that all members share.
pub(crate) struct Setting {
    pub(crate) plan: Plan,
    pub(crate) cluster: ClusterPlan,
    pub(crate) archives: Archives,
    pub(crate) wires: Rc<Wires>,
    pub(crate) checkers: Shared,
    pub(crate) planted: Option<Planted>,
    /// The members' initial `book.orders_max`. The plan has the highest value that they can reach.
    pub(crate) orders_max: u32,
}

pub(super) struct World {
    pub(super) profile: &'static Profile,
    pub(super) reduction: Reduction,
    pub(super) setting: Setting,
    pub(super) members: Vec<Member>,
    /// Each client, with the index of the member that it is connected to or tries next.
    pub(super) clients: Vec<(SimClient, usize)>,
    pub(super) history: History,
    pub(super) operator: Operator,
    pub(super) voiding: super::poison::Voiding,
    /// The operator of the market, in profiles that have one.
    pub(super) clerk: Option<super::changes::Clerk>,
    /// The judge and the subscriber of the feed, in profiles that have one.
    pub(super) audience: Option<super::feed::Audience>,
    pub(super) schedule: FaultSchedule,
    /// Scheduled events, with their times (ns).
    pub(super) agenda: Vec<(u64, Timed)>,
    /// When the last of the faults so far ends (ns).
    pub(super) faults_end: u64,
    /// A fault that waits for the next leader, as a function of that member's index.
    pub(super) next_leader_fault: Option<fn(usize) -> Timed>,
    /// The time from the end of the storm until the venue was at rest.
    pub(super) recovered_ns: Option<u64>,
    pub(super) random: Random,
    client_random: Random,
    disk_random: DiskRandom,
    pub(super) rounds: u64,
    pub(super) submitted: u64,
    began: u64,
    pub(super) is_storm: bool,
    /// False if members are made to break the protocol, so that no invariant holds.
    pub(super) is_checked: bool,
}

/// The cluster's plan. In most profiles timeouts are longer than a node's defaults, so that
/// heartbeats cost few steps.
pub(crate) fn cluster_plan(profile: &Profile, retain_bytes: u64) -> ClusterPlan {
    let patient = ClusterTiming {
        election_ns: 300 * MS,
        election_max_ns: 900 * MS,
        heartbeat_ns: 50 * MS,
        lease_ns: 250 * MS,
        clock_offset_max_ns: 1_000 * MS,
        ..ClusterTiming::default()
    };
    ClusterPlan {
        node: NodeId(0),
        members: Vec::new(),
        timing: if profile.has(Class::Shipped) { ClusterTiming::default() } else { patient },
        ack: profile.rule,
        bounds: AckBounds { records: 40, age_ns: 150 * MS },
        window_records: 2_048,
        verify: VerifyPlan { every_ns: 1_000 * MS, every_records: 0 },
        trusts_refusal: true,
        retain_bytes,
        rules_max: match profile.has(Class::Upgrade) {
            // The feed came with the reference data.
            true if profile.has(Class::Feed) => RulesVersion(4),
            true => RulesVersion::FIRST,
            false => RulesVersion::CURRENT,
        },
    }
}

fn client_limits(mut habits: Habits, profile: &Profile) -> ClientLimits {
    habits.reads_notices = profile.has(Class::Operators);
    habits.quotes = profile.has(Class::Quotes);
    habits.knows_memory = profile.rule == CopyRule::MEMORY;
    if profile.may_roll_back() {
        // Clients never finish their sessions here, because they would then not learn of a
        // rollback.
        habits.finishes_one_in = 0;
    }
    // Reports may be lost, because a fault may hit the last member that has them.
    ClientLimits { history_may_be_lost: true, act_ns: 330 * MS, habits }
}

impl World {
    pub(super) fn new(setup: &Setup, profile: &'static Profile, planted: Option<Planted>) -> Self {
        let Setup { seed, reduction, checkers } = setup.clone();
        let mut random = Random::new(seed);
        let node = crate::node::Profile::named("calm").expect("a profile of that name");
        let mut plan = node.plan(seed, &mut random);
        plan.snapshot.every_records *= 3;
        let scrubs = planted != Some(Planted::Replicator(Mutation::NeverScrubs));
        plan.snapshot.scrub_bytes_per_s = u64::from(scrubs) << 22;
        let has = |class| profile.has(class);
        if has(Class::Hardware) && random.one_in(2) {
            // Snapshot so often that several fall into one slow transfer.
            plan.snapshot.every_records = SLOW_EVERY_RECORDS;
        }
        plan.feed = has(Class::Feed).then_some(super::feed::PLAN);
        let orders_max = if has(Class::Settings) { ORDERS_STEP } else { plan.book.orders_max };
        let may_roll_back = profile.may_roll_back();
        let connections = plan.session.connections_max as usize;
        let limits = NetLimits { connections, socket_bytes: node.socket_bytes(&mut random) };
        checkers.borrow_mut().ledger.may_roll_back = may_roll_back;
        checkers.borrow_mut().ledger.may_lose_sessions = profile.may_undo_commits();
        let retain_bytes = [0, 2, 64][random.index(3)] * plan.journal.segment_bytes;
        let cluster = cluster_plan(profile, retain_bytes);
        let wires = Wires::new(random.word());
        wires.datagram_path.set(match seed % 4 {
            _ if profile.bypasses => DatagramPath::Bypass,
            0 => DatagramPath::Lost,
            _ => DatagramPath::Kernel,
        });
        let began = wires.now.get();
        let archives = Archives::new(seed, plan.journal.segment_bytes);
        let setting = Setting { plan, cluster, archives, wires, checkers, planted, orders_max };
        let voters = Reduction::of(reduction.nodes, profile.voters);
        let founders = NodeSet::from_word((2 << voters) - 1);
        let hosts = if profile.has(Class::Members) { HOSTS } else { voters };
        let member = |id| {
            let net = Net::new(limits, random.split());
            let mut member = Member::new(NodeId(id), net, &setting, random.split());
            if founders.has(member.id) {
                member.install(&setting, founders);
                member.starts_at = Some(began + random.below(300 * MS));
            }
            member
        };
        let members = (1..=hosts as u8).map(member).collect();
        let limits = client_limits(node.habits, profile);
        let client = |client| {
            let mut client = SimClient::new(client, limits, &mut random, None);
            client.hides_rollbacks = planted == Some(Planted::RollbackUntold);
            (client, 0)
        };
        Self {
            clients: (0..Reduction::of(reduction.clients, CLIENTS)).map(client).collect(),
            history: History::default(),
            operator: Operator { members: founders, ..Operator::default() },
            voiding: Default::default(),
            clerk: None,
            audience: None,
            schedule: FaultSchedule::new(seed, &reduction),
            agenda: vec![(began + (random.below(2_000 * MS) >> random.below(2)), Timed::Fault)],
            faults_end: 0,
            next_leader_fault: None,
            recovered_ns: None,
            client_random: random.split(),
            disk_random: DiskRandom::new(random.word()),
            rounds: 0,
            submitted: 0,
            is_storm: true,
            is_checked: true,
            profile,
            reduction,
            setting,
            members,
            random,
            began,
        }
    }

    pub(super) fn run(&mut self) -> Verdict {
        while !self.is_storm_over() {
            self.round()?;
        }
        self.is_storm = false;
        self.agenda.retain(|(_, timed)| *timed != Timed::Fault);
        let calm_began = self.time().max(self.faults_end);
        self.come_to_rest()?;
        self.recovered_ns = Some(self.time().saturating_sub(calm_began));
        self.judge()?;
        self.compare_stores()?;
        // Recovery from the disks must give the same state.
        (0..self.members.len()).for_each(|at| self.end(at, 0));
        self.come_to_rest()?;
        self.judge()?;
        self.compare_stores()
    }

    fn is_storm_over(&self) -> bool {
        let is_whole = self.reduction == Reduction::default();
        let lacks_faults = self.schedule.count() < FAULTS && !self.profile.faults.is_empty();
        // Whether the lead must move during a partial failure depends on orders that arrive.
        let fails_duty = self.agenda.iter().any(|(_, timed)| matches!(timed, Timed::Partial(_)));
        let is_short = self.submitted < COMMANDS || lacks_faults || fails_duty;
        let whole_ns = if is_whole && is_short { STORM_NS_MAX } else { STORM_NS };
        self.elapsed_ns() >= self.reduction.until_ns.unwrap_or(whole_ns)
    }

    fn come_to_rest(&mut self) -> Verdict {
        let until = self.time() + CALM_NS;
        while !self.is_at_rest() {
            if self.time() > until {
                let members = self.members.iter().map(Member::describe);
                let clients = self.clients.iter().map(|(client, _)| client.standing());
                let state = members.chain(clients).collect::<Vec<_>>().join("; ");
                return Err(Violation::new("liveness", state));
            }
            self.repair();
            self.round()?;
        }
        Ok(())
    }

    /// True time (ns).
    pub(super) fn time(&self) -> u64 {
        self.setting.wires.now.get()
    }

    pub(super) fn elapsed_ns(&self) -> u64 {
        self.time() - self.began
    }

    /// A member's clocks. Each member's monotone clock has its own origin and drift.
    pub(super) fn now(&self, at: usize) -> Now {
        let mono = self.setting.wires.clocks(at + 1).boot.0 + at as u64 * 1_000_000 * MS;
        // Only the lease clocks jump.
        let mono = mono.saturating_add_signed(-self.members[at].jumped_ns);
        let utc = (START_UTC_NS + self.time()).saturating_add_signed(self.members[at].skew_ns);
        Now { mono: Nanos(mono), utc: Nanos(utc) }
    }

    pub(super) fn holds_lease(&self, at: usize) -> bool {
        let member = &self.members[at];
        member.process.as_ref().is_some_and(|it| it.lease.until() > self.now(at).mono)
            && self.time() >= member.lease_void_until
    }

    /// The member that may answer clients now.
    pub(super) fn primary(&self) -> Option<(usize, &Process)> {
        let at = (0..self.members.len()).find(|at| self.holds_lease(*at))?;
        Some((at, self.members[at].process.as_ref()?))
    }

    pub(super) fn note(&self, what: String) {
        self.setting.checkers.borrow_mut().timeline.note(Happened::Fault { what });
    }

    pub(super) fn see(&self, what: &str) {
        self.setting.checkers.borrow_mut().sights.see(what);
    }

    /// Gives the members, their disks and the clients one turn each, then advances time.
    pub(super) fn round(&mut self) -> Verdict {
        self.rounds += 1;
        let time = self.time();
        let elapsed = Nanos(self.elapsed_ns());
        self.setting.checkers.borrow_mut().timeline.at(self.rounds, elapsed);
        while let Some(at) = self.agenda.iter().position(|(due, _)| *due <= time) {
            let (_, timed) = self.agenda.swap_remove(at);
            self.happen(timed)?;
        }
        self.disturb_archives();
        self.decide_on_poison();
        self.open_after_void();
        let mut worked = self.clerk_turn()?;
        for at in 0..self.members.len() {
            worked |= self.member_turn(at)?;
        }
        self.audience_turn()?;
        for client in 0..self.clients.len() {
            worked |= self.client_turn(client);
        }
        let mut pass_ns = self.random.below(ROUND_NS);
        if !worked {
            let arrival_ns = self.setting.wires.next_arrival().map_or(u64::MAX, |at| at - time);
            pass_ns += ROUND_NS + arrival_ns.min(self.random.below(JUMP_NS));
        }
        self.setting.wires.advance(pass_ns);
        if let Some(what) = self.setting.wires.broken.take() {
            return Err(Violation::new("wire", what));
        }
        self.setting.checkers.borrow().verdict()
    }

    fn member_turn(&mut self, at: usize) -> Result<bool, Violation> {
        let time = self.time();
        let member = &self.members[at];
        if member.paused_until > time {
            return Ok(false);
        }
        poison::set_spared(self.voiding.spared.has(member.id));
        if member.process.is_none() {
            let is_due = member.starts_at.is_some_and(|due| due <= time);
            return if is_due { self.start(at).map(|()| true) } else { Ok(false) };
        }
        // Each agent misses one round in eight, so they run in any order over time.
        let now = self.now(at);
        let draw = self.random.word();
        let mut worked = false;
        for agent in (0..AGENTS).filter(|agent| (draw >> (3 * agent)) & 7 != 0) {
            if agent == ARCHIVER {
                self.vouch_for_archive(at);
            }
            let member = &mut self.members[at];
            if member.process.as_ref().is_none_or(|it| it.asleep_until[agent] > time) {
                continue;
            }
            worked |= member.turn(agent, now, &self.setting);
            if let Some(process) = member.process.as_mut().filter(|_| self.is_checked) {
                process.turns.violation.take().map_or(Ok(()), Err)?;
            }
            self.note_poisoning(at);
            if agent == SHADOW {
                self.carry_history(at);
            }
            if agent == REPLICATOR && self.is_checked {
                self.check_member(at)?;
                self.check_reads(at)?;
                self.check_findings(at)?;
                self.take_answer(at);
            }
            if self.members[at].process.as_ref().is_some_and(|it| it.is_over(&self.setting)) {
                self.check_restart(at)?;
                let down_ns = self.random.below(100 * MS);
                self.end(at, down_ns);
            }
        }
        // The rule `memory` differs from `held` only while disks are slower than the network.
        if self.profile.rule == CopyRule::MEMORY && !self.random.one_in(4) {
            return Ok(worked);
        }
        Ok(self.members[at].disk.complete_any(&mut self.disk_random) || worked)
    }

    fn start(&mut self, at: usize) -> Verdict {
        let now = self.now(at);
        self.note(format!("node {} starts", at + 1));
        self.history.restart(at);
        self.follow_voiding(at)?;
        match self.members[at].start(&self.setting, now) {
            Err(why) if self.members[at].is_damaged => {
                self.note(why);
                self.see("a damaged disk is refused");
                self.members[at].install(&self.setting, self.operator.members);
                Ok(())
            }
            Err(why) => Err(Violation::new("recovery", why)),
            Ok(()) => self.check_kept(at).map(|()| self.note_poisoning(at)),
        }
    }

    /// Ends a member's process, if it runs. The next one starts after `down_ns`.
    pub(super) fn end(&mut self, at: usize, mut down_ns: u64) {
        let Some(process) = &self.members[at].process else { return };
        let traffic = process.replicator.traffic();
        if traffic.datagram_bytes > 0 && traffic.stream_bytes > 0 {
            self.see("appends take both lanes");
        }
        if traffic.loss_probes > 0 {
            self.see("a loss is probed");
        }
        if process.replicator.counts().snapshots_taken > 0 {
            self.see("a snapshot is installed");
            self.count_snapshot(at, process.replicator.raft().term());
            down_ns += if self.time() < self.members[at].slow_until { SLOW_START_NS } else { 0 };
        }
        self.note(format!("node {} ends", at + 1));
        self.members[at].crash(&self.setting);
        self.members[at].starts_at = Some(self.time() + down_ns);
    }

    fn client_turn(&mut self, client: usize) -> bool {
        let time = self.time();
        let (client, place) = &mut self.clients[client];
        if !client.is_connected() {
            *place = self.client_random.index(self.members.len());
        }
        if time < self.members[*place].orders_cut_until {
            return false;
        }
        let (submitted, moved) = client.turn(&mut Turn {
            now: ClientNow { mono: Nanos(time), utc: Nanos(START_UTC_NS + time) },
            net: &self.members[*place].net,
            submits: self.is_storm
                && self.reduction.commands.is_none_or(|max| self.submitted < max),
            random: &mut self.client_random,
            checkers: &self.setting.checkers,
        });
        self.submitted += submitted;
        moved
    }
}
