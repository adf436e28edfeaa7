//! The connections that have a message for the log, in the order in which those messages arrived.
//!
//! Invariants: a connection is queued at most once, by the arrival of its oldest message. A
//! connection whose backlog never exceeds [`BACKLOG_QUOTA`] keeps its place, and so does a cancel
//! within [`CANCEL_QUOTA`].
//! Limits: [`HOLD_UP_NS_MAX`].
//! Not here: serving the queue (arrival_order.rs); what a message weighs (input_quota.rs).

use super::frame_reader::Input;
use super::mass_quotes::WEIGHT_PER_ENTRY;
use alloc::collections::{BinaryHeap, VecDeque};
use core::cmp::Ordering;
use gavel_types::Nanos;
use gavel_wire::client::{self, Application, ClientMessage};
use gavel_wire::frame;

/// How many waiting messages of a connection keep their place. A query loses its place as soon as
/// the messages before it weigh as much as this many orders.
pub const BACKLOG_QUOTA: usize = 64;

/// The quota for cancels, and for the memos and heartbeats between them. A market maker may pull
/// its quotes with one request for each instrument.
pub const CANCEL_QUOTA: usize = 1_024;

/// For so long the messages of one measurement keep their place while their connection is held,
/// and so keep later ones waiting (ns).
pub const HOLD_UP_NS_MAX: u64 = 500_000_000;

/// A held connection has a turn in every duty cycle. A longer gap is a stall of the node, which
/// keeps everybody waiting anyway, and counts as only this long (ns).
pub(super) const HOLD_GAP_NS_MAX: u64 = 10_000_000;

/// A mass quote keeps its place while the messages before it weigh less than this many entries.
const QUOTA_OF_ENTRIES: usize = 400;

/// When the bytes of one read arrived.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Arrival {
    /// On the transport's clock.
    pub(super) time: Nanos,
    /// The read's number. It decides between equal times, so that no slot has an advantage.
    pub(super) read: u64,
}

/// A connection in the queue. The earliest arrival compares greatest, as the heap gives that first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Queued {
    arrival: Arrival,
    slot: u32,
}

impl Ord for Queued {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        // One wide number compares without a branch. No two connections have the same read.
        let key = |it: &Self| u128::from(it.arrival.time.0) << 64 | u128::from(it.arrival.read);
        key(other).cmp(&key(self))
    }
}

impl PartialOrd for Queued {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Connection slots that wait for a turn.
#[derive(Debug)]
pub(super) struct Queue {
    by_arrival: BinaryHeap<Queued>,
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
        self.by_arrival.capacity() * size_of::<Queued>()
            + self.backlogged.capacity() * size_of::<u32>()
    }

    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.by_arrival.is_empty() && self.backlogged.is_empty()
    }

    #[inline]
    pub(super) fn push(&mut self, arrival: Arrival, slot: u32) {
        self.by_arrival.push(Queued { arrival, slot });
    }

    /// The earliest arrival among the connections that have kept their place.
    #[inline]
    pub(super) fn earliest(&self) -> Option<Nanos> {
        self.by_arrival.peek().map(|queued| queued.arrival.time)
    }

    /// Takes the connection with the earliest arrival.
    #[inline]
    pub(super) fn pop(&mut self) -> Option<u32> {
        self.by_arrival.pop().map(|queued| queued.slot)
    }

    pub(super) fn remove(&mut self, slot: u32) {
        self.by_arrival.retain(|queued| queued.slot != slot);
        self.backlogged.retain(|queued| *queued != slot);
    }
}

/// Measures a connection's backlog without reading ahead: it counts and weighs the messages
/// that had arrived by a certain time, and were handled after it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Backlog {
    at: Nanos,
    messages: u32,
    weight: u32,
    /// For how long these messages have kept others waiting, as of `held_at` (ns).
    held_ns: u64,
    held_at: Option<Nanos>,
    /// The last turn has taken a mass quote while other clients were active. An unbroken run of
    /// such long duty cycles would be a surge, for which the journal holds their records back.
    pub(super) skips_turn: bool,
}

