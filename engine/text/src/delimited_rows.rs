//! Rows of fields, as spreadsheets and data frames write them.
//!
//! Inputs -> outputs: lines -> fields between commas, semicolons or tabs, with or without quotes.
//! Invariants: rows of only separators, comments (`#`) and a spreadsheet's `sep=` line are skipped.
//! Empty fields at the end of a row do not count.
//! Limits: [`FIELDS_MAX`].
//! Not here: tables whose columns have titles (table_reader.rs).

use super::{LINE_BYTES_MAX, Lines, Separators, is_like_number, shown};
use anyhow::{Result, bail};
use csv_core::{ReadRecordResult, Reader, ReaderBuilder};

/// Most fields of a row: twice those of an order book with 64 levels.
const FIELDS_MAX: usize = 512;

/// What may separate the fields of a table with titles, the most usual first.
pub(crate) const SEPARATORS: [u8; 4] = *b",;\t|";

/// A spreadsheet's error values. They begin with `#`, but are not comments.
const ERRORS: &[&str] =
    &["#N/A", "#REF!", "#DIV/0!", "#VALUE!", "#NAME?", "#NUM!", "#NULL!", "#SPILL!", "#CALC!"];

const UNCLOSED_QUOTE: &str = "has an unclosed quote";

/// A reader of the rows of a text whose fields are known by their positions.
pub struct Table {
    lines: Lines,
    splitter: Splitter,
}

/// Divides lines into the fields of one row.
pub(crate) struct Splitter {
    separator: u8,
    reader: Reader,
    fields: Vec<u8>,
    ends: Vec<usize>,
    /// The bytes of `fields` and the entries of `ends` that the row has so far.
    written: usize,
    count: usize,
}

/// One row.
#[derive(Clone, Copy, Debug)]
pub struct Row<'a> {
    text: &'a str,
    /// Where each field ends.
    ends: &'a [usize],
    separator: u8,
    /// How often the separator stands outside quotes.
    separators: usize,
}

impl Table {
    pub fn new(lines: Lines) -> Self {
        Self { lines, splitter: Splitter::new() }
    }

    /// File and line of the last row.
    pub fn place(&self) -> String {
        self.lines.place()
    }

    /// The next row; None at the end.
    ///
    /// # Errors
    /// If the text cannot be read on, a quote is open at the end of a line, or a row has more than
    /// `FIELDS_MAX` fields.
    pub fn next_row(&mut self) -> Result<Option<Row<'_>>> {
        loop {
            let Some(line) = self.lines.next_line()? else { return Ok(None) };
            if is_comment(&line) || names_separator(&line) {
                continue;
            }
            self.splitter.begin(separator(&line));
            let wrong = match self.splitter.push(&line) {
                Ok(true) if self.splitter.written == 0 => continue,
                Ok(true) => return Ok(Some(self.splitter.row())),
                Ok(false) => UNCLOSED_QUOTE,
                Err(wrong) => wrong,
            };
            let said = format!("the line {wrong}: {}", shown(&line));
            bail!("{}: {said}", self.lines.place());
        }
    }
}

impl Splitter {
    pub(crate) fn new() -> Self {
        Self {
            separator: b',',
            reader: Reader::new(),
            fields: vec![0; LINE_BYTES_MAX],
            ends: vec![0; FIELDS_MAX],
            written: 0,
            count: 0,
        }
    }

    /// Begins a new row.
    pub(crate) fn begin(&mut self, separator: u8) {
        if separator != self.separator {
            self.separator = separator;
            self.reader = ReaderBuilder::new().delimiter(separator).build();
        }
        self.reader.reset();
        self.written = 0;
        self.count = 0;
    }

    /// Adds a line to the row. Returns false if a quoted field goes on in the next line. An error
    /// continues the words "the line".
    pub(crate) fn push(&mut self, line: &str) -> Result<bool, &'static str> {
        if line.is_empty() && self.written == 0 {
            return Ok(true);
        }
        let whole = format!("{line}\n");
        let fields = &mut self.fields[self.written..];
        let ends = &mut self.ends[self.count..];
        let (result, _, written, count) = self.reader.read_record(whole.as_bytes(), fields, ends);
        self.written += written;
        self.count += count;
        match result {
            ReadRecordResult::Record => Ok(true),
            ReadRecordResult::InputEmpty => Ok(false),
            ReadRecordResult::OutputEndsFull => Err("has too many fields"),
            ReadRecordResult::OutputFull | ReadRecordResult::End => Err(UNCLOSED_QUOTE),
        }
    }

    /// The row, once it is complete.
    pub(crate) fn row(&self) -> Row<'_> {
        Row::new(&self.fields[..self.written], &self.ends[..self.count], self.separator)
    }
}

