//! `gavel ledger postings` and `gavel ledger transfers`.

use super::archived;
use super::journal::{Journal, Sum};
use super::transfers::id;
use crate::admin_api::client::{Node, TIMEOUT};
use crate::admin_api::export::{ExportArgs, Reader, SourceArgs, parameter};
use crate::outcome::Outcome;
use anyhow::{Result, ensure};
use gavel_contract::Clock;
use gavel_history::export::{LedgerExport, date, parse_date};
use gavel_io::clock::SystemClock;
use gavel_types::TradingDay;

#[derive(Debug, clap::Args)]
pub(crate) struct PostingArgs {
    #[command(flatten)]
    selection: SelectionArgs,
    /// CSV with a header, one JSON object a line, or a journal for hledger.
    #[arg(long, default_value = "csv", value_parser = ["csv", "jsonl", "journal"])]
    #[arg(conflicts_with = "json")]
    format: String,
    #[command(flatten)]
    source: SourceArgs,
}

#[derive(Debug, clap::Args)]
#[command(after_help = "With --id or --number, exit status 1 if no such transfer is found.")]
pub(crate) struct TransferListArgs {
    #[command(flatten)]
    selection: SelectionArgs,
    /// CSV with a header, or one JSON object a line.
    #[arg(long, default_value = "csv", value_parser = ["csv", "jsonl"], conflicts_with = "json")]
    format: String,
    #[command(flatten)]
    source: SourceArgs,
}

#[derive(Debug, clap::Args)]
struct SelectionArgs {
    /// The date in UTC: YYYY-MM-DD, current or all.
    #[arg(long, value_name = "DAY")]
    day: Option<String>,
    /// Only what came after this value of the column `cursor`, on any day.
    #[arg(long, value_name = "CURSOR", conflicts_with = "archive")]
    after: Option<String>,
    /// Only the transfer with this id, or those of this sender, on any day.
    #[arg(long, alias = "sender", value_name = "TEXT", value_parser = id)]
    id: Option<String>,
    /// Only the sender's transfer with this number.
    #[arg(long, value_name = "N", requires = "id")]
    number: Option<u64>,
}

impl SelectionArgs {
    fn export(&self, lists_transfers: bool) -> LedgerExport {
        LedgerExport { lists_transfers, id: self.id.clone(), number: self.number }
    }

    fn parameters(&self) -> String {
        let number = self.number.map(|it| it.to_string());
        let all =
            [("day", &self.day), ("after", &self.after), ("id", &self.id), ("number", &number)];
        all.map(|(name, value)| parameter(name, value)).concat()
    }
}

pub(crate) fn list_transfers(args: &TransferListArgs) -> Result<Outcome> {
    print(&args.selection, true, (&args.format, &args.source))
}

pub(crate) fn run(PostingArgs { selection, format, source }: &PostingArgs) -> Result<Outcome> {
    if format != "journal" {
        return print(selection, false, (format, source));
    }
    ensure!(selection.id.is_none(), "a journal needs all postings: leave out --id, or take CSV");
    match &source.archive[..] {
        [] => journal(selection, source),
        folders => archived::journal(folders, (selection.day.as_deref(), source.partial)),
    }
}

/// What a list of postings or transfers has found.
pub(crate) struct Listed {
    pub(crate) has_rows: bool,
    /// False if the source lacks records of the period.
    pub(crate) is_complete: bool,
}

/// Prints postings or transfers as CSV or JSON.
fn print(
    selection: &SelectionArgs,
    lists_transfers: bool,
    (format, source): (&str, &SourceArgs),
) -> Result<Outcome> {
    let export = selection.export(lists_transfers);
    let name = if lists_transfers { "transfers" } else { "postings" };
    // What a look-up finds is right even if the source lacks other days, of which it warns.
    let mut source = source.clone();
    source.partial |= export.is_look_up();
    let Listed { has_rows, is_complete } = if !source.archive.is_empty() {
        let format = if source.json { "json" } else { format };
        let period = (selection.day.as_deref(), source.partial);
        archived::rows(&source.archive, period, (&export, name), format)?
    } else {
        let args = ExportArgs { day: None, symbol: None, format: format.into(), source };
        let mut reader = Reader::new(&args, name, None)?;
        match reader.print(args.path(&format!("ledger/{name}")) + &selection.parameters(), None)? {
            Outcome::Success => {
                let has_rows = reader.has_rows;
                let may_be_lost = export.is_look_up() && !has_rows && is_unreconciled(&args)?;
                Listed { has_rows, is_complete: reader.missing.is_empty() && !may_be_lost }
            }
            refused => return Ok(refused),
        }
    };
    if export.is_look_up() && !has_rows {
        ensure!(
            is_complete,
            "it is not known whether that id was used, since records are missing or a restore may \
             have lost them. Ask the custodian, another node, or a whole archive with --archive"
        );
        eprintln!("gavel: no {name} are found under that id.");
    }
    Ok(Outcome::success_if(has_rows || !export.is_look_up()))
}

/// True if the venue was restored, and the lost transfers may not have been entered again.
fn is_unreconciled(args: &ExportArgs) -> Result<bool> {
    let node = Node::among(args.places(), &args.source.user, TIMEOUT)?;
    Ok(node.read("ledger?stale=true")?["unreconciled"] == true)
}

/// Prints a node's postings as a journal for hledger.
fn journal(selection: &SelectionArgs, source: &SourceArgs) -> Result<Outcome> {
    let day = &selection.day;
    let args =
        ExportArgs { day: None, symbol: None, format: "jsonl".into(), source: source.clone() };
    let mut reader = Reader::new(&args, "postings", None)?;
    let route = args.path("ledger/postings");
    let selected = selection.parameters();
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
