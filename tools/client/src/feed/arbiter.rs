//! Puts the packets of one feed session in order, from either line or a re-request server, and
//! decides which lost messages to re-request. It has no sockets and no clock.
//!
//! Invariants: each message is delivered once, in order. Duplicates are detected by message number,
//! because different sources group the same messages into different packets. A re-request is
//! repeated only after a delay.
//! Limits: [`HELD_BYTES_MAX`]; [`REQUESTS_MAX`] requests are open at a time.

use gavel_types::{FEED_MESSAGE_BYTES_MAX, Nanos};
use gavel_wire::feed::mold::{self, Blocks, END_OF_SESSION, Header, SessionName};
use std::collections::BTreeMap;
use std::ops::Range;

/// Most bytes of packets kept until an earlier gap is filled. More are dropped and re-requested.
pub const HELD_BYTES_MAX: usize = 64 << 20;
/// Most gaps that are asked for at one time.
const REQUESTS_MAX: usize = 16;
/// Most messages that one re-request asks for: about as many as fit in one packet.
const REQUEST_MESSAGES: u64 = 32;
/// The delay before a new gap is re-requested, in which the other line may still fill it (ns).
const OTHER_LINE_NS: u64 = 2_000_000;
/// The pause before a request is repeated at the next server (ns). It doubles, [`DOUBLINGS`] times.
const RETRY_NS: u64 = 10_000_000;
const DOUBLINGS: u32 = 5;
/// After this many unanswered re-requests, about three seconds, a gap's messages count as lost.
const TRIES_MAX: u32 = 14;
/// The pause between two requests of [`Arbiter::ask_beyond`], for messages after the last known one
/// (ns).
const BEYOND_NS: u64 = 100_000_000;
/// A session has gone back if, for this long (ns) and this many heartbeats, the lines name only
/// numbers that were delivered already.
const BEHIND_NS: u64 = 2_500_000_000;
const BEHIND_HEARTBEATS: u32 = 4;

/// Where a packet came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    Line,
    /// The re-request server with this index in the configured list.
    Server(usize),
}

/// How the arbiter has classified a datagram.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Heard {
    /// A heartbeat, an end-of-session packet, or a packet with a message not delivered before.
    Taken,
    /// All its messages were delivered before.
    Duplicate,
    /// A packet of another session.
    Foreign,
    Malformed,
}

/// A run of missing messages that ends before the number `end`, and when to re-request it.
#[derive(Clone, Copy, Debug)]
struct Gap {
    end: u64,
    due: Nanos,
    tries: u32,
}

/// The receiver of one session of one channel.
#[derive(Debug)]
pub struct Arbiter {
    session: SessionName,
    /// The number of the next message to deliver, and the number after the last that exists.
    next: u64,
    high: u64,
    /// The number after the session's last message, once the session's end is known.
    end: Option<u64>,
    /// The payloads of packets that wait for an earlier gap to fill, by first message number.
    held: BTreeMap<u64, Vec<u8>>,
    held_bytes: usize,
    gaps: BTreeMap<u64, Gap>,
    servers: usize,
    /// The server that answered last.
    server: usize,
    /// A bit for each re-request server that has answered that it no longer has the message `next`.
    too_old: u64,
    /// The last request of [`Arbiter::ask_beyond`]: the number of its first message, when it may be
    /// repeated, and the number of repeats so far.
    beyond: (u64, Nanos, usize),
    /// The message before `next`; empty if none was delivered.
    last: Vec<u8>,
    /// Since when the lines have been behind `next`, and their heartbeats since then.
    behind: Option<(Nanos, u32)>,
    has_gone_back: bool,
    /// The packet that ended at `high` was full, so its sender may have had more.
    is_cut: bool,
}

impl Arbiter {
    /// Starts at the message number `next`. `servers` is the count of re-request servers, 1 to 64.
    #[must_use]
    pub fn new(session: SessionName, next: u64, servers: usize) -> Self {
        assert!((1..=64).contains(&servers), "a set of servers is one word");
        let (held, held_bytes, gaps, server, too_old) = Default::default();
        let high = next;
        let end = None;
        let beyond = (0, Nanos(0), 0);
        Self {
            session,
            next,
            high,
            end,
            held,
            held_bytes,
            gaps,
            servers,
            server,
            too_old,
            beyond,
            last: Vec::new(),
            behind: None,
            has_gone_back: false,
            is_cut: false,
        }
    }

    #[must_use]
    pub fn session(&self) -> SessionName {
        self.session
    }

