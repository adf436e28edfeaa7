//! Decides up to which record reports may be sent under the acknowledgement rule.
//!
//! ```text
//! Local < Held < Quorum: what meets a stronger rule meets a weaker one
//! ```
//!
//! Inputs -> outputs: what is committed, held and durable, and how old it is -> how far each rule
//! lets reports go.
//! Invariants: nothing is released under any rule before an entry of the leader's own term is
//! committed; under `AckRule::Local`, at the instant of each release, no more records than the
//! bound are not committed, and none of them is older than that.
//! Limits: the times of [`APPENDS_TIMED`] appends are kept.
//! Not here: the lease, without which nothing leaves.
//! Source: SAFETY 6, 7.
//!
//! Why the leader's own entry must be committed even under `local`: otherwise it could answer
//! clients from one disk and fail, and the next leader could bring back records that it lacked.
//! Clients would then have seen two histories, neither a prefix of the log. The commit costs one
//! round trip, within the longer hold-back.

use alloc::vec::Vec;
use gavel_contract::AckBounds;
pub use gavel_raft::Released;
use gavel_raft::{Now, Timing};
use gavel_types::Index;

/// The number of appends whose times are kept. Further appends count as being as old as the last of
/// these, so the age bound is reached sooner, never later.
pub const APPENDS_TIMED: usize = 4_096;

/// How long the standbys must have kept up before `local` is the rule again (ns).
const CALM_NS: u64 = 10_000_000;

const _: () = assert!(APPENDS_TIMED.is_power_of_two());

/// Enforces the bounds on uncommitted records under `local` and `memory`, for one term.
#[derive(Clone, Debug)]
pub struct Exposure {
    /// A ring with the last index and the time of each uncommitted append.
    appended: Vec<(Index, Now)>,
    first: usize,
    len: usize,
    /// How far the log is committed, or was when this term's records began.
    committed: Index,
    /// True while `local` is suspended; `calm_since` is since when the standbys have kept up.
    is_fallen: bool,
    calm_since: Option<Now>,
    /// The last record released under `local`.
    local: Index,
    falls: u64,
}

impl Default for Exposure {
    fn default() -> Self {
        Self {
            appended: alloc::vec![(Index(0), Now::default()); APPENDS_TIMED],
            first: 0,
            len: 0,
            committed: Index(0),
            is_fallen: false,
            calm_since: None,
            local: Index(0),
            falls: 0,
        }
    }
}

impl Exposure {
    /// Resets for a new term, whose records begin after `last`.
    pub fn begin(&mut self, last: Index) {
        self.first = 0;
        self.len = 0;
        self.committed = last;
        self.is_fallen = false;
        self.calm_since = None;
        self.local = Index(0);
    }

    /// Records up to `last` were appended.
    #[inline]
    pub fn appended(&mut self, last: Index, now: Now) {
        if self.len < APPENDS_TIMED {
            self.appended[(self.first + self.len) % APPENDS_TIMED] = (last, now);
            self.len += 1;
        } else {
            self.appended[(self.first + self.len - 1) % APPENDS_TIMED].0 = last;
        }
    }

    /// How often `local` was suspended.
    #[must_use]
    pub fn falls(&self) -> u64 {
        self.falls
    }

    /// True while `local` is suspended.
    pub(crate) fn is_fallen(&self) -> bool {
        self.is_fallen
    }

    fn oldest(&self) -> Option<(Index, Now)> {
        (self.len > 0).then(|| self.appended[self.first])
    }

    /// Records the commit index. Call it under every rule, because the rule may change to `local`.
    #[inline]
    pub fn settle(&mut self, commit: Index) {
        self.committed = self.committed.max(commit);
        while self.oldest().is_some_and(|(last, _)| last <= commit) {
            self.first = (self.first + 1) % APPENDS_TIMED;
            self.len -= 1;
        }
    }

