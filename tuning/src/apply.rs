//! Turns findings into changes, and applies all of them or none.
//!
//! Invariants: the previous values are on disk before anything is written. After a failure the host
//! is restored, and any file that could not be restored is reported.

use crate::boot_line::{self, BootLine, BootLoader, DROP_IN};
use crate::boot_setting::ONLY_THIS_BOOT;
use crate::files::{Files, is_on_disk};
use crate::grubby;
use crate::knob::Place;
use crate::record::{Entry, RECORD, Record, Standing, boot_id};
use crate::survey::{Finding, State};
use crate::value::Format;
use anyhow::{Context, Result};
use std::io;

/// One file to be written.
#[derive(Clone, Debug)]
pub struct Change {
    /// The file's previous and new values.
    pub entry: Entry,
    /// True if the kernel may refuse it.
    pub may_be_refused: bool,
}

impl Change {
    /// The value to write.
    #[must_use]
    pub fn value(&self) -> &str {
        self.entry.ours.last().map_or("", String::as_str)
    }
}

/// Why nothing was applied.
#[derive(Debug, thiserror::Error)]
#[error(
    "{path} ({knob}) does not take {value}: {why}. {}. `--skip {}` leaves the knob out",
    told(.left),
    .knob.replace(' ', "")
)]
pub struct Undone {
    knob: String,
    path: String,
    value: String,
    why: io::Error,
    /// Files that could not be put back, with the reason.
    left: Vec<(String, io::Error)>,
}

fn told(left: &[(String, io::Error)]) -> String {
    if left.is_empty() {
        return "Everything is as it was before".to_owned();
    }
    let left: Vec<_> = left.iter().map(|(path, error)| format!("{path} ({error})")).collect();
    format!(
        "These could not be put back: {}. Everything else is as it was; `gavel-tune revert` tries \
         them again",
        left.join(", ")
    )
}

