//! The venue file as people write it: TOML, or a spreadsheet's table of instruments.
//!
//! Inputs -> outputs: a path -> a document with the lines of its entries; a document -> TOML.
//! Limits: [`FILE_BYTES_MAX`].
//! Not here: checking the values (the node does, by change_plan.rs).

use crate::calendar::parse_date;
use anyhow::{Context, Result, anyhow, bail, ensure};
use gavel_api::model::{Instrument, VenueFile};
use gavel_api::venue_setting_macros::{Field, Fields, Kind};
use gavel_config::{from_toml, line_of};
use gavel_text::{Lines, Row, Separators, Source, Table, plain, shown, whole};
use serde_json::{Map, Value};
use std::path::Path;

/// Most bytes of a file.
pub const FILE_BYTES_MAX: usize = 32 << 20;

const MANUAL: &str = "docs/reference/venue-file.md explains every key";

/// Alternative column titles, each with the standard title that it means.
const ALIASES: [(&str, &str); 7] = [
    ("tick_table", "ticks"),
    ("expiry", "expires"),
    ("symbol", "name"),
    ("ticker", "name"),
    ("tick_size", "tick"),
    ("lot_size", "lot"),
    ("scale", "qty_scale"),
];

/// The titles of columns that are for people, and are not read.
const REMARKS: [&str; 7] =
    ["remark", "remarks", "note", "notes", "comment", "comments", "description"];

/// A file that has been read.
#[derive(Debug)]
pub struct Read {
    pub document: VenueFile,
    name: String,
    text: String,
    /// For a table: the file and line of each instrument.
    rows: Vec<String>,
}

/// Reads a TOML file, or a table of instruments. A table is recognised by its first line.
///
/// # Errors
/// With file and line, if it cannot be read or has a key or a column that does not exist.
pub fn read(path: &Path) -> Result<Read> {
    let source = if path == Path::new("-") { Path::new("/dev/stdin") } else { path };
    let text = gavel_text::read_table_or_text(source, FILE_BYTES_MAX, is_table)?;
    parse(&path.display().to_string(), text)
}

fn is_table(text: &str) -> bool {
    let first = text.lines().map(str::trim).find(|line| !line.is_empty() && !line.starts_with('#'));
    first.is_some_and(|line| {
        line.to_ascii_lowercase().trim_start_matches('"').starts_with("sep=")
            || !line.starts_with(['[', '`']) && !line.contains('=')
    })
}

pub(crate) fn parse(name: &str, text: String) -> Result<Read> {
    ensure!(!text.trim().is_empty(), "{name} is empty. Check the command that wrote it.");
    let (document, rows) = if is_table(&text) {
        let (instrument, rows) = table(Table::new(Lines::new(
            name.into(),
            std::io::Cursor::new(with_first_fields(&text)),
        )?))?;
        (VenueFile { instrument, ..VenueFile::default() }, rows)
    } else {
        (toml::from_str(&text).map_err(|error| from_toml(name, &text, &error, MANUAL))?, Vec::new())
    };
    let read = Read { document, name: name.into(), text, rows };
    let VenueFile { instrument, calendar, firm, tick_table, .. } = &read.document;
    for (section, key, nth) in [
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
        if let Some(row) = self.rows.get(nth) {
            return row.clone();
        }
        let is_title = |line: &str| {
            line.trim().strip_prefix("[[").and_then(|it| it.split(']').next()).map(str::trim)
                == Some(section)
        };
        let title = || {
            self.text
                .lines()
                .zip(1..)
                .filter(|(line, _)| is_title(line))
                .nth(nth)
                .map(|(_, number)| number)
        };
        let line = line_of(&self.text, section, nth, key).or_else(title);
        line.map_or_else(|| self.name.clone(), |line| format!("{}:{line}", self.name))
    }
}

/// Reads the dates in the first column of a table, which may have a row of titles.
///
/// # Errors
/// With file and line, if a field is no date; or if there is no date at all.
pub fn dates(path: &Path) -> Result<Vec<String>> {
    let source = Source::open(path)?;
    let mut table = Table::new(source.lines()?);
    let mut dates = Vec::new();
    while let Some(row) = table.next_row()? {
        let text = row.field(0).unwrap_or_default().to_owned();
        let next = row.field(1).map(|it| parse_date("holidays", &it.to_owned().into()));
        match parse_date("holidays", &text.clone().into()) {
            Ok(_) if matches!(next, Some(Ok(_))) => {
                bail!("{}: write one date on each line.", table.place())
            }
            Ok(_) => dates.push(text),
            Err(_) if dates.is_empty() && !text.contains(|it: char| it.is_ascii_digit()) => {}
            Err(invalid) => {
                bail!("{}: {} is no date. {}.", table.place(), shown(&text), invalid.fix)
            }
        }
    }
    ensure!(!dates.is_empty(), "{} has no date in its first column.", source.name());
    Ok(dates)
}