    /// The number of the next message to deliver.
    #[must_use]
    pub fn next(&self) -> u64 {
        self.next
    }

    /// True if messages exist that are not delivered yet.
    #[must_use]
    pub fn is_behind(&self) -> bool {
        self.next < self.high
    }

    /// True if no message is known to be missing, and the last packet had room for another.
    #[must_use]
    pub fn is_at_rest(&self) -> bool {
        self.next == self.high && !self.is_cut
    }

    /// True once the session has ended, and all its messages are delivered.
    #[must_use]
    pub fn is_ended(&self) -> bool {
        self.end.is_some_and(|end| self.next >= end)
    }

    /// Ends the session at the message just delivered. Call it when that message announces the
    /// session's end.
    pub fn end_here(&mut self) {
        self.end = Some(self.next);
    }

    /// True if the venue uses numbers again that were delivered, as it does on an old image of its
    /// data. Nothing more is delivered then.
    #[must_use]
    pub fn has_gone_back(&self) -> bool {
        self.has_gone_back
    }

    /// Forgets what the re-request servers have answered, because there are now `count` others.
    pub(super) fn set_servers(&mut self, count: usize) {
        self.servers = count;
        self.server = 0;
        self.too_old = 0;
    }

    /// True if a snapshot is needed: no re-request server supplies the next message, or the session
    /// has gone back.
    #[must_use]
    pub fn is_lost(&self) -> bool {
        self.has_gone_back
            || self.too_old.count_ones() as usize == self.servers
            || self.gaps.values().next().is_some_and(|gap| gap.tries > TRIES_MAX)
    }

    /// Takes a datagram, and delivers each message that is next in sequence, with its number.
    pub fn on_packet(
        &mut self,
        (packet, source): (&[u8], Source),
        now: Nanos,
        deliver: &mut dyn FnMut(u64, &[u8]),
    ) -> Heard {
        let Some((header, blocks)) = mold::split(packet) else { return Heard::Malformed };
        let first = header.first;
        let end = header.end();
        match source {
            _ if header.session != self.session => return Heard::Foreign,
            Source::Server(at) if first == end => {
                self.too_old |= u64::from(first > self.next) << at
            }
            Source::Server(at) => self.server = at,
            Source::Line if header.count == END_OF_SESSION => self.end = Some(first),
            Source::Line => self.compare(first..end, blocks, now),
        }
        if self.has_gone_back {
            return Heard::Duplicate;
        }
        let is_dropped = first > self.next && self.held_bytes >= HELD_BYTES_MAX;
        let missing_end = if is_dropped { end } else { first };
        if missing_end > self.high {
            let gap = Gap { end: missing_end, due: Nanos(now.0 + OTHER_LINE_NS), tries: 0 };
            self.gaps.insert(self.high, gap);
        }
        if end > self.high || end == self.high && source == Source::Line {
            self.is_cut = packet.len() + 2 + FEED_MESSAGE_BYTES_MAX > mold::PACKET_BYTES_MAX;
        }
        self.high = self.high.max(end);
        if first == end || is_dropped {
            return Heard::Taken;
        }
        if end <= self.next {
            return Heard::Duplicate;
        }
        self.close_gaps(first, end, (source != Source::Line).then_some(now));
        if first > self.next {
            let held = self.held.entry(first).or_default();
            self.held_bytes += blocks.0.len().saturating_sub(held.len());
            held.extend_from_slice(blocks.0.get(held.len()..).unwrap_or_default());
            return Heard::Taken;
        }
        self.deliver(first, blocks, deliver);
        while let Some(entry) = self.held.first_entry().filter(|it| *it.key() <= self.next) {
            let (first, blocks) = entry.remove_entry();
            self.held_bytes -= blocks.len();
            self.deliver(first, Blocks(&blocks), deliver);
        }
        Heard::Taken
    }

    /// Notes whether a packet of a line contradicts what was delivered.
    fn compare(&mut self, numbers: Range<u64>, mut blocks: Blocks<'_>, now: Nanos) {
        if numbers.end >= self.next {
            self.behind = None;
            if numbers.start < self.next && !self.last.is_empty() {
                let repeated = blocks.nth((self.next - 1 - numbers.start) as usize);
                self.has_gone_back |= repeated != Some(&self.last[..]);
            }
        } else if numbers.is_empty() {
            let (since, heartbeats) = self.behind.get_or_insert((now, 0));
            *heartbeats += 1;
            self.has_gone_back |=
                *heartbeats >= BEHIND_HEARTBEATS && now.since(*since) >= BEHIND_NS;
        }
    }

