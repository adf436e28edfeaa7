//! Outgoing messages that wait for a durable hard state, for buffer space, or for records from
//! disk.
//!
//! ```text
//! core -> waiting (until the vote is durable) -> parked (until there is room, and records) -> port
//!                                                    shelf <- log on disk
//! ```
//!
//! Invariants: appends to one node leave in the order in which they were made.
//! Limits: [`WAITING_MAX`], [`PARKED_MAX`]; further messages are dropped, and the core sends them
//! again after a heartbeat. One range of the log is read from disk at a time.
//! Not here: when a message is made.

use crate::RECORDS_PER_APPEND;
use crate::encoded_append::EncodedAppend;
use crate::links::{Supply, SupplyLinks};
use crate::window::Window;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use gavel_raft::limits::{NODES_MAX, SENDS_MAX, WINDOW_MAX};
use gavel_raft::{Append, Body, DurablePoint, Message, NodeSet, Send};
use gavel_types::{Index, LogRecord, NodeId, Term};

/// Messages that may wait for the hard state.
pub(crate) const WAITING_MAX: usize = SENDS_MAX;

/// Appends that may wait for one node: all that are in flight, and a probe.
pub(crate) const PARKED_MAX: usize = WINDOW_MAX + 1;

/// Most records that are read from disk at once.
const SHELF_RECORDS: usize = 8 * RECORDS_PER_APPEND;

#[derive(Debug)]
pub(crate) struct Outbox {
    waiting: VecDeque<Send>,
    /// Parked appends by node id: any node may become a member.
    parked: Vec<VecDeque<Message>>,
    pub(crate) shelf: Shelf,
    /// The nodes that have messages in `parked`.
    parked_for: NodeSet,
    /// The append whose records are being read from disk.
    reads_for: Option<Message>,
    /// A buffer for joining an append's records when they are not contiguous in memory.
    pub(crate) joined: Vec<LogRecord>,
    pub(crate) encoded: EncodedAppend,
    /// The term and the durable index of the last acknowledgement that was sent.
    pub(crate) acknowledged: (Term, Index),
    /// By node id: the last commit index that was announced to the node.
    pub(crate) announced: [Index; NODES_MAX],
    /// Standbys are told of every commit at once.
    pub(crate) announces_all: bool,
    /// With `announces_all`: the last append, from which announcements copy sender and term.
    pub(crate) last_append: Option<Message>,
    pub(crate) dropped: u64,
}

impl Outbox {
    pub(crate) fn new() -> Self {
        let queue = |_| VecDeque::with_capacity(PARKED_MAX);
        Self {
            waiting: VecDeque::with_capacity(WAITING_MAX),
            parked: (0..NODES_MAX).map(queue).collect(),
            shelf: Shelf { records: Vec::with_capacity(SHELF_RECORDS), next: Index(0), ends: None },
            parked_for: NodeSet::EMPTY,
            reads_for: None,
            joined: Vec::with_capacity(RECORDS_PER_APPEND),
            encoded: EncodedAppend::new(),
            acknowledged: (Term(0), Index(0)),
            announced: [Index(0); NODES_MAX],
            announces_all: false,
            last_append: None,
            dropped: 0,
        }
    }

    /// Queues a message until the hard state that it depends on is durable.
    pub(crate) fn wait(&mut self, send: Send) {
        if self.waiting.len() < WAITING_MAX {
            self.waiting.push_back(send);
        } else {
            self.dropped += 1;
        }
    }

    /// True if a message waits for the hard state, or a read from disk is pending.
    pub(crate) fn is_waiting(&self) -> bool {
        !self.waiting.is_empty() || self.shelf.is_busy()
    }

    /// Returns the next message whose hard state is durable. The core's later messages wait for at
    /// least as new a hard state as its earlier ones, or for none.
    pub(crate) fn ready(&mut self, durable: Option<DurablePoint>) -> Option<Message> {
        let is_ready = |send: &Send| Some(send.after) <= durable;
        let place = self.waiting.iter().position(is_ready)?;
        self.waiting.remove(place).map(|send| send.msg)
    }

    /// Queues an append that cannot be sent now, and drops queued appends that it repeats: each
    /// duplicate would make the disk reader seek back.
    pub(crate) fn park(&mut self, msg: Message) {
        let queue = &mut self.parked[usize::from(msg.to.0)];
        while queue.pop_back_if(|older| span(older).1 > span(&msg).0).is_some() {}
        if queue.len() < PARKED_MAX {
            queue.push_back(msg);
            self.parked_for.insert(msg.to);
        } else {
            self.dropped += 1;
        }
    }

    /// The nodes that have parked appends.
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

    /// Drops a node's parked appends, because its stream was closed or replaced.
    pub(crate) fn forget(&mut self, node: NodeId) {
        self.parked[usize::from(node.0)].clear();
        self.parked_for = self.parked_for.without(NodeSet::one(node));
    }