/// True for a line that begins with `#`, and not with a spreadsheet's error value.
pub(crate) fn is_comment(line: &str) -> bool {
    line.starts_with('#') && !ERRORS.iter().any(|error| line.starts_with(error))
}

/// True for a spreadsheet's `sep=` line.
pub(crate) fn names_separator(line: &str) -> bool {
    line.get(..4).is_some_and(|word| word.eq_ignore_ascii_case("sep="))
}

/// Detects a line's separator: the first comma, semicolon or tab outside quotes. A comma between
/// two digits is taken for digit grouping if the line also has a semicolon or a tab.
fn separator(line: &str) -> u8 {
    let bytes = line.as_bytes();
    let mut is_quoted = false;
    let mut found = bytes.iter().enumerate().filter(|(_, byte)| {
        is_quoted ^= **byte == b'"';
        !is_quoted && matches!(byte, b',' | b';' | b'\t')
    });
    let Some((at, &first)) = found.next() else { return b',' };
    let is_digit = |at: usize| bytes.get(at).is_some_and(u8::is_ascii_digit);
    if first == b',' && at > 0 && is_digit(at - 1) && is_digit(at + 1) {
        return found.map(|(_, &byte)| byte).find(|&byte| byte != b',').unwrap_or(first);
    }
    first
}

impl<'a> Row<'a> {
    fn new(fields: &'a [u8], ends: &'a [usize], separator: u8) -> Self {
        let text = std::str::from_utf8(fields);
        let text = text.expect("separators and quotes do not divide a character");
        let row = Self { text, ends, separator, separators: ends.len().saturating_sub(1) };
        let used = (0..ends.len()).rposition(|at| !row.at(at).is_empty());
        Self { ends: &ends[..used.map_or(0, |last| last + 1)], ..row }
    }

    fn at(&self, at: usize) -> &'a str {
        let begin = if at == 0 { 0 } else { self.ends[at - 1] };
        self.text[begin..self.ends[at]].trim()
    }

    /// The number of fields, without empty ones at the end.
    #[expect(clippy::len_without_is_empty, reason = "a row has a field")]
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    /// A field without white space around it.
    pub fn field(&self, at: usize) -> Option<&'a str> {
        (at < self.len()).then(|| self.at(at))
    }

    /// A field that is not empty.
    pub(crate) fn text(&self, at: usize) -> Option<&'a str> {
        self.field(at).filter(|it| !it.is_empty())
    }

    pub(crate) fn fields(&self) -> impl Iterator<Item = &'a str> {
        (0..self.len()).map(|at| self.at(at))
    }

    pub(crate) fn separators(&self) -> usize {
        self.separators
    }

    /// The number format that this row's separator implies.
    pub fn marks(&self) -> Separators {
        if self.separator == b',' { Separators::English } else { Separators::Any }
    }

    /// True if no field is a number, as in a title row.
    pub fn has_no_number(&self) -> bool {
        !self.fields().any(is_like_number)
    }
}

impl std::fmt::Display for Row<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let fields: Vec<&str> = self.fields().collect();
        f.write_str(&shown(&fields.join(&char::from(self.separator).to_string())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Source;

    fn rows(text: &str) -> Result<Vec<Vec<String>>> {
        let dir = tempfile::tempdir()?;
        let path = dir.path().join("day.csv");
        std::fs::write(&path, text)?;
        let mut table = Table::new(Source::open(&path)?.lines()?);
        let mut rows = Vec::new();
        while let Some(row) = table.next_row()? {
            rows.push((0..row.len()).map(|at| row.at(at).to_owned()).collect());
        }
        Ok(rows)
    }

    #[test]
    fn the_same_rows_come_out_however_they_are_separated() {
        for text in [
            "N,1,1000\nB,2\n",
            "N;1;1000\nB;2;\n",
            "N\t1\t1000\t\t\nB\t2",
            "# a day\nsep=;\n\"N\"; 1 ;\"1000\"\n;;;\nB;2;;",
        ] {
            assert_eq!(rows(text).unwrap(), [&["N", "1", "1000"][..], &["B", "2"]], "{text}");
        }
        assert_eq!(rows("#REF!,80\n").unwrap(), [["#REF!", "80"]], "an order is not passed over");
        assert_eq!(rows("1,000\t80\n\"a;b\",2\n").unwrap(), [["1,000", "80"], ["a;b", "2"]]);
    }

    #[test]
    fn a_row_that_cannot_be_divided_is_named() {
        for (text, said) in [
            ("N,1\nN,\"1,2\n", "day.csv:2: the line has an unclosed quote"),
            (&",1".repeat(FIELDS_MAX + 1), "day.csv:1: the line has too many fields"),
        ] {
            let error = rows(text).unwrap_err().to_string();
            assert!(error.contains(said), "{error}");
        }
    }
}
