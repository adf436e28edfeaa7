//! One connection's outgoing side.
//!
//! Three sources feed a connection: unsequenced messages (`control`), a retransmission, and the
//! session's live reports. They alternate only at frame boundaries. An announced retransmission
//! holds back the live reports; control messages go between frames. Reports come from the session's
//! retransmission window or, if they have left it, from pages of stored reports.
//!
//! Terms: *envelope stamps* are the term and log progress put on a report when it is sent; a *page*
//! is a buffer of reports read back from disk; the *shadow* is a second copy of the state machine
//! that follows the log on disk and writes snapshots; a *schema numbering* is the set of message
//! codes of a client's protocol version.

mod batched_output;
mod schema_conversion;

use super::connection_ack_rule::Gate;
use super::partial_frame::Unfinished;
use super::past_fills::FillsAnswer;
use super::resend::{Announce, Resend};
use super::resend_window::{Cursor, Windows, frame_length};
use crate::resend_fetch_messages::{Flow, Page};
use alloc::boxed::Box;
use gavel_contract::{Deadline, Egress as Port, Sent};
use gavel_types::{ConnId, Nanos, ReportNo, SessionSlot, SessionUuid, TerminationCode};
use gavel_wire::server::Reads;
use gavel_wire::server::{self, Stamps};

/// Bytes of unsequenced messages that may wait on one connection. A client that provokes more
/// without reading is closed.
pub(super) const CONTROL_BYTES: usize = 2_048;

/// The delay before a send is retried on a full socket (ns), to avoid wasted system calls.
const RETRY_NS: u64 = 20_000;
/// The retry delay for an abandoned connection, whose socket may stay full for seconds (ns).
const ABANDONED_RETRY_NS: u64 = 1_000_000;

/// Most bytes of live frames that are copied, for another schema or other stamps, while the socket
/// is full. Kept small, because what the socket does not accept is copied again.
const LIVE_COPY_BYTES: usize = 4_096;

const _: () =
    assert!(LIVE_COPY_BYTES >= server::MAX_SERVER_FRAME_BYTES + server::RETOLD_GROWTH_MAX);
const _: () = assert!(LIVE_COPY_BYTES <= super::SCRATCH_BYTES);

/// Most sends per connection in one turn, each at most one chunk of the pool. This keeps a fast
/// reader from delaying the others.
const SENDS_PER_TURN: usize = 4;
/// Most sends in one turn of a retransmission, which always has full chunks to send.
const RESENDS_PER_TURN: usize = 2;

/// A connection's life cycle.
///
/// | from | on | to |
/// |---|---|---|
/// | Free | the first request or answer for a connection | Open |
/// | Open | a slow reader or a broken socket | Stuck |
/// | Open | its close | Draining |
/// | Stuck | its close | Abandoned |
/// | any | a dismissal | AbandonedTerminating |
/// | Draining, Abandoned | all output is sent | Terminating, AbandonedTerminating |
/// | Draining, Terminating | `until` passes, or a slow reader | Abandoned, AbandonedTerminating |
/// | Closing | Terminate is sent, the socket breaks, or `until` passes once abandoned | Free |
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LinkState {
    /// No connection uses this slot.
    Free,
    /// Carries frames.
    Open,
    /// Takes no more reports; waits for the gateway to close it.
    Stuck,
    /// Sends what is left, then Terminate, then FIN. It has time until `until` (monotone).
    Closing { until: Nanos, step: CloseStep },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CloseStep {
    /// Sends its pending output. Terminate will have this code.
    Draining(TerminationCode),
    /// Terminate is queued.
    Terminating,
    /// Sends only the rest of a partly sent frame. Terminate will have this code.
    Abandoned(TerminationCode),
    AbandonedTerminating,
}

impl LinkState {
    #[inline]
    pub(super) fn is_abandoned(self) -> bool {
        use CloseStep::{Abandoned, AbandonedTerminating};
        matches!(self, Self::Closing { step: Abandoned(_) | AbandonedTerminating, .. })
    }

    /// True once Terminate is queued, which no message may follow.
    pub(super) fn has_terminated(self) -> bool {
        use CloseStep::{AbandonedTerminating, Terminating};
        matches!(self, Self::Closing { step: Terminating | AbandonedTerminating, .. })
    }
}

/// What a connection waits for, to get stored reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PageWait {
    Nothing,
    /// Its slot is in the queue for a free page.
    FreePage,
    /// The shadow is filling a page for it.
    Shadow,
}

