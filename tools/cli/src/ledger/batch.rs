//! `gavel ledger batch`: the transfers of a table of any length.
//!
//! Invariants: lines are made in their order, and each that is answered gets one outcome. One
//! thread reads the next part of the table while another waits for the node.

use super::transfers::{Sending, account};
use crate::admin_api::client::{Node, TIMEOUT};
use crate::admin_api::table_args::{TableArgs, report};
use crate::outcome::Outcome;
use anyhow::{Context, Result, bail, ensure};
use gavel_api::model::{
    MoneyTransfer, RowFormat, TRANSFER_TEXT_BYTES_MAX, TRANSFERS_MAX, TransferAnswer, TransferKind,
};
use gavel_history::export::Cell::{Flag, Name, Plain};
use gavel_history::export::{Rows, name_of_csv};
use gavel_text::{
    Layout, Record, Separators, Source, TableReader, is_like_number, is_spreadsheet_error, plain,
    shown, whole,
};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

/// The titles of a table's columns.
const TITLES: [&str; 12] = [
    "kind",
    "account",
    "amount",
    "asset",
    "id",
    "sender",
    "number",
    "to",
    "reservation",
    "reservation_number",
    "reason",
    "result",
];
const REQUIRED: &[&[&str]] = &[&["kind"], &["account"], &["amount"], &["asset"]];
const OUTCOME_COLUMNS: &[&str] = &["line", "id", "result", "repeat", "error", "warning"];

#[derive(Debug, clap::Args)]
#[command(after_help = "Exit status 1 if a line is refused, and 2 if some have no outcome.")]
pub(crate) struct BatchArgs {
    /// CSV with the columns kind, account, amount, asset, and id or sender and number; where
    /// needed to, reservation, reservation_number and reason. Others are ignored. - for standard
    /// input.
    file: PathBuf,
    #[command(flatten)]
    table: TableArgs,
    #[command(flatten)]
    sending: Sending,
}

/// The lines of one request.
#[derive(Default)]
struct Part {
    /// Each line's number, its id, and its outcome if it cannot be read.
    lines: Vec<(String, String, Option<TransferAnswer>)>,
    transfers: Vec<MoneyTransfer>,
}

/// The outcomes so far. CSV is printed as it comes, and JSON at the end.
struct Tally {
    rows: Rows,
    lines: usize,
    refused: usize,
    /// The lines that may have been done in an earlier run.
    unknown: usize,
    /// The lines whose transfer an earlier line or an earlier run has made.
    repeats: usize,
    warnings: usize,
    /// With `--after`: the newest log position that the sender has seen.
    position: Option<String>,
}

