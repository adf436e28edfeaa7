//! `gavel data journal cat`: records, one a line.
//!
//! Inputs -> outputs: a data directory, a range -> lines, by index.
//! Invariants: records are printed once, in order, from complete blocks, up to where recovery would
//! stop. If recovery would refuse the log, every readable record is printed and gaps are reported
//! on standard error.
//! Not here: checking the log (verify.rs).

use super::CatArgs;
use super::survey::{Survey, is_behind};
use crate::data_verbs::words;
use crate::outcome::Outcome;
use anyhow::{Result, ensure};
use gavel_history::archive::StoredArchive;
use gavel_history::log::StoredLog;
use gavel_history::{Moment, Span};
use gavel_types::{Index, LogRecord, SessionSlot};
use std::io::{BufWriter, ErrorKind, StdoutLock, Write};

/// Runs the verb.
///
/// # Errors
/// If there is no log, or it cannot be read.
pub(super) fn run(args: &CatArgs) -> Result<Outcome> {
    let CatArgs { from, to, session, .. } = args;
    ensure!(from <= to, "--from {from} is greater than --to {to}: the range is empty");
    if StoredArchive::is_in(&args.which.dir) && StoredLog::open(&args.which.dir).is_err() {
        return archived(args);
    }
    let survey = Survey::of(&args.which)?;
    let ways = survey.ways();
    let end = ways[0].end.as_ref();
    if let Err(refusal) = end {
        eprintln!("gavel: no start from {}: {refusal}", ways[0].name());
    }
    let mut printer = Printer::new(args);
    let mut next = None;
    let read = survey.blocks(&mut |seen, records| {
        if end.is_ok_and(|end| is_behind(seen, end)) {
            return;
        }
        for record in records.flatten() {
            if survey.is_cut(seen, record.stamp.index) {
                continue;
            }
            let index = record.stamp.index.0;
            // A recycled segment still holds records of its earlier use.
            match next {
                Some(next) if index < next => continue,
                Some(next) if index > next => {
                    eprintln!("gavel: records {next} to {} cannot be read", index - 1);
                }
                _ => {}
            }
            next = Some(index + 1);
            printer.take(&record);
        }
    });
    let printed = printer.printed;
    printer.close()?;
    read?;
    if printed == 0 {
        let of = session.map_or(String::new(), |slot| format!(" of session {slot}"));
        let last = next.map_or("nothing".to_owned(), |next| format!("record {}", next - 1));
        eprintln!("gavel: no record{of} is in the requested range; the log ends with {last}");
    }
    Ok(Outcome::Success)
}

fn archived(args: &CatArgs) -> Result<Outcome> {
    let [after, until] = [args.from.saturating_sub(1), args.to].map(|at| Moment::Index(Index(at)));
    let mut printer = Printer::new(args);
    let read = StoredArchive::open(&args.which.dir)?.read(Span { after, until }, |it| match it {
        Ok(record) => printer.take(record),
        Err(header) => {
            eprintln!("gavel: records {} to {} are a gap", header.gap.first, header.gap.last)
        }
    });
    printer.close().and(read).map(|()| Outcome::Success)
}

/// Prints the records that match the range and the session.
struct Printer<'a> {
    args: &'a CatArgs,
    out: BufWriter<StdoutLock<'static>>,
    failed: Option<std::io::Error>,
    printed: u64,
}

impl<'a> Printer<'a> {
    fn new(args: &'a CatArgs) -> Self {
        Self { args, out: BufWriter::new(std::io::stdout().lock()), failed: None, printed: 0 }
    }

    fn take(&mut self, record: &LogRecord) {
        let CatArgs { from, to, session, which } = self.args;
        let asked = (*from..=*to).contains(&record.stamp.index.0)
            && session.is_none_or(|slot| record.command.session == SessionSlot(slot));
        if !asked || self.failed.is_some() {
            return;
        }
        let written = if which.json {
            writeln!(self.out, "{}", words::fields(record))
        } else {
            writeln!(self.out, "{}", words::line(record))
        };
        self.failed = written.err();
        self.printed += 1;
    }

    /// Flushes the output; a closed pipe is not an error.
    fn close(mut self) -> Result<()> {
        match self.failed.take().map_or_else(|| self.out.flush(), Err) {
            Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
            other => Ok(other?),
        }
    }
}
