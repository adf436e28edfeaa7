//! The file in which loaders note the XDP programs that they attach.
//!
//! A program outlives its loader, because many cards drop their link when one comes or goes. The
//! next loader replaces it, which does not. That loader may not ask the kernel whose program it
//! has found, so it looks the program's id up here.
//!
//! Invariants: an id is noted before its program is attached. One loader at a time has the file.

use super::{doing, open_beside_socket};
use std::fs::{self, File, TryLockError};
use std::io::{self, Read, Seek, Write};
use std::path::{Path, PathBuf};

/// The ids of programs are unique only until the host boots again.
const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";

pub(super) struct ProgramRecord {
    /// Each line has a boot's id and a program's id.
    file: File,
    boot: String,
    ids: Vec<u32>,
}

impl ProgramRecord {
    /// The record lies beside the loader's socket.
    pub(super) fn path(socket: &Path) -> PathBuf {
        socket.with_added_extension("programs")
    }

    /// Opens and locks the record of the loaders with this socket.
    pub(super) fn open(socket: &Path) -> io::Result<Self> {
        let path = Self::path(socket);
        let opening = || doing::<io::Error>(format!("opening {}", path.display()));
        path.parent().map_or(Ok(()), fs::create_dir_all).map_err(opening())?;
        let mut file = open_beside_socket(&path)?;
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::Error(error)) => return Err(opening()(error)),
            Err(TryLockError::WouldBlock) => {
                return Err(io::Error::other(format!(
                    "a loader runs at {} already, and an interface takes only one. Stop it first",
                    socket.display()
                )));
            }
        }
        let mut text = String::new();
        file.read_to_string(&mut text).map_err(opening())?;
        let boot = fs::read_to_string(BOOT_ID).unwrap_or_default().trim().to_owned();
        let id = |line: &str| line.strip_prefix(&boot)?.trim().parse().ok();
        let ids: Vec<u32> = text.lines().filter_map(id).collect();
        if ids.is_empty() {
            file.set_len(0).and_then(|()| file.rewind()).map_err(opening())?;
        }
        Ok(Self { file, boot, ids })
    }

    pub(super) fn contains(&self, id: u32) -> bool {
        self.ids.contains(&id)
    }

    pub(super) fn add(&mut self, id: u32) -> io::Result<()> {
        self.ids.push(id);
        let line = format!("{} {id}\n", self.boot);
        self.file.write_all(line.as_bytes()).map_err(doing("noting the XDP program"))
    }
}
