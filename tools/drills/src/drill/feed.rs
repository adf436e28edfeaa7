//! `gavel lab drill feed`: subscribers join at random while packets are lost, a line dies and
//! primaries fail. Nodes and subscribers are in different network namespaces.
//!
//! Invariants checked: every message that a subscriber got is the one that the committed log gives
//! under that number, so nothing that was rolled back was published; at the last record, every
//! subscriber's books are the node's.

use super::fault::{self, ALONE_MAX, Kill, trial};
use crate::hosts::{self, Hosts};
use crate::outcome::Outcome;
use crate::output;
use crate::runner::Runner;
use crate::up::feed::{await_session, configuration};
use anyhow::{Context, Result, ensure};
use gavel_client::feed::{Books, FeedConfig, FeedCounts, FeedEvent, Subscriber};
use gavel_contract::{ForEachMessage, Machine};
use gavel_history::{History, Player, Span};
use gavel_types::limits::MD_DEPTH_MAX;
use gavel_types::{FeedChannel, FeedMessage, LogRecord, Random, Side, SymbolId};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

/// The longest wait for a subscriber to have the last message.
const CATCH_UP_MAX: Duration = Duration::from_secs(60);
/// The longest time for which orders flow after a subscriber joins, before the drill goes on (ms).
const STEP_MS_MAX: u64 = 200;

/// Arguments of `gavel lab drill feed`.
#[derive(Clone, Debug, clap::Args)]
pub struct FeedArgs {
    #[command(flatten)]
    cluster: super::ClusterArgs,
    /// Number of failovers. By turns the primary is cut off and killed, and by turns line A, line B
    /// or neither is dead meanwhile.
    #[arg(long, default_value_t = 6, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    trials: u32,
    /// Subscribers that join before each failover.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u32).range(1..=100))]
    subscribers: u32,
    /// The percentage of packets that is lost on each line, and of the answers to re-requests.
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u32).range(0..=50))]
    loss: u32,
    /// Seed of the moments at which subscribers join.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Print one line of JSON.
    #[arg(long)]
    json: bool,
}

#[derive(Debug, Default, serde::Serialize)]
struct FeedReport {
    subscribers: usize,
    /// Subscribers whose books differ from the node's at the end.
    books_bad: usize,
    /// The number of feed messages that the committed log gives. The next field counts received
    /// messages that differ from them.
    messages: usize,
    messages_bad: usize,
    /// Acknowledged orders that a failover has taken back.
    rolled_back: u64,
    /// The count of missing orders and reports, contradictory reports, and books that differ.
    lost: u64,
    rerequests: u64,
    snapshots: u64,
}

/// What one subscriber has got: its books, its numbered messages, and its counts.
type Heard = (Books, Vec<(u64, Vec<u8>)>, FeedCounts);

pub(super) fn run(args: &FeedArgs) -> Result<Outcome> {
    hosts::move_in()?;
    let report = drill(args)?;
    output::print(&serde_json::to_value(&report)?, args.json, output::print_fields)?;
    Ok(Outcome::success_if(report.books_bad + report.messages_bad == 0 && report.lost == 0))
}

