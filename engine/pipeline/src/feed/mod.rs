//! The feed agent: takes the executor's messages once their records are committed, and keeps them
//! in each channel's *history* for re-requests. At the primary it also sends them as MoldUDP64 to
//! each *outlet*: a multicast group, or a subscriber's address.
//!
//! Inputs -> outputs: `executor_to_feed`, `commit`, the lease -> the history, packets.
//! Invariants: no message leaves, or can be asked for, before its record is committed, even where
//! reports may leave earlier. No outlet and no reader holds back the executor.
//! Limits: [`MESSAGES_PER_CYCLE`], [`PACKETS_PER_CYCLE`]; nothing is allocated after the start.
//! Not here: the messages and their numbers (gavel-session), sockets.

mod packet_batch;
mod retransmission_buffer;
#[cfg(test)]
mod tests;

pub use retransmission_buffer::{FeedHead, FeedHistory, Rerequest};

use alloc::vec::Vec;
use gavel_contract::{AT_ONCE, Agent, FeedPlan, Lines, NEVER, Now};
use gavel_link::{Lease, Reader, Watermark, Writer, touched_ring};
use gavel_session::FeedStatus;
use gavel_types::limits::FEED_BURST;
use gavel_types::{FeedChannel, FeedMessage, FeedSession, Nanos, planted};
use gavel_wire::feed::mold::{END_OF_SESSION, Header};
use packet_batch::{Batch, Writers};
use retransmission_buffer::Recorder;

/// Most messages taken in one duty cycle: as many as the executor makes in one.
const MESSAGES_PER_CYCLE: usize = crate::WORK_PER_CYCLE as usize;
/// Another core has written the messages, so they are prefetched this far ahead.
const PREFETCH_MESSAGES: usize = 12;
/// The packets after which a channel ends its duty cycle. They hold more than
/// [`MESSAGES_PER_CYCLE`] messages.
const PACKETS_PER_CYCLE: usize = 64;
/// How many of the newest messages a new primary sends again, in case the old one did not.
const REPEATED_MESSAGES: u64 = 2_048;
/// The time from the last packet to the first heartbeat (ns); short, so that subscribers soon
/// notice a lost packet. The interval then doubles, up to [`HEARTBEAT_NS_MAX`].
const HEARTBEAT_NS_MIN: u64 = 25_000_000;
const HEARTBEAT_NS_MAX: u64 = 900_000_000;
/// How many End of Session packets follow an outlet's last message at once.
const END_REPEATS: usize = 3;
/// For how long End of Session is then repeated, at the pace of heartbeats (ns).
const END_LINGER_NS: u64 = 10_000_000_000;
/// How long a new session waits for a full outlet to take the previous session's last messages
/// (ns).
const SESSION_WAIT_NS: u64 = 20_000_000;

/// The agent's links, and the histories that recovery has filled.
#[derive(Debug)]
pub struct FeedLinks {
    messages: Reader<FeedMessage>,
    commit: Watermark,
    /// The leader's lease, without which nothing is sent. `None` on a single node: it always sends.
    pub lease: Option<Lease>,
    recorders: [Recorder; 2],
}

impl FeedLinks {
    /// Makes the links for a feed that continues from `status`, and the executor's end of the ring.
    pub(crate) fn new(
        plan: &FeedPlan,
        status: &FeedStatus,
        (commit, lease): (Watermark, Option<Lease>),
    ) -> (Self, Writer<FeedMessage>) {
        assert!(plan.ring_slots >= 2 * FEED_BURST, "the feed's ring holds more than one step");
        let (writer, messages) = touched_ring(plan.ring_slots, FeedMessage::EMPTY);
        let recorders = FeedChannel::BOTH.map(|channel| {
            let next = status.next[channel as usize];
            Recorder::new(channel, plan.history_messages, status.session, next)
        });
        (Self { messages, commit, lease, recorders }, writer)
    }

    /// Adds to the history a message that recovery has made by replaying the log.
    pub(crate) fn restore(&mut self, message: &FeedMessage) {
        self.recorders[message.channel as usize].record(message);
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.recorders.iter().map(Recorder::memory_bytes).sum()
    }

    /// The history of each channel.
    #[must_use]
    pub fn histories(&self) -> [FeedHistory; 2] {
        self.recorders.each_ref().map(|recorder| recorder.history.clone())
    }
}

/// A timer whose interval doubles from [`HEARTBEAT_NS_MIN`] to [`HEARTBEAT_NS_MAX`].
#[derive(Clone, Copy, Debug)]
struct Pace {
    due: Nanos,
    interval_ns: u64,
}

