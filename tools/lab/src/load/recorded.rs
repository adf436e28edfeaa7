//! The arrival times of a recorded day.

use anyhow::{Context, Result, ensure};
use gavel_text::{Separators, Source, Table, plain};
use std::path::Path;

/// Reads times in seconds from the first column of a table, relative to its first row. Stops at
/// `seconds` or after `rows_max` rows.
///
/// # Errors
/// If the file cannot be read, or a time is not a number or is earlier than the previous one.
pub fn recorded_times(path: &Path, seconds: f64, rows_max: usize) -> Result<Vec<f64>> {
    let mut table = Table::new(Source::open(path)?.lines()?);
    let mut first = None;
    let mut times = Vec::new();
    let mut has_columns = false;
    while let Some(row) = table.next_row()? {
        if first.is_none() && row.has_no_number() {
            has_columns = row.len() > 1;
            continue;
        }
        let is_whole =
            |at| row.field(at).is_some_and(|it| it.bytes().all(|it| it.is_ascii_digit()));
        let is_pair = row.len() == 2 && matches!(row.marks(), Separators::English);
        has_columns |= is_pair && !is_whole(0);
        let may_be_decimal = !has_columns && is_pair && is_whole(0) && is_whole(1);
        let time = number(row.field(0).unwrap_or_default(), row.marks());
        ensure!(
            !may_be_decimal,
            "{}: the comma may be a decimal comma. Write a point, or give both columns a title",
            table.place()
        );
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

fn number(text: &str, marks: Separators) -> Result<f64> {
    Ok(plain(text, marks)?.parse()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_decimal_comma_is_not_taken_for_a_second_column() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let read = |text| {
            std::fs::write(&file, text).unwrap();
            recorded_times(file.path(), 9.0, 9)
        };
        for text in ["Zeit\n34200\n34200,025\n", "34200,025\n"] {
            assert!(read(text).unwrap_err().to_string().contains("decimal comma"));
        }
        assert_eq!(read("time,kind\n34200,1\n34201,3\n").unwrap(), [0.0, 1.0]);
    }
}
