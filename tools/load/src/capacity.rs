//! `gavel-load plan`: from a venue's rates, depth and retention to the sizes that it needs.
//!
//! Bytes a message are measured, not derived: a block of the log is padded to 4 KiB, so they follow
//! from how many messages this disk gathers into one commit at that rate.

use crate::Verdict;
use crate::args::{RATE_MAX, Scenario, between, up_to};
use crate::measure::measure_in;
use crate::report::{Page, Table, time};
use crate::results::{self, Results, Summary};
use crate::schedule::check_count;
use crate::venue::configuration;
use anyhow::{Context, Result, ensure};
use gavel_config::Settings;
use gavel_io::resource_limits::Confines;
use schemars::JsonSchema;
use serde::Serialize;

/// A venue is sized for this many times its peak and its depth.
const HEADROOM: u64 = 2;
const GIB: f64 = (1_u64 << 30) as f64;

#[derive(Debug, clap::Args)]
pub(crate) struct PlanArgs {
    /// Mean messages a second while the venue trades.
    #[arg(long, value_parser = up_to(RATE_MAX))]
    rate: u64,
    /// Most messages in one second.
    #[arg(long, value_parser = up_to(RATE_MAX / HEADROOM))]
    peak: u64,
    /// Most live orders.
    #[arg(long, value_parser = up_to(1 << 26))]
    depth: u64,
    /// Trading days of log that are kept.
    #[arg(long, default_value_t = 1, value_parser = up_to(10_000))]
    retention_days: u64,
    /// Trading hours a day.
    #[arg(long, default_value_t = 8.5, value_parser = between(0.1, 24.0))]
    hours: f64,
    /// Speed of the primary's network link.
    #[arg(long, default_value_t = 10.0, value_parser = between(0.001, 1e4))]
    link_gbit: f64,
    /// The run at twice the peak must also keep p99 under this.
    #[arg(long, value_parser = between(1.0, 1e9))]
    p99_us: Option<f64>,
    #[command(flatten)]
    scenario: Scenario,
}

/// The sizes of a venue, for each of its nodes.
#[derive(Serialize, JsonSchema)]
struct Capacity {
    /// The run at twice the peak was valid, and link, memory and disk suffice.
    holds_twice_the_peak: bool,
    /// The resources that do not suffice.
    shortfalls: Vec<String>,
    orders_max: u32,
    memory_gib: f64,
    /// The messages that arrive at twice the peak during the longest service time of that run.
    ring_slots: u64,
    log_gib_a_day: f64,
    log_gib_retained: f64,
    /// Reports and replication that the primary sends at twice the peak, without packet headers.
    link_percent: f64,
    twice_the_peak: Summary,
}

pub(crate) fn run(args: &PlanArgs) -> Result<Verdict> {
    args.scenario.require_private("plan")?;
    results::prepare(&args.scenario)?;
    ensure!(args.peak >= args.rate, "--peak is below --rate");
    let scenario = &args.scenario;
    let top = HEADROOM * args.peak;
    check_count((top as f64 * (scenario.seconds + scenario.warmup)) as usize)?;
    let usual = measure_in("rate", scenario, args.rate)?;
    let sizes = size(args, &usual, measure_in("twice-the-peak", scenario, top)?)?;
    let p99 = time(sizes.twice_the_peak.response.p99_us);
    let why = sizes.shortfalls.join("; ");
    let headline = match sizes.holds_twice_the_peak {
        true => format!("This host holds {top} messages/s, p99 {p99}"),
        false => format!("This host was not shown to hold {top} messages/s: {why}"),
    };
    let mut table = Table::new(&["for each node", ""]);
    table.row("book.orders_max", [sizes.orders_max.to_string()]);
    table.row("memory", [format!("{:.1} GiB", sizes.memory_gib)]);
    table.row("rings.sequencer_to_journal, at least", [sizes.ring_slots.to_string()]);
    table.row("log a day", [format!("{:.1} GiB", sizes.log_gib_a_day)]);
    table.row("log retained", [format!("{:.1} GiB", sizes.log_gib_retained)]);
    table.row("share of the link at twice the peak", [format!("{:.1} %", sizes.link_percent)]);
    let is_good = sizes.holds_twice_the_peak;
    let mut page = Page::new(is_good, &headline, &[&usual.scenario, &usual.host]);
    let note = "The runs trade on shallow books; --depth sizes memory only.";
    page.section("Sizes", note, &table.html());
    let runs = [&usual.summary, &sizes.twice_the_peak].into_iter();
    let runs = Table::of_runs("messages/s", runs.map(|run| (run.rate.to_string(), run)));
    page.section("Runs", "", &runs.html());
    page.links(["rate", "twice-the-peak"]);
    results::save(&scenario.out, &sizes, page.finish())?;
    let text = format!("{}\n{note}\n{headline}\n", table.text());
    Ok(Verdict { is_good, text, json: serde_json::to_value(sizes)? })
}

fn size(args: &PlanArgs, usual: &Results, peak: Results) -> Result<Capacity> {
    let unread = "the primary's metrics could not be read: leave [admin] out of --config";
    let mut plan = Settings::parse("--config", &configuration(&args.scenario)?.to_string())?.plan;
    plan.book.orders_max = (HEADROOM * args.depth).next_power_of_two() as u32;
    let messages_a_day = args.rate as f64 * args.hours * 3_600.0;
    let log_gib_a_day = messages_a_day * usual.log_bytes_per_message.context(unread)? / GIB;
    let shipped = usize::from(args.scenario.nodes - 1) * size_of::<gavel_types::LogRecord>();
    let sent_bytes = usual.report_bytes_per_message.context(unread)? + shipped as f64;
    let top = peak.summary.rate as f64;
    let link_percent = 100.0 * top * sent_bytes * 8.0 / (args.link_gbit * 1e9);
    let memory_gib = gavel_node::resource_checks::memory_bytes(&plan) as f64 / GIB;
    let log_gib_retained = log_gib_a_day * args.retention_days as f64;
    let memory = Confines::read().memory.iter().map(|bound| bound.bytes).min();
    let disk = rustix::fs::statvfs(args.scenario.logs())?;
    let needs = [
        ("link", link_percent, Some(100.0), "%"),
        ("memory", memory_gib, memory.map(|bytes| bytes as f64 / GIB), "GiB"),
        ("disk", log_gib_retained, Some((disk.f_bavail * disk.f_frsize) as f64 / GIB), "GiB"),
        ("p99", peak.summary.response.p99_us.unwrap_or(0.0), args.p99_us, "us"),
    ];
    let mut shortfalls = Vec::from_iter((!peak.summary.valid).then(|| peak.summary.why.clone()));
    for (what, needed, limit, unit) in needs {
        if let Some(limit) = limit.filter(|limit| needed > *limit) {
            shortfalls.push(format!("{what}: {needed:.1} {unit}, and the limit is {limit:.1}"));
        }
    }
    Ok(Capacity {
        holds_twice_the_peak: shortfalls.is_empty(),
        shortfalls,
        orders_max: plan.book.orders_max,
        memory_gib,
        ring_slots: ((top * peak.service.max_us / 1e6) as u64).next_power_of_two(),
        log_gib_a_day,
        log_gib_retained,
        link_percent,
        twice_the_peak: peak.summary,
    })
}