impl Pace {
    fn starting(now: Nanos) -> Self {
        Self { due: Nanos(now.0 + HEARTBEAT_NS_MIN), interval_ns: HEARTBEAT_NS_MIN }
    }

    /// True if the timer is due, in which case it is set again.
    fn fires(&mut self, now: Nanos) -> bool {
        let is_due = now >= self.due;
        if is_due {
            self.interval_ns = (2 * self.interval_ns).min(HEARTBEAT_NS_MAX);
            self.due = Nanos(now.0 + self.interval_ns);
        }
        is_due
    }
}

/// The End of Session packet of the session that ended last. It is repeated beside the next
/// session's packets, so that a subscriber who lost the last messages learns of them.
#[derive(Clone, Copy, Debug)]
struct LastEnd {
    header: Header,
    ended_at: Nanos,
    pace: Pace,
}

/// What one channel has sent.
#[derive(Debug)]
struct Sender {
    channel: FeedChannel,
    /// The feed session whose messages are being sent.
    session: FeedSession,
    /// By outlet: the number of the next message to send.
    cursors: Vec<u64>,
    heartbeat: Pace,
    last_end: Option<LastEnd>,
    /// A bit for each outlet that was sent End of Session.
    ended: u64,
}

/// Publishes the feed.
#[derive(Debug)]
pub struct Feed<L> {
    links: FeedLinks,
    lines: L,
    senders: [Sender; 2],
    writers: Writers,
    /// Since when a new session has waited for the previous session's last messages to be sent.
    waits_since: Option<Nanos>,
    /// Whether the node led in the last duty cycle.
    is_leading: bool,
    /// When the next duty cycle is due without new input (monotone).
    timer_at: Nanos,
    #[cfg(feature = "mutate")]
    mutation: Option<crate::Mutation>,
}

impl<L: Lines> Feed<L> {
    #[must_use]
    pub fn new(mut links: FeedLinks, lines: L) -> Self {
        links.recorders.iter_mut().for_each(Recorder::publish_head);
        let senders = FeedChannel::BOTH.map(|channel| {
            let FeedHead { session, next, .. } = links.recorders[channel as usize].head;
            let cursors =
                alloc::vec![next.saturating_sub(REPEATED_MESSAGES); lines.outlets(channel)];
            let heartbeat = Pace::starting(Nanos(0));
            Sender { channel, session, cursors, heartbeat, last_end: None, ended: 0 }
        });
        Self {
            links,
            lines,
            senders,
            writers: Writers::default(),
            waits_since: None,
            is_leading: false,
            timer_at: AT_ONCE,
            #[cfg(feature = "mutate")]
            mutation: None,
        }
    }

    /// Plants a bug, to test the simulator's checkers.
    #[cfg(feature = "mutate")]
    pub fn plant(&mut self, mutation: crate::Mutation) {
        self.mutation = Some(mutation);
    }

    fn leads_at(&self, now: Nanos) -> bool {
        self.links.lease.as_ref().is_none_or(|lease| lease.until() > now)
    }

    /// Moves committed messages into the histories, and returns how many.
    fn take(&mut self, now: Nanos, is_leading: bool) -> usize {
        let commit = self.links.commit.read().index;
        let mut taken = 0;
        let is_ungated = planted!(self, FeedAheadOfCommit);
        let FeedLinks { messages, recorders, .. } = &mut self.links;
        while taken < MESSAGES_PER_CYCLE
            && let Some(message) = messages.peek().filter(|it| it.index <= commit || is_ungated)
        {
            gavel_simd::prefetch_whole(core::slice::from_ref(message), PREFETCH_MESSAGES);
            let at = message.channel as usize;
            let recorder = &mut recorders[message.channel as usize];
            if message.session != recorder.head.session {
                let owes_end =
                    is_leading && recorder.head.is_ended && !self.senders[at].is_end_sent();
                if owes_end && now.since(*self.waits_since.get_or_insert(now)) < SESSION_WAIT_NS {
                    break;
                }
                self.waits_since = None;
            }
            recorder.record(message);
            if recorder.head.is_ended {
                let header =
                    Header { session: recorder.name, first: message.number, count: END_OF_SESSION };
                self.senders[at].last_end =
                    Some(LastEnd { header, ended_at: now, pace: Pace::starting(now) });
            }
            messages.pop();
            taken += 1;
        }
        if taken > 0 {
            recorders.iter_mut().for_each(Recorder::publish_head);
        }
        taken
    }
}

