//! Parses case files into commands and expectations.
//!
//! Inputs -> outputs: text -> cases, or an error with its line number.
//! Invariants: unknown input is an error, never skipped.
//! Not here: converting commands for the machine (adapter.rs).
//! Source: the README of the case format, and its interpreter (check.py) for details.

mod command;
mod steering;
mod words;

pub(super) use command::{AmendCase, Command, NewCase};
pub(super) use steering::{Killing, Limits, Party, Steering, SymbolCase};

use super::needs;
use anyhow::{Context, Result, anyhow, bail, ensure};
use gavel_text::Source;
use std::path::Path;

/// Largest case file; it is held in memory.
const CASES_BYTES_MAX: usize = 256 << 20;

/// The orders of `seed EC`, in the order in which they are entered.
const SEED_EC: &[&str] = &[
    "NEW 1 S 100@81600",
    "NEW 2 S 50@81599",
    "NEW 3 S 25@81599",
    "NEW 8 S 28@201000",
    "NEW 9 S 32@201000",
    "NEW 10 S 10@200954",
    "NEW 4 B 40@81593",
    "NEW 5 B 20@81590",
    "NEW 6 B 1@81590",
    "NEW 7 B 20@81200",
    "NEW 11 B 12@10000",
    "NEW 12 B 1@10000",
    "NEW 13 B 2@9136",
];

#[derive(Debug)]
pub(super) struct CaseFile {
    /// The file's name, for messages.
    pub(super) name: String,
    pub(super) cases: Vec<Case>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Case {
    pub(super) name: String,
    /// The line number of `case`.
    line: usize,
    /// The features that the case requires of an engine.
    pub(super) needs: Vec<String>,
    /// The expectation depends on a convention.
    pub(super) has_convention: bool,
    pub(super) steps: Vec<Step>,
    /// The line and error of the first command that cannot be parsed. This is tolerated only in a
    /// case that needs an unknown feature.
    pub(super) unread: Option<(usize, String)>,
}

/// A command with its expected events, or an expected book.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// `events` is None for a seed order, whose events are not checked.
    Do { line: usize, text: String, command: Command, events: Option<Vec<String>> },
    /// The expected price levels at this point.
    Book { line: usize, levels: String },
}

/// Reads a file in any supported encoding and compression.
pub(super) fn read(path: &Path) -> Result<CaseFile> {
    let source = Source::open(path)?;
    let name = source.name().to_owned();
    let mut lines = source.lines()?;
    let mut text = String::new();
    let mut ended = 0;
    while let Some(line) = lines.next_line()? {
        let line = line.into_owned();
        // The reader skips empty lines; they are put back to keep the line numbers.
        text.push_str(&"\n".repeat(lines.number() - ended));
        text.push_str(&line);
        ended = lines.number();
        ensure!(text.len() <= CASES_BYTES_MAX, "{}: split this file of cases", lines.place());
    }
    let text = text.strip_prefix('\n').unwrap_or(&text);
    let cases = parse(text).map_err(|(line, error)| error.context(format!("{name}:{line}")))?;
    ensure!(!cases.is_empty(), "{name} holds no cases");
    Ok(CaseFile { name, cases })
}

/// Parses all cases of a text. An error comes with its line number.
pub(super) fn parse(text: &str) -> Result<Vec<Case>, (usize, anyhow::Error)> {
    let mut cases: Vec<Case> = Vec::new();
    for (at, raw) in text.lines().enumerate() {
        let line = at + 1;
        // `#` starts a comment, except in a `src` line, which may cite an issue number.
        let text = if raw.starts_with("src") { raw } else { raw.split('#').next().unwrap_or("") };
        let text = text.trim();
        if !text.is_empty() {
            take_line(&mut cases, line, text).map_err(|error| (line, error))?;
        }
    }
    match cases.iter().find_map(mistake) {
        Some(mistake) => Err(mistake),
        None => Ok(cases),
    }
}

/// Finds an error that shows only when a case is complete.
fn mistake(case: &Case) -> Option<(usize, anyhow::Error)> {
    match &case.unread {
        Some((line, error)) if case.needs.iter().all(|need| needs::is_known(need)) => {
            Some((*line, anyhow!("{error}")))
        }
        // A case without steps would always pass.
        None if case.steps.is_empty() => {
            Some((case.line, anyhow!("case {} asks for nothing", case.name)))
        }
        _ => None,
    }
}

fn take_line(cases: &mut Vec<Case>, line: usize, text: &str) -> Result<()> {
    let (word, rest) = match text.chars().next() {
        Some(sign @ ('>' | '<' | '=')) => (&text[..sign.len_utf8()], &text[sign.len_utf8()..]),
        _ => text.split_once(char::is_whitespace).unwrap_or((text, "")),
    };
    let rest = rest.split_whitespace().collect::<Vec<_>>().join(" ");
    if word == "case" {
        let name = rest.split(' ').next().unwrap_or_default().to_owned();
        ensure!(!name.is_empty(), "a case without a name");
        cases.push(Case { name, line, ..Case::default() });
        return Ok(());
    }
    let case = cases.last_mut().context("a line before the first case")?;
    match word {
        "src" => {}
        "conv" => case.has_convention = true,
        "need" => {
            let tokens = rest.split([',', ' ']).filter(|token| !token.is_empty());
            case.needs.extend(tokens.map(str::to_owned));
        }
        "seed" => {
            ensure!(rest == "EC", "the only seed is EC, not {rest:?}");
            for text in SEED_EC {
                let (text, command) = ((*text).to_owned(), text.parse()?);
                case.steps.push(Step::Do { line, text, command, events: None });
            }
        }
        "<" | "=" if rest.is_empty() => bail!("nothing is expected behind {word:?}"),
        _ if case.unread.is_some() && matches!(word, ">" | "<" | "=") => {}
        ">" => match rest.parse() {
            Ok(command) => {
                case.steps.push(Step::Do { line, text: rest, command, events: Some(Vec::new()) });
            }
            Err(error) => case.unread = Some((line, format!("{error:#}"))),
        },
        "<" => match case.steps.last_mut() {
            Some(Step::Do { events: Some(events), .. }) => events.push(rest),
            _ => bail!("an event before the first command"),
        },
        "=" => case.steps.push(Step::Book { line, levels: rest }),
        other => bail!("a line begins with {other:?}"),
    }
    Ok(())
}

#[cfg(test)]
mod tests;
