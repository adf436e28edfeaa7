//! The checks that send orders to the private node.

use super::kernel_counters::{self, Disturbances};
use super::trial_node::TrialNode;
use super::{Finding, Subject, ask, sibling};
use crate::report::time;
use anyhow::{Context, Result, anyhow, ensure};
use serde_json::Value;
use std::collections::BTreeSet;
use std::process::{Command, Stdio};

/// The most interrupts of the card for one order.
const INTERRUPTS_MAX: f64 = 0.1;
/// The most involuntary context switches and page faults of all tiles for one order.
const DISTURBANCES_MAX: f64 = 0.001;
/// The messages of a run, of which a valid one needs a thousand.
const MESSAGES_MIN: f64 = 1_500.0;
/// The folder for the reports of single runs: in --out, or on the client's host.
const RUNS: &str = "gavel-qualify-runs";

impl Subject<'_> {
    /// A command for `program`, on the client's host if there is one.
    fn on_client(&self, program: &str) -> Result<Command> {
        let Some(client) = &self.args.client else { return sibling(program) };
        let mut words = client.split_whitespace();
        let mut command = Command::new(words.next().context("--client names no command")?);
        command.args(words).arg(program);
        Ok(command)
    }

    /// Runs `program` with these words against the node.
    fn ask_client(&self, program: &str, words: &str, node: &TrialNode) -> Result<Value> {
        let mut command = self.on_client(program)?;
        command.current_dir(&self.args.out).args(words.split(' '));
        ask(command.arg(format!("--connect={}", node.node.addr())))
    }

    fn load(&self, words: &str, node: &TrialNode) -> Result<Value> {
        let words = format!("{words} --floor-seconds=0 --out={RUNS}");
        self.ask_client("gavel-load", &words, node)
    }
}

/// Fails unless the client's host runs the two programs that are needed there.
pub(super) fn check_client(subject: &Subject<'_>) -> Result<()> {
    let Some(client) = &subject.args.client else { return Ok(()) };
    for program in ["gavel-load", "gavel"] {
        let ran = subject.on_client(program)?.arg("--version").stdout(Stdio::null()).status();
        ensure!(ran.is_ok_and(|status| status.success()), "`{client} {program} --version` fails");
    }
    Ok(())
}

pub(super) fn bypass(node: &TrialNode) -> Result<Finding> {
    let status = node.status()?;
    let card = &status["bypass"][0];
    let Some(name) = card["interface"].as_str() else {
        return Ok(Finding::of(false, "orders pass the kernel's TCP".into(), "Set xdp.orders"));
    };
    let mode = card["mode"].as_str().unwrap_or("no AF_XDP");
    let trouble =
        ["obstacle", "drawback", "polling_drawback"].iter().find_map(|it| card[it].as_str());
    let has_passed =
        trouble.is_none() && mode.contains("zero copy") && card["busy_polling"] == true;
    let remedy = trouble.unwrap_or(
        "Use a card and a kernel with zero copy and busy polling (docs/operating/transports.md), \
         and a topology whose gateway spins",
    );
    Ok(Finding::of(has_passed, format!("{name}: {mode}"), remedy))
}

