//! `gavel lab drill race`: whether the order that arrives first is first in the log.
//!
//! ```text
//! one session:  |-- send --|
//! another:                 |<-- gap -->|-- send --|
//! ```
//!
//! Inputs -> outputs: a transport or a running venue -> how often the later order won, by gap.
//! Invariants: one pinned thread sends all orders. No order trades or rests.
//! Limits: a gap is a lower bound on the time between two arrivals, and only on a network that
//! keeps the order of packets, as loopback and a veth pair do.
//! Not here: the sending (race/rounds.rs), the private node (race/private.rs).

mod binary;
mod fix;
mod private;
mod report;
mod rounds;

use crate::load::Access;
use crate::outcome::Outcome;
use crate::{output, session};
use anyhow::{Context, Result, bail, ensure};
use binary::BinarySession;
use clap::builder::ArgPredicate;
use fix::FixSession;
use gavel_io::cpu;
use private::PrivateVenue;
use report::{LoadReport, RaceReport};
use rounds::{Rounds, Session};
use std::path::PathBuf;

/// Orders that arrive within this time of each other may be logged in either order.
const UNCERTAINTY_US: u64 = 5;
const QUEUES_MAX: i64 = 8;
const RACING_SESSIONS_MAX: i64 = 64;
/// With the racing ones, this many sessions fit into the default `sessions_max`.
const BUSY_SESSIONS_MAX: i64 = 180;
/// How often the racing sessions are opened until every receive queue has one of them. With two
/// sessions a queue, at least three attempts in ten succeed.
const SPREAD_ATTEMPTS_MAX: usize = 50;

/// Arguments of `gavel lab drill race`.
#[derive(Clone, Debug, clap::Args)]
pub struct RaceArgs {
    /// How the private node receives orders; by default with epoll. xdp needs root.
    #[arg(long, value_enum)]
    transport: Option<Transport>,
    /// Number of receive queues, with --transport xdp.
    #[arg(long, value_name = "N", default_value_t = 1, conflicts_with = "connect",
          value_parser = clap::value_parser!(u8).range(1..=QUEUES_MAX))]
    queues: u8,
    /// Race FIX sessions at a gateway of the private node.
    #[arg(long, conflicts_with = "connect")]
    fix: bool,
    /// The order addresses of a running venue, separated by commas; by default a private node is
    /// started.
    #[arg(long, value_name = "HOST:PORT")]
    connect: Option<String>,
    /// A client key, if the venue requires one.
    #[arg(long, value_name = "FILE", requires = "connect")]
    key: Option<PathBuf>,
    #[command(flatten)]
    tls: gavel_command::tls::TlsArgs,
    /// The symbol that the orders name. They neither trade nor rest.
    #[arg(long, value_name = "ID", default_value_t = 1, requires = "connect")]
    symbol: u32,
    /// Number of races. They are divided among the values of --busy.
    #[arg(long, value_name = "N", default_value_t = 10_000,
          value_parser = clap::value_parser!(u32).range(1..))]
    races: u32,
    /// Sessions that race, in random pairs; with --connect, 2 by default.
    #[arg(long, value_name = "N", default_value_t = 16,
          default_value_if("connect", ArgPredicate::IsPresent, "2"),
          value_parser = clap::value_parser!(u8).range(2..=RACING_SESSIONS_MAX))]
    sessions: u8,
    /// Further sessions that keep sending orders. Several numbers, separated by commas, are
    /// measured in turn; with --connect, none by default.
    #[arg(long, value_name = "N", default_value = "0,100", value_delimiter = ',',
          default_value_if("connect", ArgPredicate::IsPresent, "0"),
          value_parser = clap::value_parser!(u8).range(..=BUSY_SESSIONS_MAX))]
    busy: Vec<u8>,
    /// Print one line of JSON.
    #[arg(long)]
    json: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
#[value(rename_all = "snake_case")]
enum Transport {
    Epoll,
    IoUring,
    Xdp,
}

