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

use super::access;
use super::fault::fault;
use crate::faults::{self, Step};
use gavel_contract::StoreFault;
use std::fs::{File, OpenOptions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;

/// ioctl_iflags(2): the file is compressed.
const FS_COMPR_FL: libc::c_int = 0x0000_0004;
/// ioctl_iflags(2): the file is written in place.
const FS_NOCOW_FL: libc::c_int = 0x0080_0000;

/// Bytes that are copied at a time.
const COPIED_BYTES: usize = 1 << 20;

/// True if the file lies on btrfs and is not written in place.
pub(super) fn is_copied_on_write(file: &File) -> bool {
    is_btrfs(file) && flags(file).is_ok_and(|flags| flags & FS_NOCOW_FL == 0)
}

/// Turns copy-on-write off for an empty file on btrfs. A refusal is ignored; check the result with
/// [`is_copied_on_write`].
pub(super) fn write_in_place(file: &File) {
    if !is_btrfs(file) {
        return;
    }
    if let Ok(flags) = flags(file) {
        // A compressed file is always copied on write, so turn compression off first.
        let plain = flags & !FS_COMPR_FL;
        let _ = set_flags(file, plain).and_then(|()| set_flags(file, plain | FS_NOCOW_FL));
    }
}

/// Makes an existing segment overwrite in place. Returns true if it was replaced by a copy; the
/// caller must then sync the directory. On an error the segment is unchanged and still usable.
pub(super) fn secure(path: &Path) -> Result<bool, StoreFault> {
    let open = || OpenOptions::new().read(true).write(true).open(path);
    let file = faults::call(Step::Open, path, open).map_err(|e| fault("opening", path, &e))?;
    if is_copied_on_write(&file) {
        return rewrite(&file, path).map(|()| true);
    }
    faults::call(Step::Reserve, path, || unshare(&file))
        .map_err(|e| fault("taking space for", path, &e))?;
    Ok(false)
}

/// Gives a file blocks of its own.
fn unshare(file: &File) -> io::Result<()> {
    let bytes = libc::off_t::try_from(file.metadata()?.len()).map_err(io::Error::other)?;
    if bytes == 0 {
        return Ok(());
    }
    // SAFETY: the descriptor is open for the call; no memory is named.
    let failed =
        unsafe { libc::fallocate(file.as_raw_fd(), libc::FALLOC_FL_UNSHARE_RANGE, 0, bytes) };
    match io::Error::last_os_error() {
        _ if failed == 0 => Ok(()),
        // A file system without this operation has no shared blocks.
        e if matches!(e.raw_os_error(), Some(libc::EOPNOTSUPP | libc::ENOSYS | libc::EINVAL)) => {
            Ok(())
        }
        e => Err(e),
    }
}

/// Replaces the file with a copy that has copy-on-write turned off.
fn rewrite(file: &File, path: &Path) -> Result<(), StoreFault> {
    let aside = path.with_extension("seg.tmp");
    let copied = copy(file, &aside).map_err(|e| fault("copying to", &aside, &e));
    let named = copied.and_then(|()| {
        faults::call(Step::Rename, path, || std::fs::rename(&aside, path))
            .map_err(|e| fault("naming", path, &e))
    });
    if let Err(why) = named {
        // A leftover that cannot be removed now is removed at the next start.
        let _ = std::fs::remove_file(&aside);
        return Err(why);
    }
    Ok(())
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
    access::file_system(file) == Some(libc::BTRFS_SUPER_MAGIC)
}

fn flags(file: &File) -> io::Result<libc::c_int> {
    let mut flags: libc::c_int = 0;
    // SAFETY: the descriptor is open for the call; the kernel writes one int, whatever the
    // request's name says of its size (ioctl_iflags(2), BUGS), and it is ours.
    let failed = unsafe { libc::ioctl(file.as_raw_fd(), libc::FS_IOC_GETFLAGS, &raw mut flags) };
    if failed == 0 { Ok(flags) } else { Err(io::Error::last_os_error()) }
}

fn set_flags(file: &File, flags: libc::c_int) -> io::Result<()> {
    // SAFETY: as in `flags`; the kernel only reads.
    let failed = unsafe { libc::ioctl(file.as_raw_fd(), libc::FS_IOC_SETFLAGS, &raw const flags) };
    if failed == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}
