//! The venue file as people write it: TOML, or a table of instruments or of holidays.
//!
//! Inputs -> outputs: a path -> a document with the lines of its entries; a document -> TOML.
//! Limits: [`FILE_BYTES_MAX`], [`INSTRUMENTS_MAX`].
//! Not here: checking the values (the node does, by change_plan.rs).

mod holiday_table;
mod instrument_table;

pub use holiday_table::{Holidays, holidays};

use crate::exact_toml_numbers::check_floats;
use anyhow::{Result, bail, ensure};
use gavel_api::model::VenueFile;
use gavel_config::{from_toml, line_of};
use gavel_text::TableOptions;
use std::path::Path;

/// Most bytes of a file.
pub const FILE_BYTES_MAX: usize = 32 << 20;

const MANUAL: &str = "docs/reference/venue-file.md explains every key";

/// Most instruments of a file. Each that changes takes at least one step.
pub const INSTRUMENTS_MAX: usize = gavel_types::limits::CHANGE_STEPS_MAX;

/// A file that has been read.
#[derive(Debug)]
pub struct Read {
    pub document: VenueFile,
    /// For a table: sentences on the rows and columns that were not read.
    pub left_out: Vec<String>,
    name: String,
    text: String,
    /// For a table: the line of each instrument.
    rows: Vec<usize>,
}

/// Reads a TOML file, or a table of instruments. A table is recognised by its first line, or by
/// `options` that are set.
///
/// # Errors
/// With file and line, if it cannot be read or has a key or a column that does not exist.
pub fn read(path: &Path, options: &TableOptions) -> Result<Read> {
    let source = if path == Path::new("-") { Path::new("/dev/stdin") } else { path };
    let text = gavel_text::read_table_or_text(source, FILE_BYTES_MAX, is_table)?;
    parse_with(&path.display().to_string(), text, options)
}

fn is_table(text: &str) -> bool {
    let first = text.lines().map(str::trim).find(|line| !line.is_empty() && !line.starts_with('#'));
    first.is_some_and(|line| {
        line.to_ascii_lowercase().trim_start_matches('"').starts_with("sep=")
            || !line.starts_with(['[', '`']) && !line.contains('=')
    })
}

#[cfg(test)]
pub(crate) fn parse(name: &str, text: String) -> Result<Read> {
    parse_with(name, text, &TableOptions::default())
}

pub(crate) fn parse_with(name: &str, text: String, options: &TableOptions) -> Result<Read> {
    ensure!(!text.trim().is_empty(), "{name} is empty. Check the command that wrote it.");
    let (document, rows, left_out) = if is_table(&text) || *options != TableOptions::default() {
        let table = instrument_table::read(name, &text, options)?;
        let document = VenueFile { instrument: table.instruments, ..VenueFile::default() };
        (document, table.lines, table.left_out)
    } else {
        // The parser takes many times a file's size in memory, so the entries are counted first.
        let count = text.lines().filter(|line| is_title_of("instrument", line)).count();
        ensure!(
            count <= INSTRUMENTS_MAX,
            "{name} has more than {INSTRUMENTS_MAX} instruments, which is more than one change can \
             hold. Apply it in parts."
        );
        check_floats(name, &text)?;
        let document = toml::from_str(&text).map_err(|why| from_toml(name, &text, &why, MANUAL))?;
        (document, Vec::new(), Vec::new())
    };
    let read = Read { document, left_out, name: name.into(), text, rows };
    let VenueFile { venue, instrument, calendar, firm, tick_table, .. } = &read.document;
    for (section, key, nth) in [
        ("venue", "loosen", venue.iter().position(|it| it.loosen.is_some())),
        (
            "instrument",
            "cancel_orders",
            instrument.iter().position(|it| it.cancel_orders.is_some()),
        ),
        ("instrument", "uncross", instrument.iter().position(|it| it.uncross.is_some())),
        ("calendar", "cancel_orders", calendar.iter().position(|it| it.cancel_orders.is_some())),
        ("calendar", "uncross", calendar.iter().position(|it| it.uncross.is_some())),
        ("calendar", "reopen", calendar.iter().position(|it| it.reopen.is_some())),
        (
            "tick_table",
            "cancel_orders",
            tick_table.iter().position(|it| it.cancel_orders.is_some()),
        ),
        ("firm", "cancel_orders", firm.iter().position(|it| it.cancel_orders.is_some())),
        ("firm", "with_balances", firm.iter().position(|it| it.with_balances.is_some())),
    ] {
        let Some(nth) = nth else { continue };
        let place = read.place(&format!("/{section}/{nth}/{key}"));
        let flag = key.replace('_', "-");
        bail!("{place}: {key} would hold every time that the file is applied. Use --{flag}.");
    }
    Ok(read)
}

impl Read {
    /// The file and line that a JSON pointer into the document means.
    #[must_use]
    pub fn place(&self, pointer: &str) -> String {
        let parts: Vec<_> = pointer.split('/').skip(1).collect();
        let (section, nth, key) = match parts[..] {
            [section, nth, key] => (section, nth.parse().unwrap_or(0), key),
            [section, key] => (section, 0, key),
            _ => return self.name.clone(),
        };
        if let Some(line) = self.rows.get(nth) {
            return format!("{}:{line}", self.name);
        }
        let title = || {
            self.text
                .lines()
                .zip(1..)
                .filter(|(line, _)| is_title_of(section, line))
                .nth(nth)
                .map(|(_, number)| number)
        };
        let line = line_of(&self.text, section, nth, key).or_else(title);
        line.map_or_else(|| self.name.clone(), |line| format!("{}:{line}", self.name))
    }
}

/// True for the line that begins an entry of this section.
fn is_title_of(section: &str, line: &str) -> bool {
    let title = line.trim().strip_prefix("[[").and_then(|it| it.split(']').next());
    title.map(str::trim) == Some(section)
}

/// A document as TOML.
///
/// # Errors
/// If TOML cannot hold one of its numbers.
pub fn print(document: &VenueFile) -> Result<String> {
    Ok(toml::to_string(document)?)
}
