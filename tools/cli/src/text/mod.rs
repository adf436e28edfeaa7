//! Text as people, spreadsheets and data vendors save it.
//!
//! Inputs -> outputs: a path (a file, a pipe, `-` for standard input) -> lines, rows of fields,
//! numbers.
//! Invariants: compression, encoding, line ends, separators and number formats do not change the
//! result. Ambiguous input is refused with file, line and cause.
//! Limits: [`LINE_BYTES_MAX`], [`TEXT_BYTES_MAX`], [`PIPE_BYTES_MAX`]; memory for one line.
//! Not here: what the text means.

mod lines;
mod number;
mod source;
mod table;

pub(crate) use lines::Lines;
pub(crate) use number::{Marks, is_like_number, plain, typed, whole};
pub(crate) use source::Source;
pub(crate) use table::{Row, Table};

/// Longest line. The longest of a recorded day lists the fills of one order, at 25 bytes each.
pub(crate) const LINE_BYTES_MAX: usize = 1 << 20;

/// Longest text, unpacked: a bound for what a small packed file may unfold to.
pub(crate) const TEXT_BYTES_MAX: u64 = 16 << 30;

/// Most bytes that are taken from a pipe: they are kept in a temporary file.
pub(crate) const PIPE_BYTES_MAX: u64 = 1 << 30;

/// Characters of a text that a message repeats.
const SHOWN_MAX: usize = 80;

/// A text as a message repeats it: in quotes, and not at any length.
pub(crate) fn shown(text: &str) -> String {
    match text.char_indices().nth(SHOWN_MAX) {
        Some((end, _)) => format!("{:?}...", &text[..end]),
        None => format!("{text:?}"),
    }
}
