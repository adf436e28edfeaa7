//! The scheduler of a run with FIX gateways: faults under load, a calm, and the final checks.

use super::desk::{Desk, check_not_doubled};
use super::engine::Engine;
use super::gateway::Gateway;
use super::node::Node;
use super::wire::Message;
use super::{DROP_COPY, MS, Profile, SESSIONS};
use crate::shared::check::{Checkers, Shared, Sights, Verdict, Violation};
use crate::shared::fault_schedule::FaultSchedule;
use crate::shared::outcome::{Outcome, Setup};
use crate::shared::reduction::Reduction;
use crate::shared::timeline::Happened;
use gavel_fix::{Config, Mutation, Now, Service, Version};
use gavel_types::{Nanos, Random};

pub(crate) const FAULTS: [&str; 14] = [
    "gateway_crash",
    "primary_crash",
    "host_crash",
    "gateway_pause",
    "gateway_cut_off",
    "firm_cut",
    "firm_garbles",
    "firm_logout",
    "firm_asks_again",
    "operator_logout",
    "reset_by_logon",
    "reset_by_schedule",
    "idle_visit",
    "history_lost",
];

/// 2026-06-21 12:00:00 UTC.
const START_UTC_NS: u64 = 1_782_043_200_000 * MS;
const ROUND_NS: u64 = 10 * MS;
const STORM_NS: u64 = 60_000 * MS;
/// The time after the last fault in which every firm must have got everything.
const CALM_NS: u64 = 25_000 * MS;
const GATEWAYS: usize = 3;

pub(super) struct World {
    node: Node,
    gateways: [Gateway; GATEWAYS],
    engines: Vec<Engine>,
    configs: [Config; SESSIONS],
    /// Each session's last scheduled reset.
    reset_times: [Nanos; SESSIONS],
    loses_history: bool,
    rounds: u64,
    schedule: FaultSchedule,
    reduction: Reduction,
    checkers: Shared,
    random: Random,
}

/// What a gateway or a firm needs for its turn.
pub(super) struct Turn<'a> {
    pub(super) now: Now,
    pub(super) node: &'a mut Node,
    pub(super) random: &'a mut Random,
    pub(super) reset_times: [Nanos; SESSIONS],
    checkers: &'a mut Checkers,
}

impl Turn<'_> {
    pub(super) fn sights(&mut self) -> &mut Sights {
        &mut self.checkers.sights
    }

    /// Counts an event of a session, and puts it into the timeline.
    pub(super) fn see(&mut self, client: usize, what: &str) {
        self.sights().see(what);
        self.checkers.timeline.note(Happened::Client { client, what: what.to_owned() });
    }

    pub(super) fn note_received(&mut self, client: usize, message: &Message) {
        let (number, hash) = (message.number(34), message.content());
        self.checkers.timeline.note(Happened::Received { client, number, hash });
        match message.get(35) {
            "A" => self.see(client, "a Logon is answered"),
            "2" => self.see(client, "a gateway asks for a resend"),
            "8" if message.get(43) == "Y" => self.sights().see("a report is resent"),
            _ => {}
        }
    }
}

impl World {
    pub(super) fn new(setup: &Setup, profile: &Profile, mutation: Option<Mutation>) -> Self {
        let mut random = Random::new(setup.seed);
        let configs: [Config; SESSIONS] = std::array::from_fn(|id| Config {
            service: if id == DROP_COPY { Service::DropCopy } else { Service::Orders },
            takes_any_account: true,
            // Eight times the smaller size holds all reports of a run.
            resend_bytes: random.pick(&[64 << 10, 1 << 20]),
            checkpoint_reports: random.pick(&[16, 64, 1_024]),
            mutation,
            ..Config::new(random.pick(&Version::ALL), &format!("FIRM{id}"), "GAVEL")
        });
        // Where history is lost, so is a drop copy's cursor.
        let count = if profile.loses_history { DROP_COPY } else { SESSIONS };
        let engine = |id: usize| {
            let uses_next_expected = configs[id].version != Version::Fix42 && random.one_in(3);
            Engine::new(
                id,
                configs[id].clone(),
                Desk::new(profile.loses_history),
                uses_next_expected,
            )
        };
        Self {
            node: Node::new(Nanos(START_UTC_NS)),
            gateways: std::array::from_fn(|_| Gateway::new(&configs)),
            engines: (0..Reduction::of(setup.reduction.clients, count)).map(engine).collect(),
            configs,
            reset_times: [Nanos(0); SESSIONS],
            loses_history: profile.loses_history,
            rounds: 0,
            schedule: FaultSchedule::new(setup.seed, &setup.reduction),
            reduction: setup.reduction.clone(),
            checkers: setup.checkers.clone(),
            random,
        }
    }

    pub(super) fn outcome(&self) -> Outcome {
        Outcome {
            events: self.rounds,
            elapsed_ns: self.now().mono.0,
            commands: self.requests(),
            answers: self.engines.iter().take(DROP_COPY).map(|it| it.desk.answers()).sum(),
            ..Outcome::default()
        }
    }

    fn requests(&self) -> u64 {
        self.engines.iter().map(|engine| engine.desk.requests).sum()
    }

    fn now(&self) -> Now {
        let elapsed_ns = self.rounds * ROUND_NS;
        Now { mono: Nanos(elapsed_ns), utc: Nanos(START_UTC_NS + elapsed_ns) }
    }

