//! `gavel directory symbols recover`: completes or undoes (*settles*) interrupted moves of symbols
//! between clusters, once or as they occur.
//!
//! Invariants: `--follow` keeps no state and takes no lock, so any number may run, and each may be
//! killed at any time. A cluster that is down delays only its own moves.
//! Limits: [`SETTLING_MAX`].

use super::{Connection, Mover, MoverArgs, lock_key};
use crate::outcome::Outcome;
use crate::pause::pause;
use anyhow::Result;
use gavel_directory_client::Directory;
use gavel_directory_client::moves::Move;
use gavel_text::printable;
use gavel_types::SymbolId;
use serde_json::json;
use std::collections::BTreeMap;
use std::thread::ScopedJoinHandle;
use std::time::Duration;

/// The interval at which the move records are read.
const POLL: Duration = Duration::from_millis(100);
/// The pause after a failure.
const RETRY: Duration = Duration::from_secs(1);
/// Most moves that are settled at once, each by a thread. Others wait.
const SETTLING_MAX: usize = 64;

#[derive(Debug, clap::Args)]
pub(in crate::directory) struct RecoverArgs {
    /// Keep running, and settle each move whose command has died.
    #[arg(long)]
    follow: bool,
    #[command(flatten)]
    mover: MoverArgs,
}

pub(in crate::directory) fn run(connection: &Connection, args: &RecoverArgs) -> Result<Outcome> {
    // A wrong file or endpoint ends `--follow` too. Later failures are waited out.
    let mut mover = Mover::new(connection, &args.mover)?;
    let symbols = mover.directory().moving_symbols()?;
    if args.follow {
        follow(connection, &args.mover, mover.directory());
    }
    let mut settled = BTreeMap::new();
    let mut failure = Ok(());
    for SymbolId(symbol) in symbols {
        match mover.locked(symbol, |mover| mover.recover(symbol)) {
            Ok((cluster, _)) => _ = settled.insert(symbol, cluster),
            Err(error) => failure = Err(error),
        }
    }
    failure?;
    print(connection, &settled);
    Ok(Outcome::Success)
}

fn print(connection: &Connection, settled: &BTreeMap<u32, String>) {
    let lines = settled.iter().map(|(id, it)| format!("symbol {id} belongs to {}", printable(it)));
    connection.print(&json!({"symbols": settled}), lines);
}

fn follow(connection: &Connection, args: &MoverArgs, directory: &mut Directory) -> ! {
    eprintln!("Watching for interrupted moves. Ctrl-C ends that.");
    let settle = |record: Move| {
        let mut mover = Mover::new(connection, args)?;
        mover.settle(&record, false)?;
        let (cluster, _) = mover.directory().assignment(SymbolId(record.symbol))?;
        print(connection, &[(record.symbol, cluster)].into());
        Ok(())
    };
    std::thread::scope(|threads| {
        let mut settling = BTreeMap::<SymbolId, ScopedJoinHandle<'_, ()>>::new();
        loop {
            settling.retain(|_, thread| !thread.is_finished());
            let symbols = directory.moving_symbols().map_err(|error| back_off(error.into()));
            // A new client looks the names of the endpoints up again.
            if symbols.is_err()
                && let Ok(client) = connection.client()
            {
                *directory = client;
            }
            for symbol in symbols.unwrap_or_default() {
                if settling.len() < SETTLING_MAX
                    && !settling.contains_key(&symbol)
                    && let Some(record) = abandoned(directory, symbol).transpose()
                {
                    let work = move || record.and_then(settle).unwrap_or_else(back_off);
                    settling.insert(symbol, threads.spawn(work));
                }
            }
            pause(POLL);
        }
    })
}

/// The symbol's move, if no process holds its lock. The move's record is read before and after the
/// lock, and must be unchanged.
fn abandoned(directory: &mut Directory, symbol: SymbolId) -> Result<Option<Move>> {
    let record = directory.move_of(symbol)?;
    let is_abandoned =
        directory.get(lock_key(symbol.0))?.is_none() && directory.move_of(symbol)? == record;
    Ok(record.filter(|_| is_abandoned))
}

fn back_off(error: anyhow::Error) {
    eprintln!("gavel: {}", printable(&format!("{error:#}")));
    pause(RETRY);
}
