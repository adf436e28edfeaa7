//! The kernel's command line: what it was booted with, and what it will be booted with.
//!
//! Limits: the boot loaders of [`BootLoader`].

use crate::files::Files;
use crate::grubby;
use crate::record::{Entry, Record, boot_id};
use std::collections::BTreeMap;
use std::io;

/// The command line of the running kernel.
const BOOTED_WITH: &str = "/proc/cmdline";
/// The GRUB drop-in file that gavel-tune writes.
pub const DROP_IN: &str = "/etc/default/grub.d/gavel-tune.cfg";
/// What the operator must do after the drop-in file has changed.
pub const THEN: &str = "update-grub, and restart the host";

/// The id of a boot, and the names of the parameters that its kernel has from gavel-tune.
const BOOTED_OURS: &str = "/run/gavel-tune-booted";
const GRUB: &str = "/etc/default/grub";
const GRUB_FOLDER: &str = "/etc/default/grub.d";
/// Red Hat's and SUSE's GRUB has this folder, and reads no drop-in files.
const GRUB2_FOLDER: &str = "/boot/grub2";
const OPENING: &str = "GRUB_CMDLINE_LINUX_DEFAULT=\"$GRUB_CMDLINE_LINUX_DEFAULT";

/// Words of a command line: each name with its value, which is empty where there is none.
pub type Words = BTreeMap<String, String>;

/// How a host's kernel gets its parameters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BootLoader {
    /// As on Debian and Ubuntu, where update-grub reads `/etc/default/grub.d/*.cfg`.
    GrubWithDropIns,
    /// As on the RHEL family.
    Grubby,
    /// The operator has to add the parameters.
    Other,
}

impl BootLoader {
    fn of(host: &impl Files) -> Self {
        let has = |path| host.read(path).is_ok_and(|text| text.is_some());
        let is_grub2 = has("/usr/sbin/grub2-mkconfig") || !host.names(GRUB2_FOLDER).is_empty();
        if grubby::is_in_use(host) {
            Self::Grubby
        } else if has(GRUB) && (has("/usr/sbin/update-grub") || !is_grub2) {
            Self::GrubWithDropIns
        } else {
            Self::Other
        }
    }
}

/// Both command lines of a host.
#[derive(Clone, Debug)]
pub struct BootLine {
    /// The parameters of the running kernel, in their order: a name may be repeated.
    pub now: Vec<(String, String)>,
    /// The parameters that others have set for the next boot.
    pub others: Vec<(String, String)>,
    /// With grubby, the parameters that others have set in any boot entry.
    pub of_all_entries: Vec<(String, String)>,
    /// The parameters that gavel-tune has set for the next boot.
    pub next: Words,
    pub loader: BootLoader,
    /// The names of those that gavel-tune had set before the running kernel booted.
    pub set_before_boot: Vec<String>,
    /// The names of those that gavel-tune has set, and that a new default entry lacks.
    pub lost: Vec<String>,
    /// The names of those that the running kernel has from gavel-tune, as noted before a change.
    pub booted_ours: Vec<String>,
}

impl BootLine {
    /// Reads the current command line, and what is set for the next boot.
    ///
    /// # Errors
    /// If a file is there and cannot be read.
    pub fn read(host: &impl Files, record: &Record) -> io::Result<Self> {
        let now = host.read(BOOTED_WITH)?.unwrap_or_default();
        let ours = host.read(DROP_IN)?.unwrap_or_default();
        let grub = host.read(GRUB)?;
        let loader = BootLoader::of(host);
        let mut scripts = Vec::from_iter(grub);
        for path in host.names(GRUB_FOLDER).iter().map(|name| format!("{GRUB_FOLDER}/{name}")) {
            if path.ends_with(".cfg") && path != DROP_IN {
                // An unreadable file is skipped: at worst, a remark on a conflict is missing.
                scripts.extend(host.read(&path).ok().flatten());
            }
        }
        let boot = boot_id(host)?;
        let booted_ours = host.read(BOOTED_OURS)?.unwrap_or_default();
        let booted_ours =
            booted_ours.split_once('\n').filter(|it| it.0 == boot).unwrap_or_default().1;
        let mut line = Self {
            now: words(&now),
            others: assigned(&scripts.join("\n")),
            of_all_entries: Vec::new(),
            next: Words::new(),
            loader,
            set_before_boot: Vec::new(),
            lost: Vec::new(),
            booted_ours: booted_ours.lines().map(str::to_owned).collect(),
        };
        if loader == BootLoader::GrubWithDropIns {
            line.next.extend(words(added(&ours)));
            if record.entries.iter().any(|it| it.path == DROP_IN && it.boot != boot) {
                line.set_before_boot.extend(line.next.keys().cloned());
            }
        } else if loader == BootLoader::Grubby {
            line.others = grubby::parameters(host)?.unwrap_or_default();
            line.of_all_entries = grubby::parameters_of_all(host)?;
            for entry in &record.entries {
                line.take_grubbys(entry, &boot);
            }
        }
        Ok(line)
    }

