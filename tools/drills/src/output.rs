//! Prints a verb's report on standard output.

use anyhow::Result;
use serde::Serialize;

/// Prints one line of JSON, or else calls `for_people`.
pub(crate) fn print<T: Serialize>(report: &T, is_json: bool, for_people: fn(&T)) -> Result<()> {
    match is_json {
        true => println!("{}", serde_json::to_string(report)?),
        false => for_people(report),
    }
    Ok(())
}

/// Prints each field of a report on a line of its own.
pub(crate) fn print_fields(report: &serde_json::Value) {
    for (name, value) in report.as_object().into_iter().flatten() {
        println!("{name:<16}{value}");
    }
}
