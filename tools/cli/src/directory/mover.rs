//! `gavel directory symbols move`: moves a symbol from a source cluster to a target cluster.
//! `recover` shares its steps. To *settle* a move is to complete it or to undo it.
//!
//! ```text
//! record -> freeze -> export, import -> release -> open -> map      taken back: thaw -> discard
//! ```
//!
//! Invariants: the source's log decides a move, and [`Mover::settle`] only acts on that decision.
//! So any process may settle any move at any time; the lock only keeps it from aborting a running
//! one.
//! Limits: [`ATTEMPTS_MAX`].

mod primary;
pub(super) mod recover;

use super::Connection;
use crate::admin_api::UserArgs;
use crate::outcome::Outcome;
use crate::pause::pause;
use anyhow::{Context, Result, anyhow, ensure};
use gavel_api::Problem;
use gavel_api::model::{MoveAction, MoveStatus, SymbolMove};
use gavel_directory_client::etcd::{Compare, Op, PutRequest, TxnRequest};
use gavel_directory_client::moves::Move;
use gavel_directory_client::{Config, Directory};
use gavel_text::printable;
use gavel_types::SymbolId;
use primary::Primaries;
use serde_json::json;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::{Duration, Instant};

/// Most attempts of a move that a mass cancel, a failover or another mover interrupts.
const ATTEMPTS_MAX: u32 = 5;
/// The time after which the lock of a dead mover expires.
const LOCK_TTL: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
pub(super) struct MoveArgs {
    /// The symbol's id.
    symbol: u32,
    /// The cluster that is to trade it.
    cluster: String,
    /// The source takes the move back by itself if the copy is not complete within this time.
    #[arg(long, default_value_t = 10_000, value_name = "MS",
          value_parser = clap::value_parser!(u32).range(100..=3_600_000))]
    freeze_ms_max: u32,
    #[command(flatten)]
    mover: MoverArgs,
}

#[derive(Debug, clap::Args)]
struct MoverArgs {
    #[command(flatten)]
    user: UserArgs,
    /// For drills: before this step, counted from 1, print a line and wait for standard input.
    #[arg(long, hide = true)]
    stop_at: Option<u32>,
}

pub(super) fn run(connection: &Connection, args: &MoveArgs) -> Result<Outcome> {
    let MoveArgs { symbol, cluster, .. } = args;
    let moved = match Mover::new(connection, &args.mover)?.bring(args) {
        Ok(moved) => moved,
        Err(error) => {
            let Some(problem) = error.downcast_ref::<Problem>().filter(|it| it.status == 409)
            else {
                return Err(error);
            };
            eprintln!("gavel: symbol {symbol} stays where it is: {}", printable(&problem.detail));
            connection.print(&json!({"error": problem.detail, "code": problem.code}), []);
            return Ok(Outcome::Failure);
        }
    };
    let mut document = json!({"symbol": symbol, "cluster": cluster, "moved": moved.is_some()});
    let mut line = format!("symbol {symbol} belongs to {cluster}");
    if let Some((orders, frozen)) = moved {
        let frozen_ms = frozen.as_micros() as f64 / 1e3;
        (document["orders"], document["frozen_ms"]) = (json!(orders), json!(frozen_ms));
        line += &format!(": moved with {orders} live orders in {frozen_ms:.0} ms");
    }
    connection.print(&document, [line]);
    Ok(Outcome::Success)
}

struct Mover {
    config: Config,
    primaries: Primaries,
    steps: u32,
    stop_at: Option<u32>,
}

fn lock_key(symbol: u32) -> String {
    format!("/gavel/movers/{symbol}")
}

fn request(record: &Move, step: MoveAction) -> SymbolMove {
    SymbolMove {
        symbol: record.symbol,
        number: record.number,
        step,
        timeout_ms: 0,
        page: 0,
        copy: None,
    }
}

fn is_in(status: &MoveStatus, state: &str, record: &Move) -> bool {
    status.state == state && status.number == record.number
}