    /// Moves the parameter of a recorded change from `others` to `next`, if it is still there.
    fn take_grubbys(&mut self, entry: &Entry, boot: &str) {
        let Some(name) = entry.path.strip_prefix(grubby::FOLDER) else { return };
        let is_ours = |it: &mut (String, String)| entry.ours.contains(&word(&it.0, &it.1));
        self.next.extend(self.others.extract_if(.., is_ours));
        self.of_all_entries.retain_mut(|it| !is_ours(it));
        if !self.next.contains_key(name) && self.others.iter().all(|it| it.0 != name) {
            self.lost.push(name.to_owned());
        } else if entry.boot != boot {
            self.set_before_boot.push(name.to_owned());
        }
    }
}

/// Notes gavel-tune's parameters of the running kernel before they are changed or reverted. A later
/// `apply` in this boot would otherwise take them for the operator's.
pub(crate) fn note_booted_ours(host: &impl Files, record: &Record) -> io::Result<()> {
    let BootLine { now, set_before_boot, lost, mut booted_ours, .. } =
        BootLine::read(host, record)?;
    let ours = set_before_boot.into_iter().chain(lost);
    booted_ours.extend(ours.filter(|name| now.iter().any(|it| it.0 == *name)));
    match booted_ours.is_empty() {
        true => Ok(()),
        false => {
            host.replace(BOOTED_OURS, &format!("{}\n{}\n", boot_id(host)?, booted_ours.join("\n")))
        }
    }
}

/// The parameters that a shell script's plain assignments give to GRUB's two command lines.
fn assigned(script: &str) -> Vec<(String, String)> {
    let of = |variable: &str| {
        let values = script.lines().filter_map(|line| line.trim().strip_prefix(variable));
        values.filter_map(|rest| rest.strip_prefix('=')).fold(Vec::new(), |mut all, value| {
            if !value.contains(variable) {
                all.clear();
            }
            let value = value.split(" #").next().unwrap_or_default();
            all.extend(words(&value.replace(['"', '\''], "")));
            all
        })
    };
    ["GRUB_CMDLINE_LINUX", "GRUB_CMDLINE_LINUX_DEFAULT"].map(of).concat()
}

/// Extracts the added parameters from the drop-in file's text.
#[must_use]
pub fn added(text: &str) -> &str {
    let line = text.lines().find_map(|line| line.strip_circumfix(OPENING, '"'));
    line.unwrap_or_default().trim_start()
}

/// Splits a command line as the kernel does: double quotes protect spaces, and in a name a hyphen
/// equals an underscore.
pub(crate) fn words(line: &str) -> Vec<(String, String)> {
    let mut is_quoted = false;
    let all = line.split(move |c: char| {
        is_quoted ^= c == '"';
        c.is_whitespace() && !is_quoted
    });
    // Words after `--` are for init, not for the kernel.
    let ours = all.filter(|word| !word.is_empty()).take_while(|word| *word != "--");
    let pairs = ours.map(|word| word.split_once('=').unwrap_or((word, "")));
    pairs
        .map(|(name, value)| (name.replace('"', "").replace('-', "_"), value.replace('"', "")))
        .collect()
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
    format!(
        "# Written by gavel-tune; do not edit. `gavel-tune revert` takes it back.\n{OPENING}{words}\"\n"
    )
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
        let wanted: Words = wanted.into_iter().collect();
        host.replace(GRUB, "").unwrap();
        host.replace(DROP_IN, &drop_in(&wanted)).unwrap();
        host.replace(BOOTED_WITH, "quiet skew_tick=0 skew_tick=1 -- nosoftlockup\n").unwrap();
        let line = BootLine::read(&host, &Record::default()).unwrap();
        assert_eq!(line.next, wanted);
        assert_eq!(line.now, words("quiet skew_tick=0 skew_tick=1"));
        assert_eq!(line.loader, BootLoader::GrubWithDropIns);
    }
}
