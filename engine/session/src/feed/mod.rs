//! The public feed as a function of the log: its sessions, numbers and order references are part of
//! the machine's state, so every node makes the same messages, also after a snapshot or a repair.
//!
//! ```text
//! record --> the machine --> reports ---------> the caller's outbox
//!                       \--> staged events ---> publisher.rs --> numbered messages
//!            then instrument_status_and_imbalances.rs: sessions, instruments, imbalances -/
//!                 republish_books.rs: whole books, in steps ----------/
//! ```
//!
//! Inputs -> outputs: Feed records, the book's events -> [`gavel_types::FeedMessage`]s.
//! Invariants: while the feed has no session, it costs one comparison per record. A record makes
//! the same messages wherever the machine pauses in it.
//! Limits: one call of `apply` or `resume` makes at most [`FEED_BURST`] messages.
//! Not here: waiting for the commit, and sending (gavel-pipeline).

mod auction_crosses;
mod busts;
mod glimpse;
mod instrument_status_and_imbalances;
mod non_book_message_checker;
mod publisher;
mod republish_books;
mod saved_state;
mod session_rollover;

pub use non_book_message_checker::FeedCheck;
pub(crate) use publisher::Publisher;

use crate::Sessioned;
use crate::sessions::timers::Pause;
use alloc::boxed::Box;
use alloc::vec::Vec;
use gavel_contract::{EVENTS_PER_REPORT, OrderMachine, Outbox, StepResult};
use gavel_types::limits::{BURST, FEED_BURST};
use gavel_types::{
    Account, CommandKind, Event, EventKind, Feature, FeedCommand, FeedSession, FeedZone, Index,
    LogRecord, Nanos, Report, Stamp, SymbolId,
};
use publisher::{Sink, Write};

/// Most reports that one call of the machine may put into [`Staging`].
const STAGED_REPORTS: usize = 2 * BURST;
const STAGED_EVENTS: usize = STAGED_REPORTS * EVENTS_PER_REPORT;

// One call's messages must fit in `FEED_BURST`. An event makes at most three on average: one that
// announces an instrument or ends an auction makes more, but comes with events that make none. The
// session layer adds at most `BURST` events of its own.
const _: () = assert!(
    3 * (STAGED_EVENTS + BURST) + instrument_status_and_imbalances::MESSAGES_PER_CALL <= FEED_BURST
);

/// The feed's current session, and its next message numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FeedStatus {
    pub session: FeedSession,
    /// The instant (UTC) from which ITCH's times count.
    pub midnight: Nanos,
    /// The zone that the next session follows.
    pub zone: FeedZone,
    /// The first record at or after this instant begins the next session.
    pub ends_at: Nanos,
    /// The number of each channel's next message.
    pub next: [u64; 2],
}

/// The events that the feed has not read yet.
#[derive(Debug)]
pub(crate) struct Staged(Vec<Event>);

impl Staged {
    pub(crate) fn new() -> Box<Self> {
        Box::new(Self(Vec::with_capacity(STAGED_EVENTS + BURST)))
    }
}

/// An outbox that passes the book's reports and events on, and keeps the events for the feed.
struct Staging<'a, O> {
    out: &'a mut O,
    events: &'a mut Vec<Event>,
    /// How many more reports this call of the machine may make.
    room: usize,
}

impl<O: Outbox> Outbox for Staging<'_, O> {
    const IS_HOT: bool = O::IS_HOT;
    const KEEPS_EVENTS: bool = true;

    #[inline]
    fn free(&self) -> usize {
        self.room.min(STAGED_EVENTS.saturating_sub(self.events.len()) / EVENTS_PER_REPORT)
    }

    #[inline(always)]
    fn push(&mut self, report: Report) {
        self.room -= 1;
        self.out.push(report);
    }

    #[inline(always)]
    fn fill(&mut self, report: Report, account: Account) {
        self.room -= 1;
        self.out.fill(report, account);
    }

    fn unsent(&mut self, report: &Report) {
        self.out.unsent(report);
    }

    #[inline(always)]
    fn event(&mut self, event: &Event) {
        self.events.push(*event);
        if O::KEEPS_EVENTS {
            self.out.event(event);
        }
    }
}

/// Gives the feed an event that the book does not make.
fn give<O: Outbox>(out: &mut O, kind: EventKind, event: &Event) {
    if O::KEEPS_EVENTS {
        out.event(&Event { kind: kind.code(), ..*event });
    }
}

/// Tells the feed that an instrument may have changed.
pub(crate) fn tell(out: &mut impl Outbox, symbol: SymbolId) {
    give(out, EventKind::Change, &Event { symbol, ..Event::default() });
}

/// Tells the feed that the state of any instrument may have changed.
pub(crate) fn tell_of_all(out: &mut impl Outbox) {
    give(out, EventKind::Change, &Event { other: 1, ..Event::default() });
}