/// Refuses a move onto another instrument that has the same id at the target, because the two
/// would share their trades and positions. The target's name may differ if it is a sample's, or if
/// the instrument has moved away from there and may have been renamed since.
fn check_same_instrument(record: &Move, source: &MoveStatus, target: &MoveStatus) -> Result<()> {
    let Move { symbol, from, to, .. } = record;
    let Some((name, other)) = source.name.as_ref().zip(target.name.as_ref()) else { return Ok(()) };
    let has_left = matches!(&*target.state, "released" | "discarded");
    let is_same = name == other || has_left || *other == format!("GVL{symbol}");
    let detail = format!(
        "The id {symbol} is {name} in {from} and {other} in {to}. If they are one instrument, \
         rename it in {to} first."
    );
    ensure!(is_same, Problem::conflict("another_instrument", detail));
    Ok(())
}

fn interrupted() -> Problem {
    Problem::conflict("changed", "--freeze-ms-max has passed, or another move has interfered.")
}

impl Mover {
    fn new(connection: &Connection, args: &MoverArgs) -> Result<Self> {
        let config = connection.config()?;
        let credentials = args.user.credentials()?;
        let directory = connection.client()?;
        let timeout = config.timeout;
        let primaries = Primaries { directory, credentials, timeout, nodes: [].into() };
        Ok(Self { config, primaries, steps: 0, stop_at: args.stop_at })
    }

    fn directory(&mut self) -> &mut Directory {
        &mut self.primaries.directory
    }

    /// Waits for other movers of the symbol, then does the work.
    fn locked<T>(&mut self, symbol: u32, work: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        let (key, began) = (lock_key(symbol), Instant::now());
        let lease = loop {
            if self.directory().get(&key)?.is_none() {
                let lease = self.directory().grant(LOCK_TTL)?;
                let put = Op::Put(PutRequest { lease, ..PutRequest::new(&key, "") });
                let taken =
                    self.directory().txn(TxnRequest::when(Compare::modified_at(&key, 0), [put]));
                if taken.is_ok_and(|done| done.succeeded) {
                    break lease;
                }
            }
            ensure!(
                began.elapsed() < self.config.timeout,
                "another process is moving symbol {symbol}"
            );
            pause(Duration::from_millis(20));
        };
        let (_working, ended) = channel::<()>();
        let config = self.config.clone();
        // Losing the lock is safe: at worst the move is taken back and tried again.
        std::thread::spawn(move || {
            let mut directory = Directory::new(config);
            while ended.recv_timeout(LOCK_TTL / 4) == Err(RecvTimeoutError::Timeout) {
                let _ = directory.keep_alive(lease);
            }
        });
        let outcome = work(self);
        let _ = self.directory().revoke(lease);
        outcome
    }

    /// Settles the symbol's interrupted move, if it has one. Returns its assignment.
    fn recover(&mut self, symbol: u32) -> Result<(String, i64)> {
        if let Some(record) = &self.directory().move_of(SymbolId(symbol))? {
            let how = if self.settle(record, false)? { "finished" } else { "taken back" };
            eprintln!("An interrupted move of symbol {symbol} to {} is {how}.", record.to);
        }
        Ok(self.directory().assignment(SymbolId(symbol))?)
    }

    /// Returns the orders moved and the time from freeze to map; `None` if no move was needed.
    fn bring(&mut self, args: &MoveArgs) -> Result<Option<(u64, Duration)>> {
        let mut attempts = 0;
        loop {
            attempts += 1;
            // Each attempt takes the lock anew: without it, `recover --follow` takes a move back.
            let (outcome, took) = self.locked(args.symbol, |mover| {
                let began = Instant::now();
                Ok((mover.attempt(args), began.elapsed()))
            })?;
            let problem = outcome.as_ref().err().and_then(|it| it.downcast_ref::<Problem>());
            if problem.is_none_or(|it| it.code != "changed") {
                return outcome;
            }
            if self.directory().assignment(SymbolId(args.symbol))?.0 == args.cluster {
                return Ok(None);
            }
            ensure!(took.as_millis() < args.freeze_ms_max.into(), interrupted());
            if attempts == ATTEMPTS_MAX {
                return outcome;
            }
        }
    }

