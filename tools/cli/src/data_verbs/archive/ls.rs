//! `gavel data archive ls`: what the headers of an archive's files say.
//!
//! Limits: one row in memory for each line that is printed.

use super::{Which, cause};
use crate::data_verbs::words::time;
use crate::outcome::Outcome;
use anyhow::Result;
use gavel_history::Span;
use gavel_history::archive::{StoredArchive, head_text};
use gavel_pipeline::archive::{FileKind, Head};
use gavel_types::TradingDay;
use indicatif::HumanBytes;
use serde_json::{Value, json};

/// A line of the listing: one file, or consecutive files of records that end on the same UTC day.
struct Row {
    first_file: u64,
    first_record: u64,
    bytes: u64,
    last: Head,
}

pub(super) fn run(which: &Which, span: Span, by_file: bool) -> Result<Outcome> {
    let mut rows: Vec<Row> = Vec::new();
    let day = |it: &Head| {
        (it.header.kind == FileKind::Records).then(|| TradingDay::utc(it.header.last.time))
    };
    StoredArchive::open(&which.dir)?.list(span, |head| {
        let header = &head.header;
        let bytes = head.header.file_bytes();
        match rows.last_mut() {
            Some(row) if !by_file && day(head).is_some() && day(head) == day(&row.last) => {
                row.bytes += bytes;
                row.last = *head;
            }
            _ => {
                let first_file = header.number;
                let first_record = header.after.0 + 1;
                rows.push(Row { first_file, first_record, bytes, last: *head });
            }
        }
        Ok(())
    })?;
    if which.json {
        println!("{}", json!({ "rows": rows.iter().map(Row::json).collect::<Value>() }));
        return Ok(Outcome::Success);
    }
    println!("{:<16}{:>11}  {:<32}holds", "files", "size", "until");
    for row in &rows {
        let hash = by_file.then(|| format!("  {}", head_text(&row.last)));
        println!("{}{}", row.line(), hash.unwrap_or_default());
    }
    Ok(Outcome::Success)
}

impl Row {
    /// The row's kind, its last record, and that record's time.
    fn end(&self) -> (&'static str, u64, String) {
        let header = &self.last.header;
        let (kind, stamp) = match header.kind {
            FileKind::Snapshot => ("snapshot", header.snapshot),
            FileKind::Records => ("records", header.last),
            _ => ("gap", header.last),
        };
        (kind, stamp.index.0, time(stamp.time))
    }

    fn json(&self) -> Value {
        let (kind, last, time) = self.end();
        let header = &self.last.header;
        json!({
            "kind": kind, "first_file": self.first_file, "last_file": header.number,
            "first": (header.kind != FileKind::Snapshot).then_some(self.first_record),
            "last": last, "time": time, "bytes": self.bytes, "head": head_text(&self.last),
        })
    }

    fn line(&self) -> String {
        let (_, last, time) = self.end();
        let first = self.first_record;
        let header = &self.last.header;
        let holds = match header.kind {
            FileKind::Snapshot if last == 0 => "the venue's beginning".into(),
            FileKind::Snapshot => format!("the snapshot of record {last}"),
            FileKind::Records => format!("records {first} to {last}"),
            gap => format!("A GAP of records {first} to {last}: {}", cause(gap)),
        };
        let files = match (self.first_file, header.number) {
            (first, last) if first == last => first.to_string(),
            (first, last) => format!("{first}-{last}"),
        };
        format!("{files:<16}{:>11}  {time:<32}{holds}", HumanBytes(self.bytes).to_string())
    }
}
