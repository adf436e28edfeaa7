//! Sends messages to peers, and chooses the lane for each.
//!
//! | lane | messages |
//! |---|---|
//! | stream | large appends, and those of a standby that is behind; read indexes |
//! | datagram | other appends (datagram_appends.rs); acknowledgements, of which the last counts |
//! | datagram, or both | heartbeats and their answers (heartbeat_lanes.rs) |
//! | both | all others: a full stream must not delay them, and a lost datagram must not lose them |
//!
//! Inputs -> outputs: the core's messages -> frames.
//! Invariants: no message leaves before the hard state that it depends on is durable; an append has
//! the records of this leader's log, or does not leave.
//! Not here: queues of waiting messages (outbox.rs).

use crate::datagram_appends::Route;
use crate::encoded_append::Layout;
use crate::frame::{HEAD_BYTES_MAX, Head};
use crate::replicator::Replicator;
use gavel_contract::{
    CopyRule, DATAGRAM_BYTES_MAX, DatagramPath, Lane, Peers, TailArchive, VoteStore,
};
use gavel_raft::{Append, Body, LogId, Message, PeerState, Role, Runs, Send};
use gavel_types::{LogRecord, NodeId, planted};

/// The result of trying to send an append.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Shipped {
    Sent,
    /// The stream's buffer is full, or the peer is not connected.
    NoRoom,
    /// The records are not in memory.
    NoRecords,
}

