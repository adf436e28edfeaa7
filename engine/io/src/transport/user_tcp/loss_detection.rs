//! Finds out that a client lacks a segment, long before the retransmission timeout.
//!
//! smoltcp resends after three duplicate acknowledgements, or after 200 ms. Reports are short
//! bursts, which often end before three more segments follow. Each of these proves a loss too:
//!
//! - The client selectively acknowledges (SACK) bytes beyond a gap.
//! - It acknowledges a resent segment, but not all that was sent before that (RFC 6582).
//! - It answers a *probe* without acknowledging all that was sent before the probe.
//!
//! A probe is a keep-alive: one byte that the client has acknowledged already. The client answers
//! it at once, and names that byte as a duplicate (RFC 2883). Unlike a resent segment, a needless
//! probe does not shrink the congestion window.
//!
//! Invariants: as in Linux, a lone segment is not probed, because clients delay its
//! acknowledgement. On a connection that has lost a segment, it is.
//! Limits: [`PROBE_AFTER_NS`], [`PROBE_AFTER_LOSS_NS`], [`PROBE_AFTER_NS_MAX`].
//! Not here: the congestion window and the retransmission itself (smoltcp).

use super::NEVER;
use gavel_types::Nanos;
use smoltcp::wire::{TCP_HEADER_LEN, TcpPacket, TcpSeqNumber};

/// The time without progress before the first probe, unless two round trips take longer. It doubles
/// with each further one.
const PROBE_AFTER_NS: u64 = 1_000_000;
/// The same on a connection that has lost a segment.
const PROBE_AFTER_LOSS_NS: u64 = 200_000;
/// The doubling stops here, so that reports flow again soon after an outage of the link.
const PROBE_AFTER_NS_MAX: u64 = 100_000_000;

pub(super) struct LossDetection {
    /// The first byte that the client has not acknowledged.
    pub(super) acknowledged: TcpSeqNumber,
    /// The window field of the client's latest acknowledgement.
    pub(super) window: u16,
    /// The byte after the last one that was sent.
    sent: TcpSeqNumber,
    /// True if bytes were sent while earlier ones were not acknowledged.
    has_several_segments: bool,
    has_lost: bool,
    /// The round trip of the handshake.
    round_trip_ns: u64,
    /// The latest retransmission, until the client has all that was sent before it.
    resent: Option<Flight>,
    /// The oldest probe that awaits its answer.
    probe: Option<Flight>,
    /// The probes since the last progress.
    probes: u32,
    /// How many of those were answered.
    answers: u32,
    /// How many of those were sent before the latest retransmission, of which they say nothing.
    outdated: u32,
    pub(super) probe_at: Nanos,
}

/// The bytes that were sent and not acknowledged at some moment.
#[derive(Clone, Copy)]
struct Flight {
    start: TcpSeqNumber,
    end: TcpSeqNumber,
}

impl LossDetection {
    /// For a connection whose first byte has this number.
    pub(super) fn new(first: TcpSeqNumber, round_trip_ns: u64) -> Self {
        Self {
            acknowledged: first,
            window: 0,
            sent: first,
            has_several_segments: false,
            has_lost: false,
            resent: None,
            probe: None,
            round_trip_ns,
            probes: 0,
            answers: 0,
            outdated: 0,
            probe_at: NEVER,
        }
    }

    fn flight(&self) -> Flight {
        Flight { start: self.acknowledged, end: self.sent }
    }

    /// Notes a segment that was sent, and the number of the byte after all that were.
    pub(super) fn on_send(&mut self, sent: TcpSeqNumber) {
        if sent > self.sent {
            self.has_several_segments = self.sent > self.acknowledged;
            self.sent = sent;
        }
    }

    /// True if the segment says nothing but that the client has got some bytes twice. smoltcp must
    /// not see it, because it would count it as a sign of loss.
    pub(super) fn only_names_duplicate(&self, segment: &TcpPacket<&[u8]>) -> bool {
        selective_ends(segment)[0].is_some_and(|end| end <= self.acknowledged)
            && segment.ack_number() == self.acknowledged
            && segment.window_len() == self.window
            && segment.segment_len() == 0
            && !segment.rst()
    }

    /// Takes a client's segment, by which smoltcp found `new_bytes` acknowledged. Returns true if
    /// the first bytes that are not acknowledged must be sent again.
    pub(super) fn on_receive(&mut self, segment: &TcpPacket<&[u8]>, new_bytes: usize) -> bool {
        if new_bytes > 0 {
            self.acknowledged += new_bytes;
            self.probes = 0;
            self.answers = 0;
            self.outdated = 0;
            self.probe_at = NEVER;
            self.resent.take_if(|resent| resent.end <= self.acknowledged);
        }
        let next = self.acknowledged;
        if !segment.ack() || segment.rst() || segment.ack_number() != next {
            return false;
        }
        self.window = segment.window_len();
        let mut has_gap = self.resent.is_some();
        let mut probe_shows_loss = false;
        for end in selective_ends(segment).into_iter().flatten() {
            has_gap |= end > next;
            self.answers = self.answers.saturating_add(u32::from(end == next));
            if end != next || self.answers > self.outdated {
                let answered = self.probe.take_if(|probe| probe.start == end);
                probe_shows_loss |= answered.is_some_and(|probe| next < probe.end);
            }
        }
        let is_resent = self.resent.is_some_and(|resent| resent.start == next);
        let is_lost =
            next < self.sent && self.window > 0 && (probe_shows_loss || has_gap && !is_resent);
        if is_lost {
            self.has_lost = true;
            self.resent = Some(self.flight());
            self.probe = None;
            self.outdated = self.probes;
        }
        is_lost
    }

    /// Runs the probe's timer. Returns true if a probe is to be sent now.
    pub(super) fn is_probe_due(&mut self, now: Nanos) -> bool {
        let awaits_answer = self.acknowledged < self.sent && self.window > 0;
        if !awaits_answer || !(self.has_several_segments || self.has_lost) {
            self.probe_at = NEVER;
            return false;
        }
        let is_due = self.probe_at <= now;
        if is_due {
            self.probes += 1;
            self.probe_at = NEVER;
            let earlier = self.probe.filter(|probe| probe.start == self.acknowledged);
            self.probe = earlier.or(Some(self.flight()));
        }
        let first_ns = if self.has_lost { PROBE_AFTER_LOSS_NS } else { PROBE_AFTER_NS };
        let first_ns = first_ns.max(2 * self.round_trip_ns);
        if self.probe_at == NEVER {
            let doubled_ns = first_ns.saturating_mul(2_u64.saturating_pow(self.probes));
            let wait_ns = doubled_ns.min(PROBE_AFTER_NS_MAX).max(first_ns);
            self.probe_at = Nanos(now.0 + wait_ns);
        }
        is_due
    }
}

/// Where the blocks of a segment's selective acknowledgement end.
#[inline(always)]
fn selective_ends(segment: &TcpPacket<&[u8]>) -> [Option<TcpSeqNumber>; 3] {
    if usize::from(segment.header_len()) == TCP_HEADER_LEN {
        return [None; 3];
    }
    let blocks = segment.selective_ack_ranges().unwrap_or_default();
    blocks.map(|block| block.map(|(_, end)| TcpSeqNumber(end.cast_signed())))
}
