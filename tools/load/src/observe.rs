//! The traffic of one run: a measurement of the host's least possible latency (the floor), a
//! warm-up, the schedule, and the check of every report.
//!
//! Invariants: however a run on a deployed venue ends, its orders are cancelled: by a mass cancel,
//! or by cancel-on-disconnect where that cannot be sent.
//! Not here: figures and verdicts (measure.rs).

use crate::args::{Faults, Scenario};
use crate::deployed::Deployed;
use crate::drive::{Recording, drive};
use crate::feed::{FeedTimes, Listeners};
use crate::floor::{self, Floor};
use crate::interrupt;
use crate::metrics::Counters;
use crate::schedule::{Arrivals, Schedule, check_count};
use crate::usage::Usage;
use crate::validity::Check;
use crate::venue::Venue;
use anyhow::{Context, Result, ensure};
use gavel_client::feed::FeedConfig;
use gavel_contract::Plan;
use gavel_lab::load::{Access, Fleet, Mix, Sessions, Shape, Transcript};
use gavel_types::Account;
use rustix::process::Pid;
use std::net::SocketAddr;
use std::time::SystemTime;

/// Most messages in flight over all sessions. Further ones are sent late, which counts as the
/// client's own delay.
pub(crate) const IN_FLIGHT_MAX: u64 = 1 << 17;
/// The largest run, in messages times sessions, that is checked against the reference book, whose
/// time grows with that product. Larger runs are checked against production's book.
const REFERENCE_WORK_MAX: usize = 4_000_000;
const NO_FUNDS: &str = "orders that lacked funds (name accounts with --accounts, and give each \
                        both assets with `gavel ledger deposit`)";

/// What the harness saw of a run.
pub(crate) struct Observed {
    pub(crate) began: SystemTime,
    pub(crate) recording: Recording,
    pub(crate) floor: Option<Floor>,
    pub(crate) feed: Option<FeedTimes>,
    /// True if a deployed venue's admin API says that the primary's log is in memory.
    pub(crate) log_in_memory: bool,
    pub(crate) counters: Option<Counters>,
    /// CPU usage before and after the run.
    pub(crate) usage: [Usage; 2],
    pub(crate) symbols: Vec<u32>,
    /// How often a session had to connect again during the run.
    pub(crate) reconnections: u64,
    /// Descriptions of wrong reports and books.
    pub(crate) differences: Vec<String>,
    /// The checks of reports and cleanup. Empty if a message was not answered, because the checks
    /// need every answer.
    pub(crate) correctness: Vec<Check>,
}

/// The run's schedules, and its number of messages with the warm-up.
struct Run<'a> {
    scenario: &'a Scenario,
    faults: &'a Faults,
    warmup: Schedule,
    schedule: &'a Schedule,
    messages: usize,
}

pub(crate) fn observe(
    scenario: &Scenario,
    schedule: &Schedule,
    faults: &Faults,
) -> Result<Observed> {
    let mut warmup =
        Schedule::new(Arrivals::Fixed, schedule.rate(), scenario.warmup, scenario.seed)?;
    warmup.name = "warm-up".into();
    // Limit the warm-up's messages in flight, so that it ends on time even if the node is slow.
    warmup.closed = Some(schedule.closed.unwrap_or(in_flight_max(scenario).min(4_096)));
    let messages = warmup.due_ns.len() + schedule.due_ns.len();
    check_count(messages)?;
    let run = Run { scenario, faults, warmup, schedule, messages };
    match &scenario.target.connect {
        Some(connect) => run.on_deployed(Deployed::survey(scenario, connect)?),
        None => run.on_private(),
    }
}

fn in_flight_max(scenario: &Scenario) -> usize {
    (IN_FLIGHT_MAX / scenario.sessions) as usize
}