pub(super) fn run(args: &RaceArgs) -> Result<Outcome> {
    let uses_xdp = args.transport == Some(Transport::Xdp);
    ensure!(args.queues == 1 || uses_xdp, "--queues needs --transport xdp");
    ensure!(args.sessions >= 2 * args.queues, "--sessions must be at least twice --queues");
    ensure!(!(args.fix && uses_xdp), "--fix runs on loopback, so it takes no --transport xdp");
    let sender_cpu = cpu::current_cpu().context("the current CPU cannot be read")?;
    let report = match &args.connect {
        Some(connect) => at_running_venue(args, connect, sender_cpu)?,
        None => at_private_venue(args, sender_cpu)?,
    };
    output::print(&report, args.json, RaceReport::print_table)?;
    Ok(Outcome::success_if(report.violations == 0))
}

fn at_running_venue(args: &RaceArgs, connect: &str, sender_cpu: usize) -> Result<RaceReport> {
    if args.transport.is_some() {
        eprintln!("gavel: --transport is ignored: a running venue has its own");
    }
    let key = args.key.as_deref().map(session::read_key).transpose()?;
    let addrs = session::resolve(connect)?;
    let access =
        Access { addrs, key, tls: args.tls.clone(), is_deployed: true, ..Access::default() };
    cpu::pin_current(sender_cpu)?;
    let loads = measure(args, None, || BinarySession::open(&access, args.symbol))?;
    Ok(RaceReport::new(loads, Some(UNCERTAINTY_US)))
}

fn at_private_venue(args: &RaceArgs, sender_cpu: usize) -> Result<RaceReport> {
    let venue = PrivateVenue::start(args, sender_cpu)?;
    cpu::pin_current(sender_cpu)?;
    let mut report = if let Some(gateway) = venue.gateway() {
        // A gateway promises no order between its sessions.
        RaceReport::new(measure(args, Some(&venue), || FixSession::open(gateway))?, None)
    } else {
        let access =
            Access { addrs: vec![venue.addr()], tls: args.tls.clone(), ..Access::default() };
        let loads = measure(args, Some(&venue), || BinarySession::open(&access, args.symbol))?;
        RaceReport::new(loads, Some(UNCERTAINTY_US))
    };
    report.queue_frames = venue.queue_frames()?;
    Ok(report)
}

/// Runs an equal share of the races beside each number of busy sessions.
fn measure<S: Session>(
    args: &RaceArgs,
    private: Option<&PrivateVenue>,
    open: impl Fn() -> Result<S>,
) -> Result<Vec<LoadReport>> {
    let open_many = |count: u8| (0..count).map(|_| open()).collect::<Result<Vec<_>>>();
    let racing = match private {
        Some(venue) => on_every_queue(venue, || open_many(args.sessions))?,
        None => open_many(args.sessions)?,
    };
    let mut rounds = Rounds::new(racing)?;
    let mut loads = Vec::new();
    let mut races_left = u64::from(args.races);
    for (done, busy) in args.busy.iter().enumerate() {
        let races = races_left.div_ceil((args.busy.len() - done) as u64);
        races_left -= races;
        rounds.resize_busy(usize::from(*busy), &open).context("the sessions of --busy")?;
        loads.push(rounds.run(races)?);
        private.map(PrivateVenue::check_transport).transpose()?;
    }
    Ok(loads)
}

/// Opens sessions again and again until every receive queue has carried the logon of one.
fn on_every_queue<S>(venue: &PrivateVenue, open: impl Fn() -> Result<Vec<S>>) -> Result<Vec<S>> {
    for _ in 0..SPREAD_ATTEMPTS_MAX {
        let before = venue.queue_frames()?;
        let sessions = open()?;
        if venue.queue_frames()?.iter().zip(&before).all(|(after, before)| after > before) {
            return Ok(sessions);
        }
    }
    bail!("the sessions do not spread over the receive queues: raise --sessions")
}