    pub(super) fn run(&mut self) -> Verdict {
        let (mut fault_at, storm_ns) = (500 * MS, self.reduction.until_ns.unwrap_or(STORM_NS));
        while self.now().mono.0 < storm_ns {
            if self.now().mono.0 >= fault_at {
                fault_at += self.inflict();
            }
            self.round(self.reduction.commands.is_none_or(|most| self.requests() < most))?;
        }
        loop {
            for _ in 0..300 {
                self.round(false)?;
            }
            let verdict = self.judge();
            if verdict.is_ok() || self.now().mono.0 > storm_ns + CALM_NS {
                return verdict;
            }
        }
    }

    fn judge(&self) -> Verdict {
        for (id, engine) in self.engines.iter().enumerate() {
            let reports = &self.node.reports[if id == DROP_COPY { 0 } else { id }];
            check_not_doubled(reports)?;
            engine
                .desk
                .judge(reports)
                .map_err(|it| Violation { what: format!("firm {id}: {}", it.what), ..it })?;
            if !engine.is_in_step() {
                return Err(Violation::new("liveness", format!("firm {id} is not logged on")));
            }
        }
        Ok(())
    }

    fn round(&mut self, may_trade: bool) -> Verdict {
        self.rounds += 1;
        let (now, reset_times) = (self.now(), self.reset_times);
        let checkers = &mut *self.checkers.borrow_mut();
        checkers.timeline.at(self.rounds, now.mono);
        self.node.turn(now.utc, &mut self.random);
        let mut turn =
            Turn { now, node: &mut self.node, random: &mut self.random, reset_times, checkers };
        self.gateways.iter_mut().for_each(|gateway| gateway.turn(&mut turn));
        for (id, engine) in self.engines.iter_mut().enumerate() {
            if let Some(socket) = engine.connect(now.utc) {
                self.gateways[turn.random.index(GATEWAYS)].accept(id, &socket, now.utc);
            }
            engine.turn(&mut turn, may_trade && id != DROP_COPY)?;
        }
        Ok(())
    }

    /// Injects the next fault; returns the time until the one after it.
    fn inflict(&mut self) -> u64 {
        let (number, mut random) = self.schedule.next_fault();
        let history = 4 * u32::from(self.loses_history);
        let kind = FAULTS[random.weighted(&[6, 3, 3, 3, 3, 5, 2, 3, 3, 1, 3, 2, 1, history])];
        let pause_ns = random.pick(&[30, 300, 1_500, 1_500, 4_000, 4_000]) * MS;
        let pause_ns = random.below(pause_ns) + if random.one_in(25) { 20_000 * MS } else { 0 };
        let (gateway, firm) = (random.index(GATEWAYS), random.index(self.engines.len()));
        let needs_step = matches!(kind, "firm_logout" | "firm_asks_again" | "reset_by_schedule");
        if self.reduction.has_fault(number, kind)
            && (!needs_step || self.engines[firm].is_in_step())
        {
            self.schedule.record(number, kind);
            let what = format!("{kind}: gateway {gateway}, firm {firm}");
            self.checkers.borrow_mut().timeline.note(Happened::Fault { what });
            let longest_ns = random.pick(&[100, 2_000, 7_000]) * MS;
            let until = Nanos(self.now().utc.0 + random.below(longest_ns));
            self.harm_venue(kind, gateway, until, &mut random);
            self.harm_firm(kind, (gateway, firm), until, &mut random);
        }
        pause_ns
    }

    fn harm_venue(&mut self, kind: &str, at: usize, until: Nanos, random: &mut Random) {
        let (now, gateway) = (self.now(), &mut self.gateways[at]);
        match kind {
            "gateway_crash" | "host_crash" => {
                gateway.die(kind == "host_crash", &mut self.node, random);
                *gateway = Gateway::new(&self.configs);
                gateway.dead_until = until;
                if kind == "host_crash" && random.one_in(2) {
                    self.node.crash(Nanos(now.utc.0 + random.below(300 * MS)));
                }
            }
            "primary_crash" => self.node.crash(until),
            "gateway_pause" => gateway.paused_until = until,
            "gateway_cut_off" => {
                gateway.cut_links(random.one_in(2), &mut self.node, random);
                gateway.cut_off_until = until;
            }
            _ => {}
        }
    }

    fn harm_firm(
        &mut self,
        kind: &str,
        (at, id): (usize, usize),
        until: Nanos,
        random: &mut Random,
    ) {
        let (now, engine) = (self.now(), &mut self.engines[id]);
        let is_leaving = engine.socket.as_ref().is_some_and(|it| it.borrow().has_logout);
        match kind {
            "firm_cut" | "reset_by_logon" if !is_leaving => {
                engine.socket.iter().for_each(|it| it.borrow_mut().cut(random.one_in(3), random));
                engine.hang_up(until);
                engine.wants_reset |= kind == "reset_by_logon";
            }
            "reset_by_schedule" => {
                self.reset_times[id] = now.utc;
                engine.hang_up(until);
                engine.reset();
            }
            "firm_garbles" => engine.garbles = true,
            "firm_logout" => engine.log_out(now.utc),
            "firm_asks_again" => engine.ask_again(now.utc, random.between(1, 400)),
            "operator_logout" => self.gateways[at].session(id).logout(now, "Maintenance"),
            "idle_visit" => self.gateways[at].session(id).visit(now),
            "history_lost" => {
                let end = self.node.reports[id].len() as u64 + 1;
                let oldest = end.saturating_sub(random.pick(&[0, 5, 50, 200]));
                self.node.oldest[id] = self.node.oldest[id].max(oldest);
            }
            _ => {}
        }
    }
}
