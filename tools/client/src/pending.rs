//! Messages that wait for their answer, kept as the bytes that were or will be sent.
//!
//! Inputs -> outputs: messages, in order -> frames to send; answers -> the oldest message is
//! released.
//! Invariants: numbers are consecutive; what was sent is a prefix; only the oldest is ever
//! released.
//! Limits: a fixed number of slots of [`SLOT_BYTES`], taken at construction.
//! Not here: which report is an answer (answer.rs), when to send.

use crate::answer::{Answer, Request, RequestKind};
use crate::unsent_mass_quotes::UnsentMassQuotes;
use gavel_types::{MassQuote, Nanos, QuoteEntry, SeqNo};
use gavel_wire::client::{Application, ClientMessage, decode, encode_application};
use gavel_wire::frame::split;

/// Room for the longest application message (bytes): NewOrderSingle with its headers takes 115.
pub(crate) const SLOT_BYTES: usize = 120;

#[derive(Clone, Copy)]
struct Slot {
    request: Request,
    /// When the message was queued (UTC); 0 if it cannot trade.
    queued: Nanos,
    /// 0 if the message was withdrawn, or is a mass quote.
    len_bytes: u8,
    /// True for a mass quote whose frame is among the unsent ones.
    is_long: bool,
    bytes: [u8; SLOT_BYTES],
}

const EMPTY: Slot = Slot {
    request: Request::NONE,
    queued: Nanos(0),
    len_bytes: 0,
    is_long: false,
    bytes: [0; SLOT_BYTES],
};

/// Error: a report does not answer the oldest message in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Mismatch;

/// A bounded queue of messages.
pub(crate) struct Pending {
    /// A ring buffer: sequence number n is in slot n modulo its length.
    slots: Box<[Slot]>,
    /// The sequence number of the oldest message.
    first: SeqNo,
    len: usize,
    /// How many messages were handed out for sending on the current connection.
    sent: usize,
    pub(crate) mass_quotes: UnsentMassQuotes,
}

impl Pending {
    pub(crate) fn new(slots: usize) -> Self {
        let mass_quotes = UnsentMassQuotes::new();
        Self { slots: vec![EMPTY; slots].into(), first: SeqNo(1), len: 0, sent: 0, mass_quotes }
    }

    /// The oldest number that is not acknowledged.
    pub(crate) fn first(&self) -> SeqNo {
        self.first
    }

    /// The number that the next message gets.
    pub(crate) fn next_seq(&self) -> SeqNo {
        SeqNo(self.first.0 + self.len as u64)
    }

