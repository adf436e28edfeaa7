//! Findings as an operator reads them: a table, and one line that sums it up.

use crate::survey::{Finding, State};
use std::fmt::Write;

/// Most characters of a column but the last.
const CELL_MAX: usize = 30;

/// Rows under their heads, each column as wide as it must be.
#[must_use]
pub fn columns(heads: &[&str], rows: &[Vec<String>]) -> String {
    let short = |cell: &str| match cell.chars().count() > CELL_MAX {
        true => cell.chars().take(CELL_MAX - 1).chain(['…']).collect(),
        false => cell.to_owned(),
    };
    let last = heads.len() - 1;
    let heads: Vec<_> = heads.iter().map(|head| head.to_uppercase()).collect();
    let mut lines = vec![heads];
    for row in rows {
        let cells = row.iter().enumerate();
        lines.push(cells.map(|(i, c)| if i == last { c.clone() } else { short(c) }).collect());
    }
    let width = |i: usize| lines.iter().map(|line| line[i].chars().count()).max().unwrap_or(0);
    let widths: Vec<_> = (0..last).map(width).chain([0]).collect();
    let mut text = String::new();
    for line in &lines {
        let cells = line.iter().zip(&widths);
        let line: String = cells.map(|(cell, width)| format!("{cell:width$}  ")).collect();
        text.push_str(line.trim_end());
        text.push('\n');
    }
    text
}

/// What is in force, in one cell: `madvise`, or `0-7 (18 of 19)`.
#[must_use]
pub fn now(finding: &Finding<'_>) -> String {
    let shown = finding.readings.iter().find(|reading| !reading.is_in_order);
    let Some(first) = shown.or(finding.readings.first()) else { return "-".to_owned() };
    let value = if first.now.is_empty() { "-" } else { &first.now };
    let wrong = finding.readings.iter().filter(|reading| !reading.is_in_order).count();
    match finding.readings.len() {
        1 => value.to_owned(),
        all if wrong > 0 => format!("{value} ({wrong} of {all})"),
        all => format!("{value} (all {all})"),
    }
}

/// The findings, one a row.
#[must_use]
pub fn findings(findings: &[&Finding<'_>]) -> String {
    let row = |finding: &&Finding<'_>| {
        let state = match finding.state {
            State::NotHere => "not here",
            State::InOrder => "in order",
            State::AfterReboot => "after a restart",
            State::Drift => "drift",
        };
        let tell = match finding.remark.as_str() {
            "" => state.to_owned(),
            remark => format!("{state}: {remark}"),
        };
        let wrong = finding.readings.iter().find(|reading| !reading.is_in_order);
        let want = match wrong.map_or(&finding.want, |reading| &reading.want).as_str() {
            "" => "set".to_owned(),
            want => want.to_owned(),
        };
        vec![finding.knob.name.clone(), now(finding), want, tell]
    };
    columns(&["knob", "now", "wanted", "state"], &findings.iter().map(row).collect::<Vec<_>>())
}

/// A one-line summary of all findings.
#[must_use]
pub fn summary(findings: &[Finding<'_>]) -> String {
    let count = |state| findings.iter().filter(|finding| finding.state == state).count();
    let mut text = format!("{} in order", count(State::InOrder));
    for (state, what) in [
        (State::Drift, "drift"),
        (State::AfterReboot, "in order after a restart of the host"),
        (State::NotHere, "not on this host"),
    ] {
        if count(state) > 0 {
            let _ = write!(text, ", {} {what}", count(state));
        }
    }
    text
}
