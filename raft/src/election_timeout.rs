//! An election timeout that adapts to the gaps between heartbeats.
//!
//! Inputs -> outputs: arrival times -> the election timeout. A follower measures its leader's
//! heartbeats, a leader the answers of a majority.
//! Invariants: the timeout is between [`Timing::election_ns`] and [`Timing::election_max_ns`]. It
//! changes only when a message arrives, so a promise not to vote that begins then lasts as long as
//! intended (SAFETY 26).
//! Limits: one gap is remembered, the longest, and fades.
//! Not here: leases, which never follow it (lease.rs); the draw that spreads elections
//! (election.rs).
//! Source: Raft 5.6: a timeout must be far longer than the network delay.

use crate::clock::{Now, Timing};

/// The timeout as a multiple of the longest gap.
const GAPS: u64 = 4;

/// A gap decays to zero over this multiple of its length.
const FADES: u64 = 32;

/// A gap of this many heartbeat intervals between two ticks counts as a pause of this host.
const PAUSE_HEARTBEATS: u64 = 3;

/// The observed gaps between messages, from which the timeout is computed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct ElectionTimeout {
    heard: Option<Now>,
    gap_ns: u64,
    ticked: Option<Now>,
    /// When this host last resumed after a pause.
    resumed: Option<Now>,
}

impl ElectionTimeout {
    /// Records a message from the other side. Gaps use the slower clock, so a suspend of this host
    /// does not count.
    pub(crate) fn hear(&mut self, now: Now, timing: &Timing) {
        if let Some(heard) = self.heard {
            // Cap the gap at the length that already gives the longest timeout.
            let most_ns = timing.election_max_ns.div_ceil(GAPS);
            // A host that ticks often sends on time, so only the delay beyond the interval counts.
            let due_ns = if self.ticked.is_some() { timing.heartbeat_ns } else { 0 };
            let gap_ns = now.least_since(heard).min(most_ns + due_ns);
            // Decay by time and not by count: reads bring heartbeats closer together.
            let faded_ns = self.gap_ns.saturating_sub(gap_ns / FADES);
            self.gap_ns = gap_ns.saturating_sub(due_ns).max(faded_ns);
        }
        self.heard = Some(now);
    }

    /// Switches to another peer; the silence in between does not count as a gap.
    pub(crate) fn turn(&mut self, now: Option<Now>) {
        self.heard = now;
    }

    /// Notes a tick of a host that ticks often.
    pub(crate) fn tick(&mut self, now: Now, timing: &Timing) {
        let gap_ns = self.ticked.replace(now).map_or(0, |ticked| now.most_since(ticked));
        if gap_ns >= PAUSE_HEARTBEATS * timing.heartbeat_ns {
            self.resumed = Some(now);
        }
    }

    /// True if a silence is ignored because this host was just paused, and so sent and read
    /// nothing. The peer gets half a timeout more, but never beyond the longest timeout, so that a
    /// permanently starved host still acts.
    pub(crate) fn excuses(&self, silent_ns: u64, now: Now, timing: &Timing) -> bool {
        let is_recent = |resumed| now.least_since(resumed) < timing.election_ns / 2;
        self.resumed.is_some_and(is_recent) && silent_ns < timing.election_max_ns
    }

    /// The current election timeout.
    pub(crate) fn lasts_ns(&self, timing: &Timing) -> u64 {
        (GAPS * self.gap_ns).clamp(timing.election_ns, timing.election_max_ns)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::Nanos;
    use gavel_types::Random;

    const MS: u64 = 1_000_000;

    /// Returns the timeout after messages that arrive with these gaps.
    fn after(gaps: impl IntoIterator<Item = u64>, timing: &Timing) -> ElectionTimeout {
        let mut timeout = ElectionTimeout::default();
        let mut now = 0;
        timeout.hear(Now::same(Nanos(now)), timing);
        for gap in gaps {
            now += gap;
            timeout.hear(Now::same(Nanos(now)), timing);
        }
        timeout
    }

    #[test]
    fn on_a_host_that_ticks_often_only_the_delay_of_a_heartbeat_counts() {
        let timing =
            Timing { heartbeat_ns: 10, election_ns: 85, election_max_ns: 600, ..Timing::default() };
        let mut timeout = ElectionTimeout::default();
        for (time, lasts_ns) in [(0, 85), (30, 85), (80, 160), (999, 600)] {
            let now = Now::same(gavel_types::Nanos(time));
            timeout.tick(now, &timing);
            timeout.hear(now, &timing);
            assert_eq!(timeout.lasts_ns(&timing), lasts_ns);
        }
    }

    #[test]
    fn punctual_heartbeats_leave_the_timeout_unchanged() {
        let timing = Timing::default();
        let calm = after([timing.heartbeat_ns; 100], &timing);
        assert_eq!(calm.lasts_ns(&timing), timing.election_ns);
        assert_eq!(ElectionTimeout::default().lasts_ns(&timing), timing.election_ns);
    }

    // Raft 5.6: the timeout is several times the longest gap, up to the maximum.
    #[test]
    fn a_gap_raises_the_timeout_which_then_decays() {
        let timing = Timing::default();
        let gap = 100 * MS;
        assert_eq!(after([gap], &timing).lasts_ns(&timing), GAPS * gap);
        assert_eq!(after([10_000 * MS], &timing).lasts_ns(&timing), timing.election_max_ns);
        let beats = FADES * gap / timing.heartbeat_ns;
        let calm = vec![timing.heartbeat_ns; beats as usize];
        let faded = after([gap].into_iter().chain(calm), &timing);
        assert_eq!(faded.lasts_ns(&timing), timing.election_ns);
    }

    #[test]
    fn frequent_heartbeats_do_not_speed_up_the_decay() {
        let timing = Timing::default();
        let with = |step: u64| {
            let calm = vec![step; (640 * MS / step) as usize];
            after([100 * MS].into_iter().chain(calm), &timing).lasts_ns(&timing)
        };
        assert!(with(10 * MS).abs_diff(with(MS)) < MS / 10);
        assert!(with(10 * MS) > 300 * MS && with(MS) < 330 * MS);
    }

    // SAFETY 26: for any arrival times the timeout is within its bounds, and covers the last gap.
    #[test]
    fn the_timeout_stays_within_its_bounds() {
        for seed in 0..200 {
            let mut random = Random::new(seed);
            let floor = 1 + random.below(300 * MS);
            let timing = Timing {
                election_ns: floor,
                election_max_ns: floor + random.below(900 * MS),
                ..Timing::default()
            };
            let mut timeout = ElectionTimeout::default();
            let mut now = 0;
            let mut last: Option<Now> = None;
            for _ in 0..200 {
                let most = 1 << random.below(34);
                now += random.below(most);
                let clocks = Now { boot: Nanos(now + random.below(MS)), raw: Nanos(now) };
                timeout.hear(clocks, &timing);
                let lasts = timeout.lasts_ns(&timing);
                assert!((timing.election_ns..=timing.election_max_ns).contains(&lasts));
                if let Some(last) = last {
                    let wanted = (GAPS * clocks.least_since(last)).min(timing.election_max_ns);
                    assert!(lasts >= wanted, "seed {seed}");
                }
                last = Some(clocks);
            }
        }
    }
}
