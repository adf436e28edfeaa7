//! Records a run's events: a hash of all of them, and the last ones for a failure report.
//!
//! Inputs -> outputs: events in; a hash and lines out.
//! Invariants: equal runs have equal hashes; one different event makes them differ.
//! Limits: [`EVENTS_KEPT`].

use gavel_types::Nanos;
use std::collections::VecDeque;
use std::fmt::Write;
use std::hash::Hash;
use xxhash_rust::xxh3::Xxh3Default;

/// How many major events, and how many other events, a failure report shows.
pub const EVENTS_KEPT: usize = 80;

/// The events of a run.
#[derive(Default)]
pub struct Timeline {
    hash: Xxh3Default,
    last: VecDeque<(u64, Nanos, Happened)>,
    /// The last major events (faults, starts, connections), kept apart so that others do not evict
    /// them.
    major: VecDeque<(u64, Nanos, Happened)>,
    step: u64,
    time: Nanos,
}

/// One event.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Happened {
    /// An agent had work.
    Worked { agent: &'static str, work: u64 },
    /// The journal gave a block to the disk.
    BlockIssued { block_seq: u64, last: u64 },
    /// The disk holds the log durably up to this record.
    Durable { index: u64 },
    /// Bytes left the node.
    Sent { conn: u64, bytes: u64 },
    /// A report reached a client.
    Received {
        client: usize,
        number: u64,
        /// The hash of the report's frame.
        hash: u64,
    },
    /// A client handed a message to its session.
    Submitted { client: usize, seq: u64, asked: crate::shared::check::Asked },
    /// A client connected, disconnected or restarted.
    Client { client: usize, what: String },
    /// The snapshot of this record was announced.
    Snapshot { index: u64 },
    /// The segments below this one may be recycled.
    GivenUp { below: u64 },
    /// The shadow reported an event.
    Shadow { what: String },
    /// An injected fault.
    Fault { what: String },
    /// A process started and recovered.
    Started {
        incarnation: u64,
        /// The log's last record.
        last: u64,
        /// A description of the torn tail that recovery removed, if any.
        cut: String,
    },
}

impl Happened {
    fn is_major(&self) -> bool {
        let is_notice = matches!(self, Self::Client { .. } | Self::Shadow { .. });
        is_notice || matches!(self, Self::Fault { .. } | Self::Started { .. })
    }
}

impl std::fmt::Display for Happened {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Worked { agent, work } => write!(f, "the {agent} works: {work}"),
            Self::BlockIssued { block_seq, last } => {
                write!(f, "block {block_seq} goes to the disk, up to record {last}")
            }
            Self::Durable { index } => write!(f, "the disk holds records up to {index}"),
            Self::Sent { conn, bytes } => write!(f, "{bytes} bytes leave on connection {conn}"),
            Self::Received { client, number, hash } => {
                write!(f, "client {client} receives report {number} ({hash:016x})")
            }
            Self::Submitted { client, seq, asked } => {
                write!(f, "client {client} submits message {seq}: {asked:?}")
            }
            Self::Client { client, what } => write!(f, "client {client}: {what}"),
            Self::Fault { what } => write!(f, "** {what}"),
            Self::Started { incarnation, last, cut } => {
                write!(f, "** start {incarnation} recovers {last} records; {cut}")
            }
            Self::Snapshot { index } => write!(f, "a snapshot of record {index}"),
            Self::GivenUp { below } => write!(f, "segments below {below} are given up"),
            Self::Shadow { what } => write!(f, "the shadow: {what}"),
        }
    }
}

impl Timeline {
    /// Sets the step and time of the events that follow.
    pub fn at(&mut self, step: u64, time: Nanos) {
        self.step = step;
        self.time = time;
    }

    /// Notes an event.
    pub fn note(&mut self, happened: Happened) {
        (self.step, self.time.0, &happened).hash(&mut self.hash);
        let kept = if happened.is_major() { &mut self.major } else { &mut self.last };
        if kept.len() == EVENTS_KEPT {
            kept.pop_front();
        }
        kept.push_back((self.step, self.time, happened));
    }

    /// The hash of all events.
    #[must_use]
    pub fn hash(&self) -> u64 {
        self.hash.digest()
    }

    /// The current virtual time.
    #[must_use]
    pub fn now(&self) -> Nanos {
        self.time
    }

    /// The kept events, oldest first, one per line.
    #[must_use]
    pub fn lines(&self) -> String {
        let mut all: Vec<&(u64, Nanos, Happened)> = self.major.iter().chain(&self.last).collect();
        all.sort_by_key(|(step, time, _)| (*step, *time));
        let mut text = String::new();
        for (step, time, happened) in all {
            let ms = time.0 / 1_000_000;
            let us = time.0 / 1_000 % 1_000;
            let _ = writeln!(text, "  {ms:>7}.{us:03} ms  step {step:>8}  {happened}");
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_different_event_makes_another_hash() {
        let run = |index| {
            let mut timeline = Timeline::default();
            for i in 0..300 {
                timeline.at(i, Nanos(i * 5));
                timeline.note(Happened::Durable { index: if i == 150 { index } else { i } });
            }
            (timeline.hash(), timeline.lines().lines().count())
        };
        assert_eq!(run(150), run(150));
        assert_ne!(run(150).0, run(151).0);
        assert_eq!(run(150).1, EVENTS_KEPT);
    }
}