/// A range of stored reports that a connection needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Want {
    pub(super) flow: Flow,
    pub(super) slot: SessionSlot,
    pub(super) from: ReportNo,
    pub(super) until: ReportNo,
}

#[derive(Debug)]
pub(super) struct Link {
    pub(super) conn: ConnId,
    pub(super) state: LinkState,
    pub(super) uuid: SessionUuid,
    pub(super) reads: Reads,
    /// The client's schema version has ReceiveTime.
    pub(super) reads_receive_times: bool,
    /// The session, and the send position in its live reports.
    pub(super) live: Option<(SessionSlot, Cursor)>,
    /// For a closing connection, the report number at which sending stops.
    pub(super) live_end: Option<ReportNo>,
    /// Set if the client needs a stronger acknowledgement rule than the cluster's.
    pub(super) gate: Option<Gate>,
    /// The client knows the rule `memory`, and has asked for no other.
    pub(super) takes_memory: bool,
    pub(super) resend: Option<Resend>,
    /// Set while live reports come from pages because they have left the window; holds their
    /// envelope stamps.
    pub(super) behind: Option<Stamps>,
    /// The page being sent, and the flow that it belongs to.
    pub(super) page: Option<(Flow, Box<Page>)>,
    /// The client's request for fills, until its answer is queued.
    pub(super) fills: Option<FillsAnswer>,
    pub(super) page_wait: PageWait,
    /// Its slot is in the scheduler's queue of that name.
    pub(super) is_dirty: bool,
    pub(super) is_deferred: bool,
    /// Live reports were delayed by the node, for example by a retransmission, so the lag limit
    /// does not apply yet.
    pub(super) is_catching_up: bool,
    /// False if the remaining output does not depend on the log.
    pub(super) needs_lease: bool,
    /// Overrides the logged code in Terminate.
    pub(super) ending: Option<TerminationCode>,
    /// When the socket last accepted bytes (monotone).
    pub(super) moved_at: Nanos,
    retry_at: Nanos,
    /// The buffers lie apart, so that the links of many sessions share few pages and cache lines.
    control: Box<[u8]>,
    control_used: usize,
    control_sent: usize,
    unfinished: Unfinished,
}

/// The result of one round of sending on a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pumped {
    /// Nothing is left to send.
    Idle,
    /// The turn's send limit was reached; there may be more to send.
    More,
    /// The socket takes no more now.
    Full,
    /// The next reports must first be fetched from the report store.
    Waiting,
    /// The next bytes are no longer in the window, or the connection is `broken`.
    Stuck { broken: bool },
}

/// Outcome of one attempt to send.
enum Step {
    Sent(usize),
    Stop(Pumped),
}

impl Link {
    /// The memory of a link with its buffers.
    pub(super) const MEMORY_BYTES: usize = size_of::<Self>() + CONTROL_BYTES + Unfinished::BYTES;

    pub(super) fn new() -> Self {
        // Not zero, so that the pages are touched now and not on the first logon.
        Self::with_buffers(alloc::vec![0xA5; CONTROL_BYTES].into(), Unfinished::new())
    }

    fn with_buffers(control: Box<[u8]>, unfinished: Unfinished) -> Self {
        Self {
            conn: ConnId(0),
            state: LinkState::Free,
            uuid: SessionUuid([0; 16]),
            reads: Reads::Reports,
            reads_receive_times: false,
            live: None,
            live_end: None,
            gate: None,
            takes_memory: false,
            resend: None,
            behind: None,
            page: None,
            fills: None,
            page_wait: PageWait::Nothing,
            is_dirty: false,
            is_deferred: false,
            is_catching_up: false,
            needs_lease: true,
            ending: None,
            moved_at: Nanos(0),
            retry_at: Nanos(0),
            control,
            control_used: 0,
            control_sent: 0,
            unfinished,
        }
    }

