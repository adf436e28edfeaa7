//! Exactly-once writes: the replies that a client may still ask for again.
//!
//! Sessions are kept by shard, so that they can move with one.
//! Invariants: importing a shard's sessions only adds to what is known, so a repeated or late
//! import does no harm.
//! Limits: [`SESSION_IDLE_MS`], [`SESSIONS_BYTES_MAX`], [`KEPT_REPLY_BYTES_MAX`].

use super::Item;
use crate::etcd::{Header, PutResponse};
use crate::limits::{
    EXPIRIES_PER_ENTRY, KEPT_REPLY_BYTES_MAX, SESSION_IDLE_MS, SESSIONS_BYTES_MAX,
};
use crate::protobuf::Message;
use crate::protocol::{KeptReply, Reply, Request, Response};
use crate::protocol::{SessionCursor, SessionPage, SessionState};
use crate::validate::require;
use crate::{Bytes, Error};
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;

/// Memory of a session, and of a reply beside its bytes.
const OVERHEAD_BYTES: usize = 128;
/// Deadlines are rounded up to this, so that a busy session's deadline seldom changes (ms).
const DEADLINE_STEP_MS: u64 = 10_000;
const PAGE_BYTES: usize = 512 << 10;

messages! {
    pub(crate) struct SavedSession { 1 shard: u64, 2 deadline_ms: u64, 3 state: SessionState }
}

/// Shard and session.
type Name = (u64, u64);

#[derive(Debug, Default)]
struct Session {
    deadline_ms: u64,
    first_unanswered: u64,
    /// Ascending by id.
    replies: VecDeque<KeptReply>,
}

impl Session {
    /// Returns the bytes that were freed.
    fn forget_below(&mut self, id: u64) -> usize {
        self.first_unanswered = self.first_unanswered.max(id);
        core::iter::from_fn(|| self.replies.pop_front_if(|kept| kept.id < id))
            .map(|kept| size_bytes(&kept))
            .sum()
    }

    fn find(&self, id: u64) -> Result<usize, usize> {
        if self.replies.back().is_none_or(|last| last.id < id) {
            return Err(self.replies.len());
        }
        self.replies.binary_search_by_key(&id, |kept| kept.id)
    }
}

fn keep(id: u64, response: &Response) -> KeptReply {
    if let Reply::Put(PutResponse { header, prev_kv: None }) = &response.reply {
        return KeptReply { id, reply: Bytes::default(), put_revision: header.revision };
    }
    let reply = Some(response.to_vec()).filter(|it| it.len() <= KEPT_REPLY_BYTES_MAX);
    KeptReply { id, reply: Bytes::new(reply.unwrap_or_default()), put_revision: 0 }
}

fn recall(kept: &KeptReply) -> Result<Reply, Error> {
    match kept.put_revision {
        0 if kept.reply.is_empty() => Err(Error::ReplyNotKept),
        0 => Response::decode(&kept.reply)?.into_result(),
        revision => Ok(Reply::Put(PutResponse { header: Header::at(revision), prev_kv: None })),
    }
}

fn size_bytes(kept: &KeptReply) -> usize {
    kept.reply.len() + OVERHEAD_BYTES
}

fn deadline_after(clock_ms: u64) -> u64 {
    (clock_ms + SESSION_IDLE_MS).next_multiple_of(DEADLINE_STEP_MS)
}

#[derive(Debug, Default)]
pub(crate) struct Sessions {
    by_name: BTreeMap<Name, Session>,
    deadlines: BTreeSet<(u64, Name)>,
    bytes: usize,
}

impl Sessions {
    /// Creates the session if necessary and sets its deadline. Also returns the total byte count.
    fn touch(&mut self, name: Name, deadline_ms: u64) -> (&mut Session, &mut usize) {
        let session = self.by_name.entry(name).or_insert_with(|| {
            self.bytes += OVERHEAD_BYTES;
            Session::default()
        });
        if session.deadline_ms != deadline_ms {
            self.deadlines.remove(&(session.deadline_ms, name));
            self.deadlines.insert((deadline_ms, name));
            session.deadline_ms = deadline_ms;
        }
        (session, &mut self.bytes)
    }