    /// Requests the records of an append and the following ones from disk, unless a read is
    /// pending.
    pub(crate) fn ask(&mut self, links: &mut SupplyLinks, msg: &Message, append: &Append) {
        if !self.shelf.is_busy() && links.asks.has_room(1) {
            let most = Index(append.prev.index.0 + SHELF_RECORDS as u64);
            let lasts = self.parked[usize::from(msg.to.0)].iter().map(|it| span(it).1);
            let last = lasts.filter(|last| *last <= most).fold(append.last, Index::max);
            self.shelf.ask(links, append.prev.index.next(), last);
            self.reads_for = Some(*msg);
        }
    }

    /// Collects records read from disk. Drops an append whose records no longer exist.
    pub(crate) fn take_supply(&mut self, links: &mut SupplyLinks, window: &Window) -> usize {
        if !self.shelf.take(links) {
            return 0;
        }
        if let Some(msg) = self.reads_for.take()
            && self.next_parked(msg.to).is_some_and(|next| span(&next) == span(&msg))
            && self.shelf.with(window, span(&msg).0.next(), span(&msg).1).is_none()
        {
            self.dropped += 1;
            self.unpark(msg.to);
        }
        1
    }
}

/// The record before a parked append, and its last.
fn span(msg: &Message) -> (Index, Index) {
    let Body::Append(append) = &msg.body else { unreachable!("only appends are parked") };
    (append.prev.index, append.last)
}

/// Records that were read from the log on disk.
#[derive(Debug)]
pub(crate) struct Shelf {
    records: Vec<LogRecord>,
    /// The index of the next record expected from the disk.
    next: Index,
    /// The last record of the pending read.
    ends: Option<Index>,
}

impl Shelf {
    /// Returns the records `from..=last` in up to three slices, if shelf and window together have
    /// them. Only committed records are read from disk.
    #[inline]
    pub(crate) fn with<'a>(
        &'a self,
        window: &'a Window,
        from: Index,
        last: Index,
    ) -> Option<[&'a [LogRecord]; 3]> {
        if let Some([begin, end]) = window.between(from, last) {
            return Some([begin, end, &[]]);
        }
        let first = self.records.first().filter(|_| !self.is_busy())?.stamp.index;
        let read = self.records.get(from.0.checked_sub(first.0)? as usize..)?;
        match read.get(..=(last.0 - from.0) as usize) {
            Some(all) => Some([all, &[], &[]]),
            None => window.between(self.next, last).map(|[begin, end]| [read, begin, end]),
        }
    }

    /// True while a read is pending.
    fn is_busy(&self) -> bool {
        self.ends.is_some()
    }

    /// Requests the records `from..=last`. No other read may be pending.
    fn ask(&mut self, links: &mut SupplyLinks, from: Index, last: Index) {
        assert!(!self.is_busy(), "one question at a time");
        links.asks.push_and_wake(Supply { from, count: (last.0 - from.0 + 1) as u32 });
        self.records.clear();
        self.next = from;
        self.ends = Some(last);
    }

    /// Collects records read from disk. True if the read has just completed or ended early.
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

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_raft::{DiskId, Incarnation, LogId, Runs};

    fn append(after: u64) -> Message {
        let term = Term(1);
        let last = Index(after + 500);
        let prev = LogId { term, index: Index(after) };
        Message {
            from: NodeId(1),
            to: NodeId(2),
            generation: Default::default(),
            disk: DiskId(1),
            incarnation: Incarnation(1),
            term,
            body: Body::Append(Append { prev, last, runs: Runs::default(), commit: last }),
        }
    }

    // After a restart the window begins at the snapshot, and the disk gives only committed records.
    #[test]
    fn an_append_may_begin_on_the_disk_and_end_in_memory() {
        let record = |index| {
            let stamp = gavel_types::Stamp { index: Index(index), ..Default::default() };
            LogRecord { stamp, ..crate::END_OF_TERM }
        };
        let shelf = Shelf { records: (1..=5).map(record).collect(), next: Index(6), ends: None };
        let mut window = Window::new(8, Index(4));
        (5..=9).for_each(|index| window.push(&record(index)));
        for (from, last) in [(2, 3), (2, 9), (6, 9)] {
            let found = shelf.with(&window, Index(from), Index(last)).unwrap().concat();
            assert_eq!(found, (from..=last).map(record).collect::<Vec<_>>());
        }
        assert_eq!(shelf.with(&window, Index(2), Index(10)), None);
    }

    #[test]
    fn appends_that_are_repeated_while_the_disk_is_read_wait_once_and_are_read_together() {
        let mut outbox = Outbox::new();
        let mut asks = gavel_link::ring(1);
        [0, 500, 1_000, 0, 0, 500].map(append).into_iter().for_each(|msg| outbox.park(msg));
        assert_eq!(outbox.parked[2], [0, 500].map(append));
        let mut links = SupplyLinks { asks: asks.0, records: gavel_link::ring(1).1 };
        let Body::Append(first) = append(0).body else { unreachable!() };
        outbox.ask(&mut links, &append(0), &first);
        assert_eq!(asks.1.pop(), Some(Supply { from: Index(1), count: 1_000 }));
    }
}
