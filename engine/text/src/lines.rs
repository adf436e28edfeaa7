//! Lines, as every system ends them: LF, CR LF, or CR.
//!
//! Inputs -> outputs: bytes -> lines that are not empty, without white space around them.
//! Invariants: numbers of lines are those that an editor shows.
//! Limits: [`LINE_BYTES_MAX`], [`TEXT_BYTES_MAX`].

use super::encoding::{decoded, utf_8_or_western};
use super::{EncodingError, LINE_BYTES_MAX, TEXT_BYTES_MAX};
use anyhow::{Context, Result, ensure};
use std::borrow::Cow;
use std::io::{BufRead, BufReader, Read};

/// A reader of a text's lines.
pub struct Lines {
    name: String,
    reader: BufReader<Box<dyn Read>>,
    line: Vec<u8>,
    /// The number of the last line returned, from 1.
    number: usize,
    bytes: u64,
    /// The last line ended with CR: an LF that follows belongs to it.
    is_behind_cr: bool,
    line_bytes_max: usize,
    text_bytes_max: u64,
}

impl Lines {
    /// Begins to read. Messages call the text `name`.
    ///
    /// # Errors
    /// If it cannot be read, or is no text.
    pub fn new(name: String, bytes: impl Read + 'static) -> Result<Self> {
        let text = decoded(bytes).with_context(|| format!("{name} cannot be read"))?;
        Ok(Self {
            name,
            reader: BufReader::with_capacity(64 << 10, text),
            line: Vec::new(),
            number: 0,
            bytes: 0,
            is_behind_cr: false,
            line_bytes_max: LINE_BYTES_MAX,
            text_bytes_max: TEXT_BYTES_MAX,
        })
    }

    /// The next line that is not empty; None at the end.
    ///
    /// # Errors
    /// If the text cannot be read on, or exceeds a limit.
    pub fn next_line(&mut self) -> Result<Option<Cow<'_, str>>> {
        self.next_trimmed(false)
    }

    /// As [`Self::next_line`], but tabs at the start of the line stay.
    #[cfg(feature = "tables")]
    pub(crate) fn next_line_with_tabs(&mut self) -> Result<Option<Cow<'_, str>>> {
        self.next_trimmed(true)
    }

    fn next_trimmed(&mut self, keeps_tabs: bool) -> Result<Option<Cow<'_, str>>> {
        while self.take()? {
            if memchr::memchr(0, &self.line).is_some() {
                return Err(EncodingError::zeros(self.number)).context(self.name.clone());
            }
            let bare = self.line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&self.line);
            let is_empty = bare.iter().all(|byte| byte.is_ascii_whitespace() || *byte == 0x1A);
            if !is_empty {
                return Ok(Some(decode(&self.line, keeps_tabs)));
            }
        }
        Ok(None)
    }

    /// The text's name in messages.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Number of the last line, from 1.
    pub fn number(&self) -> usize {
        self.number
    }

    /// File and line, as messages name them.
    pub fn place(&self) -> String {
        format!("{}:{}", self.name, self.number)
    }

    /// Takes one line without its end; false if there is none.
    fn take(&mut self) -> Result<bool> {
        self.line.clear();
        self.number += 1;
        loop {
            let read = self.reader.fill_buf();
            let chunk = read.with_context(|| format!("{}: cannot be read on", self.name))?;
            if chunk.is_empty() {
                return Ok(!self.line.is_empty());
            }
            if std::mem::take(&mut self.is_behind_cr) && chunk[0] == b'\n' {
                self.reader.consume(1);
                continue;
            }
            let end = memchr::memchr2(b'\n', b'\r', chunk);
            self.line.extend_from_slice(&chunk[..end.unwrap_or(chunk.len())]);
            self.is_behind_cr = end.is_some_and(|end| chunk[end] == b'\r');
            let used = end.map_or(chunk.len(), |end| end + 1);
            self.reader.consume(used);
            self.bytes += used as u64;
            self.check()?;
            if end.is_some() {
                return Ok(true);
            }
        }
    }

    fn check(&self) -> Result<()> {
        let Self { line_bytes_max, text_bytes_max, .. } = self;
        ensure!(
            self.line.len() <= *line_bytes_max,
            "{}: the line is longer than {line_bytes_max} bytes: is this the right file?",
            self.place()
        );
        ensure!(
            self.bytes <= *text_bytes_max,
            "{}: the text is longer than {text_bytes_max} bytes: split it",
            self.place()
        );
        Ok(())
    }
}

/// A line's text, without white space around it.
fn decode(line: &[u8], keeps_tabs: bool) -> Cow<'_, str> {
    // A byte-order mark appears inside a text where files were concatenated.
    let is_around = |c: char| c.is_whitespace() || matches!(c, '\u{feff}' | '\u{1A}');
    let is_indent = |c: char| is_around(c) && !(keeps_tabs && c == '\t');
    match utf_8_or_western(line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(line)) {
        Cow::Borrowed(text) => {
            text.trim_end_matches(is_around).trim_start_matches(is_indent).into()
        }
        Cow::Owned(text) => {
            text.trim_end_matches(is_around).trim_start_matches(is_indent).to_owned().into()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &'static [u8]) -> Lines {
        Lines::new("day.csv".into(), text).unwrap()
    }

    #[test]
    fn every_line_end_ends_a_line_and_none_is_counted_twice() {
        for text in [
            &b"a\n\nb\nc"[..],
            b"a\r\n\r\nb\r\nc\r\n",
            b"a\r\rb\rc\r",
            b"\xef\xbb\xbfa \n\n b\nc\n \n",
        ] {
            let mut lines = lines(text);
            let mut found = Vec::new();
            while let Some(line) = lines.next_line().unwrap().map(Cow::into_owned) {
                found.push((lines.number, line));
            }
            let wanted = [(1, "a"), (3, "b"), (4, "c")].map(|(at, line)| (at, line.to_owned()));
            assert_eq!(found, wanted, "{text:?}");
        }
    }

    #[test]
    fn a_code_page_is_no_obstacle() {
        assert_eq!(lines(b"1\xa0000;Z\xfcrich").next_line().unwrap().unwrap(), "1\u{a0}000;Zürich");
    }

    #[test]
    fn the_lengths_of_a_line_and_of_a_text_are_limited() {
        let mut long = Lines { line_bytes_max: 3, ..lines(b"abc\nabcd\n") };
        assert!(long.next_line().is_ok());
        let error = long.next_line().unwrap_err().to_string();
        assert!(error.starts_with("day.csv:2: the line is longer than 3 bytes"), "{error}");
        let mut much = Lines { text_bytes_max: 4, ..lines(b"abc\na\n") };
        assert!(much.next_line().is_ok());
        let error = much.next_line().unwrap_err().to_string();
        assert!(error.starts_with("day.csv:2: the text is longer than 4 bytes"), "{error}");
    }
}
