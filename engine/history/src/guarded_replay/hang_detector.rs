//! Decides when a machine hangs in a record. It counts polls and not time, so a pause of the whole
//! process does not count.

use gavel_contract::Applying;
use std::time::Duration;

/// The interval at which the detector must be polled.
pub const POLL: Duration = Duration::from_millis(100);
/// The polls after which one call of the machine hangs. The longest calls take milliseconds.
const CALL_POLLS_MAX: u32 = 50;
/// The polls after which a record hangs that keeps pausing and resuming. Under old matching rules,
/// one record may cancel millions of orders.
const RECORD_POLLS_MAX: u32 = 1_200;

#[derive(Default)]
pub struct HangDetector {
    last: Option<Applying>,
    call_polls: u32,
    record_polls: u32,
}

impl HangDetector {
    /// True if the machine hangs. One that waits for room for its reports does not.
    pub fn poll(&mut self, now: Applying) -> bool {
        let Some(last) = self.last.replace(now).filter(|last| last.record == now.record) else {
            self.call_polls = 0;
            self.record_polls = 0;
            return false;
        };
        let has_resumed = last.resumes != now.resumes;
        self.call_polls = if now.is_inside && !has_resumed { self.call_polls + 1 } else { 0 };
        self.record_polls += u32::from(has_resumed);
        self.call_polls >= CALL_POLLS_MAX || self.record_polls >= RECORD_POLLS_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_contract::ApplyProbe;

    #[test]
    fn a_machine_hangs_only_while_it_works_on_one_record() {
        let polls_until_hang = |step: fn(&mut Applying)| {
            let mut detector = HangDetector::default();
            let mut now = Applying { is_inside: true, ..ApplyProbe::default().read() };
            (0..2 * RECORD_POLLS_MAX).find(|_| {
                step(&mut now);
                detector.poll(now)
            })
        };
        assert_eq!(polls_until_hang(|_| ()), Some(CALL_POLLS_MAX));
        assert_eq!(polls_until_hang(|it| it.resumes += 1), Some(RECORD_POLLS_MAX));
        assert_eq!(polls_until_hang(|it| it.record.index.0 += 1), None);
        assert_eq!(polls_until_hang(|it| it.is_inside = false), None);
    }
}