    /// Frees the slot. Its queue memberships and its last connection id are kept.
    pub(super) fn let_go(&mut self) {
        self.drop_output();
        let Self { conn, is_dirty, is_deferred, page_wait, .. } = *self;
        let free =
            Self::with_buffers(core::mem::take(&mut self.control), self.unfinished.take_buffer());
        *self = Self { conn, is_dirty, is_deferred, page_wait, ..free };
    }

    /// True if another unsequenced message can be queued.
    pub(super) fn has_room(&mut self) -> bool {
        if self.control_sent == self.control_used {
            self.control_sent = 0;
            self.control_used = 0;
        }
        CONTROL_BYTES - self.control_used >= super::CONTROL_FRAME_BYTES_MAX
    }

    /// Queues an unsequenced message that `encode` writes. False if there is no room.
    #[must_use]
    pub(super) fn say(&mut self, encode: impl FnOnce(&mut [u8]) -> usize) -> bool {
        if !self.has_room() {
            return false;
        }
        let room = &mut self.control[self.control_used..];
        encode(room);
        self.control_used += server::retell(room, self.reads);
        true
    }

    /// Queues the leading whole frames of `frames` as they are, while room for any other
    /// unsequenced message stays. Returns their bytes.
    pub(super) fn say_frames(&mut self, frames: &[u8]) -> usize {
        if !self.has_room() {
            return 0;
        }
        let room = CONTROL_BYTES - super::CONTROL_FRAME_BYTES_MAX - self.control_used;
        let mut bytes = 0;
        while bytes < frames.len() && bytes + frame_length(&frames[bytes..]) <= room {
            bytes += frame_length(&frames[bytes..]);
        }
        self.control[self.control_used..][..bytes].copy_from_slice(&frames[..bytes]);
        self.control_used += bytes;
        bytes
    }

    /// Drops all unsent output except the rest of a partly sent frame.
    pub(super) fn drop_output(&mut self) {
        self.live = None;
        self.live_end = None;
        self.resend = None;
        self.behind = None;
        self.control_sent = 0;
        self.control_used = 0;
        if self.page_wait == PageWait::Shadow {
            self.page_wait = PageWait::Nothing;
        }
    }

    #[inline]
    pub(super) fn is_in_frame(&self) -> bool {
        !self.unfinished.rest().is_empty()
    }

    /// True from the Retransmission message until the last report that it announces is sent.
    pub(super) fn is_resending(&self) -> bool {
        self.resend.is_some_and(|resend| resend.announce.is_none())
    }

    /// Sends what there is until nothing is left, the socket is full or the turn is over.
    pub(super) fn pump(
        &mut self,
        now: Nanos,
        deadline: Deadline,
        windows: &Windows,
        scratch: &mut [u8],
        port: &mut impl Port,
    ) -> Pumped {
        let is_barred = self.live.is_some() && self.gate.is_some_and(|gate| gate.cleared.is_none());
        if now < self.retry_at || is_barred {
            return Pumped::Full;
        }
        if self.has_sent_all(windows) {
            return Pumped::Idle;
        }
        let sends = if self.resend.is_some() { RESENDS_PER_TURN } else { SENDS_PER_TURN };
        for _ in 0..sends {
            let mut send = |conn, bytes: &[u8]| match port.send(conn, bytes, deadline) {
                Sent::Bytes(sent) => Step::Sent(sent),
                Sent::Full | Sent::TooLate => Step::Stop(Pumped::Full),
                Sent::Closed => Step::Stop(Pumped::Stuck { broken: true }),
            };
            let turn = self.turn(windows, scratch, &mut send);
            match turn {
                Step::Sent(_) => {
                    self.moved_at = now;
                    if self.has_sent_all(windows) {
                        return Pumped::Idle;
                    }
                }
                Step::Stop(pumped) => {
                    if pumped == Pumped::Full {
                        self.retry_at = Nanos(
                            now.0
                                + if self.state.is_abandoned() {
                                    ABANDONED_RETRY_NS
                                } else {
                                    RETRY_NS
                                },
                        );
                    }
                    return pumped;
                }
            }
        }
        Pumped::More
    }