/// Sends one order at a time. Returns the findings on interrupts and on context switches.
pub(super) fn counts(subject: &Subject<'_>, node: &TrialNode) -> [Result<Finding>; 2] {
    if subject.args.client.is_none() {
        let why = "orders from this host do not pass the card";
        return [(); 2]
            .map(|()| Ok(Finding::not_measured(why, "Name a client's host with --client")));
    }
    let card = subject.settings.transport.orders_interface.as_deref();
    let cpus: Vec<_> = subject.cpus.tiles.iter().map(|(cpu, _)| *cpu).collect();
    let read = || {
        let tiles = node.node.process().and_then(|process| Disturbances::of(process, &cpus));
        (card.and_then(kernel_counters::interrupts), tiles)
    };
    let orders = |seconds: f64| -> Result<f64> {
        let words =
            format!("run --closed=1 --sessions=1 --rate=20000 --warmup=0 --seconds={seconds}");
        let run = subject.load(&words, node)?;
        ensure!(run["lost"] == 0, "{} orders got no answer", run["lost"]);
        run["sent"].as_f64().filter(|sent| *sent > 0.0).context("no order was sent")
    };
    // The first orders touch code and stacks for the first time.
    let counted = orders(subject.args.seconds.min(1.0)).and_then(|_| {
        let before = read();
        Ok((before, orders(subject.args.seconds)?, read()))
    });
    let (before, orders, after) = match counted {
        Ok(counted) => counted,
        Err(error) => return [(); 2].map(|()| Err(anyhow!("{error:#}"))),
    };
    let interrupts = match before.0.zip(after.0) {
        Some((before, after)) => {
            let each = after.saturating_sub(before) as f64 / orders;
            let found = format!("the card raised {each:.2} for each of {orders} orders");
            Finding::of(each < INTERRUPTS_MAX, found, "See the check `bypass`")
        }
        None => {
            Finding::not_measured("xdp.orders names no card with interrupts", "Name a real card")
        }
    };
    let switches = match before.1.zip(after.1) {
        Some((before, after)) => {
            let switches = after.involuntary_switches - before.involuntary_switches;
            let faults = after.page_faults - before.page_faults;
            let found = format!(
                "the tiles had {switches} involuntary switches and {faults} page faults in {orders} orders"
            );
            let remedy = "See the check `tuning`, and let the node lock its memory (ulimit -l)";
            Finding::of((switches + faults) as f64 / orders <= DISTURBANCES_MAX, found, remedy)
        }
        None => Finding::not_measured("no tile has a CPU", "Set node.topology to \"appliance\""),
    };
    [Ok(interrupts), Ok(switches)]
}

pub(super) fn races(subject: &Subject<'_>, node: &TrialNode) -> Result<Finding> {
    let words = format!("lab drill race --races={}", subject.args.races);
    let drill = subject.ask_client("gavel", &words, node)?;
    let found = format!(
        "the later order won {} of {} races, {} of them with a gap of 5 us or more",
        drill["overtaken"], drill["races"], drill["violations"]
    );
    let remedy = "Let the order port have one receive queue. Several transmit queues at the client, \
                  a bond or a switch can reorder packets too";
    Ok(Finding::of(drill["violations"] == 0, found, remedy))
}

pub(super) fn latency(subject: &Subject<'_>, node: &TrialNode) -> Result<Finding> {
    let args = subject.args;
    let seconds = args.seconds.max(MESSAGES_MIN / args.rate as f64);
    let least = (MESSAGES_MIN / seconds) as u64;
    let rates = BTreeSet::from([50, 10, 1].map(|part| (args.rate / part).max(least)));
    let rates: Vec<_> = rates.iter().map(u64::to_string).collect();
    let words = format!("sweep --refine=0 --rates={} --seconds={seconds}", rates.join(","));
    let sweep = subject.load(&words, node)?;
    let runs = sweep["runs"].as_array().context("the sweep has no runs")?;
    let figure = |run: &Value| match run["why"].as_str().filter(|_| run["valid"] == false) {
        Some(why) => format!("no valid run at {} a second ({why})", run["rate"]),
        None => format!("p99 {} at {} a second", time(run["p99_us"].as_f64()), run["rate"]),
    };
    let keeps = |run: &Value| {
        run["valid"] == true && run["p99_us"].as_f64().is_some_and(|it| it <= args.p99_us)
    };
    let found = runs.iter().map(figure).collect::<Vec<_>>().join(", ");
    let remedy = format!(
        "The bound is {}. Mend the other checks first, and tune the client's host; the client has \
         each run's report in {RUNS}",
        time(Some(args.p99_us))
    );
    Ok(Finding::of(runs.iter().all(keeps), found, remedy))
}