    fn deliver(&mut self, first: u64, blocks: Blocks<'_>, deliver: &mut dyn FnMut(u64, &[u8])) {
        for message in blocks.skip((self.next - first) as usize) {
            deliver(self.next, message);
            message.clone_into(&mut self.last);
            self.next += 1;
            self.too_old = 0;
        }
    }

    /// Removes received messages from the gaps. `answered` is the arrival time of an answer to a
    /// re-request; what that answer still lacks is asked for at once.
    fn close_gaps(&mut self, first: u64, end: u64, answered: Option<Nanos>) {
        while let Some((&from, &gap)) = self.gaps.range(..end).next_back()
            && gap.end > first
        {
            self.gaps.remove(&from);
            if from < first {
                self.gaps.insert(from, Gap { end: first, ..gap });
            }
            if gap.end > end {
                self.gaps.insert(end, answered.map_or(gap, |due| Gap { due, tries: 0, ..gap }));
            }
        }
    }

    /// Periodically re-requests the messages after the last known one. Call it while the lines
    /// carry only another session, since no heartbeat then reveals this session's lost packets.
    pub fn ask_beyond(&mut self, now: Nanos, send: impl FnOnce(usize, Header)) {
        let first = self.next;
        let (asked, due, repeats) = self.beyond;
        if self.end.is_some() || !self.gaps.is_empty() || asked == first && now < due {
            return;
        }
        let repeats = if asked == first { repeats + 1 } else { 0 };
        self.beyond = (first, Nanos(now.0 + BEYOND_NS), repeats);
        let request = Header { session: self.session, first, count: REQUEST_MESSAGES as u16 };
        send((self.server + repeats) % self.servers, request);
    }