impl Run<'_> {
    fn on_private(&self) -> Result<Observed> {
        let floor = floor::measure(self.scenario, self.schedule, None);
        let venue = Venue::start(self.scenario, self.faults.wrong_fills)?;
        let plan = &venue.settings.plan;
        let listeners = self.listeners(|| Ok(venue.feed()))?;
        let accounts = (1..=self.scenario.funded.unwrap_or(0) as u32).map(Account).collect();
        let may_skip_ids = self.scenario.nodes > 1 && self.scenario.ack != "quorum";
        let tls = self.scenario.tls.clone();
        let access =
            Access { addrs: venue.nodes.addrs(), tls, accounts, may_skip_ids, ..Access::default() };
        let mut fleet = self.fleet(plan, &access)?;
        let process = |addr| venue.process(addr);
        let counters = |addr| venue.counters(addr).ok();
        let mut observed =
            Observed { floor, ..self.trade((&mut fleet, listeners), plan, process, counters)? };
        if fleet.waiting() == 0 {
            if self.scenario.funded.is_some() {
                let plain = (2 * fleet.counts().trades).abs_diff(fleet.counts().settled) as f64;
                observed.correctness.push(Check::at_most("fills without a settlement", plain, 0.0));
            }
            let (name, faults) = self.replay(&fleet.close(), plan);
            observed.judge(&name, faults);
        }
        Ok(observed)
    }

    fn on_deployed(&self, venue: Deployed) -> Result<Observed> {
        let floor = floor::measure(self.scenario, self.schedule, Some(venue.primary));
        let listeners = self.listeners(|| venue.feed())?;
        let mut fleet = self.fleet(&venue.plan, &venue.access)?;
        fleet.may_roll_back = true;
        let (mut observed, is_answered, is_clean) = interrupt::defer(|| {
            let traded =
                self.trade((&mut fleet, listeners), &venue.plan, |_| None, |_| venue.counters());
            let is_answered = fleet.waiting() == 0;
            let is_clean = clean_up(&mut fleet, &venue.access);
            Ok((Observed { floor, ..traded? }, is_answered, is_clean))
        })?;
        let transcript = fleet.close();
        observed.log_in_memory = venue.is_log_in_memory();
        if is_answered {
            let (name, faults) = self.check_from_outside(&transcript, venue.plan);
            observed.judge(&name, faults);
            let counts = transcript.counts;
            if counts.unfunded > 0 {
                observed.correctness.push(Check::at_most(NO_FUNDS, counts.unfunded as f64, 0.0));
            }
            observed.correctness.extend(
                [
                    ("messages refused", counts.refused),
                    ("rollbacks of acknowledged messages", transcript.has_rolled_back.into()),
                    ("cleanups that the venue did not confirm", (!is_clean).into()),
                ]
                .map(|(name, found)| Check::at_most(name, found as f64, 0.0)),
            );
        }
        Ok(observed)
    }

    fn listeners(
        &self,
        channels: impl FnOnce() -> Result<Vec<FeedConfig>>,
    ) -> Result<Option<Listeners>> {
        let join = || Listeners::join(channels()?, self.scenario.recovering.unwrap_or(0));
        self.scenario.feed.then(join).transpose()
    }

    fn fleet(&self, plan: &Plan, access: &Access) -> Result<Fleet> {
        let Scenario { seed, zipf, mix, sessions, .. } = *self.scenario;
        let sessions = sessions as usize;
        let in_flight_max = in_flight_max(self.scenario);
        let shape = Shape { sessions, seed, in_flight_max, zipf, mix };
        let accepts_memory = access.is_deployed || self.scenario.ack == "memory";
        let mut fleet = Fleet::shaped(plan, &Access { accepts_memory, ..access.clone() }, shape)?;
        fleet.reserve(self.messages);
        fleet.establish()?;
        Ok(fleet)
    }

    /// Sends the warm-up and the schedule, and compares the venue's books with the reports.
    fn trade(
        &self,
        (fleet, mut listeners): (&mut Fleet, Option<Listeners>),
        plan: &Plan,
        process: impl Fn(SocketAddr) -> Option<Pid>,
        counters: impl Fn(SocketAddr) -> Option<Counters>,
    ) -> Result<Observed> {
        let host = self.scenario.host;
        let mut send = |fleet: &mut Fleet, schedule: &Schedule, faults| {
            let Some(listeners) = &mut listeners else {
                return drive(fleet, schedule, host, faults);
            };
            fleet.stamped = Some(Vec::with_capacity(schedule.due_ns.len()));
            listeners.during(schedule.due_ns.len(), || drive(fleet, schedule, host, faults))
        };
        let no_faults = Faults::default();
        send(fleet, &self.warmup, (&no_faults, None))?;
        ensure!(fleet.waiting() == 0, "the node did not answer the warm-up");
        ensure!(
            fleet.counts().refused == 0 || fleet.counts().unfunded > 0,
            "in the warm-up {}. The run would time rejects: see the venue's throttle, risk limits, \
             bands and kill switches",
            fleet.first_fault().map_or("", String::as_str)
        );
        let primary = fleet.address().context("no session is connected")?;
        let before = counters(primary);
        let began = SystemTime::now();
        let pid = process(primary);
        let reconnections = fleet.reconnections();
        let used = Usage::of(pid);
        let recording = send(fleet, self.schedule, (self.faults, pid))?;
        let feed = listeners.zip(fleet.stamped.take());
        let feed = feed.map(|(it, answers)| it.times(&answers, host.thresholds().beyond_min));
        let usage = [used, Usage::of(pid)];
        let reconnections = fleet.reconnections() - reconnections;
        let before = before.filter(|_| reconnections == 0 && fleet.waiting() == 0);
        let counters = before.and_then(|before| Some(counters(primary)?.since(&before)));
        let mut differences = Vec::new();
        if fleet.waiting() == 0 && !self.scenario.target.allow_other_orders {
            fleet.settle(&mut |_| {})?;
            differences = fleet.compare_books()?.1;
        }
        Ok(Observed {
            began,
            recording,
            floor: None,
            feed,
            log_in_memory: false,
            counters,
            usage,
            symbols: plan.book.symbols.iter().map(|spec| spec.symbol.0).collect(),
            reconnections,
            differences,
            correctness: Vec::new(),
        })
    }

    /// Replays the run on another book. Returns the name of that check, and the differences.
    fn replay(&self, transcript: &Transcript, plan: &Plan) -> (String, Vec<String>) {
        let by_reference = self.messages * self.scenario.sessions as usize <= REFERENCE_WORK_MAX;
        let book = if by_reference { "the reference book" } else { "a second fast book" };
        eprintln!("checking every report against {book}");
        (format!("differences from {book}"), transcript.replay(plan, by_reference).faults)
    }

    /// As [`Run::replay`], but infers the venue's conventions from its reports. With other traders,
    /// refused messages or a rollback, a replay is impossible: it then only looks for
    /// contradictions within each session's reports.
    fn check_from_outside(&self, transcript: &Transcript, mut plan: Plan) -> (String, Vec<String>) {
        let is_disturbed = transcript.has_rolled_back || transcript.counts.refused > 0;
        if self.scenario.target.allow_other_orders || is_disturbed {
            return ("contradictions within a session's reports".into(), transcript.faults());
        }
        plan.book.conventions = transcript.conventions();
        let (name, faults) = self.replay(transcript, &plan);
        // No report tells whether the venue has these conventions, so try the other value too.
        let convention = if self.scenario.mix == Mix::MassQuoting {
            plan.book.conventions.refuse_replace_that_trades = true;
            "refuse_replace_that_trades"
        } else {
            plan.book.conventions.requeue_on_decrease = true;
            "requeue_on_decrease"
        };
        if !faults.is_empty() && self.replay(transcript, &plan).1.is_empty() {
            return (format!("{name} with {convention}"), Vec::new());
        }
        (name, faults)
    }
}

/// Cancels the run's orders and finishes its sessions; false if the cancel is not confirmed.
fn clean_up(fleet: &mut Fleet, access: &Access) -> bool {
    if let Err(error) = fleet.cancel_all() {
        eprintln!(
            "gavel-load: the run's orders could not be cancelled: {error:#}. The venue cancels them \
             {} ms after it notices the lost connection, or after its next start.",
            access.cod_window_ms
        );
        return false;
    }
    // The sessions have no orders now. If they cannot be finished, they expire.
    let _ = fleet.leave();
    true
}

impl Observed {
    fn judge(&mut self, name: &str, faults: Vec<String>) {
        self.differences.extend(faults);
        self.differences.iter().for_each(|what| eprintln!("gavel-load: {what}"));
        self.correctness.push(Check::at_most(name, self.differences.len() as f64, 0.0));
    }
}
