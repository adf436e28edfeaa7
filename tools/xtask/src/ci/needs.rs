//! The few things that a host may lack without failing CI, each with the probe that looks for it.
//!
//! Invariants: a slow host is no reason to skip, nor is the lack of a program in `.ci/packages`.

use crate::hosts;
use crate::test::DATA_VARIABLE;
use std::path::Path;
use std::process::Command;

/// Something that steps or tests need of the host.
#[derive(Clone, Copy, Debug)]
pub(super) struct Need {
    /// Says what is missing; `None` if the host has it.
    probe: fn() -> Option<String>,
    /// A test that skips for lack of it has one of these phrases in its reason.
    phrases: &'static [&'static str],
}

pub(super) const RECORDED_DAY: Need =
    Need { probe: || data("data/lobster"), phrases: &["GAVEL_DATA has no data/lobster"] };

pub(super) const QUICKFIX_DATA: Need =
    Need { probe: || data("data/quickfix"), phrases: &["GAVEL_DATA has no data/quickfix"] };

/// Root, with the right to make network and mount namespaces.
pub(super) const ROOT: Need = Need {
    probe: || {
        let works = succeeds("unshare --net --mount ip link add probe type bridge");
        (!works).then(|| "this user may not make network and mount namespaces".into())
    },
    phrases: &["root", "namespace", "may not mount", "does not make this disk", "a child"],
};

/// What `ops-test` needs to start Debian hosts: root, cgroup2, and room on a real disk.
pub(super) const TEST_HOSTS: Need = Need { probe: hosts::obstacle, phrases: &[] };

/// An x86-64 CPU, because the expected instruction counts were recorded on one.
pub(super) const X86_64: Need = Need {
    probe: || (std::env::consts::ARCH != "x86_64").then(|| "this is no x86-64 machine".into()),
    phrases: &[],
};

/// Every need for which a test may skip.
pub(super) const ALL: &[Need] = &[
    RECORDED_DAY,
    QUICKFIX_DATA,
    ROOT,
    Need { probe: || data("cases/matching"), phrases: &["GAVEL_DATA has no cases/matching"] },
    Need {
        probe: || data("data/quickfix/acceptance/fix50sp2"),
        phrases: &["GAVEL_DATA has no data/quickfix/acceptance/fix50sp2"],
    },
    Need { probe: || interface("bond"), phrases: &["no interfaces of type bond"] },
    Need { probe: || interface("vlan"), phrases: &["no interfaces of type vlan"] },
];

impl Need {
    /// Probes the host, and says what it lacks.
    pub(super) fn lack(&self) -> Option<String> {
        (self.probe)()
    }
}

/// What the host lacks, if that explains the reason for which a test has skipped.
pub(super) fn cause_of_skip(needs: &[Need], reason: &str) -> Option<String> {
    let explains = |need: &&Need| need.phrases.iter().any(|phrase| reason.contains(phrase));
    needs.iter().filter(explains).find_map(Need::lack)
}

fn data(folder: &str) -> Option<String> {
    let root = std::env::var_os(DATA_VARIABLE);
    let is_there = root.is_some_and(|root| Path::new(&root).join(folder).is_dir());
    (!is_there).then(|| format!("{DATA_VARIABLE} has no {folder}"))
}

/// Says so if the kernel cannot make network interfaces of this type; otherwise `None`.
fn interface(kind: &str) -> Option<String> {
    let mut ip = Command::new("unshare");
    let tried = ip.args(["--net", "ip", "link", "add", "probe", "type", kind]).output().ok()?;
    let is_unknown = String::from_utf8_lossy(&tried.stderr).contains("Unknown device type");
    is_unknown.then(|| format!("this kernel has no interfaces of type {kind}"))
}

fn succeeds(line: &str) -> bool {
    let words: Vec<_> = line.split(' ').collect();
    Command::new(words[0]).args(&words[1..]).output().is_ok_and(|it| it.status.success())
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(in crate::ci) const PRESENT: Need = Need { probe: || None, phrases: &["the sun"] };
    pub(in crate::ci) const ABSENT: Need =
        Need { probe: || Some("no moon".into()), phrases: &["the moon"] };

    #[test]
    fn a_skip_is_allowed_only_if_its_own_probe_finds_something_missing() {
        let cause = |reason| cause_of_skip(&[PRESENT, ABSENT], reason);
        assert_eq!(cause("it needs the moon").as_deref(), Some("no moon"));
        assert_eq!(cause("it needs the sun"), None);
        assert_eq!(cause("it needs something else"), None);
    }

    #[test]
    fn no_host_may_skip_for_time_or_for_a_program() {
        for reason in ["the machine was too slow", "etcd is not installed", "GAVEL_PYTHON is unset"]
        {
            assert_eq!(cause_of_skip(ALL, reason), None, "{reason}");
        }
    }

    #[test]
    fn the_probes_tell_what_is_there_from_what_is_not() {
        assert!(data("no/such/folder").is_some());
        assert_eq!(interface("bridge"), None);
        assert_eq!(interface("no-such-type").is_some(), ROOT.lack().is_none());
    }
}