    fn attempt(&mut self, args: &MoveArgs) -> Result<Option<(u64, Duration)>> {
        let (from, assigned_at) = self.recover(args.symbol)?;
        if from == args.cluster {
            return Ok(None);
        }
        let mut record =
            Move { symbol: args.symbol, from, to: args.cluster.clone(), number: 0, revision: 0 };
        let look = request(&record, MoveAction::Freeze);
        let source = self.primaries.send(&record.from, &look, true)?;
        let target = self.primaries.send(&record.to, &look, true)?;
        check_same_instrument(&record, &source, &target)?;
        let last = source.number.max(target.number);
        record.number = last.checked_add(1).context("the symbol's move numbers are used up")?;
        let record = self.directory().begin_move(record, assigned_at)?.ok_or_else(interrupted)?;
        let began = Instant::now();
        let released = self.copy_and_release(&record, &target, args.freeze_ms_max);
        let has_moved = self.settle(&record, released.is_ok())?;
        match released {
            Ok(orders) => Ok(Some((orders, began.elapsed()))),
            Err(_) if has_moved => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Returns the number of live orders. `target` is the target's state before the move.
    fn copy_and_release(
        &mut self,
        record: &Move,
        target: &MoveStatus,
        timeout_ms: u32,
    ) -> Result<u64> {
        let Move { from, to, .. } = record;
        let frozen =
            self.send(from, &SymbolMove { timeout_ms, ..request(record, MoveAction::Freeze) })?;
        ensure!(is_in(&frozen, "frozen", record), interrupted());
        if matches!(&*target.state, "importing" | "sealed") {
            // The source still has the symbol, so the move that left this copy was taken back.
            self.send(
                to,
                &SymbolMove { number: target.number, ..request(record, MoveAction::Discard) },
            )?;
        }
        let mut export = request(record, MoveAction::Export);
        let orders = loop {
            let page = self.send(from, &export)?;
            ensure!(is_in(&page, "frozen", record), interrupted());
            let staged = self
                .send(to, &SymbolMove { copy: page.copy, ..request(record, MoveAction::Import) })?;
            if is_in(&staged, "sealed", record) {
                break page.orders.unwrap_or(0);
            }
            ensure!(is_in(&staged, "importing", record), interrupted());
            export.page += 1;
        };
        let released = self.send(from, &request(record, MoveAction::Release))?;
        ensure!(is_in(&released, "released", record), interrupted());
        Ok(orders)
    }

    /// Finishes the move if the source has released the symbol (true), else takes it back.
    fn settle(&mut self, record: &Move, is_released: bool) -> Result<bool> {
        let mut steps = || -> Result<bool> {
            let thaw = request(record, MoveAction::Thaw);
            let has_moved = is_released
                || match self.send(&record.from, &thaw) {
                    // These errors mean that the source never froze the symbol, so it has not
                    // moved.
                    Err(error)
                        if error.downcast_ref::<Problem>().is_some_and(|it| {
                            matches!(&*it.code, "unknown_symbol" | "no_room")
                        }) =>
                    {
                        false
                    }
                    status => is_in(&status?, "released", record),
                };
            let lost = || format!("cluster {} has lost its copy", record.to);
            if has_moved && !is_released {
                // Check that the target still has its copy: if it was restored from a backup, it
                // would open the symbol with an empty book.
                let target = self.primaries.send(&record.to, &thaw, true)?;
                ensure!(target.number >= record.number, lost());
            }
            let last = if has_moved { MoveAction::Open } else { MoveAction::Discard };
            let target = self.send(&record.to, &request(record, last))?;
            let is_open = is_in(&target, "open", record) || target.number > record.number;
            ensure!(is_open || !has_moved, lost());
            self.count_step()?;
            self.directory().end_move(record, has_moved)?;
            Ok(has_moved)
        };
        steps().map_err(|error| {
            let advice = "`gavel directory symbols recover` tries again";
            anyhow!("the move of symbol {} is not settled: {error:#}. {advice}", record.symbol)
        })
    }

    fn send(&mut self, cluster: &str, step: &SymbolMove) -> Result<MoveStatus> {
        self.count_step()?;
        self.primaries.send(cluster, step, false)
    }

    fn count_step(&mut self) -> Result<()> {
        self.steps += 1;
        if self.stop_at == Some(self.steps) {
            println!("stopped");
            std::io::stdin().read_line(&mut String::new())?;
        }
        Ok(())
    }
}
