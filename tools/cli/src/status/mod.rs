//! `gavel status` and `gavel top`.

mod market;
mod screen;
mod top;

use crate::admin_api::answer::parse;
use crate::admin_api::client::{Node, TIMEOUT};
use crate::admin_api::print::Lines;
use crate::admin_api::{Connection, read};
use crate::outcome::Outcome;
use anyhow::Result;
use gavel_api::model::Status;
use serde_json::Value;
use std::io::IsTerminal;

pub(crate) fn status(connection: &Connection) -> Result<Outcome> {
    read(connection, "status", summary_lines)
}

/// Runs the live screen on a terminal, and otherwise prints it once.
pub(crate) fn top(connection: &Connection) -> Result<Outcome> {
    if !connection.json && std::io::stdout().is_terminal() {
        return top::run(&Node::find(connection, top::TIMEOUT)?);
    }
    let outcome = read(connection, "status", screen_lines)?;
    if !connection.json && outcome != Outcome::CouldNotRun {
        let lines = market::lines(&Node::find(connection, TIMEOUT)?, &mut 0);
        lines.iter().for_each(|line| println!("{}", line.content()));
    }
    Ok(outcome)
}

fn summary_lines(answer: &Value) -> Lines {
    Ok(unstyled(&screen::summary(&parse::<Status>(answer)?)))
}

fn screen_lines(answer: &Value) -> Lines {
    Ok(unstyled(&screen::whole(&parse::<Status>(answer)?, Vec::new())))
}

fn unstyled(lines: &[screen::Line]) -> Vec<String> {
    lines.iter().map(|line| line.content().clone()).collect()
}
