//! Rows of fields, as spreadsheets and data frames write them.
//!
//! Inputs -> outputs: lines -> fields between commas, semicolons or tabs, with or without quotes.
//! Invariants: rows of only separators, comments (`#`) and a spreadsheet's `sep=` line are skipped.
//! Empty fields at the end of a row do not count.
//! Limits: [`FIELDS_MAX`].
//! Not here: recognising title rows (the caller).

use super::{LINE_BYTES_MAX, Lines, Separators, is_like_number, shown};
use anyhow::{Result, bail};
use csv_core::{ReadRecordResult, Reader, ReaderBuilder};

/// Most fields of a row: twice those of an order book with 64 levels.
const FIELDS_MAX: usize = 512;

/// A spreadsheet's error values. They begin with `#`, but are not comments.
const ERRORS: &[&str] =
    &["#N/A", "#REF!", "#DIV/0!", "#VALUE!", "#NAME?", "#NUM!", "#NULL!", "#SPILL!", "#CALC!"];

/// A reader of a text's rows.
pub struct Table {
    lines: Lines,
    separator: u8,
    is_separator_fixed: bool,
    splitter: Reader,
    fields: Vec<u8>,
    ends: Vec<usize>,
}

/// One row.
#[derive(Clone, Copy, Debug)]
pub struct Row<'a> {
    text: &'a str,
    /// Where each field ends.
    ends: &'a [usize],
    separator: u8,
}

impl Table {
    pub fn new(lines: Lines) -> Self {
        Self {
            lines,
            separator: b',',
            is_separator_fixed: false,
            splitter: Reader::new(),
            fields: vec![0; LINE_BYTES_MAX],
            ends: vec![0; FIELDS_MAX],
        }
    }

    /// Splits all further rows as the last one, so that their text may hold the other marks.
    pub fn keep_separator(&mut self) {
        self.is_separator_fixed = true;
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
            if is_remark(&line) {
                continue;
            }
            let separator = if self.is_separator_fixed { self.separator } else { separator(&line) };
            if separator != self.separator {
                self.separator = separator;
                self.splitter = ReaderBuilder::new().delimiter(separator).build();
            }
            let whole = format!("{line}\n");
            let (result, _, written, count) =
                self.splitter.read_record(whole.as_bytes(), &mut self.fields, &mut self.ends);
            let wrong = match result {
                ReadRecordResult::Record => None,
                ReadRecordResult::OutputEndsFull => Some("has too many fields"),
                _ => Some("has an unclosed quote"),
            };
            if let Some(wrong) = wrong {
                let said = format!("the line {wrong}: {}", shown(&line));
                bail!("{}: {said}", self.lines.place());
            }
            if written > 0 {
                return Ok(Some(Row::new(&self.fields[..written], &self.ends[..count], separator)));
            }
        }
    }
}

/// True for a comment or a `sep=` line.
fn is_remark(line: &str) -> bool {
    let names_separator = |word: &str| word.eq_ignore_ascii_case("sep=");
    let is_comment = line.starts_with('#') && !ERRORS.iter().any(|error| line.starts_with(error));
    is_comment || line.get(..4).is_some_and(names_separator)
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
        let row = Self { text, ends, separator };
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

    /// The number format that this row's separator implies.
    pub fn marks(&self) -> Separators {
        if self.separator == b',' { Separators::English } else { Separators::Any }
    }

    /// True if no field is a number, as in a title row.
    pub fn has_no_number(&self) -> bool {
        (0..self.len()).all(|at| !is_like_number(self.at(at)))
    }
}

impl std::fmt::Display for Row<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let fields: Vec<&str> = (0..self.len()).map(|at| self.at(at)).collect();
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
