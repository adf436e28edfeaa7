//! Watches, which resume at another node from the revision that they had reached.
//!
//! Limits: [`UNREAD_BYTES_MAX`].

use crate::connection::{Link, WAIT_MAX};
use crate::{Api, Call, ClientError, Directory, Result};
use gavel_directory::etcd::{Empty, WatchCancel, WatchCreate, WatchRequest, WatchResponse};
use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

/// Watches are cancelled when the events that the application has not taken exceed this size.
const UNREAD_BYTES_MAX: usize = 256 << 20;
/// The watch id of a progress notification.
const ALL_WATCHES: i64 = -1;

#[derive(Default)]
pub(crate) struct Watches {
    /// The active watches by id, each with the revision from which it resumes.
    active: BTreeMap<i64, WatchCreate>,
    last_id: i64,
    unread: VecDeque<WatchResponse>,
    unread_bytes: usize,
    progress_asked_at: Option<Instant>,
}

fn size_bytes(response: &WatchResponse) -> usize {
    let kvs = response.events.iter().flat_map(|event| event.prev_kv.iter().chain([&event.kv]));
    size_of::<WatchResponse>() + kvs.map(|kv| kv.size_bytes()).sum::<usize>()
}

impl Watches {
    pub(crate) fn add(&mut self, call: &Call, created: &WatchResponse) {
        if let (Call::Watch(WatchRequest::Create(request)), false) = (call, created.canceled) {
            let mut request = WatchCreate { watch_id: created.watch_id, ..request.clone() };
            if request.start_revision == 0 {
                request.start_revision = created.header.revision + 1;
            }
            self.active.insert(created.watch_id, request);
        }
    }

    pub(crate) fn resume(&self, link: &mut dyn Link) {
        for request in self.active.values() {
            link.send(&Call::Watch(WatchRequest::Create(request.clone())).into());
        }
    }
}

impl Directory {
    /// Starts a watch, and returns the id that its responses have.
    pub fn watch(&mut self, request: WatchCreate) -> Result<i64> {
        self.watches.last_id += 1;
        let request = WatchCreate { watch_id: self.watches.last_id, fragment: false, ..request };
        let created = call!(self, Watch(WatchRequest::Create(request)))?;
        if created.canceled {
            return Err(ClientError::Invalid(created.cancel_reason));
        }
        Ok(created.watch_id)
    }

    /// Ends a watch. Events that have arrived are still delivered.
    pub fn cancel_watch(&mut self, watch_id: i64) {
        if let (Some(_), Some(link)) = (self.watches.active.remove(&watch_id), &mut self.link) {
            link.send(&Call::Watch(WatchRequest::Cancel(WatchCancel { watch_id })).into());
        }
    }

    /// The next events of any watch, or None after the timeout. A response with `canceled` is a
    /// watch's last: read the keys again, and watch from there.
    pub fn next_events(&mut self, timeout: Duration) -> Option<WatchResponse> {
        let began = Instant::now();
        while self.watches.unread.is_empty() {
            self.ask_for_progress();
            // Send a health check, because a partitioned node looks just like one without events.
            if self.is_idle() && self.heard_at.elapsed() > self.config.silence / 8 {
                self.begin(crate::probe::health_check(), false);
            }
            self.pump(timeout.saturating_sub(began.elapsed()).min(WAIT_MAX));
            if began.elapsed() >= timeout {
                break;
            }
        }
        self.watches.unread.pop_front().inspect(|it| self.watches.unread_bytes -= size_bytes(it))
    }

    /// Requests a progress notification, without which a watch of quiet keys would resume at a
    /// compacted revision. etcd is not asked: before 3.5.13 it reports progress ahead of events.
    fn ask_for_progress(&mut self) {
        // A node that is cut off also answers this, so the interval leaves time to detect its
        // silence.
        let interval = self.config.silence.saturating_mul(3);
        let asked_at = &mut self.watches.progress_asked_at;
        if let Some(link) = self.link.as_mut().filter(|_| self.config.api == Api::Binary)
            && !self.watches.active.is_empty()
            && asked_at.is_none_or(|at| at.elapsed() > interval)
        {
            *asked_at = Some(Instant::now());
            link.send(&Call::Watch(WatchRequest::Progress(Empty {})).into());
        }
    }

    /// Tells the application that all its watches are cancelled.
    pub(crate) fn end_watches(&mut self, reason: &str) {
        for watch_id in self.watches.active.keys().copied().collect::<Vec<_>>() {
            let ended = WatchResponse { watch_id, canceled: true, ..WatchResponse::default() };
            self.take_events(WatchResponse { cancel_reason: reason.into(), ..ended });
        }
    }

    pub(crate) fn take_events(&mut self, mut response: WatchResponse) {
        if response.created {
            if response.canceled {
                // This node refuses to resume a watch, and does not say which: all of them end.
                self.end_watches(&response.cancel_reason);
            }
            return;
        }
        if response.watch_id == ALL_WATCHES {
            for request in self.watches.active.values_mut() {
                request.start_revision = request.start_revision.max(response.header.revision + 1);
            }
        }
        let Some(request) = self.watches.active.get_mut(&response.watch_id) else { return };
        let seen = response.events.last().map_or(response.header.revision, |it| it.kv.mod_revision);
        request.start_revision = request.start_revision.max(seen + 1);
        if self.watches.unread_bytes > UNREAD_BYTES_MAX {
            response.canceled = true;
            response.cancel_reason = "the application does not take its events".into();
        }
        if response.canceled {
            self.cancel_watch(response.watch_id);
        }
        self.watches.unread_bytes += size_bytes(&response);
        self.watches.unread.push_back(response);
    }
}
