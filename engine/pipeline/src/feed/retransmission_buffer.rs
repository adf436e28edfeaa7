//! The feed's *history*: its newest committed messages. The feed agent fills its packets from them,
//! and other threads answer *re-requests*: subscribers' requests for messages that they missed.
//!
//! Invariants: a reader never holds back the writer. A session's messages stay readable after its
//! end, until newer ones overwrite them.
//! Limits: the Plan's number of messages for each channel.

use gavel_link::{Recent, RecentWriter, recent};
use gavel_types::{FeedChannel, FeedMessage, FeedSession};
use gavel_wire::feed::mold::{Header, NUMBER_END, PacketWriter, SessionName};
use gavel_wire::feed::{itch, wide};
use xxhash_rust::xxh3::xxh3_64;

/// The length of a stored message in 8-byte words, by channel. ITCH's fits one cache line.
const WORDS: [usize; 2] =
    [itch::MESSAGE_BYTES_MAX.div_ceil(8), wide::MESSAGE_BYTES_MAX.div_ceil(8)];
/// Each message is stored with a 64-bit *tag*. From the lowest bit: the message's number, its
/// length, and some bits of the hash of its session's name.
const LENGTH_SHIFT: u32 = NUMBER_END.ilog2();
const LENGTH_BITS: u64 = 0x7F << LENGTH_SHIFT;
const KEY_BITS: u64 = u64::MAX << (LENGTH_SHIFT + 7);

fn length_in(tag: u64) -> usize {
    ((tag & LENGTH_BITS) >> LENGTH_SHIFT) as usize
}

/// A channel's session, and which of its messages this node has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FeedHead {
    /// [`FeedSession::NONE`] before the first session.
    pub session: FeedSession,
    /// The oldest message that is kept.
    pub first: u64,
    /// The number of the next message.
    pub next: u64,
    /// The session has ended.
    pub is_ended: bool,
}

/// What became of a re-request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rerequest {
    /// The packet holds the first message that was asked for, and those after it that fit.
    Answered,
    /// The first requested message is gone. The packet is empty, and has the oldest kept number.
    TooOld,
    /// This node has no such session, or has not reached the message. There is no packet.
    Unknown,
    /// The datagram is no request. There is no packet.
    Malformed,
}

/// Reads one channel's history. Clone it freely.
#[derive(Clone, Debug)]
pub struct FeedHistory {
    channel: FeedChannel,
    messages: Recent,
    head: Recent,
}

impl FeedHistory {
    /// Memory of both histories, per unit of the setting `feed.history_messages`.
    pub const BYTES_PER_MESSAGE: usize = 8 * (1 + WORDS[0] + 1 + WORDS[1]);

    /// The channel's current session, and the range of its messages that are kept.
    #[must_use]
    pub fn head(&self) -> FeedHead {
        let mut words = [[0; 8]; 4];
        while self.head.read(0, &mut words).is_none() {
            core::hint::spin_loop();
        }
        let [session, first, next, is_ended] = words.map(u64::from_le_bytes);
        FeedHead { session: FeedSession(session), first, next, is_ended: is_ended != 0 }
    }

    /// Answers a MoldUDP64 request into `packet`.
    pub fn answer(&self, request: &[u8], packet: &mut PacketWriter) -> Rerequest {
        let Some(asked) = Header::read(request).filter(|asked| asked.count > 0) else {
            return Rerequest::Malformed;
        };
        self.fill(asked.session, asked.first..asked.first + u64::from(asked.count), packet);
        if packet.header().count > 0 {
            return Rerequest::Answered;
        }
        let head = self.head();
        if asked.session != head.session.name(self.channel) || asked.first >= head.first {
            return Rerequest::Unknown;
        }
        packet.begin(asked.session, head.first);
        Rerequest::TooOld
    }

    /// Fills a packet with as many of these messages as are kept and fit.
    pub(super) fn fill(
        &self,
        session: SessionName,
        numbers: core::ops::Range<u64>,
        packet: &mut PacketWriter,
    ) {
        let key = xxh3_64(&session);
        let mut words = [[0; 8]; WORDS[1]];
        packet.begin(session, numbers.start);
        for number in numbers {
            let tag = self.messages.read(key.wrapping_add(number), &mut words);
            let Some(tag) = tag.filter(|tag| tag & !LENGTH_BITS == key & KEY_BITS | number) else {
                return;
            };
            if !packet.push(&words.as_flattened()[..length_in(tag)]) {
                return;
            }
        }
    }
}

/// Writes one channel's history.
#[derive(Debug)]
pub(crate) struct Recorder {
    pub(super) history: FeedHistory,
    messages: RecentWriter,
    head_cell: RecentWriter,
    pub(super) head: FeedHead,
    pub(super) name: SessionName,
    /// A hash of the session's name. Added to a message's number, it selects the message's slot.
    key: u64,
    /// How many times `head` has been published to readers.
    heads: u64,
}

impl Recorder {
    /// An empty history of a session whose next message has this number.
    pub(crate) fn new(channel: FeedChannel, slots: usize, session: FeedSession, next: u64) -> Self {
        let messages = recent(slots, WORDS[channel as usize]);
        let head_cell = recent(1, 4);
        let head = head_cell.reader().clone();
        let kept = messages.reader().clone();
        let history = FeedHistory { channel, messages: kept, head };
        let head = FeedHead::default();
        let name = SessionName::default();
        let mut recorder = Self { history, messages, head_cell, head, name, key: 0, heads: 0 };
        recorder.go_on(session, next);
        recorder.publish_head();
        recorder
    }

    fn go_on(&mut self, session: FeedSession, next: u64) {
        self.head = FeedHead { session, first: next, next, is_ended: false };
        self.name = session.name(self.history.channel);
        self.key = xxh3_64(&self.name);
    }

    /// Stores a committed message. Numbers skip only after the executor's state was replaced.
    #[inline]
    pub(crate) fn record(&mut self, message: &FeedMessage) {
        let FeedMessage { session, number, len, .. } = *message;
        if (session, number) != (self.head.session, self.head.next) {
            self.go_on(session, number);
        }
        if len == 0 {
            self.head.is_ended = true;
            return;
        }
        let tag = self.key & KEY_BITS | u64::from(len) << LENGTH_SHIFT | number;
        let (whole, rest) = message.buffer.as_chunks();
        let last = rest.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte));
        let words =
            (0..WORDS[1]).map(|nth| whole.get(nth).map_or(last, |it| u64::from_le_bytes(*it)));
        self.messages.put(self.key.wrapping_add(number), tag, words);
        self.head.next += 1;
    }

    /// The lengths of the messages from the number `first` on.
    pub(super) fn lengths(&self, first: u64) -> impl Iterator<Item = usize> {
        let tag = |number| self.history.messages.read(self.key.wrapping_add(number), &mut []);
        (first..self.head.next).map_while(tag).map(length_in)
    }

    /// Lets readers see how far the history reaches.
    pub(crate) fn publish_head(&mut self) {
        let slots = self.history.messages.slots() as u64;
        self.head.first = self.head.first.max(self.head.next.saturating_sub(slots));
        let FeedHead { session, first, next, is_ended } = self.head;
        self.heads += 1;
        self.head_cell.put(0, self.heads, [session.0, first, next, is_ended.into()].into_iter());
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.history.messages.memory_bytes()
    }
}
