//! `instructions`: counts what the matching core executes, under callgrind, against a baseline.
//!
//! Counts do not depend on the machine's load, but on compiler and profile: the baseline names
//! those, and another build is refused.
//! Not here: allocations (engine/book/tests/no_alloc.rs).
#![forbid(unsafe_code)]

use anyhow::{Context, Result, ensure};
use clap::Parser;
use gavel_matching::matching::{self, Expecting, How, Prepared, Ring};
use gavel_matching::workload::{Shape, generate};
use serde_json::{Value, json};
use std::fs;
use std::process::{Command, ExitCode};

const BASELINE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/instructions.json");
const CASES: [&str; 9] = [
    "w1",
    "w2",
    "w2 --checks",
    "sparse",
    "w2 --session",
    "w2 --firms",
    "w2 --ranges",
    "w1 --funded",
    "w2 --funded",
];
const OPERATIONS: usize = 100_000;
const GROWTH_MAX: f64 = 1.01;
/// Two cases, and the most that the first takes as a multiple of the second.
const COSTS_MAX: [(&str, &str, f64); 2] =
    [("w2 --firms", "w2 --session", 1.03), ("w2 --ranges", "w2", 1.06)];

/// Fails if matching takes over 1 % more instructions than its baseline, or makes a system call.
#[derive(Debug, Parser)]
#[command(name = "instructions")]
struct Args {
    /// Make this build's counts the baseline.
    #[arg(long)]
    accept: bool,
    /// Run this workload and print its number of operations.
    #[arg(hide = true)]
    workload: Option<Shape>,
    #[arg(long, hide = true)]
    checks: bool,
    /// Through the session layer.
    #[arg(long, hide = true)]
    session: bool,
    /// Through the session layer, in a venue with firms.
    #[arg(long, hide = true)]
    firms: bool,
    /// With a tick table and both ranges.
    #[arg(long, hide = true)]
    ranges: bool,
    /// With balances and fees, for a thousand accounts.
    #[arg(long, hide = true)]
    funded: bool,
}

fn main() -> ExitCode {
    let args = Args::parse();
    match args.workload.map_or_else(|| compare(args.accept), |shape| run(shape, &args)) {
        Ok(is_good) => ExitCode::from(u8::from(!is_good)),
        Err(error) => {
            eprintln!("instructions: {error:#}");
            ExitCode::from(2)
        }
    }
}

fn run(shape: Shape, &Args { checks, session, firms, ranges, funded, .. }: &Args) -> Result<bool> {
    let prepared = Prepared::new(&generate(shape, shape.seed(), OPERATIONS))?;
    let plan = matching::plan(&prepared, prepared.orders_max(), checks);
    let funded = if funded { 1_000 } else { 0 };
    let how = How { by_handle: false, expecting: Expecting::Always, ahead: 32, checks, funded };
    let run = match session || firms {
        true => matching::run_in_session(&prepared, &plan, (how, firms), Ring::new(4_096))?,
        false if ranges => matching::run_guarded(&prepared, &plan, how, Ring::new(4_096))?,
        false => matching::run_untimed(&prepared, &plan, how, Ring::new(4_096))?,
    };
    ensure!(run.ending == prepared.ending, "the workload ended with {}", run.ending);
    print!("{}", prepared.steps.len());
    Ok(true)
}

fn compare(accepts: bool) -> Result<bool> {
    let baseline: Value = serde_json::from_slice(&fs::read(BASELINE).context(BASELINE)?)?;
    let mut found = json!({ "build": build()? });
    let mut is_good = true;
    let ours = &found["build"];
    let wanted = &baseline["build"];
    ensure!(
        accepts || ours == wanted,
        "the baseline is of {wanted}, and this build of {ours}: use that compiler and profile, or \
         make this build the baseline with --accept"
    );
    for case in CASES {
        let (each, calls) = count(case)?;
        let is_within = baseline[case].as_f64().is_some_and(|base| each <= base * GROWTH_MAX);
        let passes = calls == 0 && (is_within || accepts);
        let base = &baseline[case];
        let verdict = if passes { "" } else { ": FAILED" };
        println!(
            "{case:<12} {each:.1} an operation (baseline {base}), {calls} system calls{verdict}"
        );
        found[case] = ((each * 10.0).round() / 10.0).into();
        is_good &= passes;
    }
    let of = |case: &str| found[case].as_f64().context("a case is missing");
    for (case, plain, most) in COSTS_MAX {
        let cost = of(case)? / of(plain)?;
        println!(
            "{case} takes {cost:.3} times {plain}{}",
            if cost <= most { "" } else { ": FAILED" }
        );
        is_good &= cost <= most;
    }
    if accepts {
        fs::write(BASELINE, format!("{found:#}\n"))?;
    }
    Ok(is_good)
}

fn build() -> Result<String> {
    let compiler = String::from_utf8(Command::new("rustc").arg("-V").output()?.stdout)?;
    // Cargo names a build's folder after its profile.
    let program = std::env::current_exe()?;
    let profile = program.parent().and_then(|folder| folder.file_name()).unwrap_or_default();
    Ok(format!("{}, {}, {}", compiler.trim(), std::env::consts::ARCH, profile.display()))
}

/// Returns the instructions per operation, and the total number of system calls.
fn count(case: &str) -> Result<(f64, u64)> {
    let profile = tempfile::NamedTempFile::new()?;
    let mut command = Command::new("valgrind");
    command.args(["--tool=callgrind", "--collect-systime=yes", "--toggle-collect=*apply_block*"]);
    command.arg(format!("--callgrind-out-file={}", profile.path().display()));
    let ran = command.arg(std::env::current_exe()?).args(case.split(' ')).output();
    let ran = ran.context("valgrind cannot be run: install it")?;
    ensure!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
    let operations: f64 = String::from_utf8(ran.stdout)?.parse()?;
    let text = fs::read_to_string(profile.path())?;
    let totals =
        text.lines().find_map(|line| line.strip_prefix("totals: ")).context("no totals")?;
    // callgrind leaves out trailing zeros.
    let mut totals = totals.split(' ').flat_map(str::parse::<u64>);
    let instructions = totals.next().filter(|count| *count > 0).context("nothing was counted")?;
    Ok((instructions as f64 / operations, totals.next().unwrap_or(0)))
}
