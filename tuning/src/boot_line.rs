//! The kernel's command line: what it was booted with, and what it will be booted with.
//!
//! Limits: GRUB as Debian sets it up, which reads `/etc/default/grub.d/*.cfg` after its own file.

use crate::files::Files;
use std::collections::BTreeMap;
use std::io;

/// The command line of the running kernel.
const BOOTED_WITH: &str = "/proc/cmdline";
/// The GRUB drop-in file that gavel-tune writes.
pub const DROP_IN: &str = "/etc/default/grub.d/gavel-tune.cfg";
/// What the operator must do after the drop-in file has changed.
pub const THEN: &str = "update-grub, and restart the host";

const GRUB: &str = "/etc/default/grub";
const OPENING: &str = "GRUB_CMDLINE_LINUX_DEFAULT=\"$GRUB_CMDLINE_LINUX_DEFAULT";

/// Words of a command line: each name with its value, which is empty where there is none.
pub type Words = BTreeMap<String, String>;

/// Both command lines of a host.
#[derive(Clone, Debug, Default)]
pub struct BootLine {
    /// The parameters of the running kernel.
    pub now: Words,
    /// The parameters in the drop-in file, for the next boot.
    pub next: Words,
    /// True if the host has a GRUB that reads the drop-in file.
    pub has_grub: bool,
}

impl BootLine {
    /// Reads the current command line and the drop-in file.
    ///
    /// # Errors
    /// If a file is there and cannot be read.
    pub fn read(host: &impl Files) -> io::Result<Self> {
        let now = host.read(BOOTED_WITH)?.unwrap_or_default();
        let ours = host.read(DROP_IN)?.unwrap_or_default();
        let has_grub = host.read(GRUB)?.is_some();
        Ok(Self { now: words(&now), next: words(added(&ours)), has_grub })
    }
}

/// Extracts the added parameters from the drop-in file's text.
#[must_use]
pub fn added(text: &str) -> &str {
    let line = text.lines().find_map(|line| line.strip_prefix(OPENING)?.strip_suffix('"'));
    line.unwrap_or_default().trim_start()
}

fn words(line: &str) -> Words {
    // Words after `--` are for init, not for the kernel.
    let ours = line.split_whitespace().take_while(|word| *word != "--");
    let pairs = ours.map(|word| word.split_once('=').unwrap_or((word, "")));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// Formats one parameter as `name` or `name=value`.
#[must_use]
pub fn word(name: &str, value: &str) -> String {
    match value {
        "" => name.to_owned(),
        value => format!("{name}={value}"),
    }
}

/// The text of the drop-in file for these parameters.
#[must_use]
pub fn drop_in(words: &Words) -> String {
    let words: String =
        words.iter().map(|(name, value)| format!(" {}", word(name, value))).collect();
    format!("# Written by gavel-tune. `gavel-tune revert` takes it back.\n{OPENING}{words}\"\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::Rooted;

    #[test]
    fn our_file_reads_as_it_was_written() {
        let folder = tempfile::tempdir().unwrap();
        let host = Rooted::new(folder.path());
        let wanted = words("nosoftlockup isolcpus=managed_irq,domain,2-6 skew_tick=1");
        host.replace(DROP_IN, &drop_in(&wanted)).unwrap();
        host.replace(BOOTED_WITH, "quiet skew_tick=0 skew_tick=1 -- nosoftlockup\n").unwrap();
        let line = BootLine::read(&host).unwrap();
        assert_eq!(line.next, wanted);
        assert_eq!(line.now, words("quiet skew_tick=1"), "the last word counts");
        assert!(!line.has_grub);
    }
}
