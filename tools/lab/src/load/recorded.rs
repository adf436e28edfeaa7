//! The arrival times of a recorded day.

use anyhow::{Context, Result, ensure};
use gavel_text::{Marks, Source, Table, plain};
use std::path::Path;

/// Reads times in seconds from the first column of a table, relative to its first row. Stops at
/// `seconds` or after `rows_max` rows.
///
/// # Errors
/// If the file cannot be read, or a time is not a number or is earlier than the previous one.
pub fn recorded_times(path: &Path, seconds: f64, rows_max: usize) -> Result<Vec<f64>> {
    let mut table = Table::new(Source::open(path)?.lines()?);
    let (mut first, mut times) = (None, Vec::new());
    while let Some(row) = table.next_row()? {
        if first.is_none() && row.has_no_number() {
            continue;
        }
        let time = number(row.field(0).unwrap_or_default(), row.marks());
        let time = time.with_context(|| format!("{}: no time in seconds", table.place()))?;
        let time = time - *first.get_or_insert(time);
        ensure!(time >= times.last().copied().unwrap_or(0.0), "{}: time goes back", table.place());
        if time >= seconds || times.len() == rows_max {
            break;
        }
        times.push(time);
    }
    Ok(times)
}

fn number(text: &str, marks: Marks) -> Result<f64> {
    Ok(plain(text, marks)?.parse()?)
}
