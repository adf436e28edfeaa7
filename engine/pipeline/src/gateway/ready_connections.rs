//! The connections that have a message for the log, in the order in which those messages arrived.
//!
//! Invariants: a connection is queued at most once, by the arrival of its oldest message. A
//! connection whose backlog never exceeds [`BACKLOG_QUOTA`] never loses its place.
//! Not here: serving the queue (arrival_order.rs); what a message weighs (input_quota.rs).

use super::mass_quotes::WEIGHT_PER_ENTRY;
use alloc::collections::{BinaryHeap, VecDeque};
use core::cmp::Reverse;
use gavel_types::Nanos;
use gavel_wire::client::{self, Application, ClientMessage};
use gavel_wire::frame;

/// How many waiting messages of a connection keep their place. A query loses its place as soon as
/// the messages before it weigh as much as this many orders.
pub const BACKLOG_QUOTA: usize = 64;

/// A mass quote keeps its place while the messages before it weigh less than this many entries.
const QUOTA_OF_ENTRIES: usize = 400;

/// When the bytes of one read arrived.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Arrival {
    /// On the transport's clock.
    pub(super) time: Nanos,
    /// The read's number. It decides between equal times, so that no slot has an advantage.
    pub(super) read: u64,
}

/// Connection slots that wait for a turn.
#[derive(Debug)]
pub(super) struct Queue {
    by_arrival: BinaryHeap<Reverse<(Arrival, u32)>>,
    /// The connections that have exceeded their quota. They are served round robin.
    pub(super) backlogged: VecDeque<u32>,
}

impl Queue {
    pub(super) fn new(connections: usize) -> Self {
        Self {
            by_arrival: BinaryHeap::with_capacity(connections),
            backlogged: VecDeque::with_capacity(connections),
        }
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.by_arrival.capacity() * size_of::<(Arrival, u32)>()
            + self.backlogged.capacity() * size_of::<u32>()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_arrival.is_empty() && self.backlogged.is_empty()
    }

    pub(super) fn push(&mut self, arrival: Arrival, slot: u32) {
        self.by_arrival.push(Reverse((arrival, slot)));
    }

    /// The earliest arrival among the connections that have kept their place.
    pub(super) fn earliest(&self) -> Option<Nanos> {
        self.by_arrival.peek().map(|Reverse((arrival, _))| arrival.time)
    }

    /// Takes the connection with the earliest arrival, unless that is after `cutoff`.
    pub(super) fn pop_until(&mut self, cutoff: Nanos) -> Option<u32> {
        self.earliest().filter(|earliest| *earliest <= cutoff)?;
        self.by_arrival.pop().map(|Reverse((_, slot))| slot)
    }

    pub(super) fn remove(&mut self, slot: u32) {
        self.by_arrival.retain(|Reverse((_, queued))| *queued != slot);
        self.backlogged.retain(|queued| *queued != slot);
    }
}

/// Measures a connection's backlog without reading ahead: it counts and weighs the messages
/// that had arrived by a certain time, and were handled after it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Backlog {
    at: Nanos,
    pub(super) messages: usize,
    pub(super) weight: usize,
    /// The last turn has taken a mass quote while other clients were active. An unbroken run of
    /// such long duty cycles would be a surge, for which the journal holds their records back.
    pub(super) skips_turn: bool,
}

impl Backlog {
    /// The weight that a turn may take, from the first frame of `input` on. If that arrived
    /// after the time that is being measured, a new measurement begins at `cutoff`.
    pub(super) fn quota_left(&mut self, input: &[u8], arrival: Arrival, cutoff: Nanos) -> usize {
        if arrival.time > self.at {
            *self = Self { at: cutoff, ..Self::default() };
        }
        match BACKLOG_QUOTA.saturating_sub(self.weight) {
            // A costly query must not cost the cancel behind it its place.
            0 => usize::from(self.messages < BACKLOG_QUOTA && keeps_place(input, self.weight)),
            weight => weight,
        }
    }
}

/// True if the first frame keeps its place behind messages of this weight. That is so if it enters,
/// changes or cancels orders or quotes, or is a heartbeat or a memo.
#[cold]
fn keeps_place(input: &[u8], weight: usize) -> bool {
    use Application::{Cancel, MassAction, NewOrder, Reduce, Replace};
    let Ok(Some(frame)) = frame::split(input) else { return false };
    match client::decode(&frame) {
        Ok(ClientMessage::MassQuote(_)) => weight < QUOTA_OF_ENTRIES * WEIGHT_PER_ENTRY,
        Ok(
            ClientMessage::Application(
                NewOrder(_) | Cancel(_) | Replace(_) | Reduce(_) | MassAction(_),
            )
            | ClientMessage::FirmCancel(_)
            | ClientMessage::QuoteCancel(_)
            | ClientMessage::KillSwitch(_)
            | ClientMessage::Protection(_)
            | ClientMessage::Memo(_)
            | ClientMessage::Sequence { .. }
            | ClientMessage::UnsequencedHeartbeat,
        ) => true,
        _ => false,
    }
}