pub(crate) fn run(BatchArgs { file, table, sending }: &BatchArgs) -> Result<Outcome> {
    let source = Source::open(if file == Path::new("-") { Path::new("/dev/stdin") } else { file })?;
    let layout = Layout {
        keys: TITLES.into(),
        required: REQUIRED,
        numbers: vec!["amount"],
        free_texts: &["reason"],
        has_amounts: true,
        ..Layout::default()
    };
    let options = table.options();
    let mut table = TableReader::open(&|| source.lines(), &layout, &options)?;
    let node = Node::find(&sending.connection, TIMEOUT)?;
    let is_json = sending.connection.json;
    let format = if is_json { RowFormat::Jsonl } else { RowFormat::Csv };
    let mut tally = Tally {
        rows: Rows::new(format, OUTCOME_COLUMNS),
        lines: 0,
        refused: 0,
        unknown: 0,
        repeats: 0,
        warnings: 0,
        position: sending.after.clone(),
    };
    let (parts, waiting) = sync_channel(1);
    let ended = std::thread::scope(|scope| {
        let sender = scope.spawn(|| tally.send(node, sending, waiting));
        let read = read(&mut table, parts);
        report(&table.left_out());
        sender.join().expect("sending does not panic").and(read)
    });
    let Tally { rows, lines, refused, unknown, repeats, warnings, position } = tally;
    let verb = if sending.dry_run { "would be done" } else { "done" };
    eprintln!("{} {verb}, {refused} refused.", lines - refused - unknown);
    if repeats > 0 {
        eprintln!("Lines that repeat an earlier transfer, and move nothing again: {repeats}.");
    }
    if warnings > 0 {
        eprintln!("gavel: WARNING: see the column `warning` of some lines ({warnings}).");
    }
    if let Some(position) = &position {
        eprintln!("Position: {}", gavel_text::printable(position));
    }
    let error = ended.err().map(|why| {
        format!("the lines without an outcome must be sent again, with the same ids: {why:#}")
    });
    let error = error.or_else(|| {
        (unknown > 0).then(|| format!("it is not known whether some lines were done ({unknown})"))
    });
    if is_json {
        let all = rows.text.trim_end().replace('\n', ",");
        let error = serde_json::json!(error);
        let position = position.map(|it| format!(r#""position":{},"#, serde_json::json!(it)));
        let position = position.unwrap_or_default();
        let left_out = serde_json::json!(table.left_out());
        println!(
            r#"{{"lines":{lines},"refused":{refused},"error":{error},{position}"left_out":{left_out},"outcomes":[{all}]}}"#
        );
    }
    let Some(error) = error else { return Ok(Outcome::success_if(refused == 0)) };
    eprintln!("gavel: {}", gavel_text::printable(&error));
    Ok(Outcome::CouldNotRun)
}

fn read(table: &mut TableReader<'_>, parts: SyncSender<Part>) -> Result<()> {
    let mut part = Part::default();
    let ended = loop {
        let (line, transfer) = match table.next_record() {
            Ok(Some(row)) => (row.line().to_string(), transfer(&row)),
            other => break other.map(drop),
        };
        part.lines.push(match &transfer {
            Ok(MoneyTransfer { number: Some(number), .. }) => (line, number.to_string(), None),
            Ok(it) => (line, it.id.clone().unwrap_or_default(), None),
            Err(why) => (line, String::new(), Some(TransferAnswer::malformed(format!("{why:#}.")))),
        });
        part.transfers.extend(transfer);
        if part.lines.len() == TRANSFERS_MAX {
            parts.send(std::mem::take(&mut part))?;
        }
    };
    parts.send(part)?;
    ended
}

fn transfer(row: &Record<'_>) -> Result<MoneyTransfer> {
    let fields: [_; TITLES.len()] = row.values()?.try_into().expect("each title has a value");
    let fits = fields.iter().flatten().all(|it| it.len() <= TRANSFER_TEXT_BYTES_MAX);
    ensure!(fits, "Keep each field to {TRANSFER_TEXT_BYTES_MAX} bytes");
    let [Some(kind), Some(own), Some(amount), Some(asset), rest @ ..] = fields else {
        bail!("Give kind, account, amount and asset")
    };
    let [id, sender, number, to, reservation, reservation_number, reason, result] = rest;
    ensure!(
        result.is_none_or(|it| it.eq_ignore_ascii_case("done")),
        "The column result does not say done, so this transfer may have failed. Name the word for \
         success with --replace result:WORD=done, or leave the column out with --column result="
    );
    // `gavel ledger transfers` has a numbered transfer's sender in the column `id`.
    let (id, sender) = if number.is_some() && sender.is_none() { (None, id) } else { (id, sender) };
    let account = |text| account(text).map_err(anyhow::Error::msg);
    let count = |text: Option<&str>| text.map(|it| whole(it, row.marks())).transpose();
    // Some spreadsheets quote a decimal comma, so "1,125" has two meanings in any file.
    let marks = if row.marks() == Separators::English { Separators::Typed } else { row.marks() };
    let marks = row.named_marks().unwrap_or(marks);
    let verb = kind.to_lowercase().replace("withdrawal", "withdraw").replace("reversal", "reverse");
    let known = serde_json::from_value::<TransferKind>(verb.into()).ok();
    let kinds = "deposit, withdraw, reverse, transfer, reserve, complete or release";
    Ok(MoneyTransfer {
        kind: known.with_context(|| format!("The kind is {kinds}, not {}", shown(kind)))?,
        account: account(own).context("account")?,
        amount: plain(amount, marks).context("amount")?.into_owned().into(),
        asset: asset.into(),
        id: id.map(read_id).transpose()?,
        sender: sender.map(read_id).transpose()?,
        number: count(number).context("number")?,
        to: to.map(account).transpose().context("to")?,
        reservation: reservation.map(read_id).transpose()?,
        reservation_number: count(reservation_number).context("reservation_number")?,
        reason: reason.map(name_of_csv),
    })
}

/// An id as its sender wrote it. One that an editor may have changed is refused, since its transfer
/// would be made a second time.
fn read_id(text: &str) -> Result<String> {
    ensure!(
        !(is_like_number(text) && text.to_uppercase().contains("E+")),
        "A spreadsheet has rounded the id {text}: import its column as text"
    );
    ensure!(!is_spreadsheet_error(text), "The id {text} is a spreadsheet's error value");
    let is_lookalike =
        |c: char| c.is_whitespace() && c != ' ' || matches!(c, '\u{300}'..='\u{36F}');
    ensure!(!text.contains(is_lookalike), "The id has an unusual space or a combining accent");
    Ok(name_of_csv(text))
}

impl Tally {
    fn send(&mut self, mut node: Node, sending: &Sending, parts: Receiver<Part>) -> Result<()> {
        let mut dry_run_id = None;
        for Part { lines, transfers } in parts {
            let applied = (!transfers.is_empty())
                .then(|| sending.send(&mut node, transfers, &mut self.position, dry_run_id.take()))
                .transpose()?;
            dry_run_id = dry_run_id.or_else(|| applied.as_ref()?.dry_run_id.clone());
            let mut answers = applied.and_then(|it| it.transfers).into_iter().flatten();
            for (line, id, unread) in lines {
                let answer =
                    unread.or_else(|| answers.next()).context("the answer is too short")?;
                let error = Name(answer.error.as_deref().unwrap_or_default());
                self.rows.row(&[
                    Plain(&line),
                    Name(&id),
                    Name(&answer.result),
                    Flag(answer.repeat),
                    error,
                    Name(answer.warning.as_deref().unwrap_or_default()),
                ]);
                self.lines += 1;
                self.refused += usize::from(answer.error.is_some() && !answer.unknown);
                self.unknown += usize::from(answer.unknown);
                self.repeats += usize::from(answer.repeat && answer.error.is_none());
                self.warnings += usize::from(answer.warning.is_some());
            }
            if !sending.connection.json {
                print!("{}", std::mem::take(&mut self.rows.text));
            }
        }
        Ok(())
    }
}
