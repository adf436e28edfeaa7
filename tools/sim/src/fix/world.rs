//! Schedules a run with FIX gateways: trading under faults, time to recover, and the final checks.

use super::cluster::{Cluster, SharedCluster};
use super::desk::{Desk, check_not_doubled};
use super::engine::Engine;
use super::gateway::Gateway;
use super::message::Message;
use super::prices::Screen;
use super::stores::{NODES, Stores};
use super::{BINARY_CLIENT, DROP_COPY, GATEWAYS, MS, Profile, SESSIONS, START_UTC_NS, now_at};
use crate::shared::check::{Checkers, Shared, Sights, Verdict, Violation};
use crate::shared::fault_schedule::FaultSchedule;
use crate::shared::outcome::{Outcome, Setup};
use crate::shared::reduction::Reduction;
use crate::shared::timeline::Happened;
use gavel_fix::driver::Dismissal;
use gavel_fix::{Config, Mutation, Now, Service, Version};
use gavel_types::{Nanos, Random, Side};

pub(crate) const FAULTS: [&str; 22] = [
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
    "copy_takeover",
    "node_lag",
    "node_restart",
    "bust",
    "node_new_disk",
    "restore",
    "logouts_cross",
    "day_ends",
];

const ROUND_NS: u64 = 10 * MS;
const STORM_NS: u64 = 60_000 * MS;
/// The time after the last fault in which every firm must have got everything.
const CALM_NS: u64 = 25_000 * MS;

pub(super) struct World {
    cluster: SharedCluster,
    gateways: [Gateway; GATEWAYS],
    engines: Vec<Engine>,
    /// The time of each session's last scheduled reset of its sequence numbers.
    reset_times: [Nanos; SESSIONS],
    loses_history: bool,
    harms_copies: bool,
    restores: bool,
    skews_days: bool,
    /// When each session's next scheduled reset is due, if one is planned.
    day_ends: [Option<Nanos>; SESSIONS],
    /// A pending fault: the drop copy's gateway dies as soon as it has copies on their way to the
    /// log.
    ambush: Option<Random>,
    rounds: u64,
    schedule: FaultSchedule,
    reduction: Reduction,
    checkers: Shared,
    random: Random,
}

