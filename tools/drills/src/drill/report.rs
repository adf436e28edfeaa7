//! The result of a drill.
//!
//! Inputs -> outputs: times and counts -> one line of JSON, or a table.

use serde::Serialize;
use std::time::Duration;

/// Times of all trials (ms).
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Spread {
    pub min: f64,
    pub p50: f64,
    pub p95: f64,
    pub p99: f64,
    pub max: f64,
}

impl Spread {
    pub(super) fn of(times: &[Duration]) -> Self {
        let mut sorted: Vec<f64> = times.iter().map(|time| time.as_secs_f64() * 1e3).collect();
        sorted.sort_by(f64::total_cmp);
        let at = |share: f64| {
            let place = (share * sorted.len() as f64).ceil() as usize;
            sorted.get(place.max(1) - 1).copied().unwrap_or(0.0)
        };
        Self { min: at(0.0), p50: at(0.5), p95: at(0.95), p99: at(0.99), max: at(1.0) }
    }
}

/// The result of `gavel lab drill failover`.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct DrillReport {
    pub trials: u32,
    /// From the failure to the first answer to an order first sent after it.
    pub outage_ms: Spread,
    /// From the failure until a client noticed it: its connection was gone, or its orders were not
    /// answered for so long that it asked another node.
    pub detect_ms: Spread,
    /// From detection to the end of the outage: the election, the new primary's first records, and
    /// the sessions' reconnection.
    pub elect_ms: Spread,
    /// Acknowledged orders or reports that are missing.
    pub lost: u64,
    /// Answers or reports that came twice.
    pub duplicated: u64,
    /// Acknowledged messages that clients were told are rolled back.
    pub rolled_back: u64,
    /// Acknowledged messages that were rolled back without the client being told.
    pub unnamed_rollbacks: u64,
    /// From the kill until the dead node's port refused a connection; 0 where no process is killed.
    pub kill_to_refused_ms: f64,
    /// The election timeout.
    pub timeout_ms: u64,
    pub lease_ms: u64,
}

impl DrillReport {
    /// True if nothing was lost, duplicated or silently rolled back.
    pub(super) fn agrees(&self) -> bool {
        self.lost + self.duplicated + self.unnamed_rollbacks == 0
    }

    pub(super) fn print_table(&self) {
        let line = |name: &str, spread: &Spread| {
            let Spread { min, p50, p95, p99, max } = spread;
            println!("{name:<11}{min:>8.1} {p50:>8.1} {p95:>8.1} {p99:>8.1} {max:>8.1}  ms");
        };
        println!("{} trials       min      p50      p95      p99      max", self.trials);
        line("outage", &self.outage_ms);
        line("  noticed", &self.detect_ms);
        line("  elected", &self.elect_ms);
        if self.kill_to_refused_ms > 0.0 {
            println!("refused    {:>8.1} ms after the kill (median)", self.kill_to_refused_ms);
        }
        println!("lost {}, duplicated {}", self.lost, self.duplicated);
        println!("rolled back {}, {} of them unnamed", self.rolled_back, self.unnamed_rollbacks);
        println!("timeout {} ms, lease {} ms", self.timeout_ms, self.lease_ms);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_taken_from_the_sorted_times() {
        let times: Vec<Duration> = (1..=100).rev().map(Duration::from_millis).collect();
        let spread = Spread { min: 1.0, p50: 50.0, p95: 95.0, p99: 99.0, max: 100.0 };
        assert_eq!(Spread::of(&times), spread);
        assert_eq!(Spread::of(&[]), Spread::default());
    }
}
