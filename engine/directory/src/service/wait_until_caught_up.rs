//! Holds back reads and watches until this node has caught up with the cluster.
//!
//! A node with a new disk would otherwise say that no key exists, and a watch from "now" would be
//! sent the whole history as news.
//!
//! Invariants: the node has caught up once it has applied the log up to a commit index that it got
//! from the leader after its start; watch requests keep their order.
//! Limits: [`PENDING_BYTES_MAX`].

use super::{Caller, Channel, Log, Responder};
use crate::Error;
use crate::etcd::WatchRequest;
use crate::limits::PENDING_BYTES_MAX;
use crate::validate::require;
use alloc::collections::{BTreeSet, VecDeque};
use gavel_types::Index;

/// The bytes of memory that are counted for a waiting request, in addition to its keys.
const OVERHEAD_BYTES: usize = 256;

#[derive(Default)]
pub(super) struct Joining {
    pub(super) has_caught_up: bool,
    ticket: Option<u64>,
    index: Option<Index>,
    /// Watch requests that wait, each with its size.
    watches: VecDeque<(Caller, WatchRequest, usize)>,
    /// The client channels from which a request has been put into `watches`.
    channels: BTreeSet<Channel>,
    bytes: usize,
}

impl Joining {
    /// True if a watch request must wait until the node has caught up. `is_trusted` says that the
    /// node had caught up before its restart, so its store is only stale. Then just a watch from
    /// "now" waits, and the later requests of the same channel.
    pub(super) fn must_wait(
        &self,
        from: Channel,
        request: &WatchRequest,
        is_trusted: bool,
    ) -> bool {
        let is_from_now = matches!(request, WatchRequest::Create(it) if it.start_revision <= 0);
        !self.has_caught_up && (!is_trusted || is_from_now || self.channels.contains(&from))
    }

    pub(super) fn hold(
        &mut self,
        caller: Caller,
        request: WatchRequest,
        bytes: usize,
    ) -> Result<(), Error> {
        require(self.bytes < PENDING_BYTES_MAX, Error::TooManyRequests)?;
        self.bytes += bytes + OVERHEAD_BYTES;
        self.channels.insert(caller.channel);
        self.watches.push_back((caller, request, bytes + OVERHEAD_BYTES));
        Ok(())
    }

    pub(super) fn close(&mut self, channel: Channel) {
        if !self.channels.remove(&channel) {
            return;
        }
        self.watches.retain(|(caller, _, bytes)| {
            self.bytes -= if caller.channel == channel { *bytes } else { 0 };
            caller.channel != channel
        });
    }

    /// Returns the waiting watch requests once the node has caught up.
    pub(super) fn poll(
        &mut self,
        log: &mut Log,
        now_ms: u64,
        out: &mut Responder<'_>,
    ) -> impl Iterator<Item = (Caller, WatchRequest)> + use<> {
        if !self.has_caught_up {
            let ticket = *self.ticket.get_or_insert_with(|| log.request_read());
            let (answered, index) = log.read_index();
            self.has_caught_up =
                answered >= ticket && *self.index.get_or_insert(index) <= log.applied().1;
        }
        while let Some((caller, _, bytes)) =
            self.watches.pop_front_if(|waiting| waiting.0.deadline_ms <= now_ms)
        {
            self.bytes -= bytes;
            out.answer(caller, Err(Error::Timeout));
        }
        let released = self.has_caught_up.then(|| core::mem::take(&mut self.watches));
        released.into_iter().flatten().map(|(caller, request, _)| (caller, request))
    }
}