    /// True if the reports from the cursor on must be converted to the client's schema.
    #[inline]
    fn is_retold(&self, windows: &Windows, slot: SessionSlot, cursor: &Cursor) -> bool {
        self.reads != Reads::OrdersAndMoney && windows.has_newer_from(slot, cursor.number)
            || !self.reads_receive_times && windows.has_version_6_from(slot, cursor.number)
    }

    /// Makes one send attempt from the source that is next.
    fn turn(
        &mut self,
        windows: &Windows,
        scratch: &mut [u8],
        send: &mut impl FnMut(ConnId, &[u8]) -> Step,
    ) -> Step {
        if self.state.is_abandoned() && self.is_in_frame() && self.control_sent == 0 {
            let step = send(self.conn, self.unfinished.rest());
            if let Step::Sent(bytes) = step {
                self.unfinished.advance(bytes);
            }
            return step;
        }
        let in_live_frame = self.live.is_some_and(|(_, cursor)| cursor.into_bytes > 0);
        let in_resent_frame = self.resend.is_some_and(|resend| resend.cursor.into_bytes > 0);
        if !in_live_frame && !in_resent_frame && self.control_sent < self.control_used {
            let offered = &self.control[self.control_sent..self.control_used];
            let step = send(self.conn, offered);
            if let Step::Sent(bytes) = step {
                self.unfinished.follow(offered, bytes);
                self.control_sent += bytes;
            }
            return step;
        }
        if !in_live_frame && self.is_resends_turn() {
            return self.turn_resend(windows, scratch, send);
        }
        self.turn_live(windows, scratch, send)
    }

    /// True if the retransmission sends next. Live reports continue while its first frame is being
    /// fetched, unless they need pages too: then the retransmission goes first.
    #[inline]
    fn is_resends_turn(&self) -> bool {
        self.resend.is_some_and(|resend| {
            resend.announce.is_none()
                || self.behind.is_some()
                || self.page_for(Flow::Resend, &resend.cursor)
        })
    }

    /// True if the connection's page belongs to this flow and continues at `cursor`.
    #[inline]
    fn page_for(&self, wanted: Flow, cursor: &Cursor) -> bool {
        self.page.as_ref().is_some_and(|(flow, page)| *flow == wanted && cursor.is_at(page))
    }

    fn turn_live(
        &mut self,
        windows: &Windows,
        scratch: &mut [u8],
        send: &mut impl FnMut(ConnId, &[u8]) -> Step,
    ) -> Step {
        let Some((slot, mut cursor)) = self.live else { return Step::Stop(Pumped::Idle) };
        let step = if self.page_for(Flow::Live, &cursor) {
            self.send_page(&mut cursor, send)
        } else if cursor.is_in_page() {
            return Step::Stop(Pumped::Waiting);
        } else {
            let end = self.live_end;
            let cleared = self.gate.and_then(|gate| gate.cleared);
            let is_plain = !self.is_retold(windows, slot, &cursor) && cleared.is_none();
            let is_as_kept = is_plain && self.reads_receive_times;
            let was_full = self.retry_at > self.moved_at;
            let scratch = if was_full { &mut scratch[..LIVE_COPY_BYTES] } else { scratch };
            if is_plain && !is_as_kept && end.is_none() && cursor.into_bytes == 0 {
                return self.send_without_receive_times(windows, scratch, send);
            }
            let bytes = match (is_as_kept, end) {
                (true, None) => windows.pending(slot, &mut cursor),
                (true, Some(end)) => windows.pending_until(slot, &mut cursor, end),
                (false, _) => {
                    let until = end.unwrap_or_else(|| windows.next(slot));
                    let until = cleared.map_or(until, |(cleared, _)| cleared.min(until));
                    let stamps = cleared.and_then(|(_, stamps)| Some((stamps?, Flow::Live)));
                    self.copy(windows, (slot, &mut cursor, until), stamps, scratch)
                }
            };
            // A partly sent frame that left the window cannot be finished from a page: its stamps
            // would differ.
            let lost = if cursor.into_bytes > 0 {
                Pumped::Stuck { broken: false }
            } else {
                Pumped::Waiting
            };
            let Some(bytes) = bytes else { return Step::Stop(lost) };
            self.behind = None;
            if bytes.is_empty() {
                return Step::Stop(Pumped::Idle);
            }
            if is_as_kept {
                let step = send(self.conn, bytes);
                if let Step::Sent(sent) = step {
                    self.unfinished.follow(bytes, sent);
                    windows.advance(slot, &mut cursor, sent);
                }
                step
            } else {
                self.send_copy(windows, (slot, &mut cursor), bytes, send)
            }
        };
        self.live = Some((slot, cursor));
        step
    }

