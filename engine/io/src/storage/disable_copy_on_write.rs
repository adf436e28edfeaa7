//! Makes segments overwrite in place, so that log writes need no free space.
//!
//! ```text
//! btrfs    copies on write, unless that was turned off while the file was empty
//! XFS      copies on write the blocks shared with a copy (`cp`), until they are unshared
//! others   write in place
//! ```
//!
//! Inputs -> outputs: new and existing segments -> the same, without shared or copy-on-write
//! blocks.
//! Invariants: a segment's content and name stay as they are, whatever happens meanwhile.
//! Limits: blocks shared by a later copy need space again, as does any write on a pure
//! copy-on-write file system. Such a write can fail on a full disk and is retried.
//! Not here: what is done about a write that finds no room (gavel-journal).
//! Source: fallocate(2) FALLOC_FL_UNSHARE_RANGE, ioctl_iflags(2) FS_NOCOW_FL, btrfs(5).

use super::direct_io_check;
use super::error_diagnosis::{attempt, fault};
use crate::faults::{self, Step};
use gavel_contract::StoreFault;
use rustix::fs::{FallocateFlags, IFlags, fallocate, ioctl_getflags, ioctl_setflags};
use rustix::io::Errno;
use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;

/// Bytes that are copied at a time.
const COPIED_BYTES: usize = 1 << 20;

/// True if the file lies on btrfs and is not written in place.
pub(super) fn is_copied_on_write(file: &File) -> bool {
    is_btrfs(file) && ioctl_getflags(file).is_ok_and(|flags| !flags.contains(IFlags::NOCOW))
}

/// Turns copy-on-write off for an empty file on btrfs. A refusal is ignored; check the result with
/// [`is_copied_on_write`].
pub(super) fn write_in_place(file: &File) {
    if !is_btrfs(file) {
        return;
    }
    if let Ok(flags) = ioctl_getflags(file) {
        // A compressed file is always copied on write, so turn compression off first.
        let plain = flags.difference(IFlags::COMPRESSED);
        let _ =
            ioctl_setflags(file, plain).and_then(|()| ioctl_setflags(file, plain | IFlags::NOCOW));
    }
}

/// Makes an existing segment overwrite in place. Returns true if it was replaced by a copy; the
/// caller must then sync the directory. On an error the segment is unchanged and still usable.
pub(super) fn secure(path: &Path) -> Result<bool, StoreFault> {
    let open = || OpenOptions::new().read(true).write(true).open(path);
    let file = attempt(Step::Open, "opening", path, open)?;
    if is_copied_on_write(&file) {
        return rewrite(&file, path).map(|()| true);
    }
    attempt(Step::Reserve, "taking space for", path, || unshare(&file))?;
    Ok(false)
}

/// Gives a file blocks of its own.
fn unshare(file: &File) -> io::Result<()> {
    let bytes = file.metadata()?.len();
    if bytes == 0 {
        return Ok(());
    }
    match fallocate(file, FallocateFlags::UNSHARE_RANGE, 0, bytes) {
        // A file system without this operation has no shared blocks.
        Err(Errno::OPNOTSUPP | Errno::NOSYS | Errno::INVAL) => Ok(()),
        other => Ok(other?),
    }
}

/// Replaces the file with a copy that has copy-on-write turned off.
fn rewrite(file: &File, path: &Path) -> Result<(), StoreFault> {
    let aside = path.with_extension("seg.tmp");
    let copied = copy(file, &aside).map_err(|e| fault("copying to", &aside, &e));
    let rename = |()| attempt(Step::Rename, "naming", path, || std::fs::rename(&aside, path));
    // A leftover that cannot be removed now is removed at the next start.
    copied.and_then(rename).inspect_err(|_| _ = std::fs::remove_file(&aside))
}

fn copy(from: &File, aside: &Path) -> io::Result<()> {
    let mut how = OpenOptions::new();
    how.write(true).create(true).truncate(true).mode(0o600);
    let to = faults::call(Step::Create, aside, || how.open(aside))?;
    write_in_place(&to);
    if is_copied_on_write(&to) {
        // Give up: the new file is copy-on-write too, so copying would gain nothing.
        return Err(io::Error::from_raw_os_error(libc::ENOSPC));
    }
    let mut piece = vec![0; COPIED_BYTES];
    let mut at = 0;
    loop {
        let bytes = faults::call(Step::Read, aside, || from.read_at(&mut piece, at))?;
        if bytes == 0 {
            break;
        }
        faults::call(Step::Write, aside, || to.write_all_at(&piece[..bytes], at))?;
        at += bytes as u64;
    }
    faults::call(Step::Sync, aside, || to.sync_all())
}

fn is_btrfs(file: &File) -> bool {
    direct_io_check::file_system(file) == Some(libc::BTRFS_SUPER_MAGIC)
}