    /// Executes the request, unless that was done before.
    pub(super) fn once(
        &mut self,
        request: &Request,
        clock_ms: u64,
        execute: impl FnOnce() -> Result<Reply, Error>,
    ) -> Result<Reply, Error> {
        let name = (request.shard, request.session);
        let has_room = self.bytes < SESSIONS_BYTES_MAX || self.by_name.contains_key(&name);
        require(has_room, Error::TooManyRequests)?;
        let (session, bytes) = self.touch(name, deadline_after(clock_ms));
        *bytes -= session.forget_below(request.first_unanswered);
        require(request.id >= session.first_unanswered, Error::ReplyNotKept)?;
        let place = match session.find(request.id) {
            Ok(at) => return recall(&session.replies[at]),
            Err(place) => place,
        };
        require(*bytes < SESSIONS_BYTES_MAX, Error::TooManyRequests)?;
        let response = Response::new(0, execute());
        let kept = keep(request.id, &response);
        *bytes += size_bytes(&kept);
        session.replies.insert(place, kept);
        response.into_result()
    }

    pub(super) fn due_ms(&self) -> u64 {
        self.deadlines.first().map_or(u64::MAX, |first| first.0)
    }

    pub(super) fn expire(&mut self, clock_ms: u64) {
        for _ in 0..EXPIRIES_PER_ENTRY {
            if self.due_ms() > clock_ms {
                return;
            }
            let Some((_, name)) = self.deadlines.pop_first() else { return };
            let session = self.by_name.remove(&name).expect("a deadline belongs to a session");
            self.bytes -= OVERHEAD_BYTES + session.replies.iter().map(size_bytes).sum::<usize>();
        }
    }

    pub(crate) fn export(&self, from: &SessionCursor) -> SessionPage {
        let shard = from.shard;
        let mut page = SessionPage { shard, ..SessionPage::default() };
        let mut bytes = 0;
        for (&(_, session), it) in self.by_name.range((shard, from.session)..=(shard, u64::MAX)) {
            let mut replies = Vec::new();
            for kept in it.replies.iter().filter(|it| (session, it.id) >= (from.session, from.id)) {
                if bytes > PAGE_BYTES {
                    page.next = Some(SessionCursor { shard, session, id: kept.id });
                    break;
                }
                bytes += size_bytes(kept);
                replies.push(kept.clone());
            }
            let first_unanswered = it.first_unanswered;
            page.sessions.push(SessionState { session, first_unanswered, replies });
            if page.next.is_some() {
                break;
            }
        }
        page
    }

    pub(super) fn import(&mut self, page: &SessionPage, clock_ms: u64) -> Result<(), Error> {
        require(self.bytes < SESSIONS_BYTES_MAX, Error::TooManyRequests)?;
        page.sessions.iter().for_each(|it| self.merge(page.shard, it, deadline_after(clock_ms)));
        Ok(())
    }

    fn merge(&mut self, shard: u64, state: &SessionState, deadline_ms: u64) {
        let (session, bytes) = self.touch((shard, state.session), deadline_ms);
        for kept in &state.replies {
            if let Err(place) = session.find(kept.id) {
                *bytes += size_bytes(kept);
                session.replies.insert(place, kept.clone());
            }
        }
        *bytes -= session.forget_below(state.first_unanswered.max(session.first_unanswered));
    }

    pub(super) fn save(&self, put: &mut dyn FnMut(Item)) {
        for (&(shard, session), it) in &self.by_name {
            let replies = it.replies.iter().cloned().collect();
            let state = SessionState { session, first_unanswered: it.first_unanswered, replies };
            put(Item::Session(SavedSession { shard, deadline_ms: it.deadline_ms, state }));
        }
    }

    pub(super) fn restore(&mut self, saved: &SavedSession) {
        self.merge(saved.shard, &saved.state, saved.deadline_ms);
    }
}
