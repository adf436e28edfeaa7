//! All watchers of a node: which of them a change concerns, and whose turn it is.
//!
//! Watchers are indexed by the prefix that all their keys share, so a change costs one lookup for
//! each length of prefix in use, not one test for each watcher.
//!
//! Invariants: a watcher that is behind is in its stream's `behind`; streams and their watchers
//! take turns; progress is reported only after all earlier events.
//! Limits: [`WATCHERS_MAX`], [`WATCHED_BYTES_MAX`], [`WORK_PER_POLL`].

use super::watcher::{Name, Watcher, notice, push};
use super::{Caller, Channel, Responder};
use crate::Bytes;
use crate::etcd::{WatchCreate, WatchRequest, WatchResponse};
use crate::limits::{WATCHED_BYTES_MAX, WATCHERS_MAX};
use crate::protocol::Reply;
use crate::store::Store;
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use gavel_types::planted;

/// Changes that one poll visits, and that one stream visits in its turn.
const WORK_PER_POLL: usize = 2_048;
const WORK_PER_STREAM: usize = 256;
/// Default interval of progress reports to watchers that asked for them, as in etcd (ms).
const PROGRESS_MS: u64 = 600_000;
/// The id in a response that concerns no single watcher.
const NO_WATCH: i64 = -1;

#[derive(Default)]
struct Stream {
    watchers: BTreeMap<i64, Watcher>,
    /// Ids of the watchers that have events to catch up on. May include cancelled ones.
    behind: VecDeque<i64>,
    next_id: i64,
    wants_progress: bool,
    is_queued: bool,
}

#[derive(Default)]
struct PrefixIndex {
    /// Watchers of one key, and watchers of ranges.
    by_key: BTreeMap<Bytes, BTreeSet<Name>>,
    by_prefix: BTreeMap<Bytes, BTreeSet<Name>>,
    /// How many watchers of ranges have a prefix of each length.
    lengths: BTreeMap<usize, usize>,
    count: usize,
    bytes: usize,
}

impl PrefixIndex {
    fn insert(&mut self, name: Name, request: &WatchCreate) {
        let prefix = request.span().prefix();
        let is_range = !request.range_end.is_empty();
        let map = if is_range { &mut self.by_prefix } else { &mut self.by_key };
        map.entry(Bytes::new(prefix)).or_default().insert(name);
        if is_range {
            *self.lengths.entry(prefix.len()).or_default() += 1;
        }
        self.count += 1;
        self.bytes += request.key.len() + request.range_end.len();
    }

    fn remove(&mut self, name: Name, request: &WatchCreate) {
        let prefix = request.span().prefix();
        let is_range = !request.range_end.is_empty();
        let map = if is_range { &mut self.by_prefix } else { &mut self.by_key };
        if map.get_mut(prefix).is_some_and(|names| names.remove(&name) && names.is_empty()) {
            map.remove(prefix);
        }
        if is_range && let Some(count @ 2..) = self.lengths.remove(&prefix.len()) {
            self.lengths.insert(prefix.len(), count - 1);
        }
        self.count -= 1;
        self.bytes -= request.key.len() + request.range_end.len();
    }

    /// The groups of watchers that a key may concern.
    fn groups<'a>(&'a self, key: &'a [u8]) -> impl Iterator<Item = &'a BTreeSet<Name>> {
        let lengths = self.lengths.range(..=key.len());
        lengths.filter_map(|(len, _)| self.by_prefix.get(&key[..*len])).chain(self.by_key.get(key))
    }
}

#[derive(Default)]
pub(super) struct Watches {
    streams: BTreeMap<Channel, Stream>,
    index: PrefixIndex,
    /// Streams with something to send.
    queue: VecDeque<Channel>,
    /// Watchers know of all changes up to this revision.
    dispatched: i64,
    progress_ms: u64,
    progress_at_ms: Option<u64>,
    events: u64,
}

impl Stream {
    fn enqueue(&mut self, channel: Channel, queue: &mut VecDeque<Channel>) {
        if !core::mem::replace(&mut self.is_queued, true) {
            queue.push_back(channel);
        }
    }

