//! What the kernel's request queue says about the disk under a directory.
//!
//! Source: Linux, Documentation/ABI/stable/sysfs-block; fs/iomap/direct-io.c.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// The features of a disk that decide how a write becomes durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskQueue {
    /// True if a plain write is durable only after a flush.
    pub has_volatile_cache: bool,
    /// True if a write can be told to pass the cache (forced unit access).
    pub has_fua: bool,
    /// True if the driver has queues without interrupts, as NVMe has with `nvme.poll_queues`.
    pub has_poll_queues: bool,
}

impl DiskQueue {
    /// `None` if the system does not name the disk.
    #[must_use]
    pub fn below(directory: &Path) -> Option<Self> {
        Self::of(Path::new("/sys"), std::fs::metadata(directory).ok()?.dev())
    }

    fn of(sys: &Path, device: libc::dev_t) -> Option<Self> {
        let disk = sys.join(format!("dev/block/{}:{}", libc::major(device), libc::minor(device)));
        // A partition has the queue of its disk.
        let queue =
            ["queue", "../queue"].map(|it| disk.join(it)).into_iter().find(|it| it.is_dir())?;
        let read = |file| std::fs::read_to_string(queue.join(file)).ok();
        let is_set = |file| read(file).is_some_and(|text| text.trim() == "1");
        Some(Self {
            has_volatile_cache: read("write_cache")?.starts_with("write back"),
            has_fua: is_set("fua"),
            has_poll_queues: is_set("io_poll"),
        })
    }

    /// True if a durable write can be polled. Before Linux 6.19 a file's write ends in a kernel
    /// worker on the polling CPU, and Linux 6.12 does not even put it into a poll queue.
    #[must_use]
    pub fn can_be_polled(self) -> bool {
        let release = std::fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
        self.has_poll_queues && self.needs_no_flush() && finishes_writes_inline(&release)
    }

    /// True if a write with RWF_DSYNC is one operation of the disk.
    #[must_use]
    pub fn needs_no_flush(self) -> bool {
        !self.has_volatile_cache || self.has_fua
    }
}

fn finishes_writes_inline(release: &str) -> bool {
    let numbers = release.split(|c: char| !c.is_ascii_digit()).take(2).flat_map(str::parse::<u32>);
    numbers.ge([6, 19])
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn writes_are_polled_from_linux_6_19() {
        let releases = ["5.14.0-503.el9", "6.18.15+deb13", "6.19-rc1", "7.3.11\n", ""];
        assert_eq!(releases.map(finishes_writes_inline), [false, false, true, true, false]);
    }

    #[test]
    fn only_a_disk_with_a_volatile_cache_and_without_fua_needs_flushes() {
        for (cache, fua, needs_no_flush) in
            [("write back", "0", false), ("write back", "1", true), ("write through", "0", true)]
        {
            let sys = tempfile::tempdir().unwrap();
            let disk = sys.path().join("devices/sda");
            for folder in [disk.join("queue"), disk.join("sda1"), sys.path().join("dev/block")] {
                fs::create_dir_all(folder).unwrap();
            }
            fs::write(disk.join("queue/write_cache"), format!("{cache}\n")).unwrap();
            fs::write(disk.join("queue/fua"), format!("{fua}\n")).unwrap();
            std::os::unix::fs::symlink(&disk, sys.path().join("dev/block/8:0")).unwrap();
            std::os::unix::fs::symlink(disk.join("sda1"), sys.path().join("dev/block/8:1"))
                .unwrap();
            let found = [0, 1, 2].map(|minor| DiskQueue::of(sys.path(), libc::makedev(8, minor)));
            let expected = [Some(needs_no_flush), Some(needs_no_flush), None];
            assert_eq!(
                found.map(|it| it.map(DiskQueue::needs_no_flush)),
                expected,
                "{cache}, {fua}"
            );
        }
    }
}
