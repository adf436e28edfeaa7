//! One run from its flags to its report. The traffic is in observe.rs.

use crate::args::{Faults, RATE_MAX, Scenario, between, name_of, up_to};
use crate::metrics::Counters;
use crate::observe::{IN_FLIGHT_MAX, observe};
use crate::results::{self, Histograms, Percentiles, Results, Stage, Summary};
use crate::schedule::Schedule;
use crate::{Verdict, hlog, report, stalls, validity};
use anyhow::{Context, Result, ensure};
use gavel_lab::load::Mix;
use std::fs;
use std::path::PathBuf;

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

/// The label of a run whose log is on tmpfs.
const IN_MEMORY: &str = "LOG IN MEMORY, not durable";

pub(crate) fn run(args: &RunArgs) -> Result<Verdict> {
    let RunArgs { scenario, faults, .. } = args;
    results::prepare(scenario)?;
    let can_fail_over = scenario.nodes >= 3 && scenario.ack != "local";
    ensure!(
        faults.kill_at.is_none() || can_fail_over,
        "--kill-at needs --nodes 3 or more, and a rule that loses nothing: held or quorum"
    );
    ensure!(
        faults.kill_at.is_none() || scenario.mix != Mix::MassQuoting,
        "--kill-at needs another --mix, because quotes end with the primary"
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

fn measure(scenario: &Scenario, schedule: &Schedule, faults: &Faults) -> Result<Results> {
    ensure!(!schedule.due_ns.is_empty(), "no message is due in {} s", schedule.seconds);
    scenario.network.enter()?;
    let out = &scenario.out;
    let mut words = describe(scenario, schedule, faults);
    eprintln!("{words}");
    let observed = observe(scenario, schedule, faults)?;
    if observed.log_in_memory {
        words += &format!(", {IN_MEMORY}");
    }
    let recording = observed.recording;
    let counters = observed.counters;
    let usage = observed.usage;
    let times = Histograms::of(&recording);
    let mut checks = validity::checks(scenario.host, schedule, &recording, &times);
    let achieved = validity::achieved(schedule, &recording);
    let lag_growth = counters.as_ref().and_then(|it| it.value("shadow_lag_entries"));
    checks.extend(lag_growth.map(|growth| validity::shadow_check(growth, achieved)));
    let correctness = observed.correctness;
    let correct = !correctness.is_empty() && correctness.iter().all(|check| check.passed);
    checks.extend(correctness);
    let cpu_us = usage[1].cpu_us_since(usage[0]).or_else(|| counters.as_ref()?.cpu_us());
    let percentiles = |times| Percentiles::of(times, scenario.host.thresholds().beyond_min);
    let per_message = |series| Some(counters.as_ref()?.value(series)? / recording.sent as f64);
    let stalls = stalls::find(&recording);
    let results = Results {
        summary: Summary {
            valid: checks.iter().all(|check| check.passed),
            why: validity::why(&checks),
            correct,
            closed_loop: schedule.closed.is_some(),
            client_busy_percent: recording.busy_percent(),
            client_limited: validity::is_client_limited(schedule, &recording),
            log_in_memory: observed.log_in_memory || is_log_in_memory(scenario),
            rate: schedule.rate().round() as u64,
            achieved,
            sent: recording.sent,
            lost: recording.sent - recording.samples.len(),
            cpu_us_per_message: cpu_us.map(|us| us / recording.sent as f64),
            steal_percent: usage[1].steal_percent_since(usage[0]),
            response: percentiles(&times.response),
            floor: observed.floor,
            feed: observed.feed,
        },
        scenario: words,
        command: std::env::args_os().map(|word| word.to_string_lossy().into()).collect(),
        host: format!("{} host: {}", name_of(&scenario.host), results::host()),
        seconds: schedule.seconds,
        symbols: observed.symbols,
        reconnections: observed.reconnections,
        differences: observed.differences,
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
    fs::write(out.join(results::HLOG), hlog::encode(&recording.samples, observed.began)?)?;
    Ok(results)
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
    scenario.target.connect.is_none() && gavel_io::storage::is_in_memory(scenario.logs())
}

fn describe(scenario: &Scenario, schedule: &Schedule, faults: &Faults) -> String {
    let Scenario { nodes, ack, sessions, seed, target, .. } = scenario;
    let mut parts = vec![
        match &target.connect {
            Some(connect) => format!("the venue at {connect}"),
            None if *nodes == 1 => "1 node".into(),
            None => format!("{nodes} nodes under {ack}"),
        },
        schedule.closed.map_or("open loop".into(), |n| format!("CLOSED LOOP with {n} in flight")),
        format!("{:.0} messages/s ({}) for {} s", schedule.rate(), schedule.name, schedule.seconds),
        format!("{sessions} sessions, {} mix, seed {seed}", name_of(&scenario.mix)),
    ];
    parts.extend(target.connect.is_none().then(|| format!("over {}", name_of(&scenario.network))));
    parts.extend(target.allow_other_orders.then(|| "BESIDE OTHER ORDERS".into()));
    parts.extend(scenario.feed.then(|| "a subscriber of the feed".into()));
    parts.extend(scenario.recovering.map(|n| format!("{n} subscribers recovering each second")));
    parts.extend(scenario.symbols.map(|symbols| format!("{symbols} symbols")));
    parts.extend(scenario.funded.map(|accounts| format!("{accounts} funded accounts")));
    parts.extend(target.accounts.as_ref().map(|all| format!("{} accounts", all.len())));
    let files = scenario.binary.iter().chain(&scenario.config).chain(&scenario.data);
    parts.extend(files.map(|path| path.display().to_string()));
    parts.extend(is_log_in_memory(scenario).then(|| IN_MEMORY.into()));
    parts.extend(faults.stall_ms.map(|ms| format!("a planted stall of {ms} ms each second")));
    parts.extend(faults.kill_at.map(|percent| format!("the primary killed at {percent} %")));
    parts.extend(faults.wrong_fills.then(|| "planted wrong fills".into()));
    parts.join(", ")
}
