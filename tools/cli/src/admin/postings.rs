//! `gavel ledger postings`.

use super::trades::{ExportArgs, Reader, SourceArgs, parameter};
use crate::archive;
use crate::ledger::journal::{Journal, Sum};
use crate::outcome::Outcome;
use anyhow::{Result, ensure};
use gavel_contract::Clock;
use gavel_io::clock::SystemClock;
use gavel_node::history::{date, parse_date};
use gavel_types::TradingDay;

#[derive(Debug, clap::Args)]
pub(crate) struct PostingArgs {
    /// The date in UTC: YYYY-MM-DD, current or all.
    #[arg(long, value_name = "DAY")]
    day: Option<String>,
    /// Only what came after this value of the column `cursor`, on any day.
    #[arg(long, value_name = "CURSOR", conflicts_with = "archive")]
    after: Option<String>,
    /// CSV with a header, one JSON object a line, or a journal for hledger.
    #[arg(long, default_value = "csv", value_parser = ["csv", "jsonl", "journal"])]
    #[arg(conflicts_with = "json")]
    format: String,
    #[command(flatten)]
    source: SourceArgs,
}

pub(crate) fn run(PostingArgs { day, after, format, source }: &PostingArgs) -> Result<Outcome> {
    if let Some(folder) = &source.archive {
        let format = if source.json { "json" } else { format };
        return archive::ledger::postings(folder, (day.as_deref(), source.partial), format);
    }
    let is_journal = format == "journal";
    let source = source.clone();
    let format = if is_journal { "jsonl" } else { format }.into();
    let args = ExportArgs { day: day.clone(), symbol: None, format, source };
    let mut reader = Reader::new(&args, "postings", None)?;
    let route = args.path("ledger/postings");
    let selected = parameter("day", day) + &parameter("after", after);
    if !is_journal {
        return reader.print(route + &selected, None);
    }
    ensure!(!args.source.partial, "a journal needs all postings: leave out --partial, or take CSV");
    let balances = format!("/admin/ledger/balances?format=jsonl&stale={}", args.source.stale);
    let mut journal = Journal::new();
    let index = reader.each(balances, |rows| journal.count(rows, Sum::Closing, 1))?;
    let route = format!("{route}&until={index}");
    let mut first = None;
    let end = reader.each(format!("{route}{selected}"), |rows| {
        first = first.take().or_else(|| rows.lines().next().map(String::from));
        journal.post(rows)
    })?;
    reader.each(format!("{route}&after={end}"), |later| journal.count(later, Sum::Closing, -1))?;
    // From the venue's first posting on, the assertions must hold without opening balances.
    let oldest = reader.fetch(&format!("{route}&after=0&limit=1")).ok();
    let is_whole = first.is_some_and(|first| oldest.is_some_and(|it| it.rows.starts_with(&first)));
    if !is_whole && selected != "&day=all" {
        journal.derive_opening()?;
    }
    let day = day
        .as_deref()
        .and_then(parse_date)
        .unwrap_or(TradingDay::utc(SystemClock::new().now().utc));
    journal.finish(&date(day)).map(|()| Outcome::Success)
}