/// The most bytes that an append takes with its records unpacked.
fn plain_bytes_max(append: &Append) -> usize {
    HEAD_BYTES_MAX + (append.last.0 - append.prev.index.0) as usize * size_of::<LogRecord>()
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Sends the messages that have waited for the hard state, if it is durable now.
    pub(crate) fn send_waiting(&mut self) {
        while let Some(msg) = self.outbox.ready(self.votes.durable()) {
            self.post(&msg);
        }
    }

    /// Sends the core's new messages, and the parked appends that can leave.
    pub(crate) fn send_all(&mut self) {
        let durable = self.votes.durable();
        // The list leaves `self` for a moment, so that its messages can be read in place.
        let mut sends = core::mem::take(&mut self.out.send);
        for (place, send) in sends.iter().enumerate() {
            if self.is_superseded(&send.msg, sends.get(place + 1)) {
                continue;
            }
            if Some(send.after) <= durable || planted!(self, SendsBeforeVote) {
                self.post(&send.msg);
            } else {
                core::hint::cold_path();
                self.outbox.wait(*send);
            }
        }
        core::mem::swap(&mut self.out.send, &mut sends);
        if !self.append_delay.is_waiting {
            for node in self.outbox.parked_for().iter() {
                self.ship_parked(node);
            }
            if self.outbox.announces_all {
                self.announce_commit_to_all();
            }
        }
        self.peers.flush();
    }

    #[inline(never)]
    fn announce_commit_to_all(&mut self) {
        if let Some(append) = self.outbox.last_append {
            for to in self.raft.config().members().iter() {
                self.announce_commit(&Message { to, ..append });
            }
        }
    }

    /// From now on standbys learn of each commit at once, and not with the next append or
    /// heartbeat. For clusters whose standbys serve clients.
    pub fn announce_commits(&mut self) {
        self.outbox.announces_all = true;
    }

    /// True of an acknowledgement that a later one makes redundant: the next message of this cycle,
    /// or under `quorum` the one that follows the journal's write.
    fn is_superseded(&mut self, msg: &Message, next: Option<&Send>) -> bool {
        let Body::AppendAck(progress) = msg.body else { return false };
        let is_followed = next.is_some_and(|next| {
            matches!(next.msg.body, Body::AppendAck(_)) && next.msg.term == msg.term
        });
        if is_followed {
            return true;
        }
        let durable = (msg.term, progress.durable);
        let is_known = core::mem::replace(&mut self.outbox.acknowledged, durable) == durable;
        is_known
            && progress.durable < progress.received
            && self.rules.now().rule == CopyRule::QUORUM
    }

    fn post(&mut self, msg: &Message) {
        match &msg.body {
            Body::Append(append) if append.last > append.prev.index => {
                if self.outbox.announces_all {
                    self.outbox.last_append = Some(*msg);
                }
                let is_due = !self.outbox.parked_for().has(msg.to) && !self.append_delay.is_waiting;
                if self.is_current(msg) && !(is_due && self.ship(msg, append) == Shipped::Sent) {
                    core::hint::cold_path();
                    self.outbox.park(*msg);
                }
            }
            &Body::ReadAnswer { context, index } => {
                let index = index.filter(|_| self.is_current(msg));
                let index = index.and_then(|index| self.covering_released(index));
                self.announce_commit(msg);
                self.say(&Message { body: Body::ReadAnswer { context, index }, ..*msg });
            }
            _ => self.say(msg),
        }
    }

    /// Sends the receiver of this message an empty append, so that its read does not wait for the
    /// next heartbeat to learn the commit index.
    #[inline(never)]
    fn announce_commit(&mut self, msg: &Message) {
        let commit = self.raft.commit();
        let peer = self.raft.peer(msg.to);
        let was_sent = peer.is_some_and(|it| it.state == PeerState::Replicate && it.next > commit)
            && !self.outbox.parked_for().has(msg.to);
        if was_sent
            && self.is_current(msg)
            && let Some(term) = self.raft.log().term_at(commit)
            && core::mem::replace(&mut self.outbox.announced[usize::from(msg.to.0)], commit)
                < commit
        {
            let prev = LogId { term, index: commit };
            let append = Append { prev, last: commit, runs: Runs::default(), commit };
            self.say(&Message { body: Body::Append(append), ..*msg });
        }
    }

    /// True if this node still leads in the message's term. An older term's appends name records
    /// that may have been replaced.
    pub(crate) fn is_current(&self, msg: &Message) -> bool {
        self.raft.role() == Role::Leader && msg.term == self.raft.term()
    }

    #[inline(never)]
    fn say(&mut self, msg: &Message) {
        let mut head = Head::EMPTY;
        head.set(msg);
        let lanes = match msg.body {
            Body::Append(_) | Body::Read { .. } | Body::ReadAnswer { .. } => {
                [Some(Lane::Stream), None]
            }
            Body::AppendAck(_) => [Some(Lane::Datagram), None],
            _ if self.is_datagram_enough(msg) => [Some(Lane::Datagram), None],
            _ => [Some(Lane::Datagram), Some(Lane::Stream)],
        };
        let mut is_sent = false;
        for lane in lanes.into_iter().flatten() {
            is_sent |= self.peers.send(msg.to, lane, head.bytes(), &[]);
        }
        if !is_sent && lanes[1].is_none() {
            self.peers.send(msg.to, Lane::Stream, head.bytes(), &[]);
        }
    }

    /// True of a heartbeat of a leader in office, or an answer, while datagrams arrive.
    #[cold]
    fn is_datagram_enough(&mut self, msg: &Message) -> bool {
        let needs_stream = match msg.body {
            Body::Heartbeat { round, is_open: true, .. } => {
                let answered = self.raft.peer(msg.to).map_or(0, |peer| peer.round);
                self.heartbeat_lanes.needs_stream(msg.to, (round, answered), self.mono)
            }
            Body::HeartbeatAck { round, .. } => self.heartbeat_lanes.answer_needs_stream(round),
            _ => true,
        };
        !needs_stream && self.peers.datagram_path(msg.to) != DatagramPath::Lost
    }

    /// Sends an append with its records.
    fn ship(&mut self, msg: &Message, append: &Append) -> Shipped {
        let to = msg.to;
        let route = self.route(to, append);
        let layout = match route {
            Route::Later => return Shipped::NoRoom,
            // Room is checked first, so that a parked append is not packed again in every cycle.
            Route::Stream if self.peers.room_bytes(to) < plain_bytes_max(append) => {
                return Shipped::NoRoom;
            }
            Route::Datagrams => {
                let surplus = if planted!(self, DatagramTooLong) { HEAD_BYTES_MAX } else { 0 };
                Layout::Split { frame_bytes_max: DATAGRAM_BYTES_MAX + surplus }
            }
            Route::Stream | Route::OneDatagram => Layout::Packed,
        };
        if !self.outbox.encoded.holds(msg, append, layout) && !self.encode(msg, append, layout) {
            return Shipped::NoRecords;
        }
        let bytes = self.outbox.encoded.total_bytes();
        let lane = match route {
            Route::Datagrams => Lane::Datagram,
            Route::OneDatagram if bytes <= DATAGRAM_BYTES_MAX => Lane::Datagram,
            _ => Lane::Stream,
        };
        let is_sent =
            self.outbox.encoded.send_to(to, |frame| self.peers.send(to, lane, frame, &[]));
        match lane {
            // A datagram that the port refuses counts as lost on the way.
            Lane::Datagram => {
                self.traffic.datagram_bytes += bytes as u64;
                self.on_datagrams_sent(to, append.last);
            }
            Lane::Stream if is_sent => {
                self.traffic.stream_bytes += bytes as u64;
                self.datagram_appends.on_streamed(to, append.last);
            }
            Lane::Stream => return Shipped::NoRoom,
        }
        Shipped::Sent
    }

    /// Encodes an append. False if its records are not in memory.
    fn encode(&mut self, msg: &Message, append: &Append, layout: Layout) -> bool {
        let outbox = &mut self.outbox;
        let from = append.prev.index.next();
        let records: &[LogRecord] = match outbox.shelf.with(&self.window, from, append.last) {
            Some([all, [], []]) => all,
            Some(pieces) => {
                outbox.joined.clear();
                pieces.iter().for_each(|piece| outbox.joined.extend_from_slice(piece));
                &outbox.joined
            }
            None => return false,
        };
        // The window is the log's own end, but the disk may hold records that were replaced.
        let is_ours = |record: &LogRecord| {
            self.raft.log().term_at(record.stamp.index) == Some(record.stamp.term)
        };
        let are_ours = from >= self.window.first()
            || records.first().is_some_and(is_ours) && records.last().is_some_and(is_ours);
        if are_ours {
            outbox.encoded.encode(msg, append, records, layout);
        }
        are_ours
    }

    /// Sends a node's parked appends, as far as buffer space and records are available.
    #[inline(never)]
    fn ship_parked(&mut self, node: NodeId) {
        while let Some(msg) = self.outbox.next_parked(node) {
            let Body::Append(append) = msg.body else { unreachable!("only appends are parked") };
            if !self.is_current(&msg) {
                self.outbox.unpark(node);
                continue;
            }
            match self.ship(&msg, &append) {
                Shipped::Sent => self.outbox.unpark(node),
                Shipped::NoRoom => return,
                Shipped::NoRecords => {
                    self.outbox.ask(&mut self.links.supply, &msg, &append);
                    return;
                }
            }
        }
    }

    /// Takes what was read from the log on disk for a node that is far behind.
    pub(crate) fn take_supply(&mut self) -> usize {
        self.outbox.take_supply(&mut self.links.supply, &self.window)
    }
}