fn drill(args: &FeedArgs) -> Result<FeedReport> {
    let file = configuration(args.cluster.config.as_deref())?;
    let cluster = super::ClusterArgs { config: Some(file.path().into()), ..args.cluster.clone() };
    let keys = format!("local_ms_max = {}\n", ALONE_MAX.as_millis());
    let mut runner = cluster.start(Some(Hosts::new(cluster.nodes)?), &keys)?;
    await_session(&runner.cluster)?;
    let config = runner.cluster.feed(FeedChannel::Itch).context("the nodes have a feed")?;
    let end = Arc::new(AtomicU64::new(u64::MAX));
    let mut random = Random::new(args.seed);
    let mut subscribers = Vec::new();
    for nth in 0..args.trials as usize {
        let mut rules = vec![format!("meta l4proto udp numgen random mod 100 < {}", args.loss)];
        rules.extend(config.lines.get(nth % 3).map(|dead| format!("udp dport {}", dead.port())));
        hosts::drop_at_clients(&rules)?;
        fault::await_healthy(&mut runner)?;
        for _ in 0..args.subscribers {
            subscribers.push(subscribe(config.clone(), Arc::clone(&end)));
            runner.trade_for(Duration::from_millis(random.below(STEP_MS_MAX)))?;
        }
        trial(if nth % 2 == 0 { Kill::Partition } else { Kill::Crash }, &mut runner)?;
    }
    let lost = runner.count_lost()?;
    let primary = runner.primary()?;
    let feed = runner.cluster.with_admin(primary, gavel_command::feed::ask)?;
    end.store(feed.channels.first().context("the feed is on")?.next_made, Relaxed);
    let heard =
        subscribers.into_iter().map(|it| it.join().ok().context("a subscriber ended early")?);
    let heard: Vec<Heard> = heard.collect::<Result<_>>()?;
    runner.cluster.stop()?;
    let mut log = Log::default();
    History::open(&[runner.cluster.data(primary).context("no such node")?.into()], None)?
        .replay(Span::ALL, &mut log)?;
    let is_bad = |(number, bytes): &&(u64, Vec<u8>)| log.0.get(*number as usize - 1) != Some(bytes);
    Ok(FeedReport {
        subscribers: heard.len(),
        books_bad: heard.iter().filter(|(books, ..)| !are_the_nodes(books, &runner)).count(),
        messages: log.0.len(),
        messages_bad: heard.iter().flat_map(|it| &it.1).filter(is_bad).count(),
        rolled_back: runner.fleet.counts().rolled_back,
        lost,
        rerequests: heard.iter().map(|it| it.2.rerequests).sum(),
        snapshots: heard.iter().map(|it| it.2.snapshots).sum(),
    })
}

/// Starts a thread that reads the feed up to the message number `end`, exclusive, once that is set.
fn subscribe(config: FeedConfig, end: Arc<AtomicU64>) -> JoinHandle<Result<Heard>> {
    std::thread::spawn(move || {
        let mut subscriber = Subscriber::join(config)?;
        let mut messages = Vec::new();
        let mut since = None;
        while subscriber.position().is_none_or(|(_, next)| next < end.load(Relaxed)) {
            subscriber.poll(Duration::from_millis(20), &mut |event, _| {
                if let FeedEvent::Message { number: Some(number), bytes, .. } = event {
                    messages.push((number, bytes.to_vec()));
                }
            })?;
            if end.load(Relaxed) != u64::MAX {
                let at = subscriber.position().map(|it| it.1);
                let why = subscriber.obstacle();
                let waited = since.get_or_insert_with(Instant::now).elapsed();
                ensure!(waited < CATCH_UP_MAX, "a subscriber stays at {at:?}: {why:?}");
            }
        }
        Ok((subscriber.books().clone(), messages, subscriber.counts()))
    })
}

/// True if a subscriber's books equal the sum of the sessions' live orders. That sum was compared
/// with the node's books before.
fn are_the_nodes(books: &Books, runner: &Runner) -> bool {
    books.listed().count() > 0
        && books.listed().all(|(locate, instrument)| {
            let levels = |side| instrument.levels(side).map(|(price, level)| (price, level.qty));
            let sides =
                [Side::Buy, Side::Sell].map(|it| levels(it).take(MD_DEPTH_MAX).collect::<Vec<_>>());
            sides == runner.fleet.levels(SymbolId(locate))
        })
}

/// The ITCH messages that a replay of the log makes.
#[derive(Default)]
struct Log(Vec<Vec<u8>>);

impl Player for Log {
    fn play(
        &mut self,
        record: &LogRecord,
        machine: &mut gavel_session::Sessioned<gavel_book::Book>,
    ) -> Result<()> {
        let keep = |it: &FeedMessage| {
            self.0.extend((it.channel == FeedChannel::Itch).then(|| it.bytes().to_vec()))
        };
        machine.apply_whole(record, &mut ForEachMessage(keep));
        let numbered = machine.feed().next[0].saturating_sub(1);
        ensure!(self.0.len() as u64 == numbered, "the log does not hold one whole session");
        Ok(())
    }
}
