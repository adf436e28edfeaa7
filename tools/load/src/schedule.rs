//! When each message is due. A schedule is computed before the run and never looks at answers.

use crate::args::{Scenario, name_of};
use anyhow::{Context, Result, ensure};
use gavel_lab::load::recorded_times;
use gavel_types::Random;
use std::path::Path;

/// Most messages of one run. Each stays in memory until the run has been checked.
pub(crate) const MESSAGES_MAX: usize = 30_000_000;

const MICROBURST: usize = 64;
const BURST_EVERY_S: f64 = 0.010;
const BURST_FACTOR: f64 = 10.0;

/// Shapes of arrivals. Each has the asked rate as its mean.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Arrivals {
    /// Equal gaps.
    Fixed,
    /// Independent arrivals.
    Poisson,
    /// Ten times the rate for 1 ms, then nothing for 9 ms.
    Bursts,
    /// 64 messages back to back.
    Microbursts,
    /// From nothing to twice the rate.
    Ramp,
}

#[derive(Clone, Debug)]
pub(crate) struct Schedule {
    pub(crate) name: String,
    /// The send time of each message, from the start and ascending.
    pub(crate) due_ns: Vec<u64>,
    pub(crate) seconds: f64,
    /// The rate is the same in both halves.
    pub(crate) is_steady: bool,
    /// A closed loop: a message waits until fewer than this are in flight, and is timed from then.
    pub(crate) closed: Option<usize>,
}

impl Schedule {
    pub(crate) fn of(scenario: &Scenario, rate: u64) -> Result<Self> {
        Self::new(scenario.schedule, rate as f64, scenario.seconds, scenario.seed)
    }

    pub(crate) fn new(arrivals: Arrivals, rate: f64, seconds: f64, seed: u64) -> Result<Self> {
        let count = (rate * seconds).round() as usize;
        check_count(count)?;
        let mut random = Random::new(seed);
        let due_s = |number: usize| {
            let even = number as f64 / rate;
            match arrivals {
                Arrivals::Fixed => even,
                // Given their number, Poisson arrivals are uniform and independent.
                Arrivals::Poisson => random.fraction() * seconds,
                Arrivals::Bursts => even - even % BURST_EVERY_S * (1.0 - 1.0 / BURST_FACTOR),
                Arrivals::Microbursts => (number - number % MICROBURST) as f64 / rate,
                Arrivals::Ramp => (even * seconds).sqrt(),
            }
        };
        let mut due_ns: Vec<u64> = (0..count).map(due_s).map(nanos).collect();
        due_ns.sort_unstable();
        let is_steady = arrivals != Arrivals::Ramp;
        Ok(Self { name: name_of(&arrivals), due_ns, seconds, is_steady, closed: None })
    }

    /// The beginning of a recorded day, at `speed` times its pace.
    pub(crate) fn recorded(path: &Path, speed: f64, seconds: f64) -> Result<Self> {
        let times = recorded_times(path, seconds * speed, MESSAGES_MAX + 1)?;
        check_count(times.len())?;
        let last = times.last().with_context(|| {
            format!("{} has no row that begins with a time in seconds", path.display())
        })?;
        // A recording that ends early ends the run: idle time would dilute every rate.
        let seconds = seconds.min((last / speed * 10.0 + 1.0).floor() / 10.0);
        let due_ns = times.into_iter().map(|time| nanos(time / speed)).collect();
        let name = format!("{} at {speed} times its speed", path.display());
        Ok(Self { name, due_ns, seconds, is_steady: false, closed: None })
    }

    /// The schedule's first `seconds`, under another name.
    pub(crate) fn head(&self, name: &str, seconds: f64) -> Self {
        let seconds = seconds.min(self.seconds);
        let due_ns = self.due_ns.iter().copied().take_while(|due| *due < nanos(seconds)).collect();
        Self { name: name.into(), due_ns, seconds, ..*self }
    }

    pub(crate) fn rate(&self) -> f64 {
        self.due_ns.len() as f64 / self.seconds
    }
}

pub(crate) fn check_count(messages: usize) -> Result<()> {
    ensure!(
        messages <= MESSAGES_MAX,
        "a run has at most {MESSAGES_MAX} messages, warm-up included: lower the rate or --seconds"
    );
    Ok(())
}

pub(crate) fn nanos(seconds: f64) -> u64 {
    (seconds * 1e9).round() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    fn due(arrivals: Arrivals) -> Vec<u64> {
        let due = Schedule::new(arrivals, 10_000.0, 2.0, 1).unwrap().due_ns;
        assert!(due.len() == 20_000 && due[19_999] < nanos(2.0), "{arrivals:?}");
        due
    }

    fn gaps(arrivals: Arrivals, counts: impl Fn(u64) -> bool) -> usize {
        due(arrivals).windows(2).filter(|pair| counts(pair[1] - pair[0])).count()
    }

    #[test]
    fn every_shape_has_the_rate_and_its_own_gaps() {
        assert_eq!(gaps(Arrivals::Fixed, |gap| gap != 100_000), 0);
        // Of exponential gaps, 1/e are longer than the mean.
        assert!(gaps(Arrivals::Poisson, |gap| gap > 100_000).abs_diff(7_358) < 250);
        assert_eq!(gaps(Arrivals::Bursts, |gap| gap >= 9_000_000), 199);
        assert_eq!(gaps(Arrivals::Microbursts, |gap| gap > 0), 20_000 / 64);
        assert_eq!(due(Arrivals::Ramp).partition_point(|due| *due < nanos(1.0)), 5_000);
    }

    #[test]
    fn a_recorded_day_is_sped_up_and_cut_however_it_was_saved() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let read = |text: &str| {
            std::fs::write(file.path(), text).unwrap();
            Schedule::recorded(file.path(), 2.0, 1.0).map(|schedule| schedule.due_ns)
        };
        let expected = [0, nanos(0.5)];
        assert_eq!(read("34200.5,1\n34201.5,1\n34203,1\n").unwrap(), expected);
        assert_eq!(read("\u{feff}time;kind\r\n34200,5;1\r\n34201,5;1\r\n").unwrap(), expected);
        assert_eq!(Schedule::recorded(file.path(), 2.0, 60.0).unwrap().seconds, 0.6);
        assert!(read("time\n").unwrap_err().to_string().contains("has no row"));
        assert!(read("2.0,1\n1,1\n").unwrap_err().to_string().contains("time goes back"));
    }
}
