//! `gavel ledger balances`, `reservations`, `postings` and `transfers` with `--archive`.

use super::journal::{Journal, Sum};
use super::postings::Listed;
use crate::outcome::Outcome;
use anyhow::{Context, Result};
use gavel_api::model::{BalanceFilter, RowFormat};
use gavel_book::Book;
use gavel_history::export::balance_rows::render;
use gavel_history::export::{
    Bookkeeper, LedgerExport, date, parse_date, replay_postings, replay_until,
};
use gavel_history::{History, Played};
use gavel_session::Sessioned;
use gavel_types::TradingDay;
use std::path::PathBuf;

/// Prints lines as they are, or as the items of a JSON array.
struct Printer {
    is_array: bool,
    lines: usize,
}

impl Bookkeeper for Printer {
    fn open(&mut self, _: &Sessioned<Book>) -> Result<()> {
        Ok(())
    }

    fn post(&mut self, lines: &str) -> Result<()> {
        for line in lines.lines() {
            match self.is_array {
                true => print!("{}{line}", if self.lines == 0 { "" } else { "," }),
                false => println!("{line}"),
            }
            self.lines += 1;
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

fn open(folders: &[PathBuf], day: Option<&str>) -> Result<(History, Option<TradingDay>)> {
    let day = day.filter(|it| *it != "all").map(|text| {
        parse_date(text)
            .with_context(|| format!("an archive has no day {text:?}: write YYYY-MM-DD or all"))
    });
    Ok((History::committed(folders)?, day.transpose()?))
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
    folders: &[PathBuf],
    day: Option<&str>,
    filter: &BalanceFilter,
    format: RowFormat,
) -> Result<(String, u64)> {
    let (history, day) = open(folders, day)?;
    let played = replay_until(&history, day).inspect(warn_of_end)?;
    Ok((render(&played.end.machine, filter, format)?, played.end.last.index.0))
}

/// Prints an export as csv, jsonl, or json under the key `name`. Returns true if it has any row.
pub(crate) fn rows(
    folders: &[PathBuf],
    (day, is_partial): (Option<&str>, bool),
    (export, name): (&LedgerExport, &str),
    format: &str,
) -> Result<Listed> {
    let (history, day) = open(folders, day)?;
    let is_csv = format == "csv";
    let rows = if is_csv { RowFormat::Csv } else { RowFormat::Jsonl };
    let mut printer = Printer { is_array: format == "json", lines: 0 };
    if printer.is_array {
        print!("{{\"{name}\":[");
    }
    let played = replay_postings(&history, (day, is_partial), (export, rows), &mut printer)?;
    if printer.is_array {
        println!("]}}");
    }
    warn_of_extent(&played, day);
    let is_complete = played.gaps.is_empty() && (day.is_some() || played.start.index.0 == 0);
    Ok(Listed { has_rows: printer.lines > usize::from(is_csv), is_complete })
}

/// Prints postings as a journal for hledger.
pub(crate) fn journal(
    folders: &[PathBuf],
    (day, is_partial): (Option<&str>, bool),
) -> Result<Outcome> {
    let (history, day) = open(folders, day)?;
    let mut journal = Journal::new();
    let postings = (&LedgerExport::default(), RowFormat::Jsonl);
    let played = replay_postings(&history, (day, is_partial), postings, &mut journal)?;
    journal.count(&all_balances(&played.end.machine)?, Sum::Closing, 1)?;
    journal.finish(&date(day.unwrap_or(TradingDay::utc(played.end.last.time))))?;
    warn_of_extent(&played, day);
    Ok(Outcome::Success)
}

fn warn_of_extent(played: &Played, day: Option<TradingDay>) {
    if day.is_none() && played.start.index.0 > 0 {
        eprintln!(
            "gavel: the archive begins after record {}. Earlier ones are left out.",
            played.start.index
        );
    }
    for gap in &played.gaps {
        eprintln!("gavel: the archive lacks records {} to {}.", gap.first, gap.last);
    }
    warn_of_end(played);
}
