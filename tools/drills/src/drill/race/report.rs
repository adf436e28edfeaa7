//! Counts the races that the later order won, by load, by gap and by the age of the sessions.

use super::rounds::GAPS_US;
use serde::Serialize;
use std::time::Duration;

/// The outcome of one race.
pub(super) struct Race {
    /// From the return of the first `send` to the start of the second.
    pub(super) gap: Duration,
    /// How long the first `send` took.
    pub(super) send_time: Duration,
    /// The later order's session had logged on before the other.
    pub(super) is_later_session_older: bool,
    pub(super) is_overtaken: bool,
}

#[derive(Serialize)]
pub(super) struct RaceReport {
    #[serde(flatten)]
    count: Count,
    /// The races that the later order won with a gap of at least `uncertainty_us`.
    pub(super) violations: u64,
    /// `None` where no order is promised.
    uncertainty_us: Option<u64>,
    /// The frames that each receive queue has passed to the node, if there are several.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) queue_frames: Vec<u64>,
    loads: Vec<LoadReport>,
}

/// The races beside one number of busy sessions.
#[derive(Default, Serialize)]
pub(super) struct LoadReport {
    busy_sessions: usize,
    pub(super) busy_orders_per_s: u64,
    #[serde(flatten)]
    pub(super) count: Count,
    /// The shortest `send`. Two arrivals are about that much further apart than their gap.
    send_min_ns: Option<u64>,
    gaps: Vec<GapRange>,
    pub(super) later_session_older: Count,
    pub(super) later_session_newer: Count,
}

/// The races with a gap from `from_us` up to that of the next range.
#[derive(Serialize)]
struct GapRange {
    from_us: u64,
    #[serde(flatten)]
    count: Count,
}

#[derive(Clone, Copy, Default, Serialize)]
pub(super) struct Count {
    pub(super) races: u64,
    pub(super) overtaken: u64,
}

impl RaceReport {
    pub(super) fn new(loads: Vec<LoadReport>, uncertainty_us: Option<u64>) -> Self {
        assert!(uncertainty_us.is_none_or(|it| GAPS_US.contains(&it)), "a range begins there");
        let mut count = Count::default();
        let mut violations = 0;
        for range in loads.iter().flat_map(|load| &load.gaps) {
            count.races += range.count.races;
            count.overtaken += range.count.overtaken;
            if uncertainty_us.is_some_and(|it| range.from_us >= it) {
                violations += range.count.overtaken;
            }
        }
        Self { count, violations, uncertainty_us, queue_frames: Vec::new(), loads }
    }

    pub(super) fn print_table(&self) {
        self.loads.iter().for_each(LoadReport::print_table);
        if !self.queue_frames.is_empty() {
            println!("Frames by receive queue: {:?}.", self.queue_frames);
        }
        let Count { races, overtaken } = self.count;
        println!("The later order won {overtaken} of {races} races.");
        match (self.uncertainty_us, self.violations) {
            (None, _) => println!("A FIX gateway promises no order between its sessions."),
            (Some(us), 0) => println!("ok: it won none with a gap of {us} us or more."),
            (Some(us), won) => println!("FAILED: it won {won} with a gap of {us} us or more."),
        }
    }
}

impl LoadReport {
    pub(super) fn new(busy_sessions: usize) -> Self {
        let range = |from_us| GapRange { from_us, count: Count::default() };
        let gaps = [0].into_iter().chain(GAPS_US).map(range).collect();
        Self { busy_sessions, gaps, ..Self::default() }
    }

    pub(super) fn add(&mut self, race: &Race) {
        self.count.add(race);
        let range = GAPS_US.partition_point(|us| Duration::from_micros(*us) <= race.gap);
        self.gaps[range].count.add(race);
        match race.is_later_session_older {
            true => self.later_session_older.add(race),
            false => self.later_session_newer.add(race),
        }
        let send_ns = race.send_time.as_nanos() as u64;
        self.send_min_ns = Some(self.send_min_ns.unwrap_or(send_ns).min(send_ns));
    }

    fn print_table(&self) {
        let Some(send_min_ns) = self.send_min_ns else { return };
        match self.busy_sessions {
            0 => print!("Without busy sessions."),
            busy => print!("Beside {busy} busy sessions, {} orders/s.", self.busy_orders_per_s),
        }
        println!(" A send took {:.1} us or more.", send_min_ns as f64 / 1e3);
        println!("{:<32}{:>8}{:>11}", "gap", "races", "overtaken");
        for (at, GapRange { from_us, count }) in self.gaps.iter().enumerate() {
            count.print_row(&match GAPS_US.get(at) {
                Some(until_us) => format!("{from_us} to {until_us} us"),
                None => format!("{from_us} us or more"),
            });
        }
        self.later_session_older.print_row("later sender logged on first");
        self.later_session_newer.print_row("later sender logged on second");
        println!();
    }
}

impl Count {
    fn add(&mut self, race: &Race) {
        self.races += 1;
        self.overtaken += u64::from(race.is_overtaken);
    }

    fn print_row(self, label: &str) {
        let percent = 100.0 * self.overtaken as f64 / self.races.max(1) as f64;
        println!("{label:<32}{:>8}{:>11}{percent:>8.2} %", self.races, self.overtaken);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_win_of_the_later_order_counts_and_those_outside_the_uncertainty_are_violations() {
        for (uncertainty_us, violations) in [(Some(5), 2), (None, 0)] {
            let mut load = LoadReport::new(0);
            for (gap_ns, is_overtaken) in
                [(0, true), (4_999, true), (5_000, true), (6_000, false), (9_000_000, true)]
            {
                let gap = Duration::from_nanos(gap_ns);
                load.add(&Race { gap, send_time: gap, is_later_session_older: true, is_overtaken });
            }
            let json = serde_json::to_value(RaceReport::new(vec![load], uncertainty_us)).unwrap();
            assert_eq!(json["races"], 5);
            assert_eq!(json["overtaken"], 4);
            assert_eq!(json["violations"], violations);
        }
    }
}
