//! Sends appends as datagrams alone while the standby keeps up. An order then takes one packet in
//! each direction, and none for TCP's own acknowledgements.
//!
//! The consensus core already tolerates appends that are lost, doubled or reordered: a standby
//! rejects an append behind a gap, and the leader sends the missing records again. That leaves the
//! loss of the last append or acknowledgement, which nothing follows. For that case a timer sends
//! an empty append, as TCP sends a tail loss probe.
//!
//! | the standby | its appends go |
//! |---|---|
//! | lacks at most [`WINDOW_RECORDS`] | as datagrams, each a whole append that fits the MTU |
//! | the same, without kernel bypass | as one datagram if that holds it, or else on the stream |
//! | lacks more | on the stream |
//! | has yet to receive what the stream carries | on the stream; see [`Flight::pauses`] |
//! | has let [`TIMEOUTS_MAX`] timeouts pass without progress | on the stream, for [`FALLBACK_NS`] |
//! | is distant, or its build cannot unpack records | on the stream |
//!
//! Invariants: the choice of a lane costs time at worst, because the core checks every append.
//! Not here: authentication, and the way that datagrams take (the port).
//! Source: RFC 8985, section 7.

use crate::frame::Head;
use crate::replicator::Replicator;
use gavel_contract::{DatagramPath, Lane, NEVER, Peers, TailArchive, VoteStore};
use gavel_raft::limits::NODES_MAX;
use gavel_raft::{Append, Body, LogId, NodeSet, Progress, Role, Runs};
use gavel_types::{Index, Nanos, NodeId, Term};

/// Most records that are in flight to one standby as datagrams. Even if they do not pack, they fit
/// in a socket's default receive buffer.
const WINDOW_RECORDS: u64 = 512;
/// The first retransmission timeout (ns). It doubles with each timeout without progress.
const TIMEOUT_NS: u64 = 1_000_000;
const TIMEOUTS_MAX: u32 = 4;
pub(crate) const FALLBACK_NS: u64 = 200_000_000;

/// How an append is to go.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Route {
    Datagrams,
    /// As a datagram if it fits in one, or else on the stream.
    OneDatagram,
    Stream,
    Later,
}

/// What is in flight to one standby.
#[derive(Clone, Copy, Debug, Default)]
struct Flight {
    /// The last record that went in a datagram, and the term in which it was sent.
    sent: Index,
    term: Term,
    /// The standby's progress when the timer was started.
    progress: Progress,
    timeout_at: Nanos,
    timeouts: u32,
    /// The last record that went on the stream.
    streamed: Index,
    fallback_until: Nanos,
    paused_until: Nanos,
}

#[derive(Debug)]
pub(crate) struct DatagramAppends {
    /// By node id.
    flights: alloc::boxed::Box<[Flight]>,
    /// The standbys whose timers run.
    timed: NodeSet,
}

impl DatagramAppends {
    pub(crate) fn new() -> Self {
        Self { flights: alloc::vec![Flight::default(); NODES_MAX].into(), timed: NodeSet::EMPTY }
    }

    /// When the earliest retransmission timer expires (monotone).
    #[inline]
    pub(crate) fn due_at(&self) -> Nanos {
        let timeouts = self.timed.iter().map(|node| self.flights[usize::from(node.0)].timeout_at);
        timeouts.min().unwrap_or(NEVER)
    }

