//! One watcher: a cursor into the store's changes. It has no queue, so a slow client costs no
//! memory; if the history goes before it is read, the watch is cancelled.
//!
//! Invariants: events come once and in order; a revision is split only if the client asked for it.

use super::{Channel, Responder};
use crate::etcd::{Event, EventType, Filter, Header, WatchCreate, WatchResponse};
use crate::limits::REQUEST_BYTES_MAX;
use crate::protocol::{Reply, Response};
use crate::store::Store;
use alloc::vec::Vec;
use gavel_types::planted;

/// A watcher's turn ends after the revision in which it exceeds this many changes, or bytes.
const CHANGES_PER_TURN: usize = 1_000;
const BYTES_PER_TURN: usize = 1 << 20;

/// A channel and a watch id.
pub(super) type Name = (Channel, i64);

pub(super) struct Watcher {
    pub(super) request: WatchCreate,
    /// The first revision that the watcher has not seen.
    pub(super) next: i64,
    /// The last revision that may concern the watcher. It is behind while this is at least `next`.
    pub(super) last: i64,
    /// The revision at creation. Events up to it share messages; each later revision has its own.
    pub(super) created_at: i64,
    /// No event was sent since the last periodic progress report.
    pub(super) is_quiet: bool,
}

pub(super) fn notice(watch_id: i64, revision: i64) -> WatchResponse {
    WatchResponse { header: Header::at(revision), watch_id, ..WatchResponse::default() }
}

pub(super) fn push(out: &mut Responder<'_>, to: Channel, response: WatchResponse) {
    out.send(to, Response::new(0, Ok(Reply::Watch(response))));
}

fn size_bytes(event: &Event) -> usize {
    event.kv.size_bytes() + event.prev_kv.as_ref().map_or(0, |kv| kv.size_bytes())
}

impl Watcher {
    pub(super) fn is_behind(&self) -> bool {
        self.next <= self.last
    }

    /// Sends the next events. Returns the changes visited and the events sent.
    pub(super) fn turn(
        &mut self,
        name: Name,
        store: &Store,
        out: &mut Responder<'_>,
    ) -> (usize, u64) {
        let mut events = Vec::new();
        let mut visited = 0;
        let mut sent = 0;
        let mut bytes = 0;
        let mut revision = self.next;
        let last = self.last;
        self.next = last + 1;
        for change in store.versions.changes(revision).take_while(|change| change.0 <= last) {
            if change.0 > revision {
                if change.0 > self.created_at {
                    self.flush(name, &mut events, revision, out);
                }
                let is_spent = visited >= CHANGES_PER_TURN || bytes >= BYTES_PER_TURN;
                if is_spent || (sent > 0 && !out.outlet.has_room(name.0)) {
                    self.next = change.0 - i64::from(planted!(store, SlowWatcherRepeats));
                    break;
                }
                revision = change.0;
            }
            visited += 1;
            let is_later = planted!(store, WatchSeesLaterKeys) && change.1 > self.request.key;
            if !self.request.span().contains(&change.1) && !is_later {
                continue;
            }
            let event = store.versions.event(change, self.request.prev_kv);
            let filter =
                if event.kind == EventType::PUT { Filter::NOPUT } else { Filter::NODELETE };
            if !self.request.filters.contains(&filter) {
                bytes += size_bytes(&event);
                sent += 1;
                events.push(event);
            }
        }
        self.flush(name, &mut events, revision, out);
        self.is_quiet &= sent == 0;
        (visited, sent)
    }

    fn flush(&self, name: Name, events: &mut Vec<Event>, revision: i64, out: &mut Responder<'_>) {
        while !events.is_empty() {
            let mut bytes = 0;
            let too_many = events.iter().position(|event| {
                bytes += size_bytes(event);
                self.request.fragment && bytes > REQUEST_BYTES_MAX
            });
            let part = match too_many {
                Some(at) => events.drain(..at.max(1)).collect(),
                None => core::mem::take(events),
            };
            let fragment = !events.is_empty();
            push(out, name.0, WatchResponse { events: part, fragment, ..notice(name.1, revision) });
        }
    }
}
