//! Configuration errors, with file, line and advice.

use crate::lookalike_characters::dressed;
use std::fmt;

/// One thing wrong: where, what, and what to do about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigError {
    /// File, or the name of a built-in text.
    pub file: String,
    /// The line number (from 1), if the error belongs to one line.
    pub line: Option<usize>,
    /// What is wrong.
    pub what: String,
    pub fix: String,
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.file)?;
        if let Some(line) = self.line {
            write!(f, ":{line}")?;
        }
        write!(f, ": {}. {}.", self.what, self.fix)
    }
}

impl std::error::Error for ConfigError {}

/// Where the keys of a configuration are explained.
pub(crate) const MANUAL: &str = "Every key is explained in default.toml (gaveld --print-config)";

/// Line (from 1) of a byte offset.
pub(crate) fn line_at(text: &str, offset: usize) -> usize {
    text.as_bytes()[..offset.min(text.len())].iter().filter(|byte| **byte == b'\n').count() + 1
}

/// Converts a TOML parser error into a [`ConfigError`] with its line. `manual` says where the keys
/// are explained.
#[must_use]
pub fn from_toml(file: &str, text: &str, error: &toml::de::Error, manual: &str) -> ConfigError {
    let line = error.span().map(|span| line_at(text, span.start));
    let blamed = line.and_then(|line| text.lines().nth(line - 1)).unwrap_or_default();
    let said = error.message().trim_end_matches('.').replace('\n', " ");
    let said = gavel_text::parser_message(&said, blamed);
    let (what, fix) = match dressed(blamed) {
        Some((what, fix)) => (what, fix.into()),
        None => (said, format!("{}{manual}", hint(blamed, error.message()))),
    };
    ConfigError { file: file.into(), line, what, fix }
}

/// The parser's wording for each integer type, and advice that states the type's range.
const RANGES: [(&str, &str); 4] = [
    ("expected u8", "The least is 0, and the largest at most 255. "),
    ("expected u16", "The least is 0, and the largest at most 65535. "),
    ("expected u32", "The least is 0, and the largest at most 4294967295. "),
    ("expected u64", "The least is 0, and the largest at most 18446744073709551615. "),
];

/// Advice for a parse error; empty if the parser's message is enough.
fn hint(line: &str, said: &str) -> &'static str {
    let value = line.split_once('=').map_or("", |(_, value)| value.trim());
    let is_quoted = value.starts_with(['"', '\'']);
    if line.starts_with("```") {
        "Delete this line: it marks code in Markdown. "
    } else if said.contains("expected a string") {
        "Put the value in quotes. "
    } else if let Some((_, range)) = RANGES.iter().find(|(kind, _)| said.ends_with(kind))
        && said.contains("integer `")
    {
        range
    } else if said.contains("invalid type: floating point") {
        "Write a whole number. "
    } else if said.contains("invalid type: string") && said.contains("expected a boolean") {
        "Write true or false, without quotes. "
    } else if said.contains("invalid type: string") && !said.contains("expected a") {
        "Write a number, without quotes. "
    } else if value.starts_with('"') && value.contains('\\') {
        "Between \"quotes\" a \\ begins an escape: use 'these' around the value. "
    } else if value.starts_with(['.', '/', '~', '$']) {
        "Put the path in quotes. "
    } else if !is_quoted && value.contains(',') && !value.starts_with(['[', '{']) {
        "Write numbers without commas. "
    } else {
        ""
    }
}

/// Line of `key` in `[section]` (or in the `nth` `[[section]]`), for errors about a value that
/// parses but is invalid.
#[must_use]
pub fn line_of(text: &str, section: &str, nth: usize, key: &str) -> Option<usize> {
    let mut seen = 0;
    let mut inside = false;
    for (number, line) in text.lines().enumerate() {
        let line = line.trim();
        if line.starts_with('[') {
            let name = line.trim_start_matches('[').split(']').next().unwrap_or("").trim();
            inside = name == section && seen == nth;
            seen += usize::from(name == section);
        } else if inside && line.split('=').next().is_some_and(|name| name.trim() == key) {
            return Some(number + 1);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_number_that_is_too_large_or_too_fine_for_its_key_is_refused_with_the_limit() {
        for (number, said) in [("99999999999", "4294967295"), ("1.5", "a whole number")] {
            let text = format!("[book]\norders_max = {number}");
            let error = crate::Settings::parse("my.toml", &text).unwrap_err().to_string();
            assert!(error.starts_with("my.toml:2") && error.contains(said), "{error}");
        }
    }
}