    /// The number of the message that is sent next.
    pub(crate) fn next_unsent(&self) -> SeqNo {
        SeqNo(self.first.0 + self.sent as u64)
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// How many messages were handed out for sending on the current connection or, before
    /// [`Pending::rewind`], on the last one.
    pub(crate) fn sent(&self) -> usize {
        self.sent
    }

    pub(crate) fn is_full(&self) -> bool {
        self.len == self.slots.len()
    }

    fn place(&self, offset: usize) -> usize {
        (self.first.0 as usize).wrapping_add(offset) % self.slots.len()
    }

    /// Appends a message and returns its number; `None` if the message has no wire encoding.
    ///
    /// # Panics
    /// If the queue is full.
    pub(crate) fn push(&mut self, message: &Application, transact_time: Nanos) -> Option<SeqNo> {
        assert!(!self.is_full(), "the window is checked before a message enters");
        let at = self.place(self.len);
        let slot = &mut self.slots[at];
        let bytes = encode_application(message, transact_time, &mut slot.bytes)?;
        slot.len_bytes = u8::try_from(bytes).expect("an application message is below 120 bytes");
        slot.request = Request::of(message);
        slot.queued = transact_time;
        let seq = self.next_seq();
        self.len += 1;
        Some(seq)
    }

    /// As [`Pending::push`], for a message that is no [`Application`].
    pub(crate) fn push_encoded(
        &mut self,
        request: Request,
        encode: impl FnOnce(&mut [u8]) -> usize,
    ) -> SeqNo {
        assert!(!self.is_full(), "the window is checked before a message enters");
        let at = self.place(self.len);
        let seq = self.next_seq();
        let slot = &mut self.slots[at];
        slot.len_bytes = encode(&mut slot.bytes) as u8;
        slot.request = request;
        slot.queued = Nanos(0);
        self.len += 1;
        seq
    }

    /// As [`Pending::push`], for a mass quote. `None` if too many of those are unsent.
    pub(crate) fn push_mass_quote(
        &mut self,
        asked: &MassQuote,
        entries: &[QuoteEntry],
    ) -> Option<SeqNo> {
        self.mass_quotes.push(asked, entries).then_some(())?;
        let request = Request { kind: RequestKind::MassQuote, name: asked.quote_id };
        let seq = self.push_encoded(request, |_| 0);
        self.slots[self.place(self.len - 1)].is_long = true;
        Some(seq)
    }

    /// True if the oldest message is a mass quote that was sent.
    pub(crate) fn awaits_mass_quote_ack(&self) -> bool {
        self.sent > 0 && self.slots[self.place(0)].request.kind == RequestKind::MassQuote
    }

    /// The oldest message that was not sent yet on this connection; empty if it was withdrawn.
    pub(crate) fn unsent(&self) -> Option<&[u8]> {
        (self.sent < self.len).then(|| {
            let slot = &self.slots[self.place(self.sent)];
            if slot.is_long {
                self.mass_quotes.first()
            } else {
                &slot.bytes[..slot.len_bytes.into()]
            }
        })
    }

    /// Marks the message that [`Pending::unsent`] returned as sent.
    pub(crate) fn mark_sent(&mut self) {
        assert!(self.sent < self.len, "only what is there is sent");
        if std::mem::take(&mut self.slots[self.place(self.sent)].is_long) {
            self.mass_quotes.pop();
        }
        self.sent += 1;
    }

    /// The message at this distance from the oldest, and when it was queued. `None` if it was
    /// withdrawn.
    pub(crate) fn message(&self, offset: usize) -> Option<(ClientMessage, Nanos)> {
        let slot = &self.slots[self.place(offset)];
        let frame = split(&slot.bytes[..usize::from(slot.len_bytes)]).ok()??;
        Some((decode(&frame).ok()?, slot.queued))
    }

    /// Gives up a message that the engine does not have. Its number is skipped.
    pub(crate) fn withdraw(&mut self, offset: usize) {
        self.slots[self.place(offset)].len_bytes = 0;
    }

    /// Changes the order that a request names. The engine must not have the request.
    pub(crate) fn rewrite(&mut self, offset: usize, message: &Application) {
        let slot = &mut self.slots[self.place(offset)];
        let bytes = encode_application(message, slot.queued, &mut slot.bytes);
        slot.len_bytes = bytes.expect("it was encoded before") as u8;
        slot.request = Request::of(message);
    }

    /// Marks all messages as unsent, for a new connection. That withdraws the mass quotes, whose
    /// prices are stale.
    pub(crate) fn rewind(&mut self) {
        self.slots.iter_mut().for_each(|slot| slot.is_long = false);
        self.mass_quotes.clear();
        self.sent = 0;
    }

    /// Sets the number of the next message. The queue must be empty.
    pub(crate) fn start_at(&mut self, next: SeqNo) {
        assert!(self.len == 0, "messages are numbered once the engine has said where to begin");
        self.first = next;
    }

    /// Gives the messages new numbers, from `first` on.
    pub(crate) fn renumber(&mut self, first: SeqNo) {
        let old_place = self.place(0);
        self.slots.rotate_left(old_place);
        self.first = first;
        let new_place = self.place(0);
        self.slots.rotate_right(new_place);
    }

    /// The messages with a number below `until`.
    pub(crate) fn below(&self, until: SeqNo) -> impl Iterator<Item = (SeqNo, Request)> {
        let numbers = (self.first.0..until.0).take(self.len).enumerate();
        numbers.map(|(offset, seq)| (SeqNo(seq), self.slots[self.place(offset)].request))
    }

    /// Releases every message with a number below `until`.
    pub(crate) fn release_until(&mut self, until: SeqNo) {
        let count = until.0.saturating_sub(self.first.0).min(self.len as u64) as usize;
        self.first = SeqNo(self.first.0 + count as u64);
        self.len -= count;
        self.sent = self.sent.saturating_sub(count);
    }

    /// Releases the oldest message if `answer` answers it, and returns its sequence number and id.
    #[inline]
    pub(crate) fn release(&mut self, answer: Answer) -> Result<(SeqNo, u64), Mismatch> {
        let oldest = self.slots[self.place(0)].request;
        if self.sent == 0 || !answer.fits(oldest, self.first) {
            return Err(Mismatch);
        }
        let released = (self.first, oldest.name);
        self.release_until(SeqNo(self.first.0 + 1));
        Ok(released)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answer::RequestKind;
    use gavel_types::{ClOrdId, MdReqId, SymbolId};
    use gavel_types::{MarketDataQuery, RejectedMessage};

    fn query(id: u64) -> Application {
        let md_req_id = MdReqId(id);
        let symbol = SymbolId(1);
        Application::MarketData(MarketDataQuery { md_req_id, symbol, depth: 1, reserved: [0; 3] })
    }

    fn answer(id: u64) -> Answer {
        Answer::To(Request { kind: RequestKind::MarketData, name: id })
    }

    fn names(pending: &Pending) -> Vec<u64> {
        (0..pending.len).map(|i| pending.slots[pending.place(i)].request.name).collect()
    }

    #[test]
    fn messages_are_released_in_order_and_only_once_sent() {
        let mut pending = Pending::new(3);
        pending.start_at(SeqNo(11));
        assert_eq!(pending.push(&query(1), Nanos(0)), Some(SeqNo(11)));
        assert_eq!(pending.push(&query(2), Nanos(0)), Some(SeqNo(12)));
        assert_eq!(pending.release(answer(1)), Err(Mismatch), "it was not sent yet");
        pending.mark_sent();
        assert_eq!(pending.release(answer(2)), Err(Mismatch), "it is not the oldest");
        assert_eq!(pending.release(answer(1)), Ok((SeqNo(11), 1)));
        assert_eq!(pending.release(answer(2)), Err(Mismatch), "it was not sent yet");
        pending.mark_sent();
        assert_eq!(pending.release(Answer::ToNumber(SeqNo(13))), Err(Mismatch));
        assert_eq!(pending.release(Answer::ToNumber(SeqNo(12))), Ok((SeqNo(12), 2)));
        assert_eq!((pending.first(), pending.next_seq()), (SeqNo(13), SeqNo(13)));
    }

    #[test]
    fn a_reconnect_sends_again_from_what_the_engine_expects() {
        let mut pending = Pending::new(4);
        for id in 1..=4 {
            pending.push(&query(id), Nanos(0)).unwrap();
        }
        assert!(pending.is_full());
        for _ in 0..3 {
            pending.mark_sent();
        }
        pending.rewind();
        pending.release_until(SeqNo(3));
        assert_eq!(names(&pending), [3, 4]);
        let first = pending.unsent().unwrap().to_vec();
        let mut out = [0; SLOT_BYTES];
        let bytes = encode_application(&query(3), Nanos(0), &mut out).unwrap();
        assert_eq!(first, out[..bytes]);
    }

    #[test]
    fn renumbering_keeps_the_order_at_every_ring_position() {
        for start in 1..9 {
            for to in 1..9 {
                let mut pending = Pending::new(4);
                pending.start_at(SeqNo(start));
                for id in 1..=3 {
                    pending.push(&query(id), Nanos(0)).unwrap();
                }
                pending.renumber(SeqNo(to));
                assert_eq!(names(&pending), [1, 2, 3], "from {start} to {to}");
                assert_eq!(pending.push(&query(4), Nanos(0)), Some(SeqNo(to + 3)));
                assert_eq!(names(&pending), [1, 2, 3, 4]);
            }
        }
    }

    #[test]
    fn a_refused_message_cannot_be_queued() {
        let refused = RejectedMessage {
            ref_template: 100,
            reason: gavel_types::BusinessRejectReason::Other,
            reserved: 0,
            ref_tag: 0,
            ref_id: ClOrdId(5).0,
        };
        let mut pending = Pending::new(1);
        assert_eq!(pending.push(&Application::Refused(refused), Nanos(0)), None);
        assert_eq!(pending.len(), 0);
    }
}
