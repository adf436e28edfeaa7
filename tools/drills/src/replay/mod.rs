//! `gavel lab replay`: sends a recorded trading day through a real session. The script's lines are
//! N (resting order), X (immediate order), M (order that trades and may rest), R (reduce), C
//! (cancel) and B (expected book).
//! *Private* nodes are child processes that this program starts for its own use.
//!
//! Inputs -> outputs: a script, a book file and a node -> a tally, a digest and an exit status.
//! Invariants: only what was received is judged; the result does not depend on the pipeline.
//! Limits: at most `pipeline` messages in flight.
//! Not here: checking reports (judge.rs), parsing lines (script.rs), encodings (gavel-text).

mod args;
mod funds;
mod itch;
mod judge;
mod refusal;
mod script;
mod trades;
mod venue;

pub use args::ReplayArgs;
pub use itch::Recorded;
pub use trades::Exported;

use crate::cluster::{ClusterSetup, NODES, PrivateCluster};
use crate::load::Access;
use crate::outcome::{self, Broken, Outcome};
use crate::{output, progress, session};
use anyhow::{Context, Result, bail, ensure};
use funds::Journaled;
use gavel_api::client::{Client as Admin, Credentials};
use gavel_client::{Application, Client, Event};
use gavel_command::feed;
use gavel_lab::hosts::Network;
use gavel_text::Source;
use gavel_types::{FeedChannel, SymbolId};
use indicatif::ProgressBar;
use judge::{Judge, Tally};
use script::{BookFile, Contents, Line, Script};
use serde::Serialize;
use std::fs::File;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tempfile::NamedTempFile;

/// Longest time without any progress.
const TIMEOUT: Duration = Duration::from_secs(120);

/// Lines between two updates of the progress bar.
const BAR_EVERY: u64 = 4_096;

/// The result of a replay.
#[derive(Serialize)]
struct ReplayReport {
    #[serde(flatten)]
    tally: Tally,
    /// sha256 over the received fills in the order of the script.
    digest: String,
    /// From the first send to the last report (s).
    elapsed_s: f64,
    /// Orders in that time.
    orders_per_s: f64,
    /// Most messages in flight.
    pipeline: u32,
    /// Times that the node was killed and started again.
    kills: u64,
    /// Messages that were sent again after a kill.
    resent: u64,
    /// Longest time from a kill to the next session (ms); 0 without kills.
    outage_ms_max: f64,
    /// With `--trades-out`.
    #[serde(flatten)]
    exported: Option<Exported>,
    /// With `--itch-out`.
    #[serde(flatten)]
    recorded: Option<Recorded>,
    /// With `--journal-out`.
    #[serde(flatten)]
    journaled: Option<Journaled>,
}

/// Runs the verb.
///
/// # Errors
/// If the files, the node or the session failed, so that nothing could be checked.
pub fn run(args: &ReplayArgs) -> Result<Outcome> {
    args.network.enter()?;
    let report = replay(args)?;
    let tally = &report.tally;
    output::print(&report, args.json, print_table)?;
    for example in &tally.examples {
        eprintln!("gavel: {example}");
    }
    let are_same = report.exported.is_none_or(|it| it.trades_same)
        && report.journaled.is_none_or(|it| it.journal_same);
    Ok(Outcome::success_if(tally.agrees() && are_same))
}

fn print_table(report: &ReplayReport) {
    let Tally { orders, fills_ok, fills_bad, book_ok, book_bad, unknown_ids, rejects, .. } =
        report.tally;
    println!("orders    {orders} in {:.1} s, {:.0} /s", report.elapsed_s, report.orders_per_s);
    println!("fills     {fills_ok} of {} as the exchange made them", fills_ok + fills_bad);
    println!("books     {book_ok} of {} as the exchange showed them", book_ok + book_bad);
    println!("unknown   {unknown_ids} orders, {rejects} other rejects");
    if report.kills > 0 {
        let kills = report.kills;
        let resent = report.resent;
        let outage = report.outage_ms_max;
        println!("kills     {kills}, {resent} messages sent again, {outage:.0} ms outage at most");
    }
    if let Some(Exported { trades, trades_nodes, trades_same }) = report.exported {
        let verdict = if trades_same { "the same" } else { "NOT the same" };
        println!("trades    {trades} written, {verdict} from {trades_nodes} nodes");
    }
    if let Some(Recorded { itch_messages, itch_rerequests }) = report.recorded {
        println!("feed      {itch_messages} messages written, {itch_rerequests} re-requests");
    }
    if let Some(Journaled { journal_nodes, journal_same }) = report.journaled {
        let verdict = if journal_same { "the same" } else { "NOT the same" };
        println!("journal   written, {verdict} from {journal_nodes} nodes");
    }
    println!("digest    {}", report.digest);
}

