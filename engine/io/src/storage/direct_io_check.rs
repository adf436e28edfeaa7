//! Checks whether a file supports direct I/O with the log's 4 KiB alignment.
//!
//! Inputs -> outputs: a file opened with O_DIRECT -> the reason why direct I/O does not work, if
//! any.
//! Invariants: a successful open proves nothing: a file system may still use the page cache, or
//! require a larger alignment than the log's.
//! Limits: before Linux 6.1, or if the file system reports no alignment, the caller must try it
//! out.
//! Not here: the fallback (write_mode_probe.rs, live_segment_reader.rs).
//! Source: open(2) O_DIRECT, statx(2) STATX_DIOALIGN.

use super::write_buffers::ALIGNMENT_BYTES;
use rustix::fs::{AtFlags, StatxFlags, fstatfs, statx};
use std::fs::File;
use std::io;
use std::path::Path;

/// The alignment that direct I/O requires, from statx (bytes). Zero if direct I/O is unsupported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Alignment {
    memory: u32,
    offset: u32,
}

/// The reason why direct I/O with the log's alignment does not work, if statx shows one.
pub(super) fn obstacle(file: &File) -> Option<String> {
    let about = statx(file, c"", AtFlags::EMPTY_PATH, StatxFlags::DIOALIGN).ok();
    let about = about.filter(|about| about.stx_mask & libc::STATX_DIOALIGN != 0)?;
    Alignment { memory: about.stx_dio_mem_align, offset: about.stx_dio_offset_align }.obstacle()
}

/// The magic number of the file's file system; see statfs(2).
pub(super) fn file_system(file: &File) -> Option<libc::c_long> {
    Some(fstatfs(file).ok()?.f_type)
}

/// True if writes with RWF_DSYNC are really synced. FUSE passes the flag to a server that may
/// ignore it, whereas an explicit fsync is a separate request.
pub(super) fn keeps_dsync(directory: &Path) -> bool {
    let known = File::open(directory).ok().and_then(|file| file_system(&file));
    known != Some(libc::FUSE_SUPER_MAGIC)
}

/// True if the directory is on tmpfs or ramfs, where a write waits for no device.
#[must_use]
pub fn is_in_memory(directory: &Path) -> bool {
    const RAMFS_MAGIC: libc::c_long = 0x8584_58f6;
    let known = File::open(directory).ok().and_then(|file| file_system(&file));
    matches!(known, Some(libc::TMPFS_MAGIC | RAMFS_MAGIC))
}

/// True if a read or a write was refused for its alignment.
pub(super) fn is_misaligned(error: &io::Error) -> bool {
    error.raw_os_error() == Some(libc::EINVAL)
}

impl Alignment {
    fn obstacle(self) -> Option<String> {
        let unit = ALIGNMENT_BYTES as u32;
        if self.offset == 0 {
            return Some(
                "the file system has no direct writes for it (ext4 with data=journal?)".into(),
            );
        }
        let widest = self.offset.max(self.memory);
        (!unit.is_multiple_of(widest)).then(|| {
            format!("the disk writes sectors of {widest} bytes, and the log units of {unit}")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn direct_io_is_refused_if_sectors_are_larger_than_the_logs_unit() {
        let obstacle = |memory, offset| Alignment { memory, offset }.obstacle();
        for fits in [(4, 512), (512, 4_096), (4_096, 4_096)] {
            assert_eq!(obstacle(fits.0, fits.1), None, "{fits:?}");
        }
        assert!(obstacle(0, 0).unwrap().contains("no direct writes"));
        assert!(obstacle(512, 16_384).unwrap().contains("sectors of 16384 bytes"));
        assert!(obstacle(65_536, 65_536).unwrap().contains("sectors of 65536 bytes"));
    }
}
