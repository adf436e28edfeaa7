//! A venue in one thread: three members as production assembles them, each with its replicator, on
//! disks in memory, and clients with the SDK's own session, under one seed.
//!
//! ```text
//! clients (SDK) <-> Net of each member <-> assemble_member() <-> Replicator <-> wires of the
//! others
//! ```
//!
//! Inputs -> outputs: a seed, a rule of acknowledgement, perhaps a planted bug -> what was seen, or
//! the first rule that did not hold.
//! Invariants: the same seed is the same world. Faults are legal: a majority's disks are never lost
//! together, clocks drift within their bound.
//! Limits: three members; [`WEATHER_NS`] with faults, [`CALM_NS`] to be whole again.
//! Not here: the consensus core alone (cluster/), a single node (world.rs).
//! Source: SAFETY 4 to 8, 11, 17 to 21.

mod member;

use crate::check::{Oracle, Shared, Sights};
use crate::client::{ClientLimits, SimClient, Turn};
use crate::net::{Net, NetLimits};
use crate::profile::Profile;
use crate::random::Random;
use gavel_client::initiator::Now as ClientNow;
use gavel_contract::{
    AckBounds, AckRule, ClusterPlan, ClusterTiming, CopyRule, MemberPlan, MemberRole, Now,
    SnapshotPlan,
};
use gavel_journal::memory::Random as DiskRandom;
use gavel_replication::memory::Net as Wires;
use gavel_replication::{Mutation, rule_of};
use gavel_types::{LogRecord, Nanos, NodeId};
use member::{AGENTS, Member, Venue};

const MS: u64 = 1_000_000;
/// Members.
const MEMBERS: usize = 3;
/// Clients, one session each.
const CLIENTS: usize = 3;
/// Time with faults.
const WEATHER_NS: u64 = 700 * MS;
/// Time in which everybody must have been answered after them.
const CALM_NS: u64 = 6_000 * MS;
/// Virtual time that a step takes, at most.
const STEP_NS: u64 = 1_500;
/// Steps without work after which time jumps, and how far.
const IDLE_STEPS: u32 = 32;
const JUMP_NS: u64 = 200_000;
/// How often a fault comes, and how long it lasts, at most.
const FAULT_EVERY_NS: u64 = 120 * MS;
const FAULT_NS: u64 = 60 * MS;
/// UTC when the world begins.
const DAWN: u64 = 1_700_000_000_000_000_000;

/// Short, so that much happens.
const TIMING: ClusterTiming = ClusterTiming {
    election_ns: 20 * MS,
    election_max_ns: 60 * MS,
    heartbeat_ns: 2 * MS,
    lease_ns: 16 * MS,
    guard_ns: MS / 10,
    drift_ppm: 1_000,
    restart_wait_ns: 0,
};

/// What a world met with.
#[derive(Clone, Debug, Default)]
pub struct Seen {
    /// Messages that clients submitted.
    pub submitted: u64,
    /// Records of the log in the end.
    pub records: u64,
    /// Terms that left records in it.
    pub reigns: usize,
    /// Records that were archived and cut off.
    pub orphans: usize,
    /// Processes that ended.
    pub ends: u64,
    /// The record that the rule of acknowledgement in force begins with; 0 for the first rule.
    pub rule_since: u64,
    /// What clients met with.
    pub sights: Sights,
}

/// Runs the world of a seed.
///
/// # Errors
/// The first rule that did not hold, in words.
pub fn run(seed: u64, rule: AckRule, mutation: Option<Mutation>) -> Result<Seen, String> {
    World::new(seed, rule, mutation).run()
}

/// What ends when.
#[derive(Clone, Copy, Debug)]
enum Mend {
    Join(usize, usize),
}

struct World {
    venue: Venue,
    /// As the cluster begins.
    rule: AckRule,
    members: Vec<Member>,
    clients: Vec<SimClient>,
    /// The member that each client is connected to, or tries next.
    places: Vec<usize>,
    checkers: Shared,
    random: Random,
    client_random: Random,
    disk_random: DiskRandom,
    mends: Vec<(u64, Mend)>,
    idle: u32,
    submitted: u64,
    ends: u64,
    is_storm: bool,
}

fn cluster(id: usize, rule: AckRule) -> ClusterPlan {
    let member = |node| MemberPlan { node: NodeId(node), disk: 1, role: MemberRole::Voter };
    ClusterPlan {
        node: NodeId(id as u8),
        members: (1..=MEMBERS as u8).map(member).collect(),
        timing: TIMING,
        ack: rule.into(),
        bounds: AckBounds { records: 200, age_ns: 5 * MS },
        window_records: 4_096,
        trusts_refusal: true,
    }
}