    /// Tells a watcher of changes from `first` to `last`.
    fn wake(&mut self, id: i64, (first, last): (i64, i64)) {
        let watcher = self.watchers.get_mut(&id).expect("the index names live watchers");
        if !watcher.is_behind() && watcher.next <= last {
            watcher.next = watcher.next.max(first);
            self.behind.push_back(id);
        }
        watcher.last = last;
    }
}

impl Watches {
    pub(super) fn new(revision: i64) -> Self {
        Self { dispatched: revision, progress_ms: PROGRESS_MS, ..Self::default() }
    }

    pub(super) fn set_progress_ms(&mut self, progress_ms: u64) {
        if core::mem::replace(&mut self.progress_ms, progress_ms) != progress_ms {
            self.progress_at_ms = None;
        }
    }

    /// Events sent, and watchers.
    pub(super) fn counts(&self) -> (u64, usize) {
        (self.events, self.index.count)
    }

    pub(super) fn request(
        &mut self,
        caller: Caller,
        request: WatchRequest,
        store: &Store,
        out: &mut Responder<'_>,
    ) {
        let channel = caller.channel;
        let stream = self.streams.entry(channel).or_default();
        stream.enqueue(channel, &mut self.queue);
        match request {
            WatchRequest::Create(create) => self.create(caller, create, store, out),
            WatchRequest::Cancel(cancel) => {
                let Some(watcher) = stream.watchers.remove(&cancel.watch_id) else { return };
                self.index.remove((channel, cancel.watch_id), &watcher.request);
                let notice = notice(cancel.watch_id, store.revision);
                out.answer(caller, Ok(Reply::Watch(WatchResponse { canceled: true, ..notice })));
            }
            WatchRequest::Progress(_) => stream.wants_progress = true,
            WatchRequest::Unset => {}
        }
    }

    fn create(
        &mut self,
        caller: Caller,
        mut request: WatchCreate,
        store: &Store,
        out: &mut Responder<'_>,
    ) {
        let stream = self.streams.entry(caller.channel).or_default();
        if request.key.is_empty() {
            request.key = Bytes::new([0]);
        }
        request.filters =
            (0..2).map(crate::etcd::Filter).filter(|it| request.filters.contains(it)).collect();
        let created = |id| WatchResponse { created: true, ..notice(id, store.revision) };
        let refusal = if !request.span().contains(&request.key) {
            Some("mvcc: watcher range is empty")
        } else if request.watch_id != 0 && stream.watchers.contains_key(&request.watch_id) {
            Some("mvcc: duplicate watch ID provided on the WatchStream")
        } else if self.index.count >= WATCHERS_MAX || self.index.bytes >= WATCHED_BYTES_MAX {
            Some("gavel: too many watchers on this node")
        } else {
            None
        };
        if let Some(reason) = refusal {
            let refused =
                WatchResponse { canceled: true, cancel_reason: reason.into(), ..created(NO_WATCH) };
            return out.answer(caller, Ok(Reply::Watch(refused)));
        }
        let mut id = request.watch_id;
        if id == 0 {
            id =
                (stream.next_id..).find(|id| !stream.watchers.contains_key(id)).unwrap_or_default();
            stream.next_id = id + 1;
        }
        out.answer(caller, Ok(Reply::Watch(created(id))));
        let now = store.revision;
        let next = match request.start_revision {
            ..=0 => now + 1,
            start if planted!(store, FutureWatchGetsOld) => start.min(now + 1),
            start => start,
        };
        if next < store.compacted {
            return push(out, caller.channel, compacted(id, store));
        }
        self.index.insert((caller.channel, id), &request);
        let watcher = Watcher { request, next, last: now, created_at: now, is_quiet: true };
        stream.behind.extend(watcher.is_behind().then_some(id));
        stream.watchers.insert(id, watcher);
    }