impl Backlog {
    /// The weight that a turn may take, from the first frame of `input` on. If that arrived
    /// after the time that is being measured, a new measurement begins at `cutoff`.
    #[inline]
    pub(super) fn quota_left(&mut self, input: &Input, arrival: Arrival, cutoff: Nanos) -> usize {
        if arrival.time > self.at {
            *self = Self { at: cutoff, ..Self::default() };
        }
        match BACKLOG_QUOTA.saturating_sub(self.weight as usize) {
            // A costly query must not cost the cancel behind it its place.
            0 => usize::from(self.keeps_place(input)),
            left => left,
        }
    }

    /// True if the first frame keeps its place although the messages before it weigh a quota.
    #[cold]
    fn keeps_place(&self, input: &Input) -> bool {
        let messages = self.messages as usize;
        match kinds(input).next() {
            Some(Kind::Cancel | Kind::Upkeep) => messages < CANCEL_QUOTA,
            Some(Kind::Order) => messages < BACKLOG_QUOTA,
            Some(Kind::MassQuote) => {
                let entries = self.weight as usize / WEIGHT_PER_ENTRY;
                messages < BACKLOG_QUOTA && entries < QUOTA_OF_ENTRIES
            }
            Some(Kind::Other) | None => false,
        }
    }

    /// True while a held connection may still keep others waiting.
    pub(super) fn may_hold_up(&mut self, cutoff: Nanos) -> bool {
        let before = self.held_at.replace(cutoff).unwrap_or(cutoff);
        self.held_ns += cutoff.since(before).min(HOLD_GAP_NS_MAX);
        self.held_ns < HOLD_UP_NS_MAX
    }

    /// Counts the messages of a turn, and their weight.
    #[inline]
    pub(super) fn add(&mut self, messages: usize, weight: usize) {
        self.messages += messages as u32;
        self.weight += weight as u32;
    }
}

/// The kinds of messages that time priority tells apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// It only ends or reduces orders or quotes.
    Cancel,
    /// It enters or changes an order, or a protection.
    Order,
    MassQuote,
    /// A memo or a heartbeat.
    Upkeep,
    Other,
}

/// The kinds of the whole frames at the front of a connection's input.
fn kinds(input: &Input) -> impl Iterator<Item = Kind> {
    use Application::{Cancel, Kill, MassAction, NewOrder, Reduce, Replace};
    let mut rest = input.rest();
    core::iter::from_fn(move || {
        let frame = frame::split(rest).ok()??;
        rest = &rest[frame.whole_bytes..];
        Some(match client::decode(&frame) {
            Ok(
                ClientMessage::Application(Cancel(_) | Reduce(_) | MassAction(_) | Kill(_))
                | ClientMessage::FirmCancel(_)
                | ClientMessage::QuoteCancel(_)
                | ClientMessage::KillSwitch(_),
            ) => Kind::Cancel,
            Ok(
                ClientMessage::Application(NewOrder(_) | Replace(_)) | ClientMessage::Protection(_),
            ) => Kind::Order,
            Ok(ClientMessage::MassQuote(_)) => Kind::MassQuote,
            Ok(
                ClientMessage::Memo(_)
                | ClientMessage::Sequence { .. }
                | ClientMessage::UnsequencedHeartbeat,
            ) => Kind::Upkeep,
            _ => Kind::Other,
        })
    })
}

/// True if one of the first [`BACKLOG_QUOTA`] frames enters, changes or cancels orders or quotes.
pub(super) fn has_order_or_cancel(input: &Input) -> bool {
    kinds(input).take(BACKLOG_QUOTA).any(|kind| !matches!(kind, Kind::Upkeep | Kind::Other))
}

/// True if one of the first [`BACKLOG_QUOTA`] frames is a cancel.
pub(super) fn has_cancel(input: &Input) -> bool {
    kinds(input).take(BACKLOG_QUOTA).any(|kind| kind == Kind::Cancel)
}
