//! What stood on the host before, on the disk: what a revert goes by.
//!
//! Invariants: an entry is durable before its file is written; it holds all that is needed to go
//! back, so that another version of the checklist takes nothing from it.
//! Limits: one entry a file; of several changes it keeps the last value that was not ours.

use crate::files::{Files, is_on_disk};
use crate::value::Format;
use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};
use std::io;

/// Where it lies.
pub const RECORD: &str = "/var/lib/gavel-tune/record.json";
/// Another for each start of the kernel.
const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";
const VERSION: u32 = 1;

/// The whole record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    version: u32,
    /// What was changed.
    pub entries: Vec<Entry>,
    /// Files that the kernel refused to have written, with the boot in which it did.
    refused: Vec<(String, String)>,
}

/// One file that was changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// For which knob.
    pub knob: String,
    pub path: String,
    /// How the file shows its value.
    pub format: Format,
    /// The text that stood there; `None` if there was no file.
    pub before: Option<String>,
    /// What we have put there, or were about to.
    pub ours: Vec<String>,
    /// The other file for the same setting, and its text.
    pub twin: Option<(String, String)>,
    /// The boot in which it was.
    pub boot: String,
}

/// Where a file stands, seen from its entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Standing {
    /// As it was before us.
    AsBefore,
    /// As we have left it.
    Ours,
    /// Not ours, and another boot: the kernel began anew, and there is nothing to take back.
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

/// The name of this boot.
///
/// # Errors
/// If it is there and cannot be read.
pub fn boot_id(host: &impl Files) -> io::Result<String> {
    Ok(host.read(BOOT_ID)?.unwrap_or_default().trim().to_owned())
}

impl Record {
    /// Reads it; an empty one if there is none.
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

    /// Puts it on the disk. One that holds nothing is removed.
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

    /// Takes a change in. What was ours already keeps the value from before us.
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

    /// Notes that what a file reads now is our doing: it took a value, and shows another.
    pub fn own(&mut self, host: &impl Files, path: &str) {
        let Some(entry) = self.entries.iter_mut().find(|entry| entry.path == path) else { return };
        if let Ok(Some(now)) = entry.value_now(host) {
            entry.ours.push(now);
        }
    }

    /// Forgets what was ours for a while, and what was refused in other boots.
    pub fn settle(&mut self, boot: &str) {
        for entry in &mut self.entries {
            entry.ours.drain(..entry.ours.len().saturating_sub(1));
        }
        self.refused.retain(|(_, when)| when == boot);
    }

    /// Notes that the kernel keeps a file to itself.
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
    /// The value of a text. Where it is 0 and has a twin, the twin's is in force, and counts.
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

    /// Where its file stands now.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn standing(&self, host: &impl Files, boot: &str) -> io::Result<Standing> {
        Ok(match self.value_now(host)? {
            now if now == self.value_before() => Standing::AsBefore,
            None => Standing::Gone,
            Some(now) if self.ours.contains(&now) => Standing::Ours,
            Some(_) if self.boot != boot && !is_on_disk(&self.path) => Standing::Rebooted,
            Some(now) => Standing::Foreign(now),
        })
    }

    /// Puts back what stood there before, and reads it back.
    ///
    /// # Errors
    /// If the kernel or the disk refuses.
    pub fn restore(&self, host: &impl Files) -> io::Result<()> {
        match &self.before {
            None => host.remove(&self.path),
            Some(before) if is_on_disk(&self.path) => host.replace(&self.path, before),
            Some(before) => {
                let reads_again = || io::Result::Ok(self.value_now(host)? == self.value_before());
                // While the twin was in force this file read 0, which it does not take.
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
