//! `gavel ledger balances`, `reservations` and `postings` with `--archive`.

use crate::ledger::journal::{Journal, Sum};
use crate::outcome::Outcome;
use anyhow::{Context, Result};
use gavel_api::model::{BalanceFilter, RowFormat};
use gavel_book::Book;
use gavel_node::balance_rows::render;
use gavel_node::history::{Bookkeeper, date, parse_date, replay_postings, replay_until};
use gavel_node::offline::{History, Played, StoredArchive};
use gavel_session::Sessioned;
use gavel_types::TradingDay;
use std::path::Path;

/// Prints postings as they are, or as the items of a JSON array, after the given separator.
struct Printer(Option<&'static str>);

impl Bookkeeper for Printer {
    fn open(&mut self, _: &Sessioned<Book>) -> Result<()> {
        Ok(())
    }

    fn post(&mut self, lines: &str) -> Result<()> {
        match &mut self.0 {
            Some(before) => {
                lines.lines().for_each(|it| print!("{}{it}", std::mem::replace(before, ",")))
            }
            None => print!("{lines}"),
        }
        Ok(())
    }
}

impl Bookkeeper for Journal {
    fn open(&mut self, machine: &Sessioned<Book>) -> Result<()> {
        self.count(&all_balances(machine)?, Sum::Opening, 1)
    }

    fn post(&mut self, lines: &str) -> Result<()> {
        Self::post(self, lines)
    }
}

fn all_balances(machine: &Sessioned<Book>) -> Result<String> {
    Ok(render(machine, &BalanceFilter::default(), RowFormat::Jsonl)?)
}

fn open(folder: &Path, day: Option<&str>) -> Result<(History, Option<TradingDay>)> {
    let day = day.filter(|it| *it != "all").map(|text| {
        parse_date(text)
            .with_context(|| format!("an archive has no day {text:?}: write YYYY-MM-DD or all"))
    });
    Ok((History::Archive(StoredArchive::open(folder)?), day.transpose()?))
}

fn warn_of_end(played: &Played) {
    if !played.is_over {
        let index = played.end.last.index;
        let time = gavel_venue::instant(played.end.last.time);
        eprintln!("gavel: the archive ends with record {index} ({time}). Later ones are left out.");
    }
}

/// The rows at the end of a day or of the archive, and the last record that counts.
pub(crate) fn balances(
    folder: &Path,
    day: Option<&str>,
    filter: &BalanceFilter,
    format: RowFormat,
) -> Result<(String, u64)> {
    let (history, day) = open(folder, day)?;
    let played = replay_until(&history, day).inspect(warn_of_end)?;
    Ok((render(&played.end.machine, filter, format)?, played.end.last.index.0))
}

/// Prints postings as csv, jsonl, json or journal.
pub(crate) fn postings(
    folder: &Path,
    (day, is_partial): (Option<&str>, bool),
    format: &str,
) -> Result<Outcome> {
    let (history, day) = open(folder, day)?;
    let wanted = (day, is_partial);
    let rows = if format == "csv" { RowFormat::Csv } else { RowFormat::Jsonl };
    let played = match format {
        "journal" => {
            let mut journal = Journal::new();
            let played = replay_postings(&history, wanted, rows, &mut journal)?;
            journal.count(&all_balances(&played.end.machine)?, Sum::Closing, 1)?;
            journal.finish(&date(day.unwrap_or(TradingDay::utc(played.end.last.time))))?;
            played
        }
        "json" => {
            print!("{{\"postings\":[");
            let played = replay_postings(&history, wanted, rows, &mut Printer(Some("")))?;
            println!("]}}");
            played
        }
        _ => replay_postings(&history, wanted, rows, &mut Printer(None))?,
    };
    if day.is_none() && played.start.index.0 > 0 {
        eprintln!(
            "gavel: the archive begins after record {}. Earlier ones are left out.",
            played.start.index
        );
    }
    warn_of_end(&played);
    Ok(Outcome::Success)
}
