//! The verbs that mirror the admin API, and `gavel top`.
//!
//! Inputs -> outputs: a verb -> one request -> its answer as text, or unchanged as JSON.
//! Invariants: exit status 1 if the node refuses, 2 if it cannot be reached or denies access.

mod answer;
mod args;
pub(crate) mod batch;
mod client;
pub(crate) mod cluster;
pub(crate) mod feed;
mod firm;
pub(crate) mod fix;
mod flags;
mod instrument;
pub(crate) mod ledger;
mod market;
pub(crate) mod node_verbs;
mod open;
pub(crate) mod postings;
mod print;
pub(crate) mod print_register;
mod scoped;
mod screen;
mod symbol;
mod table_args;
mod top;
mod trades;
pub(crate) mod transfers;
pub(crate) mod venue;
mod venue_file;

pub(crate) use args::{ChangeArgs, Connection, UserArgs};

use crate::outcome::Outcome;
use anyhow::Result;
use client::{Node, TIMEOUT};
use gavel_api::Problem;
use gavel_text::printable;
use serde_json::{Value, json};
use std::io::IsTerminal;

/// Turns an answer of the API into lines of text.
type Printer = fn(&Value) -> Result<Vec<String>>;
type Answer = (Value, Printer);

pub(crate) fn status(connection: &Connection) -> Result<Outcome> {
    read(connection, "status", print::status)
}

/// Runs the live screen on a terminal, and otherwise prints it once.
pub(crate) fn top(connection: &Connection) -> Result<Outcome> {
    if !connection.json && std::io::stdout().is_terminal() {
        return top::run(&Node::find(connection, top::TIMEOUT)?);
    }
    let outcome = read(connection, "status", print::screen)?;
    if !connection.json && outcome != Outcome::CouldNotRun {
        let lines = market::lines(&Node::find(connection, TIMEOUT)?, &mut 0);
        lines.iter().for_each(|line| println!("{}", line.content()));
    }
    Ok(outcome)
}

/// Prints the answer to `GET /admin/PATH`.
fn read(connection: &Connection, path: &str, printer: Printer) -> Result<Outcome> {
    call(connection, |node| Ok((node.read(path)?, printer)))
}

impl args::ReadArgs {
    /// As [`read`], at the consistency that the flags ask for.
    fn read(&self, path: &str, printer: Printer) -> Result<Outcome> {
        read(&self.connection, &format!("{path}?stale={}", self.stale), printer)
    }
}

/// Makes a change by `POST /admin/PATH`.
fn post(change: &ChangeArgs, path: &str, body: Value) -> Result<Outcome> {
    send(change, &format!("POST /admin/{path}"), body)
}

/// Makes a change by `request`, which is a method and a path.
fn send(change: &ChangeArgs, request: &str, body: Value) -> Result<Outcome> {
    call(&change.connection, |node| {
        Ok((node.change(request, &body, change, None)?, print::applied))
    })
}

/// Finds the node, runs `ask` against it, and prints the answer or the refusal.
fn call(connection: &Connection, ask: impl FnOnce(&Node) -> Result<Answer>) -> Result<Outcome> {
    let is_json = connection.json;
    let (answer, lines) = match ask(&Node::find(connection, TIMEOUT)?) {
        Ok(answer) => answer,
        Err(error) => return Ok(refused(&error.downcast()?, is_json)),
    };
    if is_json {
        println!("{answer}");
    } else {
        println!("{}", lines(&answer)?.join("\n"));
    }
    let verdicts = [&answer["healthy"], &answer["valid"], &answer["verification"]["agree"]];
    let is_wrong = verdicts.iter().any(|it| **it == false) || answer["broken_at"].is_u64();
    Ok(Outcome::success_if(!is_wrong))
}

fn refused(problem: &Problem, is_json: bool) -> Outcome {
    eprintln!("gavel: {}", printable(&problem.detail));
    if is_json {
        let mut document = json!(problem);
        document["error"] = json!(problem.detail);
        println!("{document}");
    }
    match problem.status {
        400..=403 | 502 => Outcome::CouldNotRun,
        _ => Outcome::Failure,
    }
}