impl World {
    fn new(seed: u64, rule: AckRule, mutation: Option<Mutation>) -> Self {
        let mut random = Random::new(seed);
        let profile = Profile::named("calm").expect("a profile of that name");
        let mut plan = profile.plan(&mut random);
        // The whole log stays, so that it can be judged.
        plan.snapshot = SnapshotPlan { every_records: 1 << 40, ..plan.snapshot };
        let checkers = Shared::default();
        let wires = Wires::new(random.word());
        let clusters = (1..=MEMBERS).map(|id| cluster(id, rule)).collect();
        let limits = NetLimits {
            connections: plan.session.connections_max as usize,
            socket_bytes: profile.socket_bytes(&mut random),
        };
        let venue = Venue { plan, clusters, wires, mutation };
        let mut member = |id| {
            let net = Net::new(limits, random.split());
            Member::new(id, net, &venue, random.word())
        };
        let members = (1..=MEMBERS).map(&mut member).collect();
        let client_limits =
            ClientLimits { history_may_be_lost: false, act_ns: 2 * MS, habits: profile.habits };
        let client = |client| SimClient::new(client, client_limits, &mut random, None);
        let clients = (0..CLIENTS).map(client).collect();
        Self {
            venue,
            rule,
            members,
            clients,
            places: (0..CLIENTS).map(|client| client % MEMBERS).collect(),
            checkers,
            client_random: random.split(),
            disk_random: DiskRandom::new(random.word()),
            random,
            mends: Vec::new(),
            idle: 0,
            submitted: 0,
            ends: 0,
            is_storm: true,
        }
    }

    fn time(&self) -> u64 {
        self.venue.wires.now.get()
    }

    /// A member's clocks: each has an origin of its own, and goes wrong a little.
    fn now(&self, id: usize) -> Now {
        let mono = self.venue.wires.clocks(id).raw.0 + id as u64 * 1_000_000_000_000;
        Now { mono: Nanos(mono), utc: Nanos(DAWN + self.time()) }
    }

    fn run(mut self) -> Result<Seen, String> {
        for at in 0..MEMBERS {
            let now = self.now(at + 1);
            self.members[at].start(&self.venue, now)?;
        }
        let begins = self.time();
        let mut next_fault = begins + FAULT_EVERY_NS;
        while self.time() < begins + WEATHER_NS {
            if self.time() > next_fault {
                // Some come together.
                let next_ns = if self.random.one_in(2) { 6 * MS } else { 2 * FAULT_EVERY_NS };
                next_fault = self.time() + self.random.below(next_ns);
                self.fault();
            }
            self.step()?;
        }
        self.is_storm = false;
        for (_, mend) in std::mem::take(&mut self.mends) {
            self.mend(mend);
        }
        self.members.iter_mut().for_each(|member| member.stands_until = Nanos(0));
        self.clients.iter_mut().for_each(|client| client.stall(Nanos(0)));
        let calm = self.time();
        while !self.is_at_rest() {
            if self.time() > calm + CALM_NS {
                return Err(format!("liveness: {}", self.state()));
            }
            self.step()?;
        }
        self.judge()
    }

    /// One turn of somebody.
    fn step(&mut self) -> Result<(), String> {
        self.venue.wires.advance(self.random.below(STEP_NS));
        let now = self.time();
        while let Some(at) = self.mends.iter().position(|(until, _)| *until <= now) {
            let (_, mend) = self.mends.swap_remove(at);
            self.mend(mend);
        }
        let at = self.random.place(MEMBERS);
        let worked = match self.random.below(24) {
            0..=17 => self.member_turn(at)?,
            18..=20 => self.members[at].disk_turn(&mut self.disk_random),
            _ => self.client_turn(),
        };
        self.idle = if worked { 0 } else { self.idle + 1 };
        if self.idle > IDLE_STEPS {
            self.idle = 0;
            self.venue.wires.advance(self.random.below(JUMP_NS));
        }
        let checkers = self.checkers.borrow();
        checkers.violation().map_or(Ok(()), |violation| Err(violation.to_string()))
    }

    fn member_turn(&mut self, at: usize) -> Result<bool, String> {
        let (time, now) = (Nanos(self.time()), self.now(at + 1));
        let member = &mut self.members[at];
        if member.stands_until > time {
            return Ok(false);
        }
        if !member.lives() {
            if member.start_at > time {
                return Ok(false);
            }
            member.start(&self.venue, now)?;
            return Ok(true);
        }
        let worked = member.turn(self.random.place(AGENTS), now);
        if member.must_end()? {
            self.end(at, 1);
        }
        Ok(worked)
    }

    /// A process ends, and another one begins within so long.
    fn end(&mut self, at: usize, within_ns: u64) {
        self.ends += 1;
        let start_at = Nanos(self.time() + self.random.below(within_ns.max(1)));
        let member = &mut self.members[at];
        member.crash(&self.venue.wires);
        member.start_at = start_at;
    }

    fn client_turn(&mut self) -> bool {
        let client = self.random.place(CLIENTS);
        if !self.clients[client].is_connected() {
            // Its next address.
            self.places[client] = self.random.place(MEMBERS);
        }
        let time = self.time();
        let now = ClientNow { mono: Nanos(time), utc: Nanos(DAWN + time) };
        let mut turn = Turn {
            now,
            net: &self.members[self.places[client]].net,
            submits: self.is_storm,
            random: &mut self.client_random,
            checkers: &self.checkers,
        };
        let (submitted, moved) = self.clients[client].turn(&mut turn);
        self.submitted += submitted;
        moved
    }

