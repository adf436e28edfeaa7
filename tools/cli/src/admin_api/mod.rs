//! What the verbs that call the admin API share: finding a node, and printing its answer.
//!
//! Inputs -> outputs: a verb -> one request -> its answer as text, or unchanged as JSON.
//! Invariants: exit status 1 if the node refuses, 2 if it cannot be reached or denies access.

pub(crate) mod answer;
pub(crate) mod args;
pub(crate) mod client;
pub(crate) mod export;
pub(crate) mod flags;
pub(crate) mod print;
pub(crate) mod print_register;
pub(crate) mod table_args;

pub(crate) use args::{ChangeArgs, Connection, UserArgs};

use crate::outcome::Outcome;
use anyhow::Result;
use client::{Node, TIMEOUT};
use gavel_api::Problem;
use gavel_text::printable;
use serde_json::{Value, json};

/// Turns an answer of the API into lines of text.
pub(crate) type Printer = fn(&Value) -> Result<Vec<String>>;
pub(crate) type Answer = (Value, Printer);

/// Prints the answer to `GET /admin/PATH`.
pub(crate) fn read(connection: &Connection, path: &str, printer: Printer) -> Result<Outcome> {
    call(connection, |node| Ok((node.read(path)?, printer)))
}

impl args::ReadArgs {
    /// As [`read`], at the consistency that the flags ask for.
    pub(crate) fn read(&self, path: &str, printer: Printer) -> Result<Outcome> {
        read(&self.connection, &format!("{path}?stale={}", self.stale), printer)
    }
}

/// Makes a change by `POST /admin/PATH`.
pub(crate) fn post(change: &ChangeArgs, path: &str, body: Value) -> Result<Outcome> {
    send(change, &format!("POST /admin/{path}"), body)
}

/// Makes a change by `request`, which is a method and a path.
pub(crate) fn send(change: &ChangeArgs, request: &str, body: Value) -> Result<Outcome> {
    call(&change.connection, |node| {
        Ok((node.change(request, &body, change, None)?, print::applied))
    })
}

/// Finds the node, runs `ask` against it, and prints the answer or the refusal.
pub(crate) fn call(
    connection: &Connection,
    ask: impl FnOnce(&Node) -> Result<Answer>,
) -> Result<Outcome> {
    let is_json = connection.json;
    match ask(&Node::find(connection, TIMEOUT)?) {
        Ok(answer) => show(answer, is_json),
        Err(error) => Ok(refused(&error.downcast()?, is_json)),
    }
}

/// Prints an answer. The outcome is a failure if the answer says that something is wrong.
pub(crate) fn show((answer, lines): Answer, is_json: bool) -> Result<Outcome> {
    if is_json {
        println!("{answer}");
    } else {
        println!("{}", lines(&answer)?.join("\n"));
    }
    let verdicts = [&answer["healthy"], &answer["valid"], &answer["verification"]["agree"]];
    let is_wrong = verdicts.iter().any(|it| **it == false) || answer["broken_at"].is_u64();
    Ok(Outcome::success_if(!is_wrong))
}

pub(crate) fn refused(problem: &Problem, is_json: bool) -> Outcome {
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