    /// Passes each re-request that is due to `send`, with the index of its server. Returns the time
    /// at which the next one is due.
    pub fn request(&mut self, now: Nanos, mut send: impl FnMut(usize, Header)) -> Option<Nanos> {
        let mut from = 0;
        let mut next_due = None::<Nanos>;
        for _ in 0..REQUESTS_MAX {
            let Some((&first, &(mut gap))) = self.gaps.range(from..).next() else { break };
            if gap.due <= now {
                let end = gap.end.min(first + REQUEST_MESSAGES);
                if end < gap.end {
                    self.gaps.insert(end, gap);
                }
                let asked = Header { session: self.session, first, count: (end - first) as u16 };
                send((self.server + gap.tries as usize) % self.servers, asked);
                let due = Nanos(now.0 + (RETRY_NS << gap.tries.min(DOUBLINGS)));
                gap = Gap { end, due, tries: gap.tries + 1 };
                self.gaps.insert(first, gap);
            }
            from = gap.end;
            next_due = Some(next_due.map_or(gap.due, |it| it.min(gap.due)));
        }
        next_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::Random;
    use gavel_wire::feed::mold::PacketWriter;

    const SESSION: SessionName = *b"2701040010";
    const MS: u64 = 1_000_000;

    fn packet(session: SessionName, numbers: Range<u64>) -> Vec<u8> {
        let mut packet = PacketWriter::default();
        packet.begin(session, numbers.start);
        numbers.for_each(|number| assert!(packet.push(&number.to_le_bytes())));
        packet.finish().to_vec()
    }

    fn hear(arbiter: &mut Arbiter, packet: &[u8], source: Source, ms: u64) -> (Heard, Vec<u64>) {
        let mut numbers = Vec::new();
        let heard = arbiter.on_packet((packet, source), Nanos(ms * MS), &mut |number, bytes| {
            assert_eq!(bytes, number.to_le_bytes());
            numbers.push(number);
        });
        (heard, numbers)
    }

    fn asked(arbiter: &mut Arbiter, ms: u64) -> Vec<(usize, u64, u16)> {
        let mut asked = Vec::new();
        arbiter.request(Nanos(ms * MS), |server, it| asked.push((server, it.first, it.count)));
        asked
    }

    #[test]
    fn a_heartbeat_reveals_a_lost_last_packet_which_is_asked_for_once() {
        let mut arbiter = Arbiter::new(SESSION, 1, 2);
        hear(&mut arbiter, &packet(SESSION, 4..4), Source::Line, 0);
        assert_eq!(asked(&mut arbiter, 1), [], "the other line may still have it");
        assert_eq!(asked(&mut arbiter, 2), [(0, 1, 3)]);
        hear(&mut arbiter, &packet(SESSION, 4..6), Source::Line, 3);
        assert_eq!(asked(&mut arbiter, 11), []);
        assert_eq!(asked(&mut arbiter, 12), [(1, 1, 3)]);
        assert!(arbiter.is_behind());
        let answer = hear(&mut arbiter, &packet(SESSION, 1..4), Source::Server(1), 13);
        assert_eq!(answer, (Heard::Taken, vec![1, 2, 3, 4, 5]));
        assert!(!arbiter.is_behind());
        let late = hear(&mut arbiter, &packet(SESSION, 2..5), Source::Line, 14);
        assert_eq!((late, asked(&mut arbiter, 999)), ((Heard::Duplicate, vec![]), vec![]));
    }

    #[test]
    fn the_feed_is_not_at_rest_after_a_full_packet_or_with_a_gap() {
        let mut arbiter = Arbiter::new(SESSION, 1, 1);
        for (numbers, rests) in
            [(1..139, false), (139..139, true), (140..141, false), (139..140, true)]
        {
            hear(&mut arbiter, &packet(SESSION, numbers), Source::Line, 0);
            assert_eq!(arbiter.is_at_rest(), rests);
        }
    }

    #[test]
    fn a_session_that_goes_back_needs_a_snapshot() {
        let mut arbiter = Arbiter::new(SESSION, 5, 1);
        for (second, next) in (0..).zip([3, 3, 3, 5, 3, 3, 3, 3]) {
            assert!(!arbiter.is_lost(), "one line may lag");
            hear(&mut arbiter, &packet(SESSION, next..next), Source::Line, second * 1_000);
        }
        assert!(arbiter.is_lost());
        let mut arbiter = Arbiter::new(SESSION, 1, 1);
        let mut other = packet(SESSION, 2..4);
        hear(&mut arbiter, &packet(SESSION, 1..3), Source::Line, 0);
        other[mold::HEADER_BYTES + 2] ^= 1;
        assert!(hear(&mut arbiter, &other, Source::Line, 1).1.is_empty() && arbiter.is_lost());
    }

    #[test]
    fn another_sessions_packets_and_garbage_change_nothing() {
        let mut arbiter = Arbiter::new(SESSION, 1, 1);
        assert_eq!(
            hear(&mut arbiter, &packet(*b"2701040012", 1..9), Source::Line, 0).0,
            Heard::Foreign
        );
        assert_eq!(
            hear(&mut arbiter, &packet(SESSION, 1..9)[..33], Source::Line, 0).0,
            Heard::Malformed
        );
        assert_eq!((arbiter.next(), asked(&mut arbiter, 9)), (1, vec![]));
    }

    #[test]
    fn a_gap_is_lost_once_no_server_keeps_it_or_none_answers() {
        let mut arbiter = Arbiter::new(SESSION, 1, 2);
        hear(&mut arbiter, &packet(SESSION, 5..5), Source::Server(0), 0);
        assert!(!arbiter.is_lost());
        hear(&mut arbiter, &packet(SESSION, 3..3), Source::Server(1), 0);
        assert!(arbiter.is_lost());
        let mut arbiter = Arbiter::new(SESSION, 1, 2);
        hear(&mut arbiter, &packet(SESSION, 2..3), Source::Line, 0);
        let lost_ms =
            (0..9_000).find(|ms| !asked(&mut arbiter, *ms).is_empty() && arbiter.is_lost());
        assert_eq!(lost_ms, Some(3_192));
    }

    #[test]
    fn any_loss_order_and_cut_of_packets_delivers_every_message_once() {
        for seed in 0..200 {
            let mut random = Random::new(seed);
            let mut arbiter = Arbiter::new(SESSION, 1, 3);
            let mut flying = Vec::new();
            let mut sent = [1_u64; 2];
            let mut delivered = Vec::new();
            for ms in 0..3_000 {
                for first in &mut sent {
                    let end = (*first + random.below(60)).min(2_001);
                    flying.push((std::mem::replace(first, end)..end, Source::Line));
                }
                for (server, first, count) in asked(&mut arbiter, ms) {
                    flying.push((
                        first..first + random.between(1, count.into()),
                        Source::Server(server),
                    ));
                }
                while flying.len() > random.index(6) {
                    let (numbers, source) = flying.swap_remove(random.index(flying.len()));
                    if !random.one_in(5) {
                        delivered
                            .extend(hear(&mut arbiter, &packet(SESSION, numbers), source, ms).1);
                    }
                }
                if arbiter.next() == 2_001 {
                    break;
                }
            }
            assert!(delivered.into_iter().eq(1..=2_000), "seed {seed}");
            assert!(arbiter.gaps.is_empty() && arbiter.held_bytes == 0, "seed {seed}");
        }
    }
}
