//! What a node stores, in memory: a log that is durable at once, a machine that does nothing.
//!
//! Not here: snapshots: none is ever made.

use super::Types;
use futures_util::{Stream, TryStreamExt};
use openraft::storage::{EntryResponder, IOFlushed, RaftLogStorage, RaftStateMachine};
use openraft::type_config::alias::{
    EntryOf, LogIdOf, SnapshotMetaOf, SnapshotOf, StoredMembershipOf, VoteOf,
};
use openraft::{
    EntryPayload, LogState, OptionalSend, RaftLogReader, RaftSnapshotBuilder, Snapshot,
    SnapshotMeta, StoredMembership,
};
use std::cell::RefCell;
use std::collections::VecDeque;
use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::rc::Rc;

/// What is in a log.
#[derive(Debug, Default)]
struct Kept {
    vote: Option<VoteOf<Types>>,
    purged: Option<LogIdOf<Types>>,
    /// The index of the first entry, if there is one.
    first: u64,
    entries: VecDeque<EntryOf<Types>>,
}

/// A log, shared by its writer and its readers.
#[derive(Clone, Debug, Default)]
pub(super) struct Log(Rc<RefCell<Kept>>);

impl Log {
    /// Index of the last entry.
    pub(super) fn last(&self) -> u64 {
        let kept = self.0.borrow();
        (kept.first + kept.entries.len() as u64).saturating_sub(1)
    }
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: R,
    ) -> io::Result<Vec<EntryOf<Types>>> {
        let kept = self.0.borrow();
        let end = kept.first + kept.entries.len() as u64;
        let from = match range.start_bound() {
            Bound::Included(from) => *from,
            Bound::Excluded(from) => from + 1,
            Bound::Unbounded => 0,
        };
        let until = match range.end_bound() {
            Bound::Included(until) => until + 1,
            Bound::Excluded(until) => *until,
            Bound::Unbounded => end,
        };
        let (from, until) = (from.clamp(kept.first, end), until.clamp(kept.first, end));
        let places = (from - kept.first) as usize..(until.max(from) - kept.first) as usize;
        Ok(kept.entries.range(places).cloned().collect())
    }

    async fn read_vote(&mut self) -> io::Result<Option<VoteOf<Types>>> {
        Ok(self.0.borrow().vote)
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let kept = self.0.borrow();
        let last = kept.entries.back().map(|entry| entry.log_id).or(kept.purged);
        Ok(LogState { last_purged_log_id: kept.purged, last_log_id: last })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &VoteOf<Types>) -> io::Result<()> {
        self.0.borrow_mut().vote = Some(*vote);
        Ok(())
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = EntryOf<Types>> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let mut kept = self.0.borrow_mut();
        for entry in entries {
            if kept.entries.is_empty() {
                kept.first = entry.log_id.index;
            }
            kept.entries.push_back(entry);
        }
        drop(kept);
        callback.io_completed(Ok(()));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogIdOf<Types>>) -> io::Result<()> {
        let mut kept = self.0.borrow_mut();
        let left = last.map_or(0, |last| last.index + 1).saturating_sub(kept.first) as usize;
        kept.entries.truncate(left);
        Ok(())
    }

    async fn purge(&mut self, until: LogIdOf<Types>) -> io::Result<()> {
        let mut kept = self.0.borrow_mut();
        kept.purged = Some(until);
        while kept.entries.front().is_some_and(|entry| entry.log_id.index <= until.index) {
            kept.entries.pop_front();
            kept.first += 1;
        }
        Ok(())
    }
}

/// A machine that stores only its applied index and the membership.
#[derive(Clone, Debug, Default)]
pub(super) struct Machine {
    applied: Option<LogIdOf<Types>>,
    members: StoredMembershipOf<Types>,
}

impl RaftSnapshotBuilder<Types> for Machine {
    type SnapshotData = ();

    async fn build_snapshot(&mut self) -> io::Result<SnapshotOf<Types, ()>> {
        let meta =
            SnapshotMeta { last_log_id: self.applied, last_membership: self.members.clone() };
        Ok(Snapshot { meta, snapshot: () })
    }
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotData = ();
    type SnapshotBuilder = Self;

    async fn applied_state(
        &mut self,
    ) -> io::Result<(Option<LogIdOf<Types>>, StoredMembershipOf<Types>)> {
        Ok((self.applied, self.members.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + OptionalSend,
    {
        while let Some((entry, responder)) = entries.try_next().await? {
            self.applied = Some(entry.log_id);
            if let EntryPayload::Membership(members) = entry.payload {
                self.members = StoredMembership::new(Some(entry.log_id), members);
            }
            if let Some(responder) = responder {
                responder.send(());
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMetaOf<Types>,
        _snapshot: (),
    ) -> io::Result<()> {
        self.applied = meta.last_log_id;
        self.members = meta.last_membership.clone();
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<SnapshotOf<Types, ()>>> {
        Ok(None)
    }
}
