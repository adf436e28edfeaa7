//! The checkers of matching nodes and their clients, one invariant per file.
//!
//! | file | rule |
//! |---|---|
//! | durable | no report is sent before its record is durable |
//! | ledger | a report number always has the same bytes, across all crashes |
//! | delivery | every report reaches the application once and in order, or is declared lost |
//! | once | every request is answered once and in order, or declared not applied |
//! | priority | the log has the requests in the order of their arrival |
//! | absence | a disconnected session's orders are cancelled if and only if it asked for that |
//! | conserve | no quantity appears or vanishes |
//! | oracle | the node's state equals the reference machine's, applied to the surviving log |
//! | snapshots | a snapshot equals the log's state at its index, and the log after it is kept |
//!
//! The world itself checks that every client is answered and that recovery never refuses.
//!
//! Inputs -> outputs: what ports and clients saw; the first [`Violation`].
//! Invariants: a checker trusts the disk and the network, never the node.
//! Not here: fault injection.

mod absence;
mod conserve;
mod delivery;
mod durable;
mod ledger;
mod once;
mod oracle;
mod priority;
mod snapshots;

pub use absence::Absence;
pub use conserve::Conserve;
pub use delivery::{Arrival, Delivery};
pub use durable::Durable;
pub use ledger::Ledger;
pub use once::{Asked, AskedFor, Once, Says, answer_of};
pub use oracle::{CLIENTS_MAX, Oracle, uuid};
pub use priority::{Captured, Priority, Tap};
pub use snapshots::Snapshots;

use crate::shared::timeline::{Happened, Timeline};
use gavel_journal::simulated_disk::MemoryDisk;
use gavel_types::ConnId;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

/// A broken invariant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The name of the checker that found it.
    pub checker: &'static str,
    /// The details, for a person.
    pub what: String,
}

impl Violation {
    /// A violation.
    #[must_use]
    pub fn new(checker: &'static str, what: impl Into<String>) -> Self {
        Self { checker, what: what.into() }
    }
}

impl std::fmt::Display for Violation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}: {}", self.checker, self.what)
    }
}

/// The result of a check.
pub type Verdict = Result<(), Violation>;

/// The checkers that ports and clients feed.
#[derive(Default)]
pub struct Checkers {
    pub timeline: Timeline,
    pub durable: Durable,
    pub ledger: Ledger,
    /// Counts of notable events, which show that a run exercised what it is meant to.
    pub sights: Sights,
    violation: Option<Violation>,
}

/// Counts of notable events, by name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sights(pub BTreeMap<String, u64>);

impl Sights {
    /// Counts one event.
    pub fn see(&mut self, what: &str) {
        match self.0.get_mut(what) {
            Some(times) => *times += 1,
            None => drop(self.0.insert(what.to_owned(), 1)),
        }
    }

    /// Adds the counts of another run.
    pub fn add(&mut self, other: &Self) {
        for (what, times) in &other.0 {
            *self.0.entry(what.clone()).or_default() += times;
        }
    }
}

/// A shared handle to the checkers.
pub type Shared = Rc<RefCell<Checkers>>;

impl Checkers {
    /// Keeps the first violation.
    pub fn judge(&mut self, verdict: Verdict) {
        if let Err(violation) = verdict {
            self.violation.get_or_insert(violation);
        }
    }

    /// The first violation, if there is one.
    pub fn verdict(&self) -> Verdict {
        self.violation.clone().map_or(Ok(()), Err)
    }

    /// The transport accepted the first `taken` of `bytes`.
    pub fn on_send(&mut self, conn: ConnId, bytes: &[u8], taken: usize) {
        self.timeline.note(Happened::Sent { conn: conn.0, bytes: taken as u64 });
        let verdict = self.durable.on_send(conn, bytes, taken);
        self.judge(verdict);
    }

    /// A write completed.
    pub fn on_written(&mut self, write: &gavel_contract::LogWrite, disk: &MemoryDisk) {
        let index = self.durable.on_written(write, disk);
        self.timeline.note(Happened::Durable { index: index.0 });
    }

    /// A whole frame reached a client.
    pub fn on_frame(&mut self, client: usize, frame: &[u8]) {
        let verdict = self.ledger.on_frame(client, frame, &mut self.timeline, &mut self.sights);
        self.judge(verdict);
    }
}
