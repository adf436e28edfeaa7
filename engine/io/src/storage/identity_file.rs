//! A directory's identity in the text file `meta`: node id, format version, incarnation.
//!
//! Inputs -> outputs: a directory in; the identity out, and a new incarnation written back.
//! Invariants: the file is replaced atomically (write a spare, sync, exchange names, sync the
//! directory), and an incarnation is durable before it is used. The two files swap at each start,
//! so after the first two starts a node can start on a full disk. Where even overwriting needs
//! space (btrfs; XFS after a copy), the incarnation is kept in the name of an empty file until
//! space is free.
//! Not here: the lock, which keeps two processes from taking one incarnation (log_directory.rs).

use super::error_diagnosis::{attempt, fault, refusal};
use crate::faults::{self, Step};
use gavel_contract::{StoreFault, StoreFaultKind};
use rustix::fs::{CWD, RenameFlags, renameat_with};
use rustix::io::Errno;
use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// Version of the directory's layout that this build reads and writes.
const FORMAT_VERSION: u32 = 1;
/// The same layout, in a directory that must start closed. Builds that cannot do so refuse it.
const CLOSED_FORMAT_VERSION: u32 = 2;
const NAME: &str = "meta";
/// The file that is written next. It holds the identity of the previous start, or nothing.
const SPARE: &str = "meta.spare";

/// Name prefix of an empty file that records an incarnation: 16 hex digits follow.
const COUNTED: &str = "meta.started-";

/// Advice for a damaged `meta` file.
const ADVICE: &str = "; restore it from a backup, or move the directory away to start a new node";

/// The node and the incarnation that a directory belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Identity {
    /// Drawn at random when the directory was made.
    pub node_id: u64,
    /// How often the node started on this directory; 0 before the first start.
    pub incarnation: u64,
}

impl Identity {
    /// Reads a directory's identity, without taking its lock; `None` if it has none yet.
    ///
    /// # Errors
    /// If the file is unreadable or damaged.
    pub fn of(directory: &Path) -> Result<Option<Self>, StoreFault> {
        load(directory)
    }

    /// Keeps the builds that ignore a closed start from opening a directory, until its next
    /// incarnation. No other process may run a node there.
    ///
    /// # Errors
    /// If the file cannot be read or written.
    pub fn require_closed_start(directory: &Path) -> Result<(), StoreFault> {
        let Some(identity) = load(directory)? else { return Ok(()) };
        let path = directory.join(NAME);
        let text = identity.text_of_format(CLOSED_FORMAT_VERSION);
        // Overwriting one sector is atomic, and keeps the file's owner if root runs this.
        attempt(Step::Write, "writing", &path, || {
            let file = OpenOptions::new().write(true).open(&path)?;
            file.write_all_at(text.as_bytes(), 0)?;
            file.sync_all()
        })
    }

    fn text(self) -> String {
        self.text_of_format(FORMAT_VERSION)
    }

    fn text_of_format(self, version: u32) -> String {
        let body = format!(
            "gavel-log {version}\nnode_id {:016x}\nincarnation {}\n",
            self.node_id, self.incarnation
        );
        let sum = crc32c::crc32c(body.as_bytes());
        format!("{body}crc32c {sum:08x}\n")
    }

    fn parse(text: &str) -> Result<Self, String> {
        let at = text.rfind("crc32c ").ok_or_else(|| format!("it has no checksum line{ADVICE}"))?;
        let (body, tail) = text.split_at(at);
        let mut lines = body.lines();
        let version = field(lines.next(), "gavel-log ")?;
        if ![FORMAT_VERSION, CLOSED_FORMAT_VERSION].iter().any(|it| it.to_string() == version) {
            return Err(format!(
                "it is of format {version}, and this build knows none above {CLOSED_FORMAT_VERSION}. \
                 Start the build that wrote it"
            ));
        }
        let node_id = field(lines.next(), "node_id ")?;
        let incarnation = field(lines.next(), "incarnation ")?;
        let want = format!("crc32c {:08x}\n", crc32c::crc32c(body.as_bytes()));
        if tail != want {
            return Err(format!("its checksum does not agree with its content{ADVICE}"));
        }
        Ok(Self {
            node_id: u64::from_str_radix(node_id, 16)
                .map_err(|e| format!("node_id: {e}{ADVICE}"))?,
            incarnation: incarnation.parse().map_err(|e| format!("incarnation: {e}{ADVICE}"))?,
        })
    }
}

fn field<'a>(line: Option<&'a str>, name: &str) -> Result<&'a str, String> {
    line.and_then(|l| l.strip_prefix(name))
        .ok_or_else(|| format!("the line `{name}...` is missing{ADVICE}"))
}

/// Reads the directory's identity; `None` if it has none yet.
pub(super) fn load(directory: &Path) -> Result<Option<Identity>, StoreFault> {
    let path = directory.join(NAME);
    let text = match faults::call(Step::Read, &path, || std::fs::read(&path)) {
        Ok(bytes) => String::from_utf8_lossy_owned(bytes),
        Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(e) => return Err(fault("reading", &path, &e)),
    };
    let mut identity = Identity::parse(&text)
        .map_err(|why| refusal(StoreFaultKind::Io, format!("{}: {why}", path.display())))?;
    for (_, incarnation) in counted(directory)? {
        identity.incarnation = identity.incarnation.max(incarnation);
    }
    Ok(Some(identity))
}

