//! The checks that need no node: tuning, jitter and the disk.

use super::{Finding, Subject, ask, sibling};
use crate::args::Scenario;
use crate::floor;
use crate::report::time;
use crate::schedule::Schedule;
use anyhow::{Context, Result};
use clap::{Args, FromArgMatches};
use gavel_io::storage::{DiskQueue, Keeps, Medium};
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::Path;

/// Writes a second with which the disk is measured.
const DISK_RATE: u64 = 1_000;

pub(super) fn tuning(subject: &Subject<'_>) -> Result<Finding> {
    let xdp = &subject.settings.transport;
    let mut cards: Vec<_> =
        [&xdp.orders_interface, &xdp.peers_interface].into_iter().flatten().collect();
    cards.dedup();
    let mut flags = vec![format!("--config={}", subject.args.config.display())];
    flags.extend(cards.iter().map(|card| format!("--card={card}")));
    let found = ask(sibling("gavel-tune")?.arg("check").args(&flags))?;
    let knobs = found["knobs"].as_array().context("gavel-tune names no knobs")?;
    let named = |state| {
        let knobs = knobs.iter().filter(|knob| knob["state"] == state);
        knobs.filter_map(|knob| knob["name"].as_str()).collect::<Vec<_>>()
    };
    let apply = format!("Run `gavel-tune apply {}`", flags.join(" "));
    let wrong =
        knobs.iter().filter(|knob| knob["state"] == "drift" || knob["state"] == "after-reboot");
    let remedy = |knob: &Value| match knob["remark"].as_str() {
        Some(remark) if remark.starts_with("by hand") || knob["state"] != "drift" => {
            remark.to_owned()
        }
        _ => apply.clone(),
    };
    let remedies: BTreeSet<_> = wrong.map(remedy).collect();
    let rivals = found["rivals"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let mut parts = vec![format!("{} knobs are in order", named("in-order").len())];
    for (what, names) in [
        ("not tuned", named("drift")),
        ("set for the next boot", named("after-reboot")),
        ("also running, and may change that", rivals.collect()),
    ] {
        if !names.is_empty() {
            parts.push(format!("{what}: {}", names.join(", ")));
        }
    }
    Ok(Finding::of(remedies.is_empty(), parts.join("; "), Vec::from_iter(remedies).join("; ")))
}

pub(super) fn jitter(subject: &Subject<'_>) -> Result<Finding> {
    let cpus: Vec<_> = subject.cpus.tiles.iter().map(|(cpu, _)| cpu.to_string()).collect();
    if cpus.is_empty() {
        let found = format!("the topology {} gives no tile a CPU", subject.cpus.topology);
        return Ok(Finding::of(false, found, "Set node.topology to \"appliance\""));
    }
    let flag = format!("--cpus={}", cpus.join(","));
    let milliseconds = format!("--milliseconds={:.0}", subject.args.seconds * 1e3);
    let found = ask(sibling("gavel-tune")?.args(["measure", &flag, &milliseconds]))?;
    let each = found["jitter"].as_array().into_iter().flatten();
    let worst = each.max_by_key(|it| it["max_ns"].as_u64()).context("no CPU was measured")?;
    let longest_us = worst["max_ns"].as_f64().map(|ns| ns / 1e3);
    let found = format!(
        "the longest pause of a tile's CPU was {}, on CPU {}",
        time(longest_us),
        worst["cpu"]
    );
    let remedy = format!(
        "`gavel-tune measure {flag}` names the causes. For a pause without one, switch off the \
         firmware's power management and system management interrupts"
    );
    Ok(Finding::of(longest_us.is_some_and(|us| us <= subject.args.p99_us / 10.0), found, remedy))
}

pub(super) fn disk(subject: &Subject<'_>, folder: &Path) -> Result<Finding> {
    if let Keeps::UntilCrash(why) | Keeps::UntilRestart(why) = Medium::below(folder).keeps {
        return Ok(Finding::of(
            false,
            why,
            "Put node.data_dir on a disk that keeps what is synced",
        ));
    }
    let seconds = subject.args.seconds;
    let flags = [format!("--floor-seconds={seconds}"), format!("--out={}", folder.display())];
    let command = Scenario::augment_args(clap::Command::new("floor").no_binary_name(true));
    let scenario = Scenario::from_arg_matches(&command.try_get_matches_from(flags)?)?;
    let schedule = Schedule::new(scenario.schedule, DISK_RATE as f64, seconds, scenario.seed)?;
    let floor = floor::measure(&scenario, &schedule, None).context("the bare server has failed")?;
    let p99_us = floor.times.p99_us.unwrap_or(floor.times.max_us);
    let queue = DiskQueue::below(folder);
    let commit = match queue {
        Some(queue) if queue.can_be_polled() => "one polled write",
        Some(queue) if queue.needs_no_flush() => "one write",
        _ => "a write and a flush",
    };
    let found = format!(
        "a bare durable server takes {} at p50 and {} at p99; a commit is {commit}",
        time(floor.times.p50_us),
        time(Some(p99_us))
    );
    let remedy = "Give the log an NVMe disk of its own, with power-loss protection";
    Ok(Finding::of(p99_us <= subject.args.p99_us / 2.0, found, remedy))
}