    fn fault(&mut self) {
        let leader = self.members.iter().position(Member::leads);
        let any = self.random.place(MEMBERS);
        let at = leader.filter(|_| !self.random.one_in(3)).unwrap_or(any);
        let (id, until) = (at + 1, self.time() + self.random.below(FAULT_NS));
        match self.random.below(8) {
            6 | 7 => self.change_rule(at),
            0 | 1 => self.end(at, FAULT_NS),
            2 => self.cut(id, 1 + id % MEMBERS, until),
            3 => (1..=MEMBERS)
                .filter(|other| *other != id)
                .for_each(|other| self.cut(id, other, until)),
            4 => {
                // One of its clocks stands still meanwhile, as where a host sleeps.
                self.venue.wires.suspend(id, until - self.time());
                self.members[at].stands_until = Nanos(until);
            }
            _ => self.members[at].transfer(1 + id % MEMBERS),
        }
    }

    /// An operator asks this member for another rule, which promises no less than the first.
    fn change_rule(&mut self, at: usize) {
        let of = |durable, held| CopyRule::of(durable, held).expect("counts that can be");
        let rules = [CopyRule::QUORUM, of(2, 3), of(3, 3), self.rule.into()];
        let rule = rules[self.random.place(rules.len())];
        self.members[at].change_rule(rule);
    }

    fn cut(&mut self, one: usize, other: usize, until: u64) {
        self.venue.wires.set_cut(one, other, true);
        self.mends.push((until, Mend::Join(one, other)));
    }

    fn mend(&mut self, mend: Mend) {
        let Mend::Join(one, other) = mend;
        self.venue.wires.set_cut(one, other, false);
    }

    /// All members run, have one log and have executed it, and every client knows its answers.
    fn is_at_rest(&self) -> bool {
        let Some(leader) = self.members.iter().find(|member| member.leads()) else { return false };
        let last = leader.last();
        let is_even = |member: &Member| member.lives() && member.progress() == (last, last);
        let told = |client: &SimClient| {
            client.is_at_rest() && client.delivery().next() == leader.next_report(client.session())
        };
        self.members.iter().all(is_even) && self.clients.iter().all(told)
    }

    fn state(&self) -> String {
        let members = self.members.iter().map(Member::state);
        members.chain(self.clients.iter().map(SimClient::standing)).collect::<Vec<_>>().join("; ")
    }

    /// What must hold in the end.
    fn judge(self) -> Result<Seen, String> {
        let digests: Vec<_> = self.members.iter().map(Member::digests).collect();
        if digests.windows(2).any(|two| two[0] != two[1]) {
            return Err(format!("digest: members differ: {digests:?}"));
        }
        let rules: Vec<_> = self.members.iter().map(Member::rule).collect();
        if rules.windows(2).any(|two| two[0] != two[1]) {
            return Err(format!("rule: members differ: {rules:?}"));
        }
        let (applied, _) = self.members[0].progress();
        let segment_bytes = self.venue.plan.journal.segment_bytes;
        let mut logs = Vec::new();
        for member in &self.members {
            logs.push(member.log(segment_bytes)?);
        }
        let log = logs.iter().max_by_key(|log| log.len()).map_or(&[][..], Vec::as_slice);
        let log = log.get(..applied.0 as usize).ok_or("oracle: a log is shorter than its state")?;
        let logged = log.iter().rev().find_map(rule_of);
        if logged.is_some() && logged != rules[0] {
            return Err(format!("rule: the log says {logged:?}, and {:?} is in force", rules[0]));
        }
        if logs.iter().any(|other| other.iter().zip(log).any(|(a, b)| a != b)) {
            return Err("oracle: members have different logs".into());
        }
        let mut oracle = Oracle::new(&self.venue.plan);
        let mut checkers = self.checkers.borrow_mut();
        let wrong = |violation: crate::check::Violation| violation.to_string();
        oracle.take(log, &mut checkers.sights).map_err(wrong)?;
        if Some(oracle.book_digest()) != digests[0].map(|(_, books)| books) {
            return Err("oracle: the books are not what the log says".into());
        }
        checkers.ledger.confirm(&oracle).map_err(wrong)?;
        for client in &self.clients {
            let at = client.session();
            let walked = checkers.ledger.session(at).walked();
            if walked != oracle.reports(at) {
                let given = oracle.reports(at);
                return Err(format!("ledger: client {at} was told {walked} of {given} reports"));
            }
            checkers.ledger.session(at).once.finish(client.life()).map_err(wrong)?;
            client.delivery().finish(oracle.reports(at)).map_err(wrong)?;
        }
        let orphans = self.members.iter().map(|member| member.archived.borrow().len()).sum();
        let mut terms: Vec<_> = log.iter().map(|record: &LogRecord| record.stamp.term).collect();
        terms.dedup();
        Ok(Seen {
            submitted: self.submitted,
            records: applied.0,
            reigns: terms.len(),
            orphans,
            ends: self.ends,
            rule_since: rules[0].map_or(0, |at| at.index.0),
            sights: checkers.sights.clone(),
        })
    }
}
