//! Limits how many audit records a user can cause by attempting changes that their role forbids.
//!
//! Invariants: an attempt that gets no record is counted, and the next record gives the count.
//! Limits: [`RECORDS_MAX`] records in a row for each user, then one per [`RECORD_EVERY`].

use std::collections::HashMap;
use std::time::{Duration, Instant};

/// Most audit records of one user's forbidden changes in a row. One more is allowed after each
/// [`RECORD_EVERY`], so such records need months to fill the trail's files.
const RECORDS_MAX: u32 = 100;
const RECORD_EVERY: Duration = Duration::from_secs(600);

/// A rate limit for each user on audit records of forbidden changes. An entry holds the time at
/// which the user's allowance is full again, and the number of attempts since the last record.
#[derive(Default)]
pub(crate) struct Quotas(HashMap<String, (Instant, u64)>);

impl Quotas {
    /// Counts a forbidden change by `user`. Returns `None` if it is to get no audit record;
    /// otherwise the number of the user's attempts that went unrecorded since the last record.
    pub(crate) fn take(&mut self, user: &str, now: Instant) -> Option<u64> {
        let (whole_at, omitted) = self.0.entry(user.into()).or_insert((now, 0));
        let next = now.max(*whole_at) + RECORD_EVERY;
        if next > now + RECORDS_MAX * RECORD_EVERY {
            *omitted += 1;
            return None;
        }
        *whole_at = next;
        Some(std::mem::take(omitted))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_who_has_used_up_a_share_takes_nothing_from_another() {
        let mut quotas = Quotas::default();
        let now = Instant::now();
        assert_eq!((0..1_000).filter_map(|_| quotas.take("eve", now)).count(), 100);
        assert_eq!(quotas.take("ann", now), Some(0));
        assert_eq!([(); 2].map(|()| quotas.take("eve", now + RECORD_EVERY)), [Some(900), None]);
    }
}
