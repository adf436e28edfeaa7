//! Outgoing messages that wait for a durable hard state, for buffer space, or for records from
//! disk.
//!
//! ```text
//! core -> waiting (until the vote is durable) -> parked (until there is room, and records) -> port
//!                                                    shelf <- log on disk
//! ```
//!
//! Invariants: appends to one node leave in the order in which they were made.
//! Limits: [`WAITING_MAX`], [`PARKED_MAX`]; what is beyond them is dropped, as on any wire, and the
//! core sends it again after a heartbeat. One part of the log is read from disk at one time.
//! Not here: when a message is made.

use crate::RECORDS_PER_APPEND;
use crate::links::{Supply, SupplyLinks};
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use gavel_raft::limits::{NODES_MAX, SENDS_MAX, WINDOW_MAX};
use gavel_raft::{Append, Body, DurablePoint, Message, NodeSet, Send};
use gavel_types::{Index, LogRecord, NodeId, Term};

/// Messages that may wait for the hard state.
pub(crate) const WAITING_MAX: usize = SENDS_MAX;

/// Appends that may wait for one node: all that are in flight, and a probe.
pub(crate) const PARKED_MAX: usize = WINDOW_MAX + 1;

#[derive(Debug)]
pub(crate) struct Outbox {
    waiting: VecDeque<Send>,
    /// By id: any node may become a member.
    parked: Vec<VecDeque<Message>>,
    pub(crate) shelf: Shelf,
    /// The nodes that have messages in `parked`.
    parked_for: NodeSet,
    /// For whom the log on disk is read now.
    reads_for: Option<NodeId>,
    /// Records that lie in two places of the window, in one.
    pub(crate) joined: Vec<LogRecord>,
    /// The term and the durable index of the last acknowledgement that was sent.
    pub(crate) acknowledged: (Term, Index),
    /// By id: the last commit index that was announced.
    pub(crate) announced: [Index; NODES_MAX],
    /// Standbys are told of every commit at once.
    pub(crate) announces_all: bool,
    /// If so, the last append, whose sender and term an announcement takes over.
    pub(crate) last_append: Option<Message>,
    pub(crate) dropped: u64,
}

impl Outbox {
    pub(crate) fn new() -> Self {
        let queue = |_| VecDeque::with_capacity(PARKED_MAX);
        Self {
            waiting: VecDeque::with_capacity(WAITING_MAX),
            parked: (0..NODES_MAX).map(queue).collect(),
            shelf: Shelf {
                records: Vec::with_capacity(RECORDS_PER_APPEND),
                next: Index(0),
                ends: None,
            },
            parked_for: NodeSet::EMPTY,
            reads_for: None,
            joined: Vec::with_capacity(RECORDS_PER_APPEND),
            acknowledged: (Term(0), Index(0)),
            announced: [Index(0); NODES_MAX],
            announces_all: false,
            last_append: None,
            dropped: 0,
        }
    }

    /// A message that the hard state holds back.
    pub(crate) fn wait(&mut self, send: Send) {
        if self.waiting.len() < WAITING_MAX {
            self.waiting.push_back(send);
        } else {
            self.dropped += 1;
        }
    }

    /// The next message that waits for no more than this. The core's later messages wait for at
    /// least as much as its earlier ones, or for nothing.
    pub(crate) fn ready(&mut self, durable: Option<DurablePoint>) -> Option<Message> {
        let is_ready = |send: &Send| Some(send.after) <= durable;
        let place = self.waiting.iter().position(is_ready)?;
        self.waiting.remove(place).map(|send| send.msg)
    }

    /// An append that cannot leave now.
    pub(crate) fn park(&mut self, msg: Message) {
        let queue = &mut self.parked[usize::from(msg.to.0)];
        if queue.len() < PARKED_MAX {
            queue.push_back(msg);
            self.parked_for.insert(msg.to);
        } else {
            self.dropped += 1;
        }
    }

    /// For whom appends wait.
    #[inline]
    pub(crate) fn parked_for(&self) -> NodeSet {
        self.parked_for
    }

    pub(crate) fn next_parked(&self, node: NodeId) -> Option<Message> {
        self.parked[usize::from(node.0)].front().copied()
    }

    pub(crate) fn unpark(&mut self, node: NodeId) {
        let queue = &mut self.parked[usize::from(node.0)];
        queue.pop_front();
        if queue.is_empty() {
            self.parked_for = self.parked_for.without(NodeSet::one(node));
        }
    }

    /// The stream to a node is another one.
    pub(crate) fn forget(&mut self, node: NodeId) {
        self.parked[usize::from(node.0)].clear();
        self.parked_for = self.parked_for.without(NodeSet::one(node));
    }

    /// Asks for the records of an append, unless others are on their way.
    pub(crate) fn ask(&mut self, links: &mut SupplyLinks, msg: &Message, append: &Append) {
        if !self.shelf.is_busy() && links.asks.has_room(1) {
            self.shelf.ask(links, append.prev.index.next(), append.last);
            self.reads_for = Some(msg.to);
        }
    }

    /// Takes what was read. An append whose records are not there any more is given up.
    pub(crate) fn take_supply(&mut self, links: &mut SupplyLinks) -> usize {
        if !self.shelf.take(links) {
            return 0;
        }
        if let Some(node) = self.reads_for.take()
            && let Some(Message { body: Body::Append(append), .. }) = self.next_parked(node)
            && self.shelf.between(append.prev.index.next(), append.last).is_none()
        {
            self.dropped += 1;
            self.unpark(node);
        }
        1
    }
}

/// Records that were read from the log on disk.
#[derive(Debug)]
pub(crate) struct Shelf {
    records: Vec<LogRecord>,
    /// What comes next.
    next: Index,
    /// The last record of what is being read now.
    ends: Option<Index>,
}

impl Shelf {
    /// These records, if they are here.
    pub(crate) fn between(&self, from: Index, last: Index) -> Option<&[LogRecord]> {
        let first = self.records.first()?.stamp.index;
        let begin = from.0.checked_sub(first.0)? as usize;
        let end = last.0.checked_sub(first.0)? as usize;
        if self.ends.is_some() { None } else { self.records.get(begin..=end) }
    }

    /// True while an answer is on its way.
    fn is_busy(&self) -> bool {
        self.ends.is_some()
    }

    /// Asks for these; there is no other question on its way.
    fn ask(&mut self, links: &mut SupplyLinks, from: Index, last: Index) {
        assert!(!self.is_busy(), "one question at a time");
        links.asks.push(Supply { from, count: (last.0 - from.0 + 1) as u32 });
        self.records.clear();
        (self.next, self.ends) = (from, Some(last));
    }

    /// Takes what was read. Says whether an answer is complete, or came to its end.
    fn take(&mut self, links: &mut SupplyLinks) -> bool {
        while let Some(last) = self.ends {
            let Some(record) = links.records.pop() else { return false };
            let is_next = record.stamp.index == self.next;
            if is_next {
                self.records.push(record);
                self.next = self.next.next();
            }
            if !is_next || self.next > last {
                self.ends = None;
                return true;
            }
        }
        false
    }
}