    pub(super) fn close(&mut self, channel: Channel) {
        for (id, watcher) in self.streams.remove(&channel).into_iter().flat_map(|it| it.watchers) {
            self.index.remove((channel, id), &watcher.request);
        }
    }

    pub(super) fn poll(&mut self, store: &Store, now_ms: u64, out: &mut Responder<'_>) -> usize {
        self.dispatch(store);
        let mut work = 0;
        for _ in 0..self.queue.len() {
            let Some(channel) = self.queue.pop_front_if(|_| work < WORK_PER_POLL) else { break };
            work += self.serve(channel, store, out);
        }
        if now_ms >= *self.progress_at_ms.get_or_insert(now_ms + self.progress_ms) {
            self.progress_at_ms = None;
            self.report_progress(store, out);
        }
        work
    }

    /// Marks the watchers that new changes may concern.
    fn dispatch(&mut self, store: &Store) {
        let from = core::mem::replace(&mut self.dispatched, store.revision) + 1;
        if from > store.revision || self.index.count == 0 {
            return;
        }
        // Each affected group with its first and last revision, keyed by its first watcher.
        let mut touched = BTreeMap::new();
        if from <= store.unwatchable() {
            let all = self.index.by_key.values().chain(self.index.by_prefix.values());
            touched.extend(all.map(|group| (group.first(), (group, from, store.revision))));
        }
        for (revision, key) in store.versions.changes(from) {
            for group in self.index.groups(key) {
                touched.entry(group.first()).or_insert((group, *revision, 0)).2 = *revision;
            }
        }
        for (group, first, last) in touched.into_values() {
            for (channel, id) in group {
                let stream = self.streams.get_mut(channel).expect("the index names live streams");
                stream.wake(*id, (first, last));
                stream.enqueue(*channel, &mut self.queue);
            }
        }
    }

    /// One stream's turn.
    fn serve(&mut self, channel: Channel, store: &Store, out: &mut Responder<'_>) -> usize {
        let Some(stream) = self.streams.get_mut(&channel) else { return 0 };
        let mut work = 0;
        while work < WORK_PER_STREAM && out.outlet.has_room(channel) {
            let Some(id) = stream.behind.pop_front() else { break };
            work += 1;
            let Some(watcher) = stream.watchers.get_mut(&id).filter(|it| it.is_behind()) else {
                continue;
            };
            if watcher.next <= store.unwatchable() {
                self.index.remove((channel, id), &watcher.request);
                stream.watchers.remove(&id);
                push(out, channel, compacted(id, store));
                continue;
            }
            let (visited, sent) = watcher.turn((channel, id), store, out);
            work += visited;
            self.events += sent;
            if planted!(store, SlowWatcherLoses) {
                watcher.next = watcher.last + 1;
            }
            stream.behind.extend(watcher.is_behind().then_some(id));
        }
        stream.is_queued = !stream.behind.is_empty();
        self.queue.extend(stream.is_queued.then_some(channel));
        let is_current = !stream.is_queued || planted!(store, ProgressBeforeEvents);
        // Report no progress below a watcher's start revision: its client would resume too early.
        if stream.wants_progress
            && is_current
            && stream.watchers.values().all(|it| it.next <= store.revision + 1)
        {
            stream.wants_progress = false;
            push(out, channel, notice(NO_WATCH, store.revision));
        }
        work
    }

    fn report_progress(&mut self, store: &Store, out: &mut Responder<'_>) {
        for (channel, stream) in &mut self.streams {
            for (id, it) in stream.watchers.iter_mut().filter(|it| it.1.request.progress_notify) {
                let is_current = !it.is_behind() && it.next <= store.revision + 1;
                let was_quiet = core::mem::replace(&mut it.is_quiet, true);
                if was_quiet && is_current && out.outlet.has_room(*channel) {
                    push(out, *channel, notice(*id, store.revision));
                }
            }
        }
    }
}

fn compacted(id: i64, store: &Store) -> WatchResponse {
    WatchResponse {
        canceled: true,
        compact_revision: store.compacted,
        ..notice(id, store.revision)
    }
}