/// What a gateway or a firm is given each time the scheduler runs it.
pub(super) struct Turn<'a> {
    pub(super) now: Now,
    pub(super) random: &'a mut Random,
    /// Each session's last scheduled reset, and its next one or 0.
    pub(super) reset_times: [(Nanos, Nanos); SESSIONS],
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
        let number = message.number(34);
        let hash = message.content();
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
            // A trading session's resend store may grow eightfold, so 64 KiB drops no report. A
            // drop copy needs more: it gets the whole day again after each sequence reset.
            resend_bytes: if id == DROP_COPY {
                32 << 20
            } else {
                random.pick(&[64 << 10, 1 << 20])
            },
            checkpoint_reports: random.pick(&[16, 64, 1_024]),
            mutation,
            ..Config::new(random.pick(&Version::ALL), &format!("FIRM{id}"), "GAVEL")
        });
        let stores = match profile.harms_copies {
            true => {
                let copied: [&[usize]; 2] = [&[1, BINARY_CLIENT], &[0, 1, BINARY_CLIENT]];
                Stores::new(random.pick(&copied), !random.one_in(3))
            }
            false => Stores::new(&[0], true),
        };
        let cluster = SharedCluster::new(Cluster::new(Nanos(START_UTC_NS), stores).into());
        // A run that loses history has no drop copy, whose checker expects every report once.
        let count = if profile.loses_history || profile.restores { DROP_COPY } else { SESSIONS };
        let engine = |id: usize| {
            let uses_next_expected = configs[id].version != Version::Fix42 && random.one_in(3);
            let mut engine = Engine::new(
                id,
                configs[id].clone(),
                Desk::new(profile.loses_history),
                uses_next_expected,
                if profile.skews_days { random.pick(&[-4_000, -700, 0, 700, 4_000]) } else { 0 },
            );
            let subscribes = id != DROP_COPY && random.one_in(3);
            engine.screen = subscribes.then(|| Screen::new(random.pick(&[0, 1, 3])));
            engine
        };
        Self {
            gateways: std::array::from_fn(|it| Gateway::new(it, cluster.clone(), configs.clone())),
            engines: (0..Reduction::of(setup.reduction.clients, count)).map(engine).collect(),
            cluster,
            reset_times: [Nanos(0); SESSIONS],
            loses_history: profile.loses_history,
            harms_copies: profile.harms_copies,
            restores: profile.restores,
            skews_days: profile.skews_days,
            day_ends: [None; SESSIONS],
            ambush: None,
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
        now_at(Nanos(START_UTC_NS + self.rounds * ROUND_NS))
    }

    pub(super) fn run(&mut self) -> Verdict {
        let mut fault_at = 500 * MS;
        let storm_ns = self.reduction.until_ns.unwrap_or(STORM_NS);
        while self.now().mono.0 < storm_ns {
            if self.now().mono.0 >= fault_at {
                fault_at += self.inflict();
            }
            self.spring_ambush();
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
        let cluster = &*self.cluster.borrow();
        for (id, engine) in self.engines.iter().enumerate() {
            let reports = &cluster.node.reports[id];
            check_not_doubled(reports)?;
            let verdict = match id {
                DROP_COPY => engine.copies.judge(cluster, [0, 1].map(|id| &self.engines[id].desk)),
                _ => engine.desk.judge(reports),
            };
            verdict.map_err(|it| Violation { what: format!("firm {id}: {}", it.what), ..it })?;
            if !engine.is_in_step() {
                return Err(Violation::new("liveness", format!("firm {id} is not logged on")));
            }
            engine.screen.iter().try_for_each(|it| it.judge(&cluster.ticker))?;
        }
        Ok(())
    }

    fn round(&mut self, may_trade: bool) -> Verdict {
        self.rounds += 1;
        let time = self.now().utc;
        for (last, next) in self.reset_times.iter_mut().zip(&mut self.day_ends) {
            *last = next.take_if(|it| *it <= time).unwrap_or(*last);
        }
        let resets = |id: usize| (self.reset_times[id], self.day_ends[id].unwrap_or_default());
        let now = self.now();
        let reset_times = std::array::from_fn(resets);
        let checkers = &mut *self.checkers.borrow_mut();
        checkers.timeline.at(self.rounds, now.mono);
        let mut cluster = self.cluster.borrow_mut();
        let random = &mut self.random;
        if self.harms_copies && may_trade && cluster.has_primary() && random.one_in(50) {
            let side = random.pick(&[Side::Buy, Side::Sell]);
            let cents = random.between(10_000, 10_009);
            cluster.node.other(side, random.between(1, 60), cents.cast_signed());
        }
        cluster.turn(now.utc, random);
        if self.engines.iter().any(|it| it.screen.is_some()) {
            cluster.ticker.advance(now.utc, may_trade, random);
        }
        drop(cluster);
        let mut turn = Turn { now, random, reset_times, checkers };
        self.gateways.iter_mut().for_each(|gateway| gateway.turn(&mut turn));
        for (id, engine) in self.engines.iter_mut().enumerate() {
            if let Some(socket) = engine.connect(now.utc) {
                self.gateways[turn.random.index(GATEWAYS)].accept(id, &socket, now.utc);
            }
            engine.turn(&mut turn, may_trade && id != DROP_COPY)?;
        }
        Ok(())
    }

    /// If `ambush` is set, kills the drop copy's gateway while copies are on their way to the log.
    fn spring_ambush(&mut self) {
        let cluster = self.cluster.borrow();
        let now = self.now();
        let line = cluster.lines[DROP_COPY].as_ref().filter(|line| line.requests.len() >= 6);
        let Some(gateway) = line.map(|line| line.gateway) else { return };
        drop(cluster);
        if let Some(mut random) = self.ambush.take() {
            self.gateways[gateway].die(false, now.utc, &mut random);
        }
    }

    /// Injects the next fault; returns the time until the one after it.
    fn inflict(&mut self) -> u64 {
        let (number, mut random) = self.schedule.next_fault();
        let history = 4 * u32::from(self.loses_history);
        let [takeover, lag, restart, bust, disk] =
            if self.harms_copies { [12, 6, 4, 6, 5] } else { [0; 5] };
        let restore = 6 * u32::from(self.restores);
        let (together, apart) = if self.skews_days { (0, 20) } else { (2, 0) };
        let weights = [
            6, 3, 3, 3, 3, 5, 2, 3, 3, 1, 3, together, 1, history, takeover, lag, restart, bust,
            disk, restore, 1, apart,
        ];
        let kind = FAULTS[random.weighted(&weights)];
        let pause_ns = random.pick(&[30, 300, 1_500, 1_500, 4_000, 4_000]) * MS;
        let pause_ns = random.below(pause_ns) + if random.one_in(25) { 20_000 * MS } else { 0 };
        let gateway = random.index(GATEWAYS);
        let firm = random.index(self.engines.len());
        let needs_step = matches!(
            kind,
            "firm_logout" | "firm_asks_again" | "reset_by_schedule" | "logouts_cross" | "day_ends"
        );
        if self.reduction.has_fault(number, kind)
            && (!needs_step || self.engines[firm].is_in_step())
            && (kind != "restore" || self.engines.iter().all(Engine::is_in_step))
        {
            self.schedule.record(number, kind);
            let what = format!("{kind}: gateway {gateway}, firm {firm}");
            self.checkers.borrow_mut().timeline.note(Happened::Fault { what });
            let longest_ns = random.pick(&[100, 2_000, 7_000]) * MS;
            let until = Nanos(self.now().utc.0 + random.below(longest_ns));
            self.harm_venue(kind, gateway, until, &mut random);
            self.harm_stores(kind, until, &mut random);
            self.harm_firm(kind, (gateway, firm), until, &mut random);
        }
        pause_ns
    }

    fn harm_venue(&mut self, kind: &str, at: usize, until: Nanos, random: &mut Random) {
        let now = self.now();
        let gateway = &mut self.gateways[at];
        match kind {
            "gateway_crash" | "host_crash" => {
                gateway.die(kind == "host_crash", until, random);
                if kind == "host_crash" && random.one_in(2) {
                    self.cluster.borrow_mut().crash(Nanos(now.utc.0 + random.below(300 * MS)));
                }
            }
            "primary_crash" => self.cluster.borrow_mut().crash(until),
            "gateway_pause" => gateway.paused_until = until,
            "gateway_cut_off" => {
                let mut cluster = self.cluster.borrow_mut();
                cluster.cut_lines(at, random.one_in(2), random);
                cluster.cut_off_until[at] = until;
            }
            "restore" => self.restore(until, random),
            "copy_takeover" => self.ambush = Some(random.split()),
            _ => {}
        }
    }

    /// Restores the cluster from a backup. The gateways keep what they know of the lost history.
    fn restore(&mut self, until: Nanos, random: &mut Random) {
        let cluster = &mut *self.cluster.borrow_mut();
        cluster.restore(random.pick(&[3, 30, 300]), until);
        for (engine, reports) in self.engines.iter_mut().zip(&cluster.node.reports) {
            engine.socket.iter().for_each(|it| it.borrow_mut().cut(false, random));
            engine.hang_up(until);
            engine.desk.on_restore(reports);
            engine.must_confirm = true;
        }
    }

    fn harm_stores(&mut self, kind: &str, until: Nanos, random: &mut Random) {
        let cluster = &mut *self.cluster.borrow_mut();
        if kind == "bust" && cluster.has_primary() {
            cluster.stores.bust(&mut cluster.node, random);
        }
        let shadow = &mut cluster.stores.shadows[random.index(NODES)];
        match kind {
            // Only one node ever loses its disk, so the other two have every report.
            "node_new_disk" => cluster.stores.shadows[0].lacks_until = until,
            "node_lag" => shadow.lags_until = until,
            "node_restart" => {
                // The node comes back with the state of a snapshot, and takes time to catch up.
                shadow.applied = random.below(shadow.applied + 1);
                shadow.down_until = Nanos(until.0 + 200 * MS);
                shadow.lags_until = Nanos(until.0 + 1_000 * MS);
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
        let now = self.now();
        let engine = &mut self.engines[id];
        engine.copies.may_repeat |= kind.contains("logout");
        match kind {
            "firm_cut" | "reset_by_logon" => {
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
            "firm_logout" => engine.log_out(now.utc, random.one_in(2)),
            "logouts_cross" => {
                engine.log_out(now.utc, random.one_in(2));
                self.gateways
                    .iter_mut()
                    .for_each(|it| it.dismiss(id, Dismissal::SendAway("Maintenance")));
            }
            "day_ends" => self.day_ends[id] = Some(engine.plan_day_end(now.utc, random)),
            "firm_asks_again" => engine.ask_again(now.utc, random.between(1, 400)),
            "operator_logout" => {
                let ways = [Dismissal::SendAway("Maintenance"), Dismissal::Expel("Maintenance")];
                self.gateways.iter_mut().for_each(|it| it.dismiss(id, random.pick(&ways)));
            }
            "idle_visit" => self.gateways[at].visit(id, now, random),
            "history_lost" => {
                let node = &mut self.cluster.borrow_mut().node;
                let end = node.reports[id].len() as u64 + 1;
                let oldest = end.saturating_sub(random.pick(&[0, 5, 50, 200]));
                node.oldest[id] = node.oldest[id].max(oldest);
            }
            _ => {}
        }
    }
}
