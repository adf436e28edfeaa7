//! Receives frames from peers.
//!
//! ```text
//! frame -> valid? -> an append: can it be applied now? -> core -> records to the sequencer
//!                    no: it is held, and reading pauses briefly
//! ```
//!
//! Invariants: an append goes to the core only when it can be carried out at once: its records fit,
//! the sequencer has finished this node's own term, and the records that it truncates are archived.
//! Limits: one append is held. While it is, others are read only after [`HOLD_NS`], so that
//! heartbeats are answered; further appends are dropped then, and are sent again.
//! Not here: the protocol (gavel-raft); proof of death (evidence.rs).

use crate::builds::READS;
use crate::frame::{Frame, Unpacked};
use crate::links::FromReplicator;
use crate::members::hear;
use crate::notes::{Advert, Note};
use crate::replicator::{EVENTS_PER_CYCLE, Replicator, ReplicatorFault};
use crate::rules::rule_of;
use crate::stamped::ROLE_SLOTS;
use crate::state::{config_of, is_sound};
use alloc::boxed::Box;
use alloc::vec::Vec;
use gavel_contract::{Lane, PEER_FRAME_BYTES_MAX, PeerEvent, Peers, TailArchive, VoteStore};
use gavel_raft::{Accept, Append, Body, Dropped, Input, Message, Runs, TermRun};
use gavel_types::{Index, Nanos, NodeId, planted};

/// How long a held append delays other frames: less than any heartbeat interval.
pub const HOLD_NS: u64 = 1_000_000;

/// Buffers for incoming frames.
#[derive(Debug)]
pub(crate) struct Inbox {
    /// `None` while frames are handled.
    buffers: Option<Box<Buffers>>,
    /// The held frame's sender, length and arrival time.
    holds: Option<(NodeId, usize, Nanos)>,
    /// The lane of the frame that was read last.
    lane: Lane,
}

#[derive(Debug)]
struct Buffers {
    frame: Vec<u8>,
    held: Vec<u8>,
    unpacked: Unpacked,
}

impl Inbox {
    pub(crate) fn new() -> Self {
        let [frame, held] = [(); 2].map(|()| alloc::vec![0; PEER_FRAME_BYTES_MAX]);
        let buffers = Buffers { frame, held, unpacked: Unpacked::new() };
        Self { buffers: Some(Box::new(buffers)), holds: None, lane: Lane::Stream }
    }

