//! Network card settings, read and written through ethtool(8).
//!
//! Each setting has a path, `/ethtool/CARD/GROUP/NAME`, so that it is surveyed, recorded and
//! reverted like a kernel file. Below `--root` these paths are plain files.
//! Limits: parses text, because ethtool 6.1 has no JSON for channels.
//! Not here: flow steering rules.

use std::io;
use std::path::Path;
use std::process::{Command, Output};

/// The folder of all cards.
pub const FOLDER: &str = "/ethtool";

/// The table for receive-side scaling is one setting: how many queues, from 0 on, it may name.
const SHOW_RSS: &str = "--show-rxfh-indir";

/// Each group's name, the option that shows it, and the option that sets it.
const GROUPS: &[(&str, &str, &str)] = &[
    ("coalesce", "--show-coalesce", "--coalesce"),
    ("features", "--show-features", "--features"),
    ("pause", "--show-pause", "--pause"),
    ("ring", "--show-ring", "--set-ring"),
    ("channels", "--show-channels", "--set-channels"),
    ("rss", SHOW_RSS, "--set-rxfh-indir"),
];

/// Settings that ethtool shows under another name than it takes.
const LABELS: &[(&str, &str)] = &[
    ("gro", "generic-receive-offload"),
    ("lro", "large-receive-offload"),
    ("autoneg", "autonegotiate"),
];

/// One setting of one card.
pub(crate) struct Setting<'a> {
    card: &'a str,
    show: &'static str,
    set: &'static str,
    name: &'a str,
}

impl<'a> Setting<'a> {
    /// The setting at `path`; `None` for any other path.
    pub(crate) fn at(path: &'a str) -> Option<Self> {
        let (card, rest) = path.strip_prefix(FOLDER)?.strip_prefix('/')?.split_once('/')?;
        let (group, name) = rest.split_once('/')?;
        let (_, show, set) = GROUPS.iter().find(|(known, ..)| *known == group)?;
        Some(Self { card, show, set, name })
    }

    /// The ethtool command that changes this setting, without the value.
    pub(crate) fn command(&self) -> String {
        let name = if self.show == SHOW_RSS { "equal" } else { self.name };
        format!("ethtool {} CARD {name}", self.set)
    }

    /// The current value; `None` if the card is gone, lacks the setting, or cannot change it.
    pub(crate) fn read(&self) -> io::Result<Option<String>> {
        let shown = self.shown()?;
        Ok(if self.show == SHOW_RSS { rss_queues(&shown) } else { value(&shown, self.name) })
    }

    pub(crate) fn write(&self, value: &str) -> io::Result<()> {
        let words = match self.show {
            // A table that was set by hand would keep the card from having fewer queues.
            SHOW_RSS if self.shown()?.contains(&format!("with {value} RX ring")) => vec!["default"],
            SHOW_RSS => vec!["equal", value],
            _ => vec![self.name, value],
        };
        let output = ethtool(&[&[self.set, self.card], &words[..]].concat())?;
        if output.status.success() {
            return Ok(());
        }
        let why = String::from_utf8_lossy(&output.stderr);
        let is_lacking = ["not supported", "Could not change"].iter().any(|it| why.contains(it));
        let kind = if is_lacking { io::ErrorKind::Unsupported } else { io::ErrorKind::Other };
        Err(io::Error::new(kind, why.trim()))
    }

    fn shown(&self) -> io::Result<String> {
        Ok(String::from_utf8_lossy_owned(ethtool(&[self.show, self.card])?.stdout))
    }
}

/// One more than the highest queue in the rows of a table for receive-side scaling.
fn rss_queues(shown: &str) -> Option<String> {
    let rows = shown.lines().filter_map(|line| line.trim().split_once(": "));
    let rows = rows.filter(|(first_entry, _)| first_entry.parse::<u32>().is_ok());
    let queues = rows.flat_map(|(_, queues)| queues.split_whitespace()).flat_map(str::parse::<u32>);
    queues.max().map(|highest| (highest + 1).to_string())
}

/// Runs ethtool.
pub(crate) fn ethtool(args: &[&str]) -> io::Result<Output> {
    // Debian keeps sbin out of an ordinary user's PATH.
    let program = Some("/usr/sbin/ethtool").filter(|path| Path::new(path).exists());
    Command::new(program.unwrap_or("ethtool")).env("LC_ALL", "C").args(args).output().map_err(
        |error| {
            io::Error::other(format!("ethtool cannot be run ({error}): apt-get install ethtool"))
        },
    )
}

fn value(shown: &str, name: &str) -> Option<String> {
    let label = LABELS.iter().find(|(known, _)| *known == name).map_or(name, |(_, label)| label);
    let shown = shown.replace("Adaptive RX:", "adaptive-rx:").replace("  TX:", "\nadaptive-tx:");
    // Search from the end: for rings and channels, ethtool lists the maximums before the current
    // values.
    let mut pairs = shown.lines().rev().filter_map(|line| line.split_once(':'));
    let (_, text) = pairs.find(|(key, _)| key.eq_ignore_ascii_case(label))?;
    let value = text.split_whitespace().next()?;
    (value != "n/a" && !text.contains("[fixed]")).then(|| value.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_for_receive_side_scaling_reads_as_its_number_of_queues() {
        let table = |rows| {
            rss_queues(&format!(
                "RX flow hash indirection table for eth0 with 8 RX ring(s):\n{rows}RSS hash key:\n65:43:21\n"
            ))
        };
        assert_eq!(table("    0:      0     1\n    2:      7     3\n").as_deref(), Some("8"));
        assert_eq!(table("    0:      0     0\n").as_deref(), Some("1"));
        assert_eq!(table("Operation not supported\n"), None);
    }

    #[test]
    fn current_values_are_read_and_fixed_ones_are_absent() {
        let coalesce = "Adaptive RX: on  TX: off\nrx-usecs: 50\nrx-usecs-irq: 7\ntx-usecs: n/a\n";
        let ring = "Pre-set maximums:\nRX:\t\t4096\nCurrent hardware settings:\nRX:\t\t512\n";
        let features = "generic-receive-offload: on\nlarge-receive-offload: off [fixed]\n";
        for (shown, name, expected) in [
            (coalesce, "adaptive-rx", Some("on")),
            (coalesce, "adaptive-tx", Some("off")),
            (coalesce, "rx-usecs", Some("50")),
            (coalesce, "tx-usecs", None),
            (ring, "rx", Some("512")),
            (features, "gro", Some("on")),
            (features, "lro", None),
            ("Autonegotiate:\ton\nRX:\t\toff\nRX negotiated: on\n", "rx", Some("off")),
            ("", "rx", None),
        ] {
            assert_eq!(value(shown, name).as_deref(), expected, "{name}");
        }
    }
}