/// The writes that bring the knobs of `findings` to their wanted values.
///
/// # Errors
/// If the host cannot be read.
pub fn changes(host: &impl Files, findings: &[Finding<'_>]) -> Result<Vec<Change>> {
    let boot = boot_id(host)?;
    let mut changes = Vec::new();
    for finding in findings.iter().filter(|finding| finding.state == State::Drift) {
        let knob = finding.knob;
        if let Place::Boot(_) = knob.place {
            continue;
        }
        for reading in finding.readings.iter().filter(|reading| !reading.is_in_order) {
            let twin = match &knob.twin {
                Some(twin) => host.read(twin)?.map(|text| (twin.clone(), text)),
                None => None,
            };
            let entry = Entry {
                knob: knob.name.clone(),
                path: reading.path.clone(),
                format: knob.format,
                before: Some(reading.raw.clone()),
                ours: vec![reading.want.clone()],
                twin,
                boot: boot.clone(),
            };
            changes.push(Change { entry, may_be_refused: knob.may_be_refused });
        }
    }
    let line = BootLine::read(host, &Record::read(host)?)?;
    match line.loader {
        BootLoader::GrubWithDropIns => changes.extend(drop_in_change(host, &line, findings, boot)?),
        BootLoader::Grubby => changes.extend(grubby_changes(host, findings, &boot)?),
        BootLoader::Other => {}
    }
    Ok(changes)
}

/// True if the changes take effect only through update-grub.
#[must_use]
pub fn changes_drop_in(changes: &[Change]) -> bool {
    changes.iter().any(|it| it.entry.path == DROP_IN)
}

/// A change for each boot parameter, but for those that the operator has to see to.
fn grubby_changes(host: &impl Files, findings: &[Finding<'_>], boot: &str) -> Result<Vec<Change>> {
    let mut changes = Vec::new();
    let is_needed = |it: &&Finding<'_>| {
        it.state == State::Drift && it.remark.is_empty() || it.remark == ONLY_THIS_BOOT
    };
    for finding in findings.iter().filter(is_needed) {
        let Place::Boot(name) = &finding.knob.place else { continue };
        let path = grubby::path(name);
        let entry = Entry {
            knob: finding.knob.name.clone(),
            format: Format::Text,
            before: host.read(&path)?,
            path,
            ours: vec![boot_line::word(name, &finding.want)],
            twin: None,
            boot: boot.to_owned(),
        };
        changes.push(Change { entry, may_be_refused: false });
    }
    Ok(changes)
}

/// One change for all boot parameters, because they share one GRUB file.
fn drop_in_change(
    host: &impl Files,
    line: &BootLine,
    findings: &[Finding<'_>],
    boot: String,
) -> Result<Option<Change>> {
    let mut next = line.next.clone();
    let mut names = Vec::new();
    let is_needed = |it: &&Finding<'_>| it.state == State::Drift || it.remark == ONLY_THIS_BOOT;
    for finding in findings.iter().filter(is_needed) {
        if let Place::Boot(name) = &finding.knob.place {
            next.insert(name.clone(), finding.want.clone());
            names.push(finding.knob.name.as_str());
        }
    }
    if next == line.next {
        return Ok(None);
    }
    let entry = Entry {
        knob: names.join(", "),
        path: DROP_IN.to_owned(),
        format: Format::Text,
        before: host.read(DROP_IN)?,
        ours: vec![Format::Text.value(&boot_line::drop_in(&next))],
        twin: None,
        boot,
    };
    Ok(Some(Change { entry, may_be_refused: false }))
}

/// Makes the changes. One whose setting the host turns out to lack is skipped, and noted as
/// refused.
///
/// # Errors
/// [`Undone`] if a change fails; the earlier ones are then rolled back. Another error if the record
/// cannot be written; nothing is changed then.
pub fn apply(host: &impl Files, changes: &[Change]) -> Result<()> {
    if changes.is_empty() {
        return Ok(());
    }
    let boot = boot_id(host)?;
    let old = Record::read(host)?;
    if changes
        .iter()
        .any(|it| it.entry.path == DROP_IN || it.entry.path.starts_with(grubby::FOLDER))
    {
        boot_line::note_booted_ours(host, &old).context("the boot parameters cannot be noted")?;
    }
    let mut record = old.clone();
    for change in changes {
        record.add(change.entry.clone());
    }
    let not_saved = || format!("{RECORD} cannot be written, so nothing was changed");
    record.save(host).with_context(not_saved)?;
    for (done, change) in changes.iter().enumerate() {
        match put(host, change) {
            Ok(()) => {}
            Err(why) if is_lacking(&why) || change.may_be_refused && is_refusal(&why) => {
                record.refuse(&change.entry.path, &boot);
            }
            Err(why) => {
                // Roll back the failed change too: it may have been written, but read back wrong.
                let left = take_back(host, &changes[..=done]);
                left.iter().for_each(|(path, _)| record.own(host, path));
                // A failure is harmless: the saved record then lists values already restored.
                let _ = if left.is_empty() { old.save(host) } else { record.save(host) };
                let Entry { knob, path, .. } = change.entry.clone();
                let value = change.value().to_owned();
                return Err(Undone { knob, path, value, why, left }.into());
            }
        }
    }
    record.settle(&boot);
    // A failure is harmless: the saved record only has more entries than needed.
    let _ = record.save(host);
    Ok(())
}

fn put(host: &impl Files, change: &Change) -> io::Result<()> {
    let Entry { path, format, .. } = &change.entry;
    if is_on_disk(path) {
        return host.replace(path, &format!("{}\n", change.value()));
    }
    host.write(path, &format.to_write(change.value()))?;
    let now = host.read(path)?.map(|raw| format.value(&raw)).unwrap_or_default();
    if now == change.value() {
        return Ok(());
    }
    let is_ignored = change.entry.before.as_ref().is_some_and(|raw| format.value(raw) == now)
        && !path.starts_with(grubby::FOLDER);
    let kind = if is_ignored { io::ErrorKind::Unsupported } else { io::ErrorKind::Other };
    Err(io::Error::new(kind, format!("it reads {now} afterwards")))
}

/// True if the host shows a setting, but ignores a write to it or says that it has no such thing.
fn is_lacking(why: &io::Error) -> bool {
    const ENODEV: i32 = 19;
    const EOPNOTSUPP: i32 = 95;
    /// The kernel's internal name for the same, which some files return.
    const ENOTSUPP: i32 = 524;
    why.kind() == io::ErrorKind::Unsupported
        || matches!(why.raw_os_error(), Some(ENODEV | EOPNOTSUPP | ENOTSUPP))
}

/// True for the errors that the kernel returns for an IRQ or a queue that it manages itself.
fn is_refusal(why: &io::Error) -> bool {
    const EPERM: i32 = 1;
    const EIO: i32 = 5;
    matches!(why.raw_os_error(), Some(EPERM | EIO))
}

/// Restores the previous values in reverse order. Returns the files that could not be restored.
fn take_back(host: &impl Files, changes: &[Change]) -> Vec<(String, io::Error)> {
    let mut left = Vec::new();
    for change in changes.iter().rev() {
        let entry = &change.entry;
        let is_back = entry.standing(host, &entry.boot).is_ok_and(|s| s == Standing::AsBefore);
        if !is_back && let Err(error) = entry.restore(host) {
            left.push((entry.path.clone(), error));
        }
    }
    left
}
