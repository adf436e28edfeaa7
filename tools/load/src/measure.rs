//! One run from start to report: fresh nodes, a warm-up, the schedule, the check of every answer.

use crate::args::{Faults, RATE_MAX, Scenario, between, name_of, up_to};
use crate::drive::{Recording, drive};
use crate::results::{self, Histograms, Percentiles, Results, Stage, Summary};
use crate::schedule::{Arrivals, Schedule, check_count};
use crate::usage::Usage;
use crate::validity::{self, Check};
use crate::venue::{Counters, Venue};
use crate::{Verdict, hlog, report, stalls};
use anyhow::{Context, Result, ensure};
use gavel_lab::load::{Fleet, Sessions, Shape};
use std::fs;
use std::path::PathBuf;
use std::time::SystemTime;

/// Most messages in flight over all sessions. Further ones are sent late, which counts as the
/// client's own delay.
const IN_FLIGHT_MAX: u64 = 1 << 17;
/// The reference book reads every live order for each message, and each session has its own. Runs
/// with more messages times sessions than this are checked by the fast book.
const REFERENCE_WORK_MAX: usize = 4_000_000;

#[derive(Debug, clap::Args)]
pub(crate) struct RunArgs {
    /// Messages due in a second.
    #[arg(long, value_parser = up_to(RATE_MAX), required_unless_present = "recorded")]
    rate: Option<u64>,
    /// Take the arrival times from a table whose first column is a time in seconds.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["rate", "schedule"])]
    recorded: Option<PathBuf>,
    /// Play the recorded times faster by this factor.
    #[arg(long, default_value_t = 1.0, value_parser = between(0.01, 1e6), conflicts_with = "rate")]
    speed: f64,
    /// A closed loop with N messages in flight, at --rate at most. It hides queueing.
    #[arg(long, value_name = "N", value_parser = up_to(IN_FLIGHT_MAX))]
    closed: Option<u64>,
    #[command(flatten)]
    scenario: Scenario,
    #[command(flatten, next_help_heading = "Planted faults")]
    faults: Faults,
}

pub(crate) fn run(args: &RunArgs) -> Result<Verdict> {
    let RunArgs { scenario, faults, .. } = args;
    results::prepare(scenario)?;
    let can_fail_over = scenario.nodes >= 3 && scenario.ack != "local";
    ensure!(
        faults.kill_at.is_none() || can_fail_over,
        "--kill-at needs --nodes 3 or more, and a rule that loses nothing: held or quorum"
    );
    scenario.network.enter()?;
    let mut schedule = match &args.recorded {
        Some(path) => Schedule::recorded(path, args.speed, scenario.seconds)?,
        None => Schedule::of(scenario, args.rate.context("--rate is needed")?)?,
    };
    schedule.closed = args.closed.map(|most| most as usize);
    schedule.is_steady &= faults.kill_at.is_none();
    let results = measure(scenario, &schedule, faults)?;
    let text = report::text(&results, &scenario.out);
    Ok(Verdict {
        is_good: results.summary.valid,
        text,
        json: serde_json::to_value(results.summary)?,
    })
}

/// One of several runs, with its files in a folder of this name.
pub(crate) fn measure_in(folder: &str, scenario: &Scenario, rate: u64) -> Result<Results> {
    let scenario = Scenario { out: scenario.out.join(folder), ..scenario.clone() };
    results::prepare(&scenario)?;
    measure(&scenario, &Schedule::of(&scenario, rate)?, &Faults::default())
}

/// What the harness saw of a run.
struct Observed {
    began: SystemTime,
    recording: Recording,
    counters: Option<Counters>,
    /// CPU usage before and after the run.
    usage: [Usage; 2],
    /// None if answers are missing, so that the books cannot be compared.
    correctness: Option<Check>,
}

fn measure(scenario: &Scenario, schedule: &Schedule, faults: &Faults) -> Result<Results> {
    ensure!(!schedule.due_ns.is_empty(), "no message is due in {} s", schedule.seconds);
    scenario.network.enter()?;
    let out = &scenario.out;
    let words = describe(scenario, schedule, faults);
    eprintln!("{words}");
    let Observed { began, recording, counters, usage, correctness } =
        observe(scenario, schedule, faults)?;
    let times = Histograms::of(&recording);
    let mut checks = validity::checks(scenario.host, schedule, &recording, &times);
    let correct = correctness.as_ref().is_some_and(|check| check.passed);
    checks.extend(correctness);
    let percentiles = |times| Percentiles::of(times, scenario.host.thresholds().beyond_min);
    let per_message = |series| Some(counters.as_ref()?.value(series)? / recording.sent as f64);
    let stalls = stalls::find(&recording);
    let results = Results {
        summary: Summary {
            valid: checks.iter().all(|check| check.passed),
            why: validity::why(&checks),
            correct,
            closed_loop: schedule.closed.is_some(),
            log_in_memory: is_log_in_memory(scenario),
            rate: schedule.rate().round() as u64,
            achieved: validity::achieved(schedule, &recording),
            sent: recording.sent,
            lost: recording.sent - recording.samples.len(),
            cpu_us_per_message: usage[1]
                .cpu_us_since(usage[0])
                .map(|us| us / recording.sent as f64),
            steal_percent: usage[1].steal_percent_since(usage[0]),
            response: percentiles(&times.response),
        },
        scenario: words,
        command: std::env::args_os().map(|word| word.to_string_lossy().into()).collect(),
        host: format!("{} host: {}", name_of(&scenario.host), results::host()),
        seconds: schedule.seconds,
        service: percentiles(&times.service),
        slip: percentiles(&times.slip),
        jitter: percentiles(&times.jitter),
        stages: waterfall(counters.as_ref().map(Counters::stages).unwrap_or_default(), &times),
        log_bytes_per_message: per_message("wal_durable_bytes_total"),
        report_bytes_per_message: per_message("net_transmit_bytes_total"),
        throttled: stalls::follow_a_quota(&stalls),
        recurrence: stalls::recurrence(&stalls, schedule.seconds),
        failover_ms: recording.failover_ns().map(|ns| ns as f64 / 1e6),
        stalls,
        checks,
    };
    results::save(out, &results, report::run_page(&results, &recording, &times)?)?;
    fs::write(out.join(results::HLOG), hlog::encode(&recording.samples, began)?)?;
    Ok(results)
}

