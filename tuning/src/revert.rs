//! Restores the values that the host had before `apply`.
//!
//! Invariants: a value that another program has changed is never overwritten. If there is one,
//! nothing is reverted, unless `leave_changed` is set.

use crate::boot_line::{DROP_IN, note_booted_ours};
use crate::files::Files;
use crate::grubby;
use crate::record::{Entry, RECORD, Record, Standing, boot_id};
use anyhow::{Context, Result, bail};

/// What a revert did.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reverted {
    /// Files that read again as before, each with its value.
    pub restored: Vec<(String, String)>,
    /// What an operator should know.
    pub remarks: Vec<String>,
}

impl Reverted {
    /// True if the next boot differs from this one.
    #[must_use]
    pub fn needs_restart(&self) -> bool {
        self.needs_update_grub() || self.restored.iter().any(|it| it.0.starts_with(grubby::FOLDER))
    }

    /// True if GRUB's drop-in file has changed.
    #[must_use]
    pub fn needs_update_grub(&self) -> bool {
        self.restored.iter().any(|(path, _)| path == DROP_IN)
    }
}

/// Restores the recorded values. With `leave_changed`, values changed since by another program are
/// kept and dropped from the record.
///
/// # Errors
/// If there are such values and `leave_changed` is false, or if a file refuses its old value. The
/// record keeps what is still to be done.
pub fn revert(host: &impl Files, leave_changed: bool) -> Result<Reverted> {
    let boot = boot_id(host)?;
    let mut record = Record::read(host)?;
    let mut reverted = Reverted::default();
    // A boot parameter is read in the default entry, and older entries may have it all the same.
    let is_of_all_entries = |entry: &Entry| entry.path.starts_with(grubby::FOLDER);
    let mut ours = Vec::new();
    let mut foreign = Vec::new();
    for entry in &record.entries {
        let path = &entry.path;
        if let Some(conflict) = conflict_in_boot_entries(host, entry)? {
            foreign.push(conflict);
            continue;
        }
        match entry.standing(host, &boot).with_context(|| format!("{path} cannot be read"))? {
            Standing::AsBefore if is_of_all_entries(entry) => ours.push(entry.clone()),
            Standing::AsBefore => {}
            // A missing file may reappear during the revert, as a CPU's settings do with the CPU.
            Standing::Ours | Standing::Gone => ours.push(entry.clone()),
            Standing::Rebooted => {
                reverted.remarks.push(format!("{path} was set anew by the last boot"));
            }
            Standing::Foreign(now) => foreign.push(format!(
                "{path} ({}) reads {now:?}, and gavel-tune had set {:?}",
                entry.knob,
                entry.ours.last().map_or("", String::as_str)
            )),
        }
    }
    if !foreign.is_empty() && !leave_changed {
        bail!(
            "somebody else has changed this since, so nothing is taken back:\n  {}\nSet it back, or \
             leave it as it is with --leave-changed",
            foreign.join("\n  ")
        );
    }
    reverted.remarks.extend(foreign.into_iter().map(|what| format!("left: {what}")));
    if let Err(error) = note_booted_ours(host, &record) {
        reverted.remarks.push(format!("restart the host before the next apply: {error}"));
    }
    let mut failed = Vec::new();
    for entry in ours.iter().rev() {
        let standing = entry.standing(host, &boot);
        if let Ok(Standing::Gone) = standing {
            reverted.remarks.push(format!("{} is gone", entry.path));
        }
        if matches!(standing, Ok(Standing::Gone | Standing::AsBefore)) && !is_of_all_entries(entry)
        {
            continue;
        }
        match entry.restore(host) {
            Ok(()) => {
                let before = entry.before.as_deref().map(|raw| entry.format.value(raw));
                reverted.restored.push((entry.path.clone(), before.unwrap_or_default()));
            }
            Err(error) => failed.push((entry, error)),
        }
    }
    record.entries.retain(|entry| failed.iter().any(|(other, _)| other.path == entry.path));
    record.settle(&boot);
    for (entry, _) in &failed {
        record.own(host, &entry.path);
    }
    record.save(host).with_context(|| format!("{RECORD} cannot be written"))?;
    if !failed.is_empty() {
        let failed: Vec<_> =
            failed.iter().map(|(entry, error)| format!("{}: {error}", entry.path)).collect();
        bail!(
            "these do not take their old value, all others have it:\n  {}\nMend the cause, and \
             revert again",
            failed.join("\n  ")
        );
    }
    Ok(reverted)
}

/// Describes the operator's own value of a parameter, which grubby would remove from every entry.
fn conflict_in_boot_entries(host: &impl Files, entry: &Entry) -> Result<Option<String>> {
    let Some(name) = entry.path.strip_prefix(grubby::FOLDER) else { return Ok(None) };
    let (ours, others): (Vec<_>, Vec<_>) =
        grubby::read_all(host, name)?.into_iter().partition(|word| entry.ours.contains(word));
    let remedy = ours.first().map_or(String::new(), |word| {
        format!(
            "; others still have `{word}`, so run `grubby --update-kernel=KERNEL \
             --remove-args={word}` for each of those"
        )
    });
    Ok(others.first().map(|word| format!("a boot entry has `{word}` ({}){remedy}", entry.knob)))
}
