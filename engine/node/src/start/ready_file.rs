//! The ready file, which exists only while the node serves.
//!
//! Inputs -> outputs: a path, then an address -> a file of one line, for supervisors and scripts.
//! Invariants: a reader sees a complete address or no file. The node locks the file, so a second
//! start cannot remove it. Other files are never overwritten.
//! Limits: a killed process leaves the file behind; the next start removes it before anything else.
//! Not here: when a node serves.

use gavel_config::ConfigError;
use std::fs::{File, OpenOptions, TryLockError};
use std::io::{ErrorKind, Read, Write};
use std::net::SocketAddr;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

/// An upper bound on the length of an address (bytes).
const ADDRESS_BYTES_MAX: u64 = 128;

/// A ready file that this process will write, or has written.
#[derive(Debug)]
pub(crate) struct ReadyFile(Mutex<Option<Place>>);

/// The ready file's paths and handle, held until it is removed.
#[derive(Debug)]
struct Place {
    path: PathBuf,
    /// The temporary path, renamed to `path` once the address is written.
    half: PathBuf,
    /// The open file, which this process keeps locked.
    file: File,
}

fn refuse(path: &Path, what: &str, fix: &str) -> ConfigError {
    let file = path.display().to_string();
    let fix = fix.into();
    ConfigError { file, line: None, what: format!("the ready file {what}"), fix }
}

/// What is at a path.
enum Found {
    Nothing,
    /// A ready file that no process holds.
    Left,
    /// The ready file of a process that runs.
    Held,
}

fn inspect(path: &Path) -> Result<Found, ConfigError> {
    let system = |error: std::io::Error| {
        let fix = "Name a file in a folder that this user may write";
        refuse(path, &format!("cannot be examined: {error}"), fix)
    };
    match std::fs::metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Found::Nothing),
        Err(error) => return Err(system(error)),
        Ok(found) if !found.is_file() => {
            return Err(refuse(
                path,
                "would replace something that is not a regular file",
                "Name another",
            ));
        }
        Ok(_) => {}
    }
    let mut text = String::new();
    let file = File::open(path).map_err(system)?;
    let read = (&file).take(ADDRESS_BYTES_MAX).read_to_string(&mut text);
    let is_ours = read.is_ok() && (text.is_empty() || text.trim().parse::<SocketAddr>().is_ok());
    if !is_ours {
        let what = "would replace a file that does not hold an address";
        return Err(refuse(path, what, "That file is left as it is: name another"));
    }
    // On a file system without locks, the file counts as not held.
    let is_held = matches!(file.try_lock(), Err(TryLockError::WouldBlock));
    Ok(if is_held { Found::Held } else { Found::Left })
}

impl ReadyFile {
    /// Removes a ready file left by an earlier process. The file of a running node stays: whether
    /// this node may start is decided later.
    ///
    /// # Errors
    /// If the path holds something other than a ready file, or the removal fails.
    pub(crate) fn clear(path: &Path) -> Result<(), ConfigError> {
        if let Found::Left = inspect(path)? {
            std::fs::remove_file(path).map_err(|error| {
                let what = format!("of an earlier start cannot be removed: {error}");
                refuse(path, &what, "Remove it, or name another")
            })?;
        }
        Ok(())
    }

    /// Reserves the ready file for this process, so that publishing it later cannot be blocked.
    /// `path` is `None` if no ready file was requested.
    ///
    /// # Errors
    /// If a running node holds the file, or it cannot be written.
    pub(crate) fn claim(path: Option<&Path>) -> Result<Arc<Self>, ConfigError> {
        let Some(path) = path else { return Ok(Arc::new(Self(Mutex::new(None)))) };
        Self::clear(path)?;
        let mut name = path.file_name().unwrap_or_default().to_owned();
        name.push(".half");
        let half = path.with_file_name(name);
        let is_taken = |at| inspect(at).map(|found| matches!(found, Found::Held));
        if is_taken(path)? || is_taken(&half)? {
            let fix = "Name another with --ready-file, or stop that node";
            return Err(refuse(path, "belongs to another node that is running", fix));
        }
        let how = OpenOptions::new().write(true).create(true).truncate(true).open(&half);
        let file = how.map_err(|error| {
            let fix = "Name a file in a folder that this user may write";
            refuse(path, &format!("cannot be written: {error}"), fix)
        })?;
        // Without file locks, a second node that uses this file is not detected.
        let _ = file.try_lock();
        let place = Place { path: path.into(), half, file };
        Ok(Arc::new(Self(Mutex::new(Some(place)))))
    }

    /// Writes the node's address to the ready file.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub(crate) fn publish(&self, address: SocketAddr) -> Result<(), ConfigError> {
        let mut place = self.0.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
        let Some(Place { path, half, file }) = place.as_mut() else { return Ok(()) };
        // One write: a part of an address, left by a kill, would make the next start refuse.
        let line = format!("{address}\n");
        let written = file.write_all(line.as_bytes()).and_then(|()| std::fs::rename(half, &*path));
        written.map_err(|error| {
            let what = format!("cannot be written: {error}");
            refuse(path, &what, "Make room, or name another")
        })
    }

    /// Removes the ready file if it still belongs to this process. A second call does nothing.
    pub(crate) fn remove(&self) {
        let mut place = self.0.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
        let Some(Place { path, half, file }) = place.take() else { return };
        let Ok(ours) = file.metadata() else { return };
        for path in [path, half] {
            let found = std::fs::symlink_metadata(&path);
            if found.is_ok_and(|found| (found.dev(), found.ino()) == (ours.dev(), ours.ino())) {
                // If the removal fails, the next start reports it.
                let _ = std::fs::remove_file(&path);
            }
        }
    }
}

impl Drop for ReadyFile {
    fn drop(&mut self) {
        self.remove();
    }
}
