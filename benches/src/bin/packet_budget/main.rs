//! `packet_budget`: counts what orders and idle time cost a node, against a baseline.
//!
//! Unlike times, these counts carry over to other hardware.
//! Not here: the kernel's instructions, and the work of the shadow.
#![forbid(unsafe_code)]

mod cluster;
#[cfg(target_arch = "x86_64")]
mod count;
mod own_time;
mod threads;
#[cfg(target_arch = "x86_64")]
mod tracer;

use anyhow::{Context, Result};
use clap::Parser;
#[cfg(target_arch = "x86_64")]
use count::count;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

const BASELINE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/packet_budget.json");
/// Checksums, ciphers and copies choose their code by the CPU, so it differs between machines.
const CODE_GROWTH_MAX: f64 = 1.1;
/// The baseline is of a CPU with VAES. Without it, AES-GCM adds up to an eighth to a count.
const INSTRUCTIONS_GROWTH_MAX_WITHOUT_VAES: f64 = 1.2;
/// A node times a sample of its orders, and the slower the host, the larger the sample.
const CLOCK_READINGS_GROWTH_MAX: f64 = 1.3;
/// Timers and heartbeats of several nodes may fall into one turn.
const LARGEST_TURN_GROWTH_MAX: u64 = 2;
/// The kernel decides when TCP acknowledges, so packets vary a little.
const PACKETS_GROWTH_MAX: f64 = 0.5;
/// The system calls of a row that are printed by name.
const NAMED_CALLS_MAX: usize = 12;

/// Fails if an order or idle time costs more than its baseline. It needs root.
#[derive(Debug, Parser)]
#[command(name = "packet_budget")]
struct Args {
    /// Make this build's counts the baseline.
    #[arg(long, conflicts_with_all = ["only", "gaveld", "time"])]
    accept: bool,
    /// Count only the cases whose name contains this text.
    #[arg(long, conflicts_with = "time")]
    only: Option<String>,
    /// Measure this gaveld, such as an earlier release's, in place of this build.
    #[arg(long)]
    gaveld: Option<PathBuf>,
    /// Count nothing, and time a primary that spins alone on a CPU, from packet in to packet out.
    #[arg(long)]
    time: bool,
}

/// The costs at one node. A count that does not apply to a row is 0.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default)]
struct Counts {
    /// In the order in which they were made.
    system_calls: Vec<String>,
    /// Received and sent.
    packets: f64,
    /// How often an idle node finds work. One that sleeps must be woken so often.
    wake_ups: u64,
    /// How often a tile finds work that another tile has left for it.
    hops: u64,
    clock_readings: u64,
    /// The cache lines that the instructions lie in.
    code_lines: u64,
    instructions: u64,
    /// Instructions until the primary's first append, a standby's acknowledgement, or a single
    /// node's report leaves.
    to_first_send: u64,
    /// Instructions from the wake-up by the acknowledgements until the report leaves.
    to_report: u64,
    /// Instructions of the longest turn while there are no orders.
    largest_turn: u64,
}

impl Counts {
    /// The counts that must not exceed the baseline at all.
    fn events(&self) -> [u64; 3] {
        [self.system_calls.len() as u64, self.wake_ups, self.hops]
    }

    /// The counts that may grow by [`code_growth_max`].
    fn code(&self) -> [u64; 4] {
        [self.code_lines, self.instructions, self.to_first_send, self.to_report]
    }

    fn is_within(&self, baseline: &Self) -> bool {
        let mut events = self.events().into_iter().zip(baseline.events());
        let mut code = self.code().into_iter().zip(baseline.code()).zip(code_growth_max());
        self.packets <= baseline.packets + PACKETS_GROWTH_MAX
            && self.clock_readings as f64
                <= baseline.clock_readings as f64 * CLOCK_READINGS_GROWTH_MAX
            && self.largest_turn <= baseline.largest_turn * LARGEST_TURN_GROWTH_MAX
            && events.all(|(found, allowed)| found <= allowed)
            && code.all(|((found, allowed), growth)| found as f64 <= allowed as f64 * growth)
    }

    fn print_heading() {
        println!(
            "{:<30} packets   calls wake-ups    hops  clocks code lines instructions first send \
             to report largest turn",
            ""
        );
    }

    fn print(&self, name: &str) {
        let [calls, wake_ups, hops] = self.events();
        let clocks = self.clock_readings;
        let [lines, instructions, first_send, report] = self.code();
        let turn = self.largest_turn;
        let names = self.system_calls[..self.system_calls.len().min(NAMED_CALLS_MAX)].join(" ");
        println!(
            "{name:<30} {:>7.1} {calls:>7} {wake_ups:>8} {hops:>7} {clocks:>7} {lines:>10} \
             {instructions:>12} {first_send:>10} {report:>9} {turn:>12}  {names}",
            self.packets
        );
    }
}

/// By how much each of [`Counts::code`] may exceed its baseline on this CPU.
fn code_growth_max() -> [f64; 4] {
    let has_vaes = cfg_select! {
        target_arch = "x86_64" => is_x86_feature_detected!("vaes"),
        _ => true,
    };
    let most = if has_vaes { CODE_GROWTH_MAX } else { INSTRUCTIONS_GROWTH_MAX_WITHOUT_VAES };
    [CODE_GROWTH_MAX, most, most, most]
}

fn main() -> ExitCode {
    gavel_benches::node::main("packet_budget", || {
        let args = Args::parse();
        gavel_lab::hosts::move_in()?;
        let gaveld = args.gaveld.clone().map_or_else(std::env::current_exe, Ok)?;
        if args.time { own_time::measure(&gaveld).map(|()| true) } else { compare(&gaveld, &args) }
    })
}

#[cfg(not(target_arch = "x86_64"))]
fn count(_gaveld: &Path, _only: &str) -> Result<Vec<(String, Counts)>> {
    anyhow::bail!("it needs an x86-64 machine")
}

fn compare(gaveld: &Path, args: &Args) -> Result<bool> {
    let found = BTreeMap::from_iter(count(gaveld, args.only.as_deref().unwrap_or_default())?);
    anyhow::ensure!(!found.is_empty(), "no case has such a name");
    if args.accept {
        fs::write(BASELINE, serde_json::to_string_pretty(&found)? + "\n")?;
    }
    let baseline: BTreeMap<String, Counts> =
        serde_json::from_slice(&fs::read(BASELINE).context(BASELINE)?)?;
    let mut is_good = true;
    Counts::print_heading();
    for (name, counts) in &found {
        counts.print(name);
        match baseline.get(name) {
            Some(allowed) if counts.is_within(allowed) => continue,
            Some(allowed) => allowed.print("  FAILED; the baseline"),
            None => println!("  FAILED; it has no baseline"),
        }
        is_good = false;
    }
    Ok(is_good)
}
