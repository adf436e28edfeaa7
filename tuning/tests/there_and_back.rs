//! Apply, then revert, is the identity: on made-up hosts, with failures planted in the middle, and
//! with a crash between any two writes.

#![expect(clippy::unwrap_used, reason = "in a test, an unwrap that fails is a finding")]

mod made_up;

use gavel_tuning::apply::{apply, changes};
use gavel_tuning::files::{Files, Rooted};
use gavel_tuning::knob::{Knob, checklist};
use gavel_tuning::record::Record;
use gavel_tuning::revert::revert;
use gavel_tuning::survey::{State, survey};
use made_up::{Kernel, MadeUp, Trouble};
use proptest::prelude::*;
use std::io::{self, ErrorKind};

fn knobs() -> Vec<&'static Knob> {
    checklist().iter().collect()
}

/// Surveys the host and applies the changes. Returns their number.
fn tune(host: &impl Files, made_up: &MadeUp) -> anyhow::Result<usize> {
    let found = survey(host, &knobs(), &made_up.cpus, &Record::read(host)?)?;
    let changes = changes(host, &found)?;
    apply(host, &changes)?;
    Ok(changes.len())
}

/// A host on which CPU 7 and its files are there only while cores run two threads.
struct TwoThreads<'a>(&'a Rooted);

impl TwoThreads<'_> {
    fn hides(&self, path: &str) -> bool {
        let control = self.0.read(SMT).unwrap();
        path.contains("/cpu7/") && control.is_some_and(|text| text == "off\n")
    }
}

impl Files for TwoThreads<'_> {
    fn read(&self, path: &str) -> io::Result<Option<String>> {
        if self.hides(path) { Ok(None) } else { self.0.read(path) }
    }
    fn names(&self, folder: &str) -> Vec<String> {
        self.0.names(folder)
    }
    fn write(&self, path: &str, text: &str) -> io::Result<()> {
        if self.hides(path) { Err(ErrorKind::NotFound.into()) } else { self.0.write(path, text) }
    }
    fn replace(&self, path: &str, text: &str) -> io::Result<()> {
        self.0.replace(path, text)
    }
    fn remove(&self, path: &str) -> io::Result<()> {
        self.0.remove(path)
    }
}

const SMT: &str = "/sys/devices/system/cpu/smt/control";

#[test]
fn a_foreign_change_through_the_twin_file_stops_a_revert() {
    let made_up = MadeUp::new(&[1]);
    let [bytes, ratio] = ["/proc/sys/vm/dirty_bytes", "/proc/sys/vm/dirty_ratio"];
    made_up.files.replace(bytes, "0\n").unwrap();
    made_up.files.replace(ratio, "20\n").unwrap();
    let kernel = Kernel::new(&made_up, Trouble::None, 0);
    tune(&kernel, &made_up).unwrap();
    assert_eq!(kernel.read(ratio).unwrap().unwrap(), "0\n");
    kernel.write(ratio, "30").unwrap();
    let refusal = revert(&kernel, false).unwrap_err().to_string();
    assert!(refusal.contains("dirty_bytes") && refusal.contains("0 beside 30"), "{refusal}");
}

#[test]
fn settings_of_a_cpu_that_was_switched_off_come_back_with_it() {
    let mut made_up = MadeUp::new(&[1]);
    made_up.cpus.isolated = [1].into_iter().collect();
    let governor = "/sys/devices/system/cpu/cpu7/cpufreq/scaling_governor";
    made_up.files.replace(SMT, "on\n").unwrap();
    made_up.files.replace(governor, "powersave\n").unwrap();
    let before = made_up.files_and_texts();
    let host = TwoThreads(&made_up.files);
    let named = |knob: &&Knob| matches!(knob.name.as_str(), "cpu.governor" | "cpu.smt");
    let knobs: Vec<_> = knobs().into_iter().filter(named).collect();
    let found = survey(&host, &knobs, &made_up.cpus, &Record::default()).unwrap();
    apply(&host, &changes(&host, &found).unwrap()).unwrap();
    assert_eq!(host.read(SMT).unwrap().unwrap(), "off\n");
    assert_eq!(made_up.files.read(governor).unwrap().unwrap(), "performance\n");
    revert(&host, false).unwrap();
    assert_eq!(made_up.files_and_texts(), before);
}