/// Runs the replay, and returns its report.
fn replay(args: &ReplayArgs) -> Result<ReplayReport> {
    let day = Day::open(args)?;
    ensure!(
        args.trades_out.is_none() && args.itch_out.is_none()
            || args.connect.is_none()
            || args.admin.is_some(),
        "--trades-out or --itch-out with --connect needs the node's admin API: add --admin URL"
    );
    let trades_out = create("--trades-out", args.trades_out.as_deref())?;
    let itch_out = create("--itch-out", args.itch_out.as_deref())?;
    let journal_out = create("--journal-out", args.journal_out.as_deref())?;
    let mut run = Run::new(args, day)?;
    run.establish()?;
    if let Some(node) = &args.connect {
        ensure!(
            venue::has_no_orders(&mut run.client, SymbolId(args.symbol), TIMEOUT)?,
            "symbol {} at {node} has orders already, and a day begins with an empty book: name \
             another symbol (--symbol), or cancel them",
            args.symbol
        );
    }
    let recorder = itch_out.map(|file| run.subscribe(file)).transpose()?;
    run.drive()?;
    let nodes = run.nodes.take();
    let primary = run.client.address();
    let mut report = run.report();
    if let Some(recorder) = recorder {
        report.recorded = Some(match &nodes {
            Some(nodes) => {
                let primary = primary.context("the client is connected")?;
                nodes.with_admin(primary, |admin| recorder.finish(admin, true))?
            }
            None => recorder.finish(&admin(args)?, false)?,
        });
    }
    if let Some(file) = trades_out {
        let urls = nodes.as_ref().map_or(Ok(Vec::from_iter(args.admin.clone())), trades::urls)?;
        report.exported = Some(trades::export(&urls, args.symbol, file)?);
    }
    if let Some((file, nodes)) = journal_out.zip(nodes.as_ref()) {
        report.journaled = Some(funds::export(&trades::urls(nodes)?, file)?);
    }
    Ok(report)
}

/// Opens a flag's output file before the replay, so that a wrong path costs no time.
fn create(flag: &str, path: Option<&Path>) -> Result<Option<File>> {
    let Some(path) = path else { return Ok(None) };
    let file = File::options().write(true).create(true).truncate(true).mode(0o600).open(path);
    file.map(Some).with_context(|| format!("{flag}: cannot write {}", path.display()))
}

/// A client of the admin API that `--admin` names.
fn admin(args: &ReplayArgs) -> Result<Admin> {
    let url = args.admin.as_deref().unwrap_or_default();
    Admin::new(url, &Credentials::default()).map_err(|error| anyhow::anyhow!("--admin: {error}"))
}

/// The recorded day; it is validated before a node is started.
struct Day {
    source: Source,
    contents: Contents,
    book: Option<BookFile>,
}

impl Day {
    fn open(args: &ReplayArgs) -> Result<Self> {
        let source = Source::open(&args.script)?;
        let contents = Script::survey(&source)?;
        let name = source.name();
        ensure!(contents.orders > 0, "{name} holds no orders: there is nothing to judge");
        let book = match (&args.book, args.levels) {
            (Some(book), Some(levels)) => {
                if contents.books == 0 {
                    let book = book.display();
                    eprintln!("gavel: {name} has no B line: only fills are judged, not {book}");
                }
                Some(BookFile::open(Source::open(book)?, levels)?)
            }
            _ => None,
        };
        ensure!(
            book.is_some() || contents.books == 0,
            "{name} has B lines: name the file of the exchange's books (--book, --levels)"
        );
        Ok(Self { source, contents, book })
    }
}