impl Sender {
    /// Moves each outlet's position into the current session, past messages that the history has
    /// dropped, and on a standby past all but the newest [`REPEATED_MESSAGES`].
    fn follow(&mut self, head: &FeedHead, is_leading: bool) {
        if self.session != head.session {
            self.session = head.session;
            self.ended = 0;
            self.cursors.fill(0);
        }
        let repeated = if is_leading { 0 } else { head.next.saturating_sub(REPEATED_MESSAGES) };
        self.cursors.iter_mut().for_each(|cursor| *cursor = head.first.max(repeated).max(*cursor));
    }

    /// Sends each outlet the messages that it lacks. Returns how many packets any outlet accepted.
    fn send(&mut self, from: &Recorder, writers: &mut Writers, lines: &mut impl Lines) -> usize {
        // Each round serves the outlets that lag most, apart from those that have no room.
        let next = from.head.next;
        let mut full = 0_u64;
        let mut packets = 0;
        while packets < PACKETS_PER_CYCLE {
            let open = self.cursors.iter().enumerate().filter(|(at, _)| full & 1 << at == 0);
            let Some(first) = open.map(|(_, it)| *it).min().filter(|it| *it < next) else { break };
            let batch = Batch::fill(from, first, writers);
            let mut most = 0;
            for (at, cursor) in self.cursors.iter_mut().enumerate() {
                if *cursor == first && full & 1 << at == 0 {
                    let sent = lines.send_batch(self.channel, at, batch.packets());
                    full |= u64::from(sent < batch.packets().len()) << at;
                    *cursor = batch.next_after[sent];
                    most = most.max(sent);
                }
            }
            packets += most;
        }
        packets
    }

    /// Sends each outlet a heartbeat when one is due, or the end of the session once it has taken
    /// all messages.
    fn signal(&mut self, from: &Recorder, now: Nanos, lines: &mut impl Lines) {
        let is_due = self.heartbeat.fires(now);
        if !is_due && !from.head.is_ended {
            return;
        }
        for (at, first) in self.cursors.iter().copied().enumerate() {
            let ends = from.head.is_ended && first == from.head.next;
            let (count, repeats) =
                if ends { (END_OF_SESSION, END_REPEATS) } else { (0, is_due.into()) };
            if self.ended & 1 << at == 0 {
                let header = Header { session: from.name, first, count }.bytes();
                (0..repeats).for_each(|_| _ = lines.send(self.channel, at, &header));
                self.ended |= u64::from(ends) << at;
            }
        }
    }

    fn repeat_last_end(&mut self, now: Nanos, lines: &mut impl Lines) {
        self.last_end.take_if(|end| now.since(end.ended_at) > END_LINGER_NS);
        if let Some(end) = &mut self.last_end
            && end.pace.fires(now)
        {
            let packet = end.header.bytes();
            (0..self.cursors.len()).for_each(|at| _ = lines.send(self.channel, at, &packet));
        }
    }

    /// When there is something to send without a new message. A full outlet is polled.
    fn timer_at(&self, head: &FeedHead) -> Nanos {
        if self.cursors.iter().any(|cursor| *cursor < head.next) {
            return AT_ONCE;
        }
        self.last_end.map_or(NEVER, |end| end.pace.due).min(self.heartbeat.due)
    }

    fn is_end_sent(&self) -> bool {
        self.ended.count_ones() as usize == self.cursors.len()
    }
}

impl<L: Lines> Agent for Feed<L> {
    fn name(&self) -> &'static str {
        "feed"
    }

    fn due_at(&mut self, now: Nanos) -> Nanos {
        let is_ungated = planted!(self, FeedAheadOfCommit);
        let is_ready = |it: &FeedMessage| it.index <= self.links.commit.index() || is_ungated;
        let has_input = self.links.messages.peek().is_some_and(is_ready);
        if has_input || self.leads_at(now) != self.is_leading { AT_ONCE } else { self.timer_at }
    }

    fn duty_cycle(&mut self, now: Now) -> usize {
        let is_leading = self.leads_at(now.mono);
        self.is_leading = is_leading;
        self.timer_at = NEVER;
        let mut work = self.take(now.mono, is_leading);
        for (sender, recorder) in self.senders.iter_mut().zip(&self.links.recorders) {
            sender.follow(&recorder.head, is_leading);
            if !is_leading || sender.session == FeedSession::NONE {
                continue;
            }
            let packets = sender.send(recorder, &mut self.writers, &mut self.lines);
            if packets > 0 {
                sender.heartbeat = Pace::starting(now.mono);
            }
            sender.repeat_last_end(now.mono, &mut self.lines);
            sender.signal(recorder, now.mono, &mut self.lines);
            self.timer_at = self.timer_at.min(sender.timer_at(&recorder.head));
            work += packets;
        }
        work
    }
}