    /// The last record to release now, if those up to `copied` meet the rule. SAFETY 7: past a
    /// bound, release ahead of the commit index stops at once, until that has kept up for a while.
    pub fn local(&mut self, now: Now, copied: Index, commit: Index, bounds: AckBounds) -> Index {
        self.settle(commit);
        let newest = (self.first + self.len).wrapping_sub(1) % APPENDS_TIMED;
        let last = if self.len > 0 { self.appended[newest].0 } else { self.committed };
        let records = last.0.saturating_sub(self.committed.0);
        let age_ns = self.oldest().map_or(0, |(_, then)| now.most_since(then));
        // Shorten the age limit, because the clock may be slow.
        let slow_ns = bounds.age_ns.saturating_mul(2 * Timing::default().drift_ppm) / 1_000_000;
        let limit_ns = bounds.age_ns - slow_ns;
        if records > bounds.records || age_ns >= limit_ns {
            self.falls += u64::from(!self.is_fallen);
            self.is_fallen = true;
            self.calm_since = None;
        } else if self.is_fallen && records <= bounds.records / 2 && age_ns <= limit_ns / 2 {
            let since = *self.calm_since.get_or_insert(now);
            self.is_fallen = now.least_since(since) < CALM_NS;
        } else {
            self.calm_since = None;
        }
        if !self.is_fallen {
            self.local = copied;
        }
        self.local.max(commit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::AckRule;
    use gavel_types::Nanos;

    const BOUNDS: AckBounds = AckBounds { records: 4, age_ns: 20_000_000 };

    fn ms(ms: u64) -> Now {
        Now::same(Nanos(ms * 1_000_000))
    }

    // SAFETY 7: the bound holds at each release; `local` resumes after a while.
    #[test]
    fn past_the_bound_local_waits_for_the_standbys() {
        let mut exposure = Exposure::default();
        for index in 1..=4 {
            exposure.appended(Index(index), ms(0));
        }
        assert_eq!(exposure.local(ms(0), Index(4), Index(0), BOUNDS), Index(4));
        exposure.appended(Index(5), ms(1));
        assert_eq!(exposure.local(ms(1), Index(5), Index(0), BOUNDS), Index(4), "one too many");
        assert_eq!(exposure.local(ms(2), Index(5), Index(3), BOUNDS), Index(4), "not at once");
        assert_eq!(exposure.local(ms(3), Index(5), Index(5), BOUNDS), Index(5), "committed");
        exposure.appended(Index(6), ms(20));
        assert_eq!(exposure.local(ms(20), Index(6), Index(5), BOUNDS), Index(6), "it kept up");
        assert_eq!(exposure.falls(), 1);
    }

    #[test]
    fn past_the_age_local_waits_for_the_standbys() {
        let mut exposure = Exposure::default();
        exposure.appended(Index(1), ms(0));
        exposure.appended(Index(2), ms(19));
        assert_eq!(exposure.local(ms(19), Index(1), Index(0), BOUNDS), Index(1));
        assert_eq!(exposure.local(ms(20), Index(2), Index(0), BOUNDS), Index(1), "too old");
    }

    // Each record of an append counts towards the bound, and has the append's age.
    #[test]
    fn records_count_one_by_one_and_age_by_append() {
        let mut exposure = Exposure::default();
        exposure.begin(Index(100));
        exposure.appended(Index(104), ms(0));
        assert_eq!(exposure.local(ms(1), Index(104), Index(90), BOUNDS), Index(104));
        exposure.appended(Index(106), ms(2));
        assert_eq!(exposure.local(ms(2), Index(106), Index(101), BOUNDS), Index(104));
        for more in 0..2 * APPENDS_TIMED as u64 {
            exposure.appended(Index(107 + more), ms(3));
        }
        let all = Index(106 + 2 * APPENDS_TIMED as u64);
        assert_eq!(exposure.local(ms(4), all, all, BOUNDS), all, "nothing is left over");
    }

    #[test]
    fn what_meets_a_stronger_rule_meets_a_weaker_one() {
        let released = Released::new(Index(3), Index(5), Index(4));
        assert_eq!(released.under(AckRule::Local), Index(5));
        assert_eq!(
            (released.under(AckRule::Held), released.under(AckRule::Quorum)),
            (Index(5), Index(4))
        );
        assert_eq!(
            (released.met(Index(4)), released.met(Index(5))),
            (AckRule::Quorum, AckRule::Held)
        );
        assert_eq!(released.met(Index(6)), AckRule::Local);
    }
}
