//! Sends appends as datagrams alone, where those bypass the kernel and the standby keeps up.
//!
//! The consensus core already tolerates appends that are lost, doubled or reordered: a standby
//! rejects an append behind a gap, and the leader sends the missing records again. That leaves the
//! loss of the last append or acknowledgement, which nothing follows. For that case a timer sends
//! an empty append, as TCP sends a tail loss probe.
//!
//! | the standby | its appends go |
//! |---|---|
//! | lacks at most [`WINDOW_RECORDS`] | as datagrams, each a whole append that fits the MTU |
//! | lacks more | on the stream |
//! | has yet to receive what the stream carries | on the stream, after a [pause](Flight::pauses) |
//! | has let [`TIMEOUTS_MAX`] timeouts pass without progress | on the stream, for [`FALLBACK_NS`] |
//! | is distant, or its build cannot unpack records | on the stream |
//!
//! Invariants: the choice of a lane costs time at worst, because the core checks every append.
//! Not here: authentication, and whether datagrams bypass the kernel (the port).
//! Source: RFC 8985, section 7.

use crate::builds::READS_PACKED;
use crate::frame::Head;
use crate::replicator::Replicator;
use gavel_contract::{DATAGRAM_BYTES_MAX, DatagramPath, Lane, Peers, TailArchive, VoteStore};
use gavel_raft::limits::NODES_MAX;
use gavel_raft::{Append, Body, LogId, Message, NodeSet, Progress, Runs, TermRun};
use gavel_types::{Index, Nanos, NodeId, planted};

/// Most records that are in flight to one standby as datagrams. Even if they do not pack, they fit
/// in a socket's default receive buffer.
const WINDOW_RECORDS: u64 = 512;
/// The first retransmission timeout (ns). It doubles with each timeout without progress.
const TIMEOUT_NS: u64 = 1_000_000;
const TIMEOUTS_MAX: u32 = 4;
const FALLBACK_NS: u64 = 200_000_000;

/// How an append is to go.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Route {
    Datagrams,
    Stream,
    Later,
}

/// What is in flight to one standby.
#[derive(Clone, Copy, Debug, Default)]
struct Flight {
    /// The last append that went as datagrams. A probe copies its sender and term.
    last: Option<Message>,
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

    /// Notes an append that went on the stream. A datagram must not overtake it.
    pub(crate) fn on_streamed(&mut self, to: NodeId, last: Index) {
        self.flights[usize::from(to.0)].streamed = last;
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    pub(crate) fn route(&mut self, to: NodeId, append: &Append) -> Route {
        let peer =
            self.raft.peer(to).filter(|_| self.peers.datagram_path(to) != DatagramPath::Lost);
        let Some(received) = peer.map(|peer| peer.received) else { return Route::Stream };
        let flight = &mut self.datagram_appends.flights[usize::from(to.0)];
        let fits = append.last.0 <= received.0 + WINDOW_RECORDS
            && self.mono >= flight.fallback_until
            && self.pings.is_near(to)
            && self.builds.reads(to, READS_PACKED)
            && matches!(append.runs.as_slice(), [run] if run.term == self.raft.term())
            && self.window.between(append.prev.index.next(), append.last).is_some();
        match fits {
            true if received >= flight.streamed => Route::Datagrams,
            true if flight.pauses(self.mono) => Route::Later,
            _ => Route::Stream,
        }
    }

    /// Sends an append whose route is [`Route::Datagrams`], and starts the timer.
    pub(crate) fn send_as_datagrams(&mut self, msg: &Message, append: &Append) {
        let term = msg.term;
        let head_bytes = Head::of(msg).bytes().len();
        let room_bytes =
            DATAGRAM_BYTES_MAX - if planted!(self, DatagramTooLong) { 0 } else { head_bytes };
        let mut prev = append.prev;
        while let Some([records, _]) = self.window.between(prev.index.next(), append.last)
            && !records.is_empty()
        {
            let piece = self.outbox.packed.piece(records, room_bytes);
            let last = Index(prev.index.0 + piece.records as u64);
            let runs = Runs::one(TermRun { first_index: prev.index.next(), term });
            let body = Body::Append(Append { prev, last, runs, ..*append });
            let head = Head::of(&Message { body, ..*msg }).packed_if(piece.is_packed);
            self.peers.send(msg.to, Lane::Datagram, head.bytes(), piece.bytes);
            self.traffic.datagram_bytes += (head_bytes + piece.bytes.len()) as u64;
            if last == append.last {
                break;
            }
            prev = LogId { term, index: last };
        }
        let progress = self.progress_of(msg.to);
        let DatagramAppends { flights, timed } = &mut self.datagram_appends;
        let flight = &mut flights[usize::from(msg.to.0)];
        flight.last = Some(*msg);
        if !timed.has(msg.to) {
            timed.insert(msg.to);
            flight.restart(progress, self.mono);
        }
    }

    /// Runs the retransmission timers.
    #[inline]
    pub(crate) fn probe_for_losses(&mut self) {
        for node in self.datagram_appends.timed.iter() {
            if !self.run_timer(node) {
                let timed = &mut self.datagram_appends.timed;
                *timed = timed.without(NodeSet::one(node));
            }
        }
    }

    /// Returns false if the timer is to stop.
    fn run_timer(&mut self, node: NodeId) -> bool {
        let progress = self.progress_of(node);
        let at = usize::from(node.0);
        let last = self.datagram_appends.flights[at].last.filter(|msg| self.is_current(msg));
        let Some(msg @ Message { body: Body::Append(sent), .. }) = last else { return false };
        let flight = &mut self.datagram_appends.flights[at];
        // A later append on the stream reveals a gap as well as a probe does.
        if progress.durable >= sent.last || flight.streamed > sent.last {
            return false;
        }
        if progress != flight.progress {
            flight.restart(progress, self.mono);
        }
        if self.mono < flight.timeout_at {
            return true;
        }
        flight.timeouts += 1;
        flight.timeout_at = Nanos(self.mono.0 + (TIMEOUT_NS << flight.timeouts));
        let falls_back = flight.timeouts == TIMEOUTS_MAX;
        if falls_back {
            flight.fallback_until = Nanos(self.mono.0 + FALLBACK_NS);
        }
        self.send_probe(&msg, sent.last, if falls_back { Lane::Stream } else { Lane::Datagram });
        !falls_back
    }

    /// Sends an empty append behind the last record that was sent, or earlier if the core has gone
    /// back. The standby acknowledges what it has, or rejects the append if it lacks something.
    fn send_probe(&mut self, like: &Message, sent: Index, lane: Lane) {
        let Some(peer) = self.raft.peer(like.to) else { return };
        let index = sent.min(Index(peer.next.0 - 1));
        let Some(term) = self.raft.log().term_at(index) else { return };
        let prev = LogId { term, index };
        let commit = self.raft.commit();
        let body = Body::Append(Append { prev, last: index, runs: Runs::default(), commit });
        self.peers.send(like.to, lane, Head::of(&Message { body, ..*like }).bytes(), &[]);
        self.traffic.loss_probes += 1;
    }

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