    /// Notes an append that went on the stream. A datagram must not overtake it.
    pub(crate) fn on_streamed(&mut self, to: NodeId, last: Index) {
        self.flights[usize::from(to.0)].streamed = last;
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    pub(crate) fn route(&mut self, to: NodeId, append: &Append) -> Route {
        let path = self.peers.datagram_path(to);
        let peer = self.raft.peer(to).filter(|_| path != DatagramPath::Lost);
        let Some(received) = peer.map(|peer| peer.received) else { return Route::Stream };
        let flight = &mut self.datagram_appends.flights[usize::from(to.0)];
        let fits = append.last.0 <= received.0 + WINDOW_RECORDS
            && self.mono >= flight.fallback_until
            && self.pings.is_near(to)
            && matches!(append.runs.as_slice(), [run] if run.term == self.raft.term())
            && append.prev.index.next() >= self.window.first();
        let is_stream_empty = received >= flight.streamed;
        match path {
            DatagramPath::Kernel if fits && is_stream_empty => Route::OneDatagram,
            DatagramPath::Bypass if fits && is_stream_empty => Route::Datagrams,
            DatagramPath::Bypass if fits && flight.pauses(self.mono) => Route::Later,
            _ => Route::Stream,
        }
    }

    /// Notes that the records up to `last` went as datagrams, and starts the timer.
    pub(crate) fn on_datagrams_sent(&mut self, to: NodeId, last: Index) {
        let progress = self.progress_of(to);
        let DatagramAppends { flights, timed } = &mut self.datagram_appends;
        let flight = &mut flights[usize::from(to.0)];
        flight.sent = last;
        flight.term = self.raft.term();
        if !timed.has(to) {
            timed.insert(to);
            flight.restart(progress, self.mono);
        }
    }

    /// Stops a standby's timer if it has all that was sent, or restarts it if it has got further.
    #[inline]
    pub(crate) fn follow_progress(&mut self, node: NodeId) {
        let progress = self.progress_of(node);
        let DatagramAppends { flights, timed } = &mut self.datagram_appends;
        let flight = &mut flights[usize::from(node.0)];
        let is_current = self.raft.role() == Role::Leader && flight.term == self.raft.term();
        // A later append on the stream reveals a gap as well as a probe does.
        if !is_current || progress.durable >= flight.sent || flight.streamed > flight.sent {
            *timed = timed.without(NodeSet::one(node));
        } else if progress != flight.progress {
            flight.restart(progress, self.mono);
        }
    }

    /// Probes the standbys whose retransmission timers have expired.
    #[cold]
    pub(crate) fn probe_for_losses(&mut self) {
        for node in self.datagram_appends.timed.iter() {
            self.follow_progress(node);
            let DatagramAppends { flights, timed } = &mut self.datagram_appends;
            let flight = &mut flights[usize::from(node.0)];
            if !timed.has(node) || self.mono < flight.timeout_at {
                continue;
            }
            flight.timeouts += 1;
            flight.timeout_at = Nanos(self.mono.0 + (TIMEOUT_NS << flight.timeouts));
            let mut lane = Lane::Datagram;
            if flight.timeouts == TIMEOUTS_MAX {
                flight.fallback_until = Nanos(self.mono.0 + FALLBACK_NS);
                *timed = timed.without(NodeSet::one(node));
                lane = Lane::Stream;
            }
            let sent = flight.sent;
            self.send_probe(node, sent, lane);
        }
        self.peers.flush();
    }

    /// Sends an empty append behind the last record that was sent, or earlier if the core has gone
    /// back. The standby acknowledges what it has, or rejects the append if it lacks something.
    fn send_probe(&mut self, to: NodeId, sent: Index, lane: Lane) {
        let Some(peer) = self.raft.peer(to) else { return };
        let index = sent.min(Index(peer.next.0 - 1));
        let Some(term) = self.raft.log().term_at(index) else { return };
        let prev = LogId { term, index };
        let commit = self.raft.commit();
        let body = Body::Append(Append { prev, last: index, runs: Runs::default(), commit });
        self.peers.send(to, lane, Head::of(&self.raft.message(to, body)).bytes(), &[]);
        self.traffic.loss_probes += 1;
    }

    #[inline]
    fn progress_of(&self, node: NodeId) -> Progress {
        let peer = self.raft.peer(node);
        peer.map(|it| Progress { received: it.received, durable: it.durable }).unwrap_or_default()
    }
}

impl Flight {
    /// True if appends are to wait until the stream is empty. Under a steady load it never would be
    /// otherwise. A pause lasts [`TIMEOUT_NS`] at most, and comes once in [`FALLBACK_NS`].
    fn pauses(&mut self, now: Nanos) -> bool {
        if now.since(self.paused_until) >= FALLBACK_NS {
            self.paused_until = Nanos(now.0 + TIMEOUT_NS);
        }
        now < self.paused_until
    }

    fn restart(&mut self, progress: Progress, now: Nanos) {
        self.progress = progress;
        self.timeouts = 0;
        self.timeout_at = Nanos(now.0 + TIMEOUT_NS);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stream_that_never_empties_holds_appends_back_briefly_and_seldom() {
        let mut flight = Flight::default();
        let paused: alloc::vec::Vec<u64> =
            (1_000..1_500).filter(|ms| flight.pauses(Nanos(ms * 1_000_000))).collect();
        assert_eq!(paused, [1_000, 1_201, 1_402]);
    }
}
