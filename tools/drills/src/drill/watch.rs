//! `gavel lab drill watch`: what clients of a running venue see while a command works on it.
//!
//! Inputs -> outputs: addresses and a command -> the longest wait, lost and duplicated messages.
//! Invariants: open loop, so a wait counts from the time a message was due. Without `--orders`
//! only queries are sent; they pass through the log like orders and change no book. The command is
//! always waited for.
//! Limits: memory for the messages of the run; times are accurate to [`POLL_INTERVAL`].

use super::SESSIONS;
use crate::load::{Access, Answer, Fleet, OpenLoop, Schedule};
use crate::outcome::Outcome;
use crate::pause::pause;
use crate::session;
use anyhow::{Context, Result, ensure};
use gavel_config::Settings;
use gavel_types::SymbolId;
use std::ffi::OsString;
use std::path::PathBuf;
use std::process::{Child, Command};
use std::time::{Duration, Instant};

const POLL_INTERVAL: Duration = Duration::from_millis(1);
/// How long messages go on after the command, whose effect may come after its exit.
const TAIL: Duration = Duration::from_millis(500);

/// Options of `gavel lab drill watch`.
#[derive(Clone, Debug, clap::Args)]
pub struct WatchArgs {
    /// The order addresses of all nodes, separated by commas.
    #[arg(long, value_name = "HOST:PORT")]
    pub connect: String,
    /// A client key, if the venue requires one.
    #[arg(long, value_name = "FILE")]
    pub key: Option<PathBuf>,
    #[command(flatten)]
    pub tls: gavel_command::tls::TlsArgs,
    /// The symbol to query or trade.
    #[arg(long, value_name = "ID", default_value_t = 1)]
    pub symbol: u32,
    /// Trade instead of querying. For a test symbol: its book must be empty, with a lot of 1 and
    /// prices around 100.00. Orders that are left at the end are cancelled.
    #[arg(long)]
    pub orders: bool,
    /// Messages per second.
    #[arg(long, default_value_t = 500, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub rate: u32,
    /// Print one line of JSON.
    #[arg(long)]
    pub json: bool,
    /// The command to run meanwhile; its output goes to standard error. Without one, the venue is
    /// watched for half a second.
    #[arg(last = true)]
    pub command: Vec<OsString>,
}

pub(super) fn run(args: &WatchArgs) -> Result<Outcome> {
    let mut fleet = connect(args)?;
    let start = |(program, rest): (&OsString, &[OsString])| {
        let child = Command::new(program).args(rest).stdout(std::io::stderr()).spawn();
        child.with_context(|| format!("cannot start {}", program.display()))
    };
    let mut child = args.command.split_first().map(start).transpose()?;
    let outage = longest_wait(args, &mut fleet, child.as_mut());
    let status = child.as_mut().map(Child::wait).transpose()?;
    let outage_ms = outage?.as_secs_f64() * 1e3;
    let mut different = Vec::new();
    if args.orders {
        different = fleet.compare_books()?.1;
        different.iter().for_each(|what| eprintln!("gavel: {what}"));
        fleet.cancel_all()?;
    }
    let counts = fleet.counts();
    fleet.leave()?;
    fleet.close();
    let lost = counts.missing + counts.gaps + counts.faults + different.len() as u64;
    let answered = counts.answered;
    let duplicated = counts.duplicates;
    let rolled_back = counts.rolled_back;
    let failure = status.filter(|status| !status.success());
    if args.json {
        let report = serde_json::json!({
            "answered": answered, "trades": counts.trades, "outage_ms": outage_ms, "lost": lost,
            "duplicated": duplicated, "rolled_back": rolled_back, "command_ok": failure.is_none(),
        });
        println!("{report}");
    } else {
        println!("{answered} messages answered, longest wait {outage_ms:.1} ms");
        println!("lost {lost}, duplicated {duplicated}, rolled back {rolled_back}");
    }
    if let Some(status) = failure {
        eprintln!("gavel: the command failed ({status})");
    }
    Ok(Outcome::success_if(failure.is_none() && lost + duplicated + rolled_back == 0))
}

fn connect(args: &WatchArgs) -> Result<Fleet> {
    let symbol = SymbolId(args.symbol);
    let mut plan = Settings::parse("defaults", "")?.plan;
    plan.book.symbols.truncate(1);
    plan.book.symbols[0].symbol = symbol;
    let key = args.key.as_deref().map(session::read_key).transpose()?;
    let addrs = session::resolve(&args.connect)?;
    let access = Access { addrs, key, tls: args.tls.clone(), ..Access::default() };
    let mut fleet = Fleet::new(&plan, &access, SESSIONS, 1)?;
    fleet.may_roll_back = true;
    fleet.establish()?;
    ensure!(fleet.has_book(symbol)?, "the venue has no symbol {symbol}: name one with --symbol");
    ensure!(
        !args.orders || fleet.compare_books()?.1.is_empty(),
        "symbol {symbol} has resting orders, and --orders would trade with them: name a test symbol"
    );
    Ok(fleet)
}

/// Sends messages until [`TAIL`] after the command's end, and waits for their answers.
fn longest_wait(
    args: &WatchArgs,
    fleet: &mut Fleet,
    mut child: Option<&mut Child>,
) -> Result<Duration> {
    let mut longest = Duration::ZERO;
    let mut answered = |it: Answer| longest = longest.max(it.answered - it.due);
    fleet.only_queries = (!args.orders).then_some(SymbolId(args.symbol));
    let mut last_running = Instant::now();
    let mut load = OpenLoop::new(Schedule::Rate(args.rate.into()), last_running);
    loop {
        if let Some(child) = &mut child
            && child.try_wait()?.is_none()
        {
            last_running = Instant::now();
        } else if last_running.elapsed() > TAIL {
            break;
        }
        load.step(Instant::now(), fleet, &mut answered)?;
        pause(POLL_INTERVAL);
    }
    fleet.settle(&mut answered)?;
    Ok(longest)
}
