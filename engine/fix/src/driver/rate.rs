//! The limit on the messages a second that are read from one session.
//!
//! Invariants: a message over the limit is delayed and never refused, so no sequence number is
//! spent on it. A session that has been quiet may send one second's messages at once.

use crate::SECOND_NS;
use gavel_types::Nanos;

/// The start of a message's CheckSum field, and the number of bytes from there to the message's
/// end.
const TRAILER: &[u8] = b"\x0110=";
const TRAILER_BYTES: usize = TRAILER.len() + 4;

pub(super) struct Rate {
    /// The time between two messages at the allowed rate; 0 if there is no limit.
    interval_ns: u64,
    /// The time at which all messages read so far would have arrived at exactly the allowed rate
    /// (monotone).
    paid_at: Nanos,
}

/// The offset after each message in `bytes` that is followed by another message or by nothing.
fn ends(bytes: &[u8]) -> impl Iterator<Item = usize> {
    let windows = bytes.windows(TRAILER_BYTES).enumerate();
    let ends = windows.filter(|(_, it)| it.starts_with(TRAILER)).map(|(at, _)| at + TRAILER_BYTES);
    ends.filter(|end| bytes.len() == *end || bytes[*end..].starts_with(b"8=FIX"))
}

impl Rate {
    pub(super) fn new(per_s: u32) -> Self {
        Self { interval_ns: SECOND_NS.checked_div(per_s.into()).unwrap_or(0), paid_at: Nanos(0) }
    }

    /// The part of the input that may be read now.
    pub(super) fn allowed<'a>(&self, now: Nanos, input: &'a [u8]) -> &'a [u8] {
        let credit_ns = SECOND_NS.saturating_sub(self.paid_at.0.saturating_sub(now.0));
        match credit_ns.checked_div(self.interval_ns) {
            None => input,
            Some(0) => &[],
            Some(count) => &input[..ends(input).nth(count as usize - 1).unwrap_or(input.len())],
        }
    }

    /// Counts the messages in `read` against the limit.
    pub(super) fn charge(&mut self, now: Nanos, read: &[u8]) {
        if self.interval_ns > 0 && !read.is_empty() {
            let cost_ns = ends(read).count() as u64 * self.interval_ns;
            self.paid_at = Nanos(self.paid_at.max(now).0 + cost_ns);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_of_one_second_is_read_at_once_and_the_rest_at_the_rate() {
        let message = b"8=FIX.4.4\x019=5\x0135=0\x0110=163\x01";
        let (input, mut rate) = (message.repeat(100), Rate::new(10));
        let mut read = |ms: u64| {
            let now = Nanos(60 * SECOND_NS + ms * 1_000_000);
            let allowed = rate.allowed(now, &input);
            rate.charge(now, allowed);
            allowed.len() / message.len()
        };
        assert_eq!([0, 50, 100, 450, 9_000].map(&mut read), [10, 0, 1, 3, 10]);
        assert_eq!(Rate::new(0).allowed(Nanos(0), &input), input);
    }
}
