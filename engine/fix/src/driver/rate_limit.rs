//! The limit on the messages a second that are read from one session.
//!
//! Invariants: a message over the limit is delayed and never dropped, so no sequence number is
//! spent on it. A session that has been quiet may send one second's messages at once.

use crate::SECOND_NS;
use crate::codec::{Split, split};
use gavel_types::Nanos;

pub(super) struct Rate {
    /// The time between two messages at the allowed rate; 0 if there is no limit.
    interval_ns: u64,
    /// The time at which all messages read so far would have arrived at exactly the allowed rate
    /// (monotone).
    pub(super) paid_at: Nanos,
}

/// The offset after each whole message in `bytes`.
fn ends(bytes: &[u8]) -> impl Iterator<Item = usize> {
    let mut end = 0;
    std::iter::from_fn(move || {
        loop {
            match split(&bytes[end..]) {
                Split::More => return None,
                Split::TooLong => end += 1,
                Split::Garbled(length) => end += length,
                Split::Whole(length) => {
                    end += length;
                    return Some(end);
                }
            }
        }
    })
}

impl Rate {
    /// `paid_at` is that of the session's last connection, so that a new one gains nothing.
    pub(super) fn new(per_s: u32, paid_at: Nanos) -> Self {
        Self { interval_ns: SECOND_NS.checked_div(per_s.into()).unwrap_or(0), paid_at }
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
        let message = b"\n8=FIX.4.4\x019=5\x0135=0\x0110=163\x01";
        let input = message.repeat(100);
        let mut rate = Rate::new(10, Nanos(0));
        let mut read = |ms: u64| {
            let now = Nanos(60 * SECOND_NS + ms * 1_000_000);
            let allowed = rate.allowed(now, &input);
            rate.charge(now, allowed);
            allowed.len() / message.len()
        };
        assert_eq!([0, 50, 100, 450, 9_000].map(&mut read), [10, 0, 1, 3, 10]);
        assert_eq!(Rate::new(0, Nanos(0)).allowed(Nanos(0), &input), input);
    }
}
