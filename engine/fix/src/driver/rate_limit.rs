//! The limit on the messages a second that are read from one session.
//!
//! Invariants: a message over the limit is delayed and never dropped, so no sequence number is
//! spent on it. A session that has been quiet may send one second's messages at once. A cancel is
//! read ahead of the rate, with the messages before it, and later messages wait for that.
//! Limits: [`CANCEL_ADVANCE_NS`].

use crate::SECOND_NS;
use crate::codec::{SOH, Split, msg_type, split};
use gavel_types::Nanos;
use std::ops::Range;

/// How much earlier than the rate allows a cancel may be read.
const CANCEL_ADVANCE_NS: u64 = 10 * SECOND_NS;

pub(super) struct Rate {
    /// The time between two messages at the allowed rate; 0 if there is no limit.
    interval_ns: u64,
    /// The time at which all messages read so far would have arrived at exactly the allowed rate
    /// (monotone).
    pub(super) paid_at: Nanos,
}

/// The place of each whole message in `bytes`.
fn messages(bytes: &[u8]) -> impl Iterator<Item = Range<usize>> {
    let mut end = 0;
    std::iter::from_fn(move || {
        loop {
            match split(&bytes[end..]) {
                Split::More => return None,
                Split::TooLong => end += 1,
                Split::Garbled(length) => end += length,
                Split::Whole(length) => {
                    end += length;
                    return Some(end - length..end);
                }
            }
        }
    })
}

/// The MsgType of a whole message, which is its third field.
fn kind_of(message: &[u8]) -> &[u8] {
    let third = message.split(|byte| *byte == SOH).nth(2);
    third.and_then(|it| it.strip_prefix(b"35=")).unwrap_or_default()
}

pub(super) fn has_mass_quote(input: &[u8]) -> bool {
    messages(input).any(|place| kind_of(&input[place]) == msg_type::MASS_QUOTE)
}

impl Rate {
    /// `paid_at` is that of the session's last connection, so that a new one gains nothing.
    pub(super) fn new(per_s: u32, paid_at: Nanos) -> Self {
        Self { interval_ns: SECOND_NS.checked_div(per_s.into()).unwrap_or(0), paid_at }
    }

    /// How many bytes of the input the rate allows now.
    pub(super) fn allowed(&self, now: Nanos, input: &[u8]) -> usize {
        if self.interval_ns == 0 {
            return input.len();
        }
        match self.count_within(now, SECOND_NS) {
            0 => 0,
            count => messages(input).nth(count - 1).map_or(input.len(), |last| last.end),
        }
    }

    /// How many bytes of the held-back input may be read early, because they end with a cancel.
    pub(super) fn allowed_early(&self, now: Nanos, input: &[u8]) -> usize {
        let count = self.count_within(now, SECOND_NS + CANCEL_ADVANCE_NS);
        let within_advance = messages(input).take(count);
        let cancels = within_advance.filter(|it| msg_type::is_cancel(kind_of(&input[it.clone()])));
        cancels.last().map_or(0, |last| last.end)
    }

    /// How many more messages can be read before the session is `lead_ns` ahead of its rate.
    fn count_within(&self, now: Nanos, lead_ns: u64) -> usize {
        let credit_ns = lead_ns.saturating_sub(self.paid_at.0.saturating_sub(now.0));
        credit_ns.checked_div(self.interval_ns).unwrap_or(0) as usize
    }

    /// Counts the messages in `read` against the limit.
    pub(super) fn charge(&mut self, now: Nanos, read: &[u8]) {
        if self.interval_ns > 0 && !read.is_empty() {
            let cost_ns = messages(read).count() as u64 * self.interval_ns;
            self.paid_at = Nanos(self.paid_at.max(now).0 + cost_ns);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_of_one_second_is_read_at_once_and_the_rest_at_the_rate() {
        let message = b"\n8=FIX.4.4\x019=5\x0135=0\x0110=163\x01";
        let input = message.repeat(100);
        let mut rate = Rate::new(10, Nanos(0));
        let mut read = |ms: u64| {
            let now = Nanos(60 * SECOND_NS + ms * 1_000_000);
            let allowed = rate.allowed(now, &input);
            rate.charge(now, &input[..allowed]);
            allowed / message.len()
        };
        assert_eq!([0, 50, 100, 450, 9_000].map(&mut read), [10, 0, 1, 3, 10]);
        assert_eq!(Rate::new(0, Nanos(0)).allowed(Nanos(0), &input), input.len());
    }

    #[test]
    fn a_cancel_is_read_up_to_ten_seconds_early_and_later_messages_wait_for_that() {
        let heartbeat = b"8=FIX.4.4\x019=5\x0135=0\x0110=163\x01";
        let cancel = b"8=FIX.4.4\x019=5\x0135=F\x0110=185\x01";
        let start_ns = 60 * SECOND_NS;
        let read = |rate: &mut Rate, ms: u64, input: &[u8]| {
            let now = Nanos(start_ns + ms * 1_000_000);
            let allowed = rate.allowed(now, input).max(rate.allowed_early(now, input));
            rate.charge(now, &input[..allowed]);
            allowed / heartbeat.len()
        };
        let behind = |count| [&heartbeat.repeat(count)[..], cancel, heartbeat].concat();
        let mut rate = Rate::new(10, Nanos(0));
        assert_eq!(read(&mut rate, 0, &behind(39)), 40);
        assert_eq!(read(&mut rate, 3_000, heartbeat), 0);
        assert_eq!(read(&mut rate, 3_100, heartbeat), 1);
        assert_eq!(read(&mut Rate::new(10, Nanos(0)), 0, &behind(109)), 110);
        assert_eq!(read(&mut Rate::new(10, Nanos(0)), 0, &behind(110)), 10);
        let mut rate = Rate::new(10, Nanos(0));
        let flood = cancel.repeat(1_000);
        assert_eq!([0, 0, 1_000].map(|ms| read(&mut rate, ms, &flood)), [110, 0, 10]);
    }
}