/// A document as TOML.
///
/// # Errors
/// If TOML cannot hold one of its numbers.
pub fn print(document: &VenueFile) -> Result<String> {
    Ok(toml::to_string(document)?)
}

/// Quotes an empty first field before a tab: lines are trimmed, which would shift their fields.
fn with_first_fields(text: &str) -> String {
    let quoted = |line: &str| format!("{}{line}", if line.starts_with('\t') { "\"\"" } else { "" });
    text.split_inclusive(['\n', '\r']).map(quoted).collect()
}

/// Reads a table's instruments, and the file and line of each. An empty field counts as not given.
fn table(mut table: Table) -> Result<(Vec<Instrument>, Vec<String>)> {
    let columns = table.next_row()?.map_or(Ok(Vec::new()), |row| columns(&row));
    let columns = columns.map_err(|why| anyhow!("{}: {why:#}.", table.place()))?;
    table.keep_separator();
    let mut instruments = Vec::new();
    let mut places = Vec::new();
    while let Some(row) = table.next_row()? {
        let instrument = instrument(&columns, &row);
        instruments.push(instrument.map_err(|why| anyhow!("{}: {why:#}.", table.place()))?);
        places.push(table.place());
    }
    Ok((instruments, places))
}

/// The instrument field that each column sets; `None` for a column of remarks or without a title.
fn columns(titles: &Row<'_>) -> Result<Vec<Option<Field>>> {
    let known = Instrument::fields();
    // The error does not show a first row that has only one field: the user may have given a file
    // with a password or a token in place of the venue file.
    let quoted = |title| if titles.len() > 1 { shown(title) } else { "of that title".into() };
    let mut columns: Vec<Option<Field>> = Vec::new();
    for title in (0..titles.len()).filter_map(|at| titles.field(at)) {
        let word = title.to_lowercase().replace([' ', '-', '\u{A0}'], "_");
        let word =
            ALIASES.iter().find(|(alias, _)| *alias == word).map_or(word.as_str(), |it| it.1);
        let field = known.iter().find(|field| field.key == word);
        ensure!(
            field.is_some() || title.is_empty() || REMARKS.contains(&word),
            "there is no column {}. The first row has the titles: {}",
            quoted(title),
            known.iter().map(|field| field.key).collect::<Vec<_>>().join(", ")
        );
        let is_repeated = columns.iter().flatten().any(|earlier| earlier.key == word);
        ensure!(!is_repeated, "the column {word} is there twice");
        columns.push(field.copied());
    }
    Ok(columns)
}

fn instrument(columns: &[Option<Field>], row: &Row<'_>) -> Result<Instrument> {
    ensure!(row.len() <= columns.len(), "the row has more fields than the first has titles: {row}");
    let is_unsplit = row.len() == 1 && row.field(0).is_some_and(|it| it.contains([',', ';', '\t']));
    ensure!(!is_unsplit || columns.len() == 1, "the row is not separated as the first is: {row}");
    let mut fields = Map::new();
    for (at, column) in columns.iter().enumerate() {
        let Some((field, text)) = column.zip(row.field(at).filter(|text| !text.is_empty())) else {
            continue;
        };
        let value = value(field.syntax.kind, text, row.marks()).context(field.key)?;
        fields.insert(field.key.into(), value);
    }
    Ok(serde_json::from_value(fields.into())?)
}

/// Converts a cell, as a spreadsheet writes it, to the JSON value of its field.
fn value(kind: Kind, text: &str, separators: Separators) -> Result<Value> {
    if let (Kind::Width | Kind::Rate, Some(percent)) = (kind, text.strip_suffix('%')) {
        return Ok(format!("{}%", plain(percent.trim_end(), separators)?).into());
    }
    Ok(match kind {
        Kind::PriceOrNone | Kind::Width if crate::value_formats::means_none(text) => text.into(),
        Kind::Decimal | Kind::Price | Kind::PriceOrNone | Kind::Width | Kind::Rate => {
            plain(text, separators)?.into()
        }
        Kind::U8 | Kind::U16 | Kind::U32 => whole::<u32>(text, separators)?.into(),
        Kind::U64 => whole::<u64>(text, separators)?.into(),
        Kind::Bool => text.to_lowercase().parse::<bool>()?.into(),
        Kind::OneOf(_) => text.to_lowercase().into(),
        Kind::List => text.split(',').map(str::trim).collect(),
        Kind::Text | Kind::TimeZone => {
            let is_error = text.starts_with('#') && (text.ends_with(['!', '?']) || text == "#N/A");
            ensure!(!is_error, "{} is a spreadsheet's error value", shown(text));
            text.into()
        }
    })
}