impl<M: OrderMachine> Sessioned<M> {
    /// Where the feed stands after [`Sessioned::applied`].
    #[must_use]
    pub fn feed(&self) -> FeedStatus {
        self.feed.status
    }

    /// True if the machine and the rules in force can have a feed.
    pub(crate) fn has_feed(&self) -> bool {
        M::HAS_VENUE && self.has_reference_data()
    }

    /// True if the rules in force let the feed spread long work over later timer records.
    pub(crate) fn feed_works_in_steps(&self) -> bool {
        self.has(Feature::BoundedWork)
    }

    /// Begins to apply a Feed record: notes the requested change of session, and pauses. The change
    /// is made when the record is resumed.
    #[cold]
    pub(crate) fn ask_feed(&mut self, stamp: Stamp, command: &FeedCommand) -> StepResult {
        if !self.has_feed() || command.ends != self.feed.status.session {
            return StepResult::Done;
        }
        let zone = if self.feed_works_in_steps() { command.zone } else { FeedZone::default() };
        if command.keeps_session && self.feed_works_in_steps() {
            self.feed.follow_zone(zone);
            return StepResult::Done;
        }
        self.feed.ask(FeedCommand { zone, ..*command }, stamp);
        self.pause = Some(Pause::Telling(stamp));
        StepResult::Paused
    }

    /// Applies `record`, or resumes the paused one, while the feed is on.
    #[inline(never)]
    pub(crate) fn step_published<O: Outbox>(
        &mut self,
        record: Option<&LogRecord>,
        out: &mut O,
    ) -> StepResult {
        if let Some(LogRecord { stamp, command }) = record {
            self.feed.works_in_steps = self.feed_works_in_steps();
            let is_tick = command.kind == CommandKind::Tick.code();
            self.feed.on_record(*stamp, is_tick);
            if self.feed.has_calls {
                self.recheck_imbalances(is_tick);
            }
            if self.feed.is_session_over() {
                let mut keep = |write: Write<'_>| out.write_message(write);
                self.feed.renew_session(&mut Sink(O::KEEPS_MESSAGES.then_some(&mut keep)));
            }
        }
        let is_applied = self.pause.take_if(|it| matches!(it, Pause::Publishing)).is_some();
        let mut staged = self.staged.take().expect("a machine with a feed stages events");
        let events = &mut staged.0;
        let room = out.free();
        let progress = if is_applied {
            StepResult::Done
        } else {
            self.stage(record, Staging { out, events, room })
        };
        let is_published = O::IS_HOT && matches!(&events[..], [it] if self.feed.on_plain(it, out));
        let mut keep = |write: Write<'_>| out.write_message(write);
        let sink = &mut Sink(O::KEEPS_MESSAGES.then_some(&mut keep));
        if !is_published {
            self.publish_events(events, sink);
        }
        events.clear();
        self.staged = Some(staged);
        self.finish_published(progress, sink)
    }

    /// Applies `record`, or resumes the paused one.
    #[inline(always)]
    fn stage(
        &mut self,
        record: Option<&LogRecord>,
        mut staging: Staging<'_, impl Outbox>,
    ) -> StepResult {
        // An instrument that is announced at its first event is shown as it is at the machine's
        // next pause. With the least room, every node pauses at the same points.
        staging.room =
            staging.room.min(if self.feed.announcing.is_some() { BURST } else { STAGED_REPORTS });
        self.step_unpublished(record, &mut staging)
    }

    #[inline(always)]
    fn publish_events(&mut self, events: &[Event], sink: &mut Sink<'_>) {
        let is_amid_refreshes = self.feed.has_steps_left();
        for event in events {
            let is_phase = event.kind == EventKind::Phase.code();
            if is_phase {
                self.feed.tells_pauses = self.has(Feature::PauseReasons);
            }
            if event.kind == EventKind::Change.code() {
                match event.other {
                    0 => self.note_for_feed(event.symbol, sink),
                    _ => self.feed.note_all(),
                }
            } else if is_amid_refreshes {
                self.publish_amid_refreshes(event, sink);
            } else {
                self.feed.on_event(event, sink);
            }
            if is_phase && self.has_expired(event.symbol) {
                self.note_for_feed(event.symbol, sink);
            }
        }
    }

    /// Runs instrument_status_and_imbalances.rs, once the machine has finished the record.
    #[inline(always)]
    fn finish_published(&mut self, progress: StepResult, sink: &mut Sink<'_>) -> StepResult {
        if progress == StepResult::Paused {
            return progress;
        }
        self.feed.flush_replaced(sink);
        let index = self.feed.stamp.index;
        let progress = self.run_tasks(sink);
        (self.applied, self.pause) = match progress {
            StepResult::Done => (index, None),
            StepResult::Paused => (Index(index.0 - 1), Some(Pause::Publishing)),
        };
        progress
    }
}