    #[inline(never)]
    fn turn_resend(
        &mut self,
        windows: &Windows,
        scratch: &mut [u8],
        send: &mut impl FnMut(ConnId, &[u8]) -> Step,
    ) -> Step {
        let (Some(mut resend), Some((slot, live))) = (self.resend, self.live) else {
            return Step::Stop(Pumped::Idle);
        };
        if resend.cursor.number >= resend.until {
            // FIXP: after a retransmission, Sequence names the next live message.
            self.resend = None;
            return self.step_of_words(|out| server::sequence(live.number, out));
        }
        let is_paged = self.page_for(Flow::Resend, &resend.cursor);
        let is_here = resend.cursor.number >= windows.oldest(slot) && !resend.cursor.is_in_page();
        if !is_paged && !is_here {
            return Step::Stop(Pumped::Waiting);
        }
        if let Some(Announce { timestamp, from, count }) = resend.announce.take() {
            let uuid = self.uuid;
            self.resend = Some(resend);
            return self
                .step_of_words(|out| server::retransmission(uuid, timestamp, from, count, out));
        }
        let step = if is_paged {
            self.send_page(&mut resend.cursor, send)
        } else {
            self.send_again(windows, slot, &mut resend, scratch, send)
        };
        self.resend = Some(resend);
        step
    }

    /// Queues an unsequenced message, and counts that as one send step.
    fn step_of_words(&mut self, encode: impl FnOnce(&mut [u8]) -> usize) -> Step {
        match self.say(encode) {
            true => Step::Sent(0),
            false => Step::Stop(Pumped::Stuck { broken: false }),
        }
    }

    /// Sends frames out of the window, with the retransmission's stamps on them.
    fn send_again(
        &mut self,
        windows: &Windows,
        slot: SessionSlot,
        resend: &mut Resend,
        scratch: &mut [u8],
        send: &mut impl FnMut(ConnId, &[u8]) -> Step,
    ) -> Step {
        let until = resend.until;
        let stamps = Some((resend.stamps, Flow::Resend));
        let copied = self.copy(windows, (slot, &mut resend.cursor, until), stamps, scratch);
        match copied {
            Some(copy) => self.send_copy(windows, (slot, &mut resend.cursor), copy, send),
            None => Step::Stop(Pumped::Waiting),
        }
    }

    /// Sends from the connection's page.
    #[inline(never)]
    fn send_page(
        &mut self,
        cursor: &mut Cursor,
        send: &mut impl FnMut(ConnId, &[u8]) -> Step,
    ) -> Step {
        let Some((_, page)) = &mut self.page else { return Step::Stop(Pumped::Waiting) };
        let offered = &page.frames()[cursor.into_bytes as usize..];
        let step = send(self.conn, offered);
        if let Step::Sent(bytes) = step {
            self.unfinished.follow(offered, bytes);
            cursor.pass(page, bytes);
        }
        step
    }