/// The knobs that still drift, except those with a remark that explains why.
fn left_over(host: &impl Files, made_up: &MadeUp) -> Vec<String> {
    let found = survey(host, &knobs(), &made_up.cpus, &Record::read(host).unwrap()).unwrap();
    let drift = found.into_iter().filter(|f| f.state == State::Drift && f.remark.is_empty());
    drift.map(|finding| finding.knob.name.clone()).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn a_host_is_in_order_after_apply_and_as_before_after_revert(
        seeds in proptest::collection::vec(any::<u32>(), 8..64)
    ) {
        let made_up = MadeUp::new(&seeds);
        let before = made_up.files_and_texts();
        let kernel = Kernel::new(&made_up, Trouble::None, 0);
        tune(&kernel, &made_up).unwrap();
        prop_assert_eq!(left_over(&kernel, &made_up), Vec::<String>::new());
        prop_assert_eq!(tune(&kernel, &made_up).unwrap(), 0, "a second run changes nothing");
        revert(&kernel, false).unwrap();
        prop_assert_eq!(made_up.files_and_texts(), before);
    }

    #[test]
    fn a_failure_in_the_middle_takes_back_what_was_done(
        seeds in proptest::collection::vec(any::<u32>(), 8..64), at in 0_usize..80,
        is_taken in any::<bool>()
    ) {
        let made_up = MadeUp::new(&seeds);
        let before = made_up.files_and_texts();
        let trouble = if is_taken { Trouble::Bends } else { Trouble::Fails };
        let kernel = Kernel::new(&made_up, trouble, at);
        if tune(&kernel, &made_up).is_ok() {
            revert(&kernel, false).or_else(|_| revert(&kernel, false)).unwrap();
        }
        prop_assert_eq!(made_up.files_and_texts(), before);
    }

    #[test]
    fn after_a_crash_between_any_two_writes_a_revert_finds_the_way_back(
        seeds in proptest::collection::vec(any::<u32>(), 8..64), first in 0_usize..80,
        second in 0_usize..80, is_again in any::<bool>()
    ) {
        let mut made_up = MadeUp::new(&seeds);
        let before = made_up.files_and_texts();
        let _ = tune(&Kernel::new(&made_up, Trouble::Crash, first), &made_up);
        if is_again {
            // A second run, for another topology, continues from there and crashes too.
            made_up.cpus.housekeeping = [0].into_iter().collect();
            let _ = tune(&Kernel::new(&made_up, Trouble::Crash, second), &made_up);
        } else {
            let _ = revert(&Kernel::new(&made_up, Trouble::Crash, second), false);
        }
        revert(&Kernel::new(&made_up, Trouble::None, 0), false).unwrap();
        prop_assert_eq!(made_up.files_and_texts(), before);
    }

    #[test]
    fn what_somebody_else_has_changed_is_named_and_left(
        seeds in proptest::collection::vec(any::<u32>(), 8..64), which in any::<usize>()
    ) {
        let made_up = MadeUp::new(&seeds);
        let before = made_up.files_and_texts();
        let kernel = Kernel::new(&made_up, Trouble::None, 0);
        tune(&kernel, &made_up).unwrap();
        let entries = Record::read(&kernel).unwrap().entries;
        let numbers: Vec<_> = entries
            .iter()
            .filter(|entry| entry.path.starts_with("/proc/sys/") && entry.twin.is_none())
            .collect();
        prop_assume!(!numbers.is_empty());
        let path = &numbers[which % numbers.len()].path;
        kernel.write(path, "77").unwrap();
        let changed = made_up.files_and_texts();
        let refusal = revert(&kernel, false).unwrap_err().to_string();
        prop_assert!(refusal.contains(path) && refusal.contains("77"), "{}", refusal);
        prop_assert_eq!(made_up.files_and_texts(), changed, "nothing is taken back");
        revert(&kernel, true).unwrap();
        let mut expected = before;
        expected.insert(path.clone(), "77\n".to_owned());
        prop_assert_eq!(made_up.files_and_texts(), expected);
    }
}

/// A kernel that takes writes to [`SWAPPINESS`], and changes nothing.
struct Ignoring<'a>(&'a Rooted);

const SWAPPINESS: &str = "/proc/sys/vm/swappiness";

impl Files for Ignoring<'_> {
    fn read(&self, path: &str) -> io::Result<Option<String>> {
        self.0.read(path)
    }
    fn names(&self, folder: &str) -> Vec<String> {
        self.0.names(folder)
    }
    fn write(&self, path: &str, text: &str) -> io::Result<()> {
        if path == SWAPPINESS { Ok(()) } else { self.0.write(path, text) }
    }
    fn replace(&self, path: &str, text: &str) -> io::Result<()> {
        self.0.replace(path, text)
    }
    fn remove(&self, path: &str) -> io::Result<()> {
        self.0.remove(path)
    }
}

#[test]
fn a_setting_that_the_kernel_ignores_is_skipped_and_the_others_stay() {
    let made_up = MadeUp::new(&[1]);
    made_up.files.replace(SWAPPINESS, "60\n").unwrap();
    let host = Ignoring(&made_up.files);
    assert!(tune(&host, &made_up).unwrap() > 1);
    assert_eq!(left_over(&host, &made_up), Vec::<String>::new());
    let found = survey(&host, &knobs(), &made_up.cpus, &Record::read(&host).unwrap()).unwrap();
    let ignored = found.iter().find(|finding| finding.knob.name == "vm.swappiness").unwrap();
    assert_eq!(ignored.state, State::NotHere);
}