/// Replaces the identity durably. On a full disk, records only the incarnation, in a file name.
pub(super) fn save(directory: &Path, identity: Identity) -> Result<(), StoreFault> {
    match replace(directory, identity) {
        Err(why) if why.kind == StoreFaultKind::Full && directory.join(NAME).exists() => {
            // If that fails too, report the original disk-full error.
            count(directory, identity.incarnation).map_err(|_| why)
        }
        Err(why) => Err(why),
        Ok(()) => {
            // The marker files are redundant now. Any that remain are removed by a later save.
            for (path, _) in counted(directory).unwrap_or_default() {
                let _ = std::fs::remove_file(path);
            }
            Ok(())
        }
    }
}

/// Lists the marker files that record an incarnation in their name.
fn counted(directory: &Path) -> Result<Vec<(PathBuf, u64)>, StoreFault> {
    let mut found = Vec::new();
    for entry in attempt(Step::List, "listing", directory, || std::fs::read_dir(directory))? {
        let entry = entry.map_err(|e| fault("listing", directory, &e))?;
        let name = entry.file_name();
        let digits = name.to_str().and_then(|name| name.strip_prefix(COUNTED));
        let number = digits.and_then(|digits| u64::from_str_radix(digits, 16).ok());
        found.extend(number.map(|number| (entry.path(), number)));
    }
    Ok(found)
}

/// Makes an incarnation durable in the name of an empty file, which needs no data block.
fn count(directory: &Path, incarnation: u64) -> Result<(), StoreFault> {
    let path = directory.join(format!("{COUNTED}{incarnation:016x}"));
    let before = counted(directory)?.pop();
    attempt(Step::Rename, "naming", &path, || match &before {
        Some((before, _)) => std::fs::rename(before, &path),
        None => OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path)?.sync_all(),
    })?;
    sync_directory(directory).map_err(|e| fault("syncing", directory, &e))
}

fn replace(directory: &Path, identity: Identity) -> Result<(), StoreFault> {
    let path = directory.join(NAME);
    let spare = directory.join(SPARE);
    let text = identity.text();
    // Overwrite in place, so that no new space is needed.
    let mut how = OpenOptions::new();
    how.write(true).create(true).truncate(false).mode(0o600);
    let file = attempt(Step::Create, "making", &spare, || how.open(&spare))?;
    attempt(Step::Write, "writing", &spare, || file.write_all_at(text.as_bytes(), 0))?;
    attempt(Step::Resize, "cutting", &spare, || file.set_len(text.len() as u64))?;
    attempt(Step::Sync, "syncing", &spare, || file.sync_all())?;
    attempt(Step::Rename, "replacing", &path, || exchange(&spare, &path))?;
    sync_directory(directory).map_err(|e| fault("syncing", directory, &e))
}

/// Swaps two files atomically. Falls back to renaming `from` to `to` if one is missing or the file
/// system cannot swap.
fn exchange(from: &Path, to: &Path) -> io::Result<()> {
    match renameat_with(CWD, from, CWD, to, RenameFlags::EXCHANGE) {
        Err(Errno::NOENT | Errno::INVAL | Errno::NOSYS) => std::fs::rename(from, to),
        other => Ok(other?),
    }
}

/// Makes names in a directory survive a crash.
pub(super) fn sync_directory(directory: &Path) -> io::Result<()> {
    faults::call(Step::SyncDirectory, directory, || File::open(directory)?.sync_all())
}

/// A node id that no other node has.
pub(super) fn random_id() -> io::Result<u64> {
    let mut bytes = [0u8; 8];
    // SAFETY: the kernel writes at most the 8 bytes named, which are ours.
    let got = unsafe { libc::getrandom(bytes.as_mut_ptr().cast(), bytes.len(), 0) };
    if got != bytes.len() as isize {
        return Err(io::Error::last_os_error());
    }
    Ok(u64::from_le_bytes(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    const WHO: Identity = Identity { node_id: 0x0123_4567_89ab_cdef, incarnation: 7 };

    #[test]
    fn what_is_written_is_read_back() {
        assert_eq!(Identity::parse(&WHO.text()), Ok(WHO));
        // As version 1 wrote it.
        let golden = "gavel-log 1\nnode_id 0123456789abcdef\nincarnation 7\ncrc32c 83300584\n";
        assert_eq!(WHO.text(), golden);
    }

    #[test]
    fn every_changed_byte_is_noticed() {
        let text = WHO.text();
        for at in 0..text.len() {
            let mut bytes = text.clone().into_bytes();
            bytes[at] ^= 1;
            let changed = String::from_utf8(bytes).unwrap();
            assert!(Identity::parse(&changed).is_err(), "byte {at} of {changed:?}");
            assert!(Identity::parse(&text[..at]).is_err(), "cut at {at}");
        }
    }

    #[test]
    fn a_newer_format_is_named() {
        let why = Identity::parse("gavel-log 3\ncrc32c 0\n").unwrap_err();
        assert!(why.contains("format 3") && why.contains("Start the build that wrote it"), "{why}");
    }
}