    /// The reports that the connection needs next and that the window no longer has, if any.
    pub(super) fn wanted(&self, windows: &Windows) -> Option<Want> {
        let (slot, live) = self.live?;
        let is_out = |cursor: &Cursor| cursor.is_in_page() || cursor.number < windows.oldest(slot);
        let end = self.live_end.unwrap_or_else(|| windows.next(slot));
        let live_want = Want { flow: Flow::Live, slot, from: live.number, until: end };
        if live.is_in_page() {
            return Some(live_want);
        }
        if let Some(resend) = &self.resend
            && resend.cursor.number < resend.until
            && is_out(&resend.cursor)
        {
            let from = resend.cursor.number;
            let until = resend.until;
            return Some(Want { flow: Flow::Resend, slot, from, until });
        }
        (!self.is_resending() && is_out(&live) && live.number < end).then_some(live_want)
    }

    /// True if a turn would find nothing to do.
    #[inline]
    fn has_sent_all(&self, windows: &Windows) -> bool {
        self.is_empty(windows) && self.behind.is_none() && !self.is_in_frame()
    }

    /// True if nothing waits to be sent.
    #[inline]
    pub(super) fn is_empty(&self, windows: &Windows) -> bool {
        let live = self.live.is_none_or(|(slot, cursor)| {
            cursor.number == self.live_end.unwrap_or_else(|| windows.next(slot))
        });
        live && self.resend.is_none() && self.control_sent == self.control_used
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_contract::RetransmitPlan;

    /// A port that accepts every byte and counts the sends.
    struct Greedy(usize);

    impl Port for Greedy {
        fn send(&mut self, _: ConnId, bytes: &[u8], _: Deadline) -> Sent {
            self.0 += 1;
            Sent::Bytes(bytes.len())
        }

        fn finish(&mut self, _: ConnId) {}
    }

    #[test]
    fn a_fast_reader_gets_a_bounded_number_of_sends_per_turn() {
        const SLOT: SessionSlot = SessionSlot(0);
        const CHUNKS: usize = 10;
        let plan =
            RetransmitPlan { pool_bytes: CHUNKS * 64, chunk_bytes: 64, lag_max_bytes: 1 << 20 };
        let mut windows = Windows::new(&plan, 1, 64);
        let cursor = windows.end(SLOT);
        for number in 1..=CHUNKS as u64 {
            windows.append(SLOT, ReportNo(number), |into| {
                into[..4].copy_from_slice(&64_u32.to_be_bytes());
                64
            });
        }
        let live = Some((SLOT, cursor));
        let mut link = Link { state: LinkState::Open, live, ..Link::new() };
        let mut port = Greedy(0);
        let mut turns = Vec::new();
        while turns.last() != Some(&Pumped::Idle) {
            let sent = port.0;
            let pumped = link.pump(Nanos(0), Deadline::Never, &windows, &mut [0; 64], &mut port);
            assert!(port.0 - sent <= SENDS_PER_TURN);
            turns.push(pumped);
        }
        assert_eq!(turns, [Pumped::More, Pumped::More, Pumped::Idle]);
        assert_eq!(port.0, CHUNKS);
        assert!(link.is_empty(&windows));
    }

    #[test]
    fn a_turn_behind_a_gate_sends_the_reports_of_a_whole_duty_cycle() {
        const SLOT: SessionSlot = SessionSlot(0);
        let plan = RetransmitPlan { pool_bytes: 1 << 18, chunk_bytes: 1 << 16, lag_max_bytes: 0 };
        let mut windows = Windows::new(&plan, 1, 128);
        let live = Some((SLOT, windows.end(SLOT)));
        for number in 1..=crate::WORK_PER_CYCLE {
            windows.append(SLOT, ReportNo(number), |into| {
                into[..4].copy_from_slice(&128_u32.to_be_bytes());
                128
            });
        }
        let mut gate = Gate::new(gavel_types::AckRule::Held);
        gate.as_mut().unwrap().cleared = Some((windows.next(SLOT), None));
        let mut link = Link { state: LinkState::Open, live, gate, ..Link::new() };
        let scratch = &mut [0; super::super::SCRATCH_BYTES];
        link.pump(Nanos(0), Deadline::Never, &windows, scratch, &mut Greedy(0));
        assert!(link.is_empty(&windows));
    }
}