fn start_nodes(args: &ReplayArgs, config: Option<PathBuf>) -> Result<PrivateCluster> {
    let nodes = args.nodes;
    let ack = args.ack.as_deref();
    ensure!(
        nodes != 1 || matches!(ack, None | Some("local")),
        "--ack {}: one node knows only the rule local; add --nodes 3",
        ack.unwrap_or_default()
    );
    let least = NODES.start();
    let most = NODES.end();
    ensure!(
        NODES.contains(&nodes),
        "--nodes {nodes}: a private cluster has {least} to {most} nodes"
    );
    let ack = ack.unwrap_or("quorum").to_owned();
    let setup = ClusterSetup { nodes, ack, dir: args.data.clone(), config };
    let hosts = args.network.hosts(nodes)?;
    PrivateCluster::start_venue(&gavel_lab::node::own_binary()?, &setup, hosts, "")
}

/// A replay under way.
struct Run<'a> {
    args: &'a ReplayArgs,
    nodes: Option<PrivateCluster>,
    /// The private node's configuration file, which it reads again at every restart.
    _config: Option<NamedTempFile>,
    client: Client,
    judge: Judge,
    script: Script,
    book: Option<BookFile>,
    total: u64,
    /// Lines sent.
    sent: u64,
    /// The line counts at which to kill; the next one is last.
    kills_due: Vec<u64>,
    outages: Outages,
    began: Instant,
    heard: Instant,
    bar: ProgressBar,
}

/// The kills and outages as the client saw them.
#[derive(Default)]
struct Outages {
    kills: u64,
    since: Option<Instant>,
    longest: Duration,
    resent: u64,
    rolled_back: bool,
}

impl<'a> Run<'a> {
    fn new(args: &'a ReplayArgs, day: Day) -> Result<Self> {
        let is_needed = args.config.is_some()
            || args.topology.is_some()
            || args.archive_out.is_some()
            || args.itch_out.is_some()
            || args.network != Network::Loopback;
        let config = is_needed.then(|| venue::configuration(args)).transpose()?;
        let (addrs, nodes) = match &args.connect {
            Some(text) => (session::resolve(text)?, None),
            None => {
                let nodes = start_nodes(args, config.as_ref().map(|file| file.path().to_owned()))?;
                if args.funded {
                    funds::prepare(&trades::urls(&nodes)?, args.symbol)?;
                }
                (nodes.addrs(), Some(nodes))
            }
        };
        let key = args.key.as_deref().map(session::read_key).transpose()?;
        let client = Access { addrs, key, tls: args.tls.clone(), ..Access::default() }
            .connect(session::new_uuid(), |it| it.in_flight_max = args.pipeline as usize)?;
        let total = day.contents.lines;
        let mut kills_due: Vec<u64> =
            args.kill_at.iter().map(|percent| total * u64::from(*percent) / 100).collect();
        kills_due.sort_unstable_by(|a, b| b.cmp(a));
        let now = Instant::now();
        Ok(Self {
            args,
            nodes,
            _config: config,
            client,
            judge: Judge::new(SymbolId(args.symbol), args.funded),
            script: Script::open(&day.source)?,
            book: day.book,
            total,
            sent: 0,
            kills_due,
            outages: Outages::default(),
            began: now,
            heard: now,
            bar: progress::bar(total, "replay"),
        })
    }

    fn subscribe(&mut self, file: File) -> Result<itch::Recorder> {
        let config = match &self.nodes {
            Some(nodes) => nodes.feed(FeedChannel::Itch).context("the nodes have no feed")?,
            None => feed::reported(&[feed::ask(&admin(self.args)?)?], FeedChannel::Itch)?,
        };
        itch::Recorder::start(config, file)
    }

    fn establish(&mut self) -> Result<()> {
        let established = self
            .client
            .poll_until(TIMEOUT, &mut |_| {}, |client| client.is_established())
            .map_err(outcome::judge)
            .context("no session with the node")?;
        ensure!(established, "no session with the node within {TIMEOUT:?}");
        Ok(())
    }

