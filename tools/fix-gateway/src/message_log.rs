//! The message log: every FIX message, without passwords, in a file for each day in UTC.
//!
//! Inputs -> outputs: the sessions' bytes -> lines of time, session, direction and message.
//! Invariants: no session waits for the disk. What cannot be written is counted and reported.
//! The removal of old files touches only those named `fix-YYYY-MM-DD.log`.
//! Limits: [`WAITING_BYTES_MAX`].

use crate::gateway::{Trouble, utc};
use gavel_api::lock;
use gavel_fix::driver::Direction;
use gavel_types::Nanos;
use std::fmt::Write as _;
use std::fs::{self, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};

/// Most bytes of messages that wait for the disk.
const WAITING_BYTES_MAX: usize = 64 << 20;
const DAY_NS: u64 = 86_400_000_000_000;

/// Messages that are not written yet.
#[derive(Default)]
struct Waiting {
    bytes: Vec<u8>,
    /// For each call of `add`: its time, session and direction, and where it ends in `bytes`.
    pieces: Vec<(Nanos, Arc<str>, Direction, usize)>,
    is_incomplete: bool,
}

pub(crate) struct MessageLog {
    dir: Option<PathBuf>,
    keep_days: u32,
    waiting: Mutex<Waiting>,
    /// The write failure that was reported, if it lasts, and the day of the last removal of files.
    writer: Mutex<(Trouble, u64)>,
    pub(crate) errors: AtomicU64,
}

fn time(at: Nanos) -> String {
    format!("{:.6}", gavel_text::utc(at.0))
}

fn file_name(at: Nanos) -> String {
    format!("fix-{}.log", &time(at)[..10])
}

impl MessageLog {
    pub(crate) fn new(dir: Option<PathBuf>, keep_days: u32) -> Self {
        let (waiting, writer, errors) = Default::default();
        Self { dir, keep_days, waiting, writer, errors }
    }

    /// Fails if the log cannot be written.
    pub(crate) fn check(&self) -> io::Result<()> {
        self.dir.as_ref().map_or(Ok(()), |dir| append(dir, utc(), ""))
    }

    /// Queues `bytes`, which are whole FIX messages, for writing. Drops them if the queue is full.
    pub(crate) fn add(&self, session: &Arc<str>, direction: Direction, bytes: &[u8]) {
        if self.dir.is_none() || bytes.is_empty() {
            return;
        }
        let Waiting { bytes: all, pieces, is_incomplete } = &mut *lock(&self.waiting);
        if all.len() + bytes.len() > WAITING_BYTES_MAX {
            *is_incomplete = true;
        } else {
            all.extend_from_slice(bytes);
            pieces.push((utc(), Arc::clone(session), direction, all.len()));
        }
    }

    /// Writes what is queued, and once a day removes old files.
    pub(crate) fn write(&self) {
        let Some(dir) = &self.dir else { return };
        let (trouble, pruned_on) = &mut *lock(&self.writer);
        let Waiting { bytes, pieces, is_incomplete } = std::mem::take(&mut *lock(&self.waiting));
        let mut outcome = Ok(());
        let mut begin = 0;
        for day in pieces.chunk_by(|a, b| a.0.0 / DAY_NS == b.0.0 / DAY_NS) {
            let mut text = String::new();
            for (at, session, direction, end) in day {
                let at = time(*at);
                let word = ["in", "out"][*direction as usize];
                let line = |line: &str| _ = writeln!(text, "{at} {session} {word} {line}");
                gavel_fix::for_log(&bytes[std::mem::replace(&mut begin, *end)..*end], line);
            }
            outcome = outcome.and(append(dir, day[0].0, &text));
        }
        let slow = || Err(io::Error::other("the disk is too slow"));
        match if is_incomplete { outcome.and_then(|()| slow()) } else { outcome } {
            Ok(()) if pieces.is_empty() => {}
            Ok(()) => trouble.end("The message log is written again."),
            Err(why) => {
                self.errors.fetch_add(1, Relaxed);
                trouble
                    .begin(format!("The message log in {} lacks messages: {why}.", dir.display()));
            }
        }
        let today = utc().0 / DAY_NS;
        if std::mem::replace(pruned_on, today) != today && self.keep_days > 0 {
            remove_before(dir, Nanos(today.saturating_sub(self.keep_days.into()) * DAY_NS));
        }
    }
}

/// Appends to the day's file. It is opened each time, so that an operator may move or remove it.
fn append(dir: &Path, day: Nanos, text: &str) -> io::Result<()> {
    fs::create_dir_all(dir)?;
    let path = dir.join(file_name(day));
    OpenOptions::new().create(true).append(true).mode(0o640).open(path)?.write_all(text.as_bytes())
}

fn remove_before(dir: &Path, day: Nanos) {
    let oldest = file_name(day);
    let shape = |name: &str| name.replace(|it: char| it.is_ascii_digit(), "0");
    for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        if shape(&name) == shape(&oldest) && name < oldest {
            // A file that cannot be removed is tried again tomorrow.
            let _ = fs::remove_file(entry.path());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_logged_without_passwords_and_only_the_logs_old_files_are_removed() {
        let dir = tempfile::tempdir().unwrap();
        let others = ["fix-2001-01-01.log.gz", "fix-0.log"];
        for name in others.iter().chain(&["fix-2001-01-01.log"]) {
            fs::write(dir.path().join(name), "").unwrap();
        }
        let log = MessageLog::new(Some(dir.path().into()), 30);
        let logon = b"8=FIX.4.4\x019=16\x0135=A\x01554=secret\x0110=072\x01";
        log.add(&"acme".into(), Direction::In, logon);
        log.write();
        let files = fs::read_dir(dir.path()).unwrap().map(|it| it.unwrap().path());
        let (kept, own): (Vec<_>, Vec<_>) =
            files.partition(|it| others.iter().any(|name| it.ends_with(name)));
        assert_eq!((kept.len(), own.len()), (2, 1));
        let text = fs::read_to_string(&own[0]).unwrap();
        assert!(text.contains("Z acme in 8=FIX.4.4|") && !text.contains("secret"), "{text}");
    }

    #[test]
    fn a_log_that_cannot_be_written_counts_its_errors() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let log = MessageLog::new(Some(file.path().into()), 0);
        assert!(log.check().is_err());
        log.add(&"acme".into(), Direction::Out, b"8=FIX.4.4\x01");
        log.write();
        assert_eq!(log.errors.load(Relaxed), 1);
    }
}
