//! The on-disk record of a host's previous values, which `revert` restores.
//!
//! Invariants: an entry is durable before its file is written. It holds all that a revert needs, so
//! a revert does not depend on the checklist's version.
//! Limits: one entry per file. After several changes it keeps the last value that gavel-tune did
//! not write.

use crate::files::{Files, is_on_disk};
use crate::grubby;
use crate::value::Format;
use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};
use std::io;

/// The path of the record.
pub const RECORD: &str = "/var/lib/gavel-tune/record.json";
/// A random id that changes with each boot.
const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";
const VERSION: u32 = 1;

/// The whole record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    version: u32,
    /// What was changed.
    pub entries: Vec<Entry>,
    /// Files that the kernel refused to write, each with the boot id at that time.
    refused: Vec<(String, String)>,
}

/// One file that was changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The name of the knob.
    pub knob: String,
    pub path: String,
    /// How the file shows its value.
    pub format: Format,
    /// The file's previous text; `None` if there was no file.
    pub before: Option<String>,
    /// The values that gavel-tune wrote, or was about to write.
    pub ours: Vec<String>,
    /// The other file for the same setting, and its text.
    pub twin: Option<(String, String)>,
    /// The boot id at the time of the change.
    pub boot: String,
}

/// A file's current value, compared with its entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Standing {
    /// The file has its previous value.
    AsBefore,
    /// The file has a value that gavel-tune wrote.
    Ours,
    /// A reboot has reset the value, so there is nothing to revert.
    Rebooted,
    /// The file is gone, and its setting with it.
    Gone,
    /// Another program has set this value.
    Foreign(String),
}

impl Default for Record {
    fn default() -> Self {
        Self { version: VERSION, entries: Vec::new(), refused: Vec::new() }
    }
}

/// The id of the current boot.
///
/// # Errors
/// If the kernel's file exists but cannot be read.
pub fn boot_id(host: &impl Files) -> io::Result<String> {
    Ok(host.read(BOOT_ID)?.unwrap_or_default().trim().to_owned())
}

impl Record {
    /// Reads the record; an empty one if there is no file.
    ///
    /// # Errors
    /// If it cannot be read or understood.
    pub fn read(host: &impl Files) -> Result<Self> {
        let text = host.read(RECORD).with_context(|| format!("{RECORD} cannot be read"))?;
        let Some(text) = text else { return Ok(Self::default()) };
        let record: Self = serde_json::from_str(&text).with_context(|| {
            format!("{RECORD} is damaged: set the host by hand, then remove it")
        })?;
        let version = record.version;
        ensure!(
            version == VERSION,
            "{RECORD} has version {version}: use the gavel-tune of its time"
        );
        Ok(record)
    }

    /// Writes the record to disk, or removes its file if the record is empty.
    ///
    /// # Errors
    /// If the disk refuses.
    pub fn save(&self, host: &impl Files) -> io::Result<()> {
        if !self.entries.is_empty() || !self.refused.is_empty() {
            let text = serde_json::to_string_pretty(self).map_err(io::Error::other)?;
            return host.replace(RECORD, &(text + "\n"));
        }
        match host.read(RECORD)? {
            Some(_) => host.remove(RECORD),
            None => Ok(()),
        }
    }

    /// Adds a change. If the file still has a value from gavel-tune, the original previous value is
    /// kept.
    pub fn add(&mut self, entry: Entry) {
        let now = entry.value_before();
        let old = self.entries.iter_mut().find(|old| old.path == entry.path);
        match old {
            Some(old) if now.as_ref().is_some_and(|now| old.ours.contains(now)) => {
                old.ours.extend(entry.ours);
                old.knob = entry.knob;
                old.boot = entry.boot;
            }
            Some(old) => *old = entry,
            None => self.entries.push(entry),
        }
    }

    /// Records the file's current value as written by gavel-tune. Used when the kernel accepted a
    /// write but shows another value.
    pub fn own(&mut self, host: &impl Files, path: &str) {
        let Some(entry) = self.entries.iter_mut().find(|entry| entry.path == path) else { return };
        if let Ok(Some(now)) = entry.value_now(host) {
            entry.ours.push(now);
        }
    }

    /// Keeps only the last written value of each entry, and drops refusals from earlier boots.
    pub fn settle(&mut self, boot: &str) {
        for entry in &mut self.entries {
            entry.ours.drain(..entry.ours.len().saturating_sub(1));
        }
        self.refused.retain(|(_, when)| when == boot);
    }

    /// Records that the kernel refuses writes to a file.
    pub fn refuse(&mut self, path: &str, boot: &str) {
        self.entries.retain(|entry| entry.path != path);
        self.refused.push((path.to_owned(), boot.to_owned()));
    }

    /// True if the kernel refused this file in this boot.
    #[must_use]
    pub fn is_refused(&self, host: &impl Files, path: &str) -> bool {
        let Some((_, when)) = self.refused.iter().find(|(refused, _)| refused == path) else {
            return false;
        };
        boot_id(host).is_ok_and(|boot| boot == *when)
    }
}

impl Entry {
    /// The comparable value of a file's text. If it is 0 and there is a twin file, the twin's value
    /// is in force and is included.
    fn value(&self, raw: &str, twin: Option<&str>) -> String {
        let value = self.format.value(raw);
        match twin {
            Some(twin) if value == "0" => format!("0 beside {}", self.format.value(twin)),
            _ => value,
        }
    }

    fn value_before(&self) -> Option<String> {
        let twin = self.twin.as_ref().map(|(_, text)| text.as_str());
        self.before.as_ref().map(|raw| self.value(raw, twin))
    }

    fn value_now(&self, host: &impl Files) -> io::Result<Option<String>> {
        let twin = match &self.twin {
            Some((path, _)) => host.read(path)?,
            None => None,
        };
        Ok(host.read(&self.path)?.map(|raw| self.value(&raw, twin.as_deref())))
    }

    /// Compares the file's current value with this entry.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn standing(&self, host: &impl Files, boot: &str) -> io::Result<Standing> {
        let outlasts_a_boot = is_on_disk(&self.path) || self.path.starts_with(grubby::FOLDER);
        Ok(match self.value_now(host)? {
            now if now == self.value_before() => Standing::AsBefore,
            None => Standing::Gone,
            Some(now) if self.ours.contains(&now) => Standing::Ours,
            Some(_) if self.boot != boot && !outlasts_a_boot => Standing::Rebooted,
            Some(now) => Standing::Foreign(now),
        })
    }

    /// Restores the previous value, and verifies it by reading it back.
    ///
    /// # Errors
    /// If the kernel or the disk refuses.
    pub fn restore(&self, host: &impl Files) -> io::Result<()> {
        match &self.before {
            None => host.remove(&self.path),
            Some(before) if is_on_disk(&self.path) => host.replace(&self.path, before),
            Some(before) => {
                let reads_again = || io::Result::Ok(self.value_now(host)? == self.value_before());
                // The kernel refuses a write of 0 here. Restoring the twin resets this file to 0.
                if let Some((twin, text)) = &self.twin
                    && self.format.value(before) == "0"
                {
                    host.write(twin, self.format.to_restore(text).as_str())?;
                    if reads_again()? {
                        return Ok(());
                    }
                }
                host.write(&self.path, &self.format.to_restore(before))?;
                match reads_again()? {
                    true => Ok(()),
                    false => Err(io::Error::other("the kernel took the value, and shows another")),
                }
            }
        }
    }
}
