//! Fills a *batch*: consecutive packets that pass through the kernel's network stack as one.
//!
//! Invariants: all packets of a batch have one length, but the last may be shorter. MoldUDP64 has
//! no padding, so that length is chosen to fall between two messages as often as it can.

use super::retransmission_buffer::Recorder;
use gavel_contract::BATCH_PACKETS_MAX;
use gavel_wire::feed::mold::{HEADER_BYTES, PACKET_BYTES_MAX, PacketWriter};

/// The most bytes of messages in a packet.
const PAYLOAD_MAX: usize = PACKET_BYTES_MAX - HEADER_BYTES;
/// The bytes of messages that are looked at to choose a batch's length of packets.
const SIGHT_BYTES: usize = 4 * PAYLOAD_MAX;

/// The memory of a batch.
pub(super) type Writers = [PacketWriter; BATCH_PACKETS_MAX];

pub(super) struct Batch<'a> {
    packets: [&'a [u8]; BATCH_PACKETS_MAX],
    count: usize,
    /// By the number of packets that are sent: the number of the next message.
    pub(super) next_after: [u64; BATCH_PACKETS_MAX + 1],
}

impl<'a> Batch<'a> {
    /// The batch that begins with the message `first`.
    pub(super) fn fill(from: &Recorder, mut first: u64, writers: &'a mut Writers) -> Self {
        let mut batch = Self { packets: [&[]; _], count: 0, next_after: [first; _] };
        let mut bytes_max = HEADER_BYTES + best_payload(from.lengths(first));
        for writer in writers {
            writer.limit(bytes_max);
            from.history.fill(from.name, first..from.head.next, writer);
            if writer.header().count == 0 && batch.count > 0 {
                break;
            }
            // A message that another session has overwritten is skipped.
            first = writer.header().end().max(first + 1);
            let packet = writer.finish();
            batch.packets[batch.count] = packet;
            batch.count += 1;
            batch.next_after[batch.count] = first;
            bytes_max = batch.packets[0].len();
            if packet.len() < bytes_max || first == from.head.next {
                break;
            }
        }
        batch
    }

    pub(super) fn packets(&self) -> &[&[u8]] {
        &self.packets[..self.count]
    }
}

/// The payload, at least half the greatest, with which a batch holds the most of these messages.
fn best_payload(lengths: impl Iterator<Item = usize>) -> usize {
    let mut ends = [0_u64; SIGHT_BYTES / 64 + 1];
    let mut total = 0;
    for length in lengths {
        total += size_of::<u16>() + length;
        let Some(word) = ends.get_mut(total / 64) else { break };
        *word |= 1 << (total % 64);
    }
    if total <= 2 * PAYLOAD_MAX {
        return PAYLOAD_MAX;
    }
    let is_end = |at: usize| ends[at / 64] >> (at % 64) & 1 == 1;
    let full = |payload| (1..=SIGHT_BYTES / PAYLOAD_MAX).take_while(move |n| is_end(n * payload));
    let payloads = (PAYLOAD_MAX / 2..=PAYLOAD_MAX).filter(|it| is_end(*it));
    payloads.max_by_key(|it| it * (full(*it).count() + 1)).unwrap_or(PAYLOAD_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::{FeedChannel, FeedMessage, FeedSession};
    use gavel_wire::feed::mold;

    #[test]
    fn packets_are_shorter_only_where_that_makes_a_batch_longer() {
        let payload = |count| best_payload([36, 36, 19, 31].into_iter().cycle().take(count));
        assert_eq!([payload(1), payload(80), payload(999)], [PAYLOAD_MAX, PAYLOAD_MAX, 1_300]);
    }

    #[test]
    fn batches_of_mixed_messages_can_be_segmented_and_hold_each_message_once() {
        let session = FeedSession::NONE.successor(270_104, 1);
        let mut recorder = Recorder::new(FeedChannel::Wide, 4_096, session, 1);
        let message = |number: u64| {
            let len = if number > 3_000 { 36 } else { 70 - (number * number % 53) as u8 };
            let buffer = core::array::from_fn(|nth| (number + nth as u64) as u8);
            FeedMessage { number, session, len, buffer, ..FeedMessage::EMPTY }
        };
        (1..4_000).for_each(|number| recorder.record(&message(number)));
        let mut writers = Writers::default();
        let mut next = 1;
        let mut longest = 0;
        while next < 4_000 {
            let batch = Batch::fill(&recorder, next, &mut writers);
            let packets = batch.packets();
            let joined = batch.packets().concat();
            assert!(joined.chunks(packets[0].len()).eq(packets.iter().copied()));
            for (packet, after) in packets.iter().zip(&batch.next_after[1..]) {
                let (header, blocks) = mold::split(packet).unwrap();
                assert_eq!((header.first, header.end()), (next, *after));
                assert!((next..).zip(blocks).all(|(number, it)| it == message(number).bytes()));
                next = *after;
            }
            assert!(packets.len() > 1 || next == 4_000);
            longest = longest.max(packets.len());
        }
        assert_eq!(longest, BATCH_PACKETS_MAX);
    }
}