    fn drive(&mut self) -> Result<()> {
        self.began = Instant::now();
        self.heard = self.began;
        let mut fenced = false;
        while !fenced || self.judge.waiting() > 0 {
            self.kill_if_due()?;
            let mut submitted = 0;
            while self.client.room() > 0 && !fenced && !self.is_kill_due() {
                let message = match self.next_message()? {
                    Some(message) => message,
                    None => {
                        fenced = true;
                        self.judge.fence()
                    }
                };
                self.client.submit(&message).context("a message was not taken")?;
                submitted += 1;
            }
            let events = self.poll()?;
            if events > 0 {
                self.heard = Instant::now();
            } else if submitted == 0 {
                self.idle()?;
            }
        }
        self.judge.finish();
        self.bar.finish_and_clear();
        Ok(())
    }

    fn next_message(&mut self) -> Result<Option<Application>> {
        let Some(line) = self.script.next()? else {
            let is_whole = self.sent == self.total;
            ensure!(is_whole, "{} changed while it was read", self.args.script.display());
            return Ok(None);
        };
        self.sent += 1;
        if self.sent.is_multiple_of(BAR_EVERY) {
            self.bar.set_position(self.sent);
        }
        Ok(Some(match line {
            Line::Book { row } => {
                let book = self.book.as_mut().context("a B line, and no --book")?;
                let sides = book.row(row)?;
                self.judge.book(row, book.levels, sides)
            }
            line => self.judge.order(line),
        }))
    }

    fn poll(&mut self) -> Result<usize> {
        let judge = &mut self.judge;
        let outages = &mut self.outages;
        let events = self
            .client
            .poll(&mut |event| match event {
                Event::Report(report) => judge.on_report(&report),
                Event::HistoryLost { from, until } => judge.on_lost(until.0 - from.0),
                Event::Established(how) => {
                    outages.resent += how.resent;
                    if let Some(since) = outages.since.take() {
                        outages.longest = outages.longest.max(since.elapsed());
                    }
                }
                Event::RolledBack { .. } => outages.rolled_back = true,
                _ => {}
            })
            .map_err(outcome::judge)?;
        ensure!(!self.outages.rolled_back, Broken::RolledBack);
        Ok(events)
    }

    /// Waits for reports when nothing can be sent, and fails if a node has exited.
    fn idle(&mut self) -> Result<()> {
        if let Some(nodes) = &mut self.nodes
            && let Some(what) = nodes.ended()?
        {
            bail!("{what}");
        }
        ensure!(self.heard.elapsed() < TIMEOUT, "nothing was received for {TIMEOUT:?}");
        self.client.wait(Duration::from_millis(50)).context("waiting for the node")
    }

    fn is_kill_due(&self) -> bool {
        self.kills_due.last().is_some_and(|at| self.sent >= *at)
    }

    /// Kills the node if a kill is due, without waiting for the messages in flight.
    fn kill_if_due(&mut self) -> Result<()> {
        while self.is_kill_due() {
            self.kills_due.pop();
            let Some(nodes) = &mut self.nodes else { return Ok(()) };
            self.client.flush();
            let primary = self.client.address().context("the client is connected")?;
            self.outages.kills += 1;
            self.outages.since = Some(Instant::now());
            nodes.kill(primary)?;
            // In a cluster the primary stays down, and another node takes over.
            if self.args.nodes == 1 {
                nodes.restart(primary)?;
                nodes.node(primary)?.wait_ready()?;
            }
        }
        Ok(())
    }

    fn report(self) -> ReplayReport {
        let elapsed_s = self.began.elapsed().as_secs_f64();
        let tally = self.judge.tally.clone();
        let report = ReplayReport {
            digest: self.judge.digest(),
            elapsed_s,
            orders_per_s: tally.orders as f64 / elapsed_s.max(1e-9),
            tally,
            pipeline: self.args.pipeline,
            kills: self.outages.kills,
            resent: self.outages.resent,
            outage_ms_max: self.outages.longest.as_secs_f64() * 1e3,
            exported: None,
            recorded: None,
            journaled: None,
        };
        self.client.close();
        report
    }
}