    /// True while an append waits.
    #[inline]
    pub(crate) fn is_holding(&self) -> bool {
        self.holds.is_some()
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Handles peers' frames and connection events.
    #[inline]
    pub(crate) fn take_events(&mut self) -> usize {
        let mut buffers = self.inbox.buffers.take().expect("one frame is handled at a time");
        let taken = self.take_events_into(&mut buffers);
        if let Some(_other) = self.inbox.buffers.replace(buffers) {
            unreachable!("their place has stayed empty");
        }
        taken
    }

    #[inline]
    fn take_events_into(&mut self, buffers: &mut Buffers) -> usize {
        let mut taken = 0;
        if let Some((from, bytes, since)) = self.inbox.holds {
            core::hint::cold_path();
            if self.on_frame(from, &buffers.held[..bytes], &mut buffers.unpacked) {
                self.inbox.holds = None;
                taken = 1;
            } else if self.mono.since(since) < HOLD_NS {
                return 0;
            }
        }
        while taken < EVENTS_PER_CYCLE && self.fault.is_none() {
            let Some(event) = self.peers.poll(&mut buffers.frame) else { break };
            taken += 1;
            if let PeerEvent::Frame { from, lane, bytes } = event {
                let (released, control_at) = (self.release_index(), self.control_at);
                self.inbox.lane = lane;
                if !self.take_frame(from, bytes, buffers) {
                    break;
                }
                // Reports leave before the other standbys' acknowledgements are read, and a frame
                // for the control plane gets a cycle of its own. But no timer is judged before all
                // frames are read.
                if self.mono < control_at && (!self.is_steady() || self.has_released_all(released))
                {
                    break;
                }
            } else {
                self.on_connection_event(event);
            }
        }
        taken
    }

    /// True if the leader's last record is released, and was not `before`.
    fn has_released_all(&self, before: Index) -> bool {
        let last = self.window.last();
        before < last && self.release_index() == last
    }

    #[cold]
    fn on_connection_event(&mut self, event: PeerEvent) {
        self.look_at_clocks();
        self.unsettle();
        match event {
            PeerEvent::Up(node) => self.on_peer_up(node),
            PeerEvent::Down(node) => self.on_peer_down(node),
            PeerEvent::Refused(node) => self.on_probe_refused(node),
            PeerEvent::Frame { .. } => unreachable!("a frame is no event of a connection"),
        }
    }

    /// Handles the frame that was just read. False if it is now held.
    #[inline]
    fn take_frame(&mut self, from: NodeId, bytes: usize, buffers: &mut Buffers) -> bool {
        let is_taken = self.on_frame(from, &buffers.frame[..bytes], &mut buffers.unpacked);
        if is_taken || self.inbox.holds.is_some() {
            return true;
        }
        core::hint::cold_path();
        core::mem::swap(&mut buffers.frame, &mut buffers.held);
        self.inbox.holds = Some((from, bytes, self.mono));
        self.unsettle();
        false
    }

    /// Handles one frame. False if the frame must wait.
    fn on_frame(&mut self, from: NodeId, bytes: &[u8], unpacked: &mut Unpacked) -> bool {
        if Note::is_one(bytes) {
            self.on_note(from, bytes);
            return true;
        }
        match &Frame::read(bytes, unpacked) {
            Ok(frame) if frame.msg.from == from => self.on_message(from, frame),
            _ => {
                self.counts.malformed += 1;
                true
            }
        }
    }

    /// Handles a consensus message. False if it must wait.
    fn on_message(&mut self, from: NodeId, frame: &Frame<'_>) -> bool {
        if self.ignores(frame.msg) {
            return true;
        }
        let is_data = matches!(frame.msg.body, Body::Append(_) | Body::AppendAck(_));
        if !is_data || frame.has_config || frame.has_rule || !self.is_steady() {
            core::hint::cold_path();
            self.look_at_clocks();
            self.unsettle();
            if let Body::Heartbeat { round, .. } = frame.msg.body {
                self.heartbeat_lanes.on_heartbeat(round, self.inbox.lane);
            }
        }
        if let Body::Append(append) = &frame.msg.body
            && frame.msg.term >= self.raft.term()
            && !self.can_take(frame.msg, append)
        {
            return false;
        }
        if let Body::Snapshot { mark } = frame.msg.body
            && planted!(self, CommitUnreported)
            && mark.index > self.raft.commit()
        {
            self.fetch(from, mark);
            return true;
        }
        self.traffic.count(frame.msg, self.mono);
        let before = self.life_of(from);
        if !frame.has_config {
            self.step(Input::Message(frame.msg, &[]));
        } else if !self.step_with_configs(frame) {
            self.counts.malformed += 1;
            return true;
        }
        if let Some(accept) = self.out.accept {
            self.accept(&accept, frame);
        }
        if self.out.dropped.is_none() && frame.msg.body.is_of_leader() {
            self.fitness.led_at = Some(self.mono);
        }
        match self.out.dropped {
            Some(Dropped::Contradiction | Dropped::TwoLeaders) => {
                self.fail(ReplicatorFault::Contradiction(from));
            }
            Some(_) => self.counts.dropped += 1,
            None => self.is_alive(frame.msg, before),
        }
        if matches!(frame.msg.body, Body::AppendAck(_)) {
            self.follow_progress(from);
            self.publish_if_steady();
        }
        true
    }

    /// Gives the core an append with the configurations among its records. False if one is unsound.
    #[cold]
    fn step_with_configs(&mut self, frame: &Frame<'_>) -> bool {
        let mut configs = core::mem::take(&mut self.members.heard);
        configs.clear();
        hear(frame.records.iter().filter_map(config_of), &mut configs);
        let are_sound = configs.iter().all(|at| is_sound(&at.config));
        if are_sound {
            self.step(Input::Message(frame.msg, &configs));
        }
        self.members.heard = configs;
        are_sound
    }

    /// Handles a peer's [`Note`].
    #[cold]
    fn on_note(&mut self, from: NodeId, bytes: &[u8]) {
        self.look_at_clocks();
        self.unsettle();
        match Note::read(bytes, from, self.raft.id()) {
            Some(Note::Summary(summary)) => self.on_summary(from, summary),
            Some(Note::Hello(hello)) => self.on_hello(from, hello),
            Some(_) if self.history.others.has(from) || self.stands_apart() => {}
            Some(Note::Ask(mark, offset_bytes)) => self.on_ask(from, mark, offset_bytes),
            Some(Note::Part { mark, offset_bytes, file_bytes, config, bytes }) => {
                self.on_part(mark, (offset_bytes, file_bytes), config, bytes);
            }
            Some(Note::Advert(advert)) => self.on_advert(from, &advert),
            Some(Note::Ping { number, durable, health }) => {
                self.on_ping(from, number, durable, health)
            }
            Some(Note::Pong(pong)) => {
                self.pings.hear(from, pong, self.utc);
                if self.raft.leader() == Some(from) {
                    self.versions.announce(pong.rules_next);
                }
            }
            Some(Note::Slice(slice)) => self.on_slice(from, slice),
            Some(Note::Linger(allows)) => self.on_linger(from, allows),
            Some(Note::RoundWanted) => self.on_round_wanted(),
            Some(Note::SnapshotWanted(beyond)) => self.on_snapshot_wanted(from, beyond),
            Some(Note::SnapshotOffer(mark)) => self.on_snapshot_offer(from, mark),
            Some(Note::Roster { term, disk, bytes }) => self.on_roster(from, term, disk, bytes),
            Some(Note::LeadWanted(term)) => self.on_lead_wanted(from, term),
            None => self.counts.malformed += 1,
        }
    }

    fn on_advert(&mut self, from: NodeId, advert: &Advert) {
        // Such a member could not read this node's appends, so this node must never lead it.
        if advert.reads < READS && self.raft.leader() == Some(from) {
            return self.fail(ReplicatorFault::OlderLeader(from));
        }
        self.builds.hear(from, *advert);
        self.on_digest(from, advert);
    }

    /// True if an append can be applied in full right now.
    fn can_take(&mut self, msg: &Message, append: &Append) -> bool {
        if self.leads.is_some() || self.ends_due > 0 || self.has_late {
            // Pass on only the higher term: it deposes this node, and the sequencer stops.
            if msg.term > self.raft.term() {
                self.step(Input::Message(&Message { body: Body::TermOver, ..*msg }, &[]));
            }
            return false;
        }
        let records = (append.last.0 - append.prev.index.0) as usize;
        if !self.links.inputs.has_room(records + ROLE_SLOTS + 1) {
            return false;
        }
        if append.prev == self.raft.log().last() {
            return true;
        }
        match self.first_cut(append).and_then(|first| self.first_exposed(first)) {
            Some(first) if !planted!(self, TailNotArchived) => self.tail.has(&self.window, first),
            _ => true,
        }
    }

    /// The first record that accepting an append would truncate, if any.
    #[cold]
    fn first_cut(&self, append: &Append) -> Option<Index> {
        let log = self.raft.log();
        let prev = append.prev;
        if log.term_at(prev.index) != Some(prev.term) && prev.index >= self.raft.commit() {
            return None;
        }
        let from = prev.index.max(log.base().index);
        let theirs = append.runs.as_slice();
        let mut runs = Runs::default();
        for (place, run) in theirs.iter().enumerate() {
            let last =
                theirs.get(place + 1).map_or(append.last, |next| Index(next.first_index.0 - 1));
            if last > from {
                runs.push(TermRun {
                    first_index: run.first_index.max(from.next()),
                    term: run.term,
                });
            }
        }
        log.conflict(runs.as_slice(), append.last)
    }

    /// The first record from `first` on that may have been acknowledged to clients before its
    /// commit.
    pub(crate) fn first_exposed(&self, first: Index) -> Option<Index> {
        let runs = self.raft.log().runs();
        let last = self.raft.log().last().index;
        let ends =
            |place: usize| runs.get(place + 1).map_or(last, |next| Index(next.first_index.0 - 1));
        let mut behind = runs.iter().enumerate().filter(|(place, _)| ends(*place) >= first);
        behind
            .find(|(_, run)| self.exposed_terms.has(run.term))
            .map(|(_, run)| run.first_index.max(first))
    }

    /// Takes an append's records into the log.
    #[inline(never)]
    fn accept(&mut self, accept: &Accept, frame: &Frame<'_>) {
        let Body::Append(append) = &frame.msg.body else { return };
        if self.window.last() > accept.keep {
            self.window.cut(accept.keep);
            self.rules.cut(accept.keep);
            self.tail.changed();
            self.cut(accept.keep, self.generation());
        }
        let skip = (accept.keep.0 - append.prev.index.0) as usize;
        let count = (accept.last.0 - accept.keep.0) as usize;
        let records = &frame.records[skip..][..count];
        let mut time = self.window.last_time();
        let refused = records.iter().enumerate().find_map(|(nth, record)| {
            if core::mem::replace(&mut time, record.stamp.time) > record.stamp.time {
                return Some((nth, ReplicatorFault::UnreadableRecord(record.stamp.index)));
            }
            Some((nth, self.versions.admit(record)?))
        });
        let admitted = &records[..refused.as_ref().map_or(count, |(nth, _)| *nth)];
        self.window.extend(admitted);
        self.links.inputs.extend(admitted.iter().copied().map(FromReplicator::Append));
        if let Some((_, fault)) = refused {
            return self.fail(fault);
        }
        self.drop_fetch();
        if frame.has_rule {
            records.iter().filter_map(rule_of).for_each(|at| self.rules.hear(at));
        }
        assert!(self.window.last() == self.raft.log().last().index, "core and host know one log");
    }
}