fn observe(scenario: &Scenario, schedule: &Schedule, faults: &Faults) -> Result<Observed> {
    let Scenario { seed, zipf, mix, host, .. } = *scenario;
    let sessions = scenario.sessions as usize;
    let in_flight_max = (IN_FLIGHT_MAX / scenario.sessions) as usize;
    let mut warmup = Schedule::new(Arrivals::Fixed, schedule.rate(), scenario.warmup, seed)?;
    warmup.name = "warm-up".into();
    // The warm-up is a closed loop, so that it ends on time even if the node cannot keep up.
    warmup.closed = Some(schedule.closed.unwrap_or(in_flight_max.min(4_096)));
    let messages = warmup.due_ns.len() + schedule.due_ns.len();
    check_count(messages)?;
    let venue = Venue::start(scenario, faults.wrong_fills)?;
    let plan = &venue.settings.plan;
    let shape = Shape { sessions, seed, in_flight_max, zipf, mix };
    let mut fleet = Fleet::shaped(plan, venue.addrs(), shape, None)?;
    fleet.reserve(messages);
    fleet.establish()?;
    let process = |addr| venue.process(addr).context("the primary does not run");
    let primary = fleet.address().context("no session is connected")?;
    drive(&mut fleet, &warmup, host, (&Faults::default(), process(primary)?))?;
    ensure!(fleet.waiting() == 0, "the node did not answer the warm-up");
    let primary = fleet.address().unwrap_or(primary);
    let (before, began) = (venue.counters(primary).ok(), SystemTime::now());
    let (pid, used) = (process(primary)?, Usage::of(process(primary)?));
    let recording = drive(&mut fleet, schedule, host, (faults, pid))?;
    let usage = [used, Usage::of(pid)];
    let before = before.filter(|_| fleet.address() == Some(primary));
    let counters = before.and_then(|before| Some(venue.counters(primary).ok()?.since(&before)));
    let mut correctness = None;
    if fleet.waiting() == 0 {
        let by_reference = messages * sessions <= REFERENCE_WORK_MAX;
        let book = if by_reference { "the reference book" } else { "a second fast book" };
        eprintln!("checking every report against {book}");
        let different = fleet.verify(plan, by_reference)?;
        different.iter().for_each(|what| eprintln!("gavel-load: {what}"));
        let name = format!("differences from {book}");
        correctness = Some(Check::at_most(&name, different.len() as f64, 0.0));
    }
    Ok(Observed { began, recording, counters, usage, correctness })
}

/// The node's stages, between the parts that only the client sees.
fn waterfall(mut stages: Vec<Stage>, times: &Histograms) -> Vec<Stage> {
    if !stages.is_empty() {
        let inside_us: f64 = stages.iter().map(|stage| stage.mean_us).sum();
        let outside_us = (times.service.mean() / 1e3 - inside_us).max(0.0);
        stages.insert(0, Stage { name: "send slip".into(), mean_us: times.slip.mean() / 1e3 });
        stages.push(Stage { name: "sockets, wake-ups".into(), mean_us: outside_us });
    }
    stages
}

fn is_log_in_memory(scenario: &Scenario) -> bool {
    const TMPFS_MAGIC: rustix::fs::FsWord = 0x0102_1994;
    rustix::fs::statfs(scenario.logs()).is_ok_and(|found| found.f_type == TMPFS_MAGIC)
}

fn describe(scenario: &Scenario, schedule: &Schedule, faults: &Faults) -> String {
    let Scenario { nodes, ack, sessions, seed, .. } = scenario;
    let mut parts = vec![
        if *nodes == 1 { "1 node".into() } else { format!("{nodes} nodes under {ack}") },
        schedule.closed.map_or("open loop".into(), |n| format!("CLOSED LOOP with {n} in flight")),
        format!("{:.0} messages/s ({}) for {} s", schedule.rate(), schedule.name, schedule.seconds),
        format!("{sessions} sessions, {} mix, seed {seed}", name_of(&scenario.mix)),
        format!("over {}", name_of(&scenario.network)),
    ];
    parts.extend(scenario.symbols.map(|symbols| format!("{symbols} symbols")));
    let files = scenario.binary.iter().chain(&scenario.config).chain(&scenario.data);
    parts.extend(files.map(|path| path.display().to_string()));
    parts.extend(is_log_in_memory(scenario).then(|| "LOG IN MEMORY, not durable".into()));
    parts.extend(faults.stall_ms.map(|ms| format!("a planted stall of {ms} ms each second")));
    parts.extend(faults.kill_at.map(|percent| format!("the primary killed at {percent} %")));
    parts.extend(faults.wrong_fills.then(|| "planted wrong fills".into()));
    parts.join(", ")
}
