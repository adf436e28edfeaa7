//! Why a history is not linearizable, for a person.
//!
//! Inputs -> outputs: the shortest prefix that is not linearizable -> one line per operation.
//! Limits: [`LINES_MAX`].
//! Not here: the search for it (decide).

use super::model::Model;
use super::{Ended, History, Moment, OpId};
use gavel_types::Nanos;
use std::fmt::{Display, Formatter, Result};

/// How many of the last operations are shown.
pub const LINES_MAX: usize = 40;

/// How many earlier operations are also shown because they are still open.
const OPEN_LINES_MAX: usize = 20;

/// Why a history is not linearizable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refutation {
    /// A summary in one sentence.
    pub what: String,
    /// The operation whose answer is impossible.
    pub last: OpId,
    /// The number of events in the shortest prefix that is not linearizable.
    pub events: usize,
    /// Some answers that `last` could have given instead.
    pub possible: Vec<String>,
    /// The prefix's operations on the violated key, in call order.
    pub operations: Vec<OpId>,
    /// One line for each of the last operations, and for earlier ones that are open.
    pub lines: Vec<String>,
}

/// The search's findings, from which a [`Refutation`] is written.
pub(super) struct Facts {
    pub(super) key: String,
    pub(super) last: OpId,
    pub(super) operations: Vec<OpId>,
    pub(super) possible: Vec<String>,
    pub(super) until: Moment,
}

impl Refutation {
    pub(super) fn new<M: Model>(history: &History<M>, facts: Facts) -> Self {
        let Facts { key, last, operations, possible, until } = facts;
        let operation = history.operation(last);
        let answer = answer_of(history, last, until);
        let instead = match possible.as_slice() {
            [] => String::from("and no other answer would explain it"),
            possible => format!("where it could have answered {}", possible.join(" or ")),
        };
        let (client, call) = (operation.client.0, &operation.call);
        let what = format!(
            "no order of the operations on key {key} explains what client {client} was told: \
             `{call}` answered {answer}, {instead}"
        );
        let lines = lines(history, &operations, until);
        Self { what, last, events: until.0, possible, operations, lines }
    }
}

impl Display for Refutation {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        writeln!(f, "{}", self.what)?;
        self.lines.iter().try_for_each(|line| writeln!(f, "  {line}"))
    }
}

fn lines<M: Model>(history: &History<M>, operations: &[OpId], until: Moment) -> Vec<String> {
    let (earlier, latest) = operations.split_at(operations.len().saturating_sub(LINES_MAX));
    let is_open = |id: &&OpId| !history.operation(**id).is_closed_before(until);
    let open = earlier.iter().rev().filter(is_open).take(OPEN_LINES_MAX);
    let mut shown: Vec<OpId> = open.chain(latest).copied().collect();
    shown.sort_unstable();
    let mut lines = Vec::new();
    match operations.len() - shown.len() {
        0 => {}
        hidden => lines.push(format!("({hidden} earlier operations of that key are not shown)")),
    }
    lines.extend(shown.into_iter().map(|id| line(history, id, until)));
    lines
}

fn line<M: Model>(history: &History<M>, id: OpId, until: Moment) -> String {
    let operation = history.operation(id);
    let end = match operation.is_closed_before(until) {
        true => ms(operation.ended_at),
        false => String::new(),
    };
    format!(
        "#{:<5} client {:<3} {:>13} .. {:>13} ms  {} -> {}",
        id.0,
        operation.client.0,
        ms(operation.called_at),
        end,
        operation.call,
        answer_of(history, id, until),
    )
}

fn answer_of<M: Model>(history: &History<M>, id: OpId, until: Moment) -> String {
    let operation = history.operation(id);
    match &operation.ended {
        Ended::Answered(answer) if operation.is_closed_before(until) => answer.to_string(),
        Ended::Refused if operation.is_closed_before(until) => String::from("refused"),
        _ => String::from("(open)"),
    }
}

fn ms(at: Nanos) -> String {
    format!("{}.{:06}", at.0 / 1_000_000, at.0 % 1_000_000)
}
