//! Finds out whether the file system and the devices under a directory make synced data durable.
//!
//! Inputs -> outputs: a directory; the tables of mounts and disks -> [`Keeps`], and a remark.
//! Invariants: nothing is written. A device is assumed durable unless the system shows otherwise.
//! Limits: [`LAYERS_MAX`] layers (a directory on a loop device on a file on a disk has three).
//! Not here: disks, hypervisors and servers that acknowledge writes early, which cannot be
//! detected.
//! Source: tmpfs(5), mount(8), proc_pid_mountinfo(5), overlayfs "Volatile mount", the kernel's
//! ABI/stable/sysfs-block `write_cache`, flock(2).

use std::fs::File;
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// Most nested file systems and devices that are inspected.
const LAYERS_MAX: usize = 8;

/// What a directory keeps of what was synced to it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Keeps {
    /// All synced data survives, as far as the system shows.
    All,
    /// The latest writes can be lost on power loss or a kernel crash. Holds the reason.
    UntilCrash(String),
    /// Everything is lost when the host restarts. Holds the reason.
    UntilRestart(String),
}

/// What is known of a directory's file system.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Medium {
    pub keeps: Keeps,
    /// A warning for the operator, for example about a network file system.
    pub remark: Option<String>,
}

/// The mount table, and the root of sysfs.
struct Host<'a> {
    mounts: Vec<Mount>,
    sys: &'a Path,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Mount {
    id: u64,
    /// `major:minor`.
    device: String,
    point: String,
    kind: String,
    source: String,
    /// The options of the mount and of the file system, separated by commas.
    options: String,
}

impl Medium {
    /// Inspects the file system and devices under an existing directory.
    #[must_use]
    pub fn below(directory: &Path) -> Self {
        // A thread may have its own mount namespace.
        let table = std::fs::read_to_string("/proc/thread-self/mountinfo").unwrap_or_default();
        let host = Host { mounts: parse(&table), sys: Path::new("/sys") };
        let mut keeps = host.path(directory, 0);
        // Some build tools run under eatmydata, and their child processes inherit it.
        if std::env::var_os("LD_PRELOAD").is_some_and(|l| l.to_string_lossy().contains("eatmydata"))
        {
            let why = "LD_PRELOAD names libeatmydata, which disables syncs";
            keeps = keeps.max(Keeps::UntilCrash(why.into()));
        }
        Self { keeps, remark: host.mount_of(directory).and_then(Mount::remark) }
    }
}

impl Host<'_> {
    fn mount_of(&self, path: &Path) -> Option<&Mount> {
        let file = File::open(path).ok()?;
        let about = std::fs::read_to_string(format!("/proc/self/fdinfo/{}", file.as_raw_fd()));
        let about = about.ok()?;
        let id =
            about.lines().find_map(|line| line.strip_prefix("mnt_id:"))?.trim().parse().ok()?;
        self.mounts.iter().find(|mount| mount.id == id)
    }

    /// The durability of a file or a directory.
    fn path(&self, path: &Path, layer: usize) -> Keeps {
        match self.mount_of(path) {
            Some(mount) if layer < LAYERS_MAX => self.mount(mount, layer),
            _ => Keeps::All,
        }
    }

    fn mount(&self, mount: &Mount, layer: usize) -> Keeps {
        let mut keeps = mount.keeps();
        if let Some(upper) = mount.option("upperdir=").filter(|upper| upper.starts_with('/')) {
            // Inside a container the upper directory is invisible, and assumed durable.
            keeps = keeps.max(self.path(Path::new(&plain(upper)), layer + 1));
        }
        if mount.device.starts_with("0:") {
            // Some disk file systems have a virtual device number; the mount source names the disk.
            let disk = std::fs::metadata(&mount.source).ok().map(|disk| disk.rdev());
            let Some(disk) = disk.filter(|disk| *disk > 0) else { return keeps };
            let number = format!("{}:{}", libc::major(disk), libc::minor(disk));
            return keeps.max(self.disk(&number, layer + 1));
        }
        keeps.max(self.disk(&mount.device, layer + 1))
    }

    /// The durability of the block device with this `major:minor` number.
    fn disk(&self, number: &str, layer: usize) -> Keeps {
        let Ok(mut disk) = self.sys.join("dev/block").join(number).canonicalize() else {
            return Keeps::All;
        };
        if disk.join("partition").exists() {
            disk.pop();
        }
        let name = disk.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let number_of_ram = name.strip_prefix("ram").unwrap_or_default();
        let is_ram = !number_of_ram.is_empty() && number_of_ram.bytes().all(|b| b.is_ascii_digit());
        if layer >= LAYERS_MAX {
            return Keeps::All;
        }
        if is_ram || name.starts_with("zram") {
            return Keeps::UntilRestart(format!("the disk {name} lies in memory"));
        }
        let mut keeps = cache(&disk, &name);
        if let Ok(file) = std::fs::read_to_string(disk.join("loop/backing_file")) {
            keeps = keeps.max(self.path(Path::new(file.trim_end_matches('\n')), layer + 1));
        }
        for below in std::fs::read_dir(disk.join("slaves")).into_iter().flatten().flatten() {
            if let Ok(number) = std::fs::read_to_string(below.path().join("dev")) {
                keeps = keeps.max(self.disk(number.trim(), layer + 1));
            }
        }
        keeps
    }
}

/// Detects a disk that reports a write cache which the kernel was told not to flush.
fn cache(disk: &Path, name: &str) -> Keeps {
    let says = |path: PathBuf, what: &str| {
        std::fs::read_to_string(path).is_ok_and(|text| text.trim_start().starts_with(what))
    };
    let scsi = std::fs::read_dir(disk.join("device/scsi_disk")).into_iter().flatten().flatten();
    let mut caches = scsi.map(|entry| entry.path().join("cache_type"));
    let has_cache = caches.any(|path| says(path, "write back"));
    if has_cache && says(disk.join("queue/write_cache"), "write through") {
        return Keeps::UntilCrash(format!(
            "the disk {name} has a write cache, and queue/write_cache tells the kernel that it has \
             none to flush"
        ));
    }
    Keeps::All
}

impl Mount {
    fn option(&self, name: &str) -> Option<&str> {
        self.options.split(',').find_map(|option| option.strip_prefix(name))
    }

    fn has(&self, options: &[&'static str]) -> Option<&'static str> {
        let has = |wanted: &&&str| self.options.split(',').any(|option| option == **wanted);
        options.iter().find(has).copied()
    }

    fn keeps(&self) -> Keeps {
        let Self { point, kind, .. } = self;
        if ["tmpfs", "ramfs", "rootfs", "devtmpfs"].contains(&kind.as_str()) {
            return Keeps::UntilRestart(format!("{point} is a {kind}, which lies in memory"));
        }
        if let Some(option) = self.has(&["volatile", "fsync=volatile"]) {
            return Keeps::UntilRestart(format!(
                "{point} is an {kind} mounted with `{option}`: no sync reaches a disk"
            ));
        }
        let unsafe_options =
            ["nobarrier", "barrier=0", "barrier=none", "barrier=off", "fsync_mode=nobarrier"];
        match self.has(&unsafe_options) {
            Some(option) => Keeps::UntilCrash(format!(
                "{point} is mounted with `{option}`: the disk's own cache is not flushed"
            )),
            None => Keeps::All,
        }
    }

    fn remark(&self) -> Option<String> {
        let Self { point, kind, source, .. } = self;
        if kind == "overlay" {
            return Some(format!(
                "{point} is an overlay, as in a container without a volume: the log goes when the \
                 container is removed. Give the node a volume"
            ));
        }
        let served = ["nfs", "nfs4", "cifs", "smb3", "ceph", "9p", "virtiofs", "afs", "lustre"];
        let cluster = ["gfs2", "ocfs2", "gpfs"];
        let is_served = served.contains(&kind.as_str()) || kind.starts_with("fuse");
        if !is_served && !cluster.contains(&kind.as_str()) {
            return None;
        }
        let local = self.has(&["nolock", "local_lock=all", "local_lock=flock", "localflocks"]);
        let lock = match local {
            Some(option) => format!("with `{option}` the lock holds on this host only"),
            None => "the lock may hold on this host only".to_owned(),
        };
        Some(format!(
            "{point} is {kind}, served by {source}: durability depends on that server, and \
             {lock}. Do not start a node on this directory from another host"
        ))
    }
}

/// Reads proc_pid_mountinfo(5).
fn parse(table: &str) -> Vec<Mount> {
    table.lines().filter_map(parse_line).collect()
}

fn parse_line(line: &str) -> Option<Mount> {
    let (mount, file_system) = line.split_once(" - ")?;
    let mut mount = mount.split(' ');
    let id = mount.next()?;
    let device = mount.nth(1)?;
    let point = mount.nth(1)?;
    let mut file_system = file_system.splitn(3, ' ');
    let kind = file_system.next()?;
    let source = file_system.next()?;
    Some(Mount {
        id: id.parse().ok()?,
        device: device.into(),
        point: plain(point),
        kind: kind.into(),
        source: plain(source),
        options: format!("{},{}", mount.next()?, file_system.next().unwrap_or_default()),
    })
}

/// Decodes the octal escapes (`\040`) that mountinfo uses for blanks, backslashes and line ends.
fn plain(name: &str) -> String {
    let mut pieces = name.split('\\');
    let mut bytes = pieces.next().unwrap_or_default().as_bytes().to_vec();
    for piece in pieces {
        let code = piece.get(..3).and_then(|digits| u8::from_str_radix(digits, 8).ok());
        bytes.extend(code.or(Some(b'\\')));
        bytes.extend(&piece.as_bytes()[if code.is_some() { 3 } else { 0 }..]);
    }
    String::from_utf8_lossy_owned(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::assert_matches;

    fn mount(line: &str) -> Mount {
        parse_line(line).unwrap()
    }

    #[test]
    fn file_systems_that_keep_nothing_or_not_all_are_named() {
        let restart = [
            "26 24 0:24 / /dev/shm rw,relatime - tmpfs tmpfs rw,size=24683768k",
            "1 1 0:2 / / rw - rootfs rootfs rw",
            "48 28 0:41 / /m rw,relatime shared:7 - overlay o rw,lowerdir=l,upperdir=u,volatile",
            "48 28 0:41 / /m rw,relatime - overlay o rw,upperdir=u,workdir=w,fsync=volatile",
        ];
        for line in restart {
            assert_matches!(mount(line).keeps(), Keeps::UntilRestart(_), "{line}");
        }
        for option in ["nobarrier", "barrier=0"] {
            let line = format!("28 1 254:0 / /a\\040b rw,relatime - ext4 /dev/vda rw,{option}");
            let Keeps::UntilCrash(why) = mount(&line).keeps() else { panic!("{line}") };
            assert!(why.contains("/a b is mounted with") && why.contains(option), "{why}");
        }
        let kept = "28 1 254:0 / / rw,relatime - ext4 /dev/vda rw,no_prefetch_block_bitmaps";
        assert_eq!((mount(kept).keeps(), mount(kept).remark()), (Keeps::All, None));
    }

    #[test]
    fn a_network_file_system_gets_a_warning_about_server_and_lock() {
        let nfs = "50 28 0:50 / /n rw - nfs4 host:/x rw,vers=4.2,local_lock=none";
        assert!(mount(nfs).remark().unwrap().contains("served by host:/x"));
        let nolock = "50 28 0:50 / /n rw - nfs host:/x rw,vers=3,nolock";
        assert!(
            mount(nolock).remark().unwrap().contains("with `nolock` the lock holds on this host")
        );
        let overlay = "48 28 0:41 / / rw - overlay overlay rw,lowerdir=l,upperdir=u";
        assert!(mount(overlay).remark().unwrap().contains("Give the node a volume"));
    }

    #[test]
    fn partitions_and_stacked_devices_are_inspected() {
        let place = tempfile::tempdir().unwrap();
        let sys = place.path();
        let blocks = sys.join("dev/block");
        std::fs::create_dir_all(&blocks).unwrap();
        let disk = |number: &str, name: &str, files: &[(&str, &str)]| {
            let disk = sys.join("devices").join(name);
            std::fs::create_dir_all(&disk).unwrap();
            for (path, text) in files {
                std::fs::create_dir_all(disk.join(path).parent().unwrap()).unwrap();
                std::fs::write(disk.join(path), text).unwrap();
            }
            std::os::unix::fs::symlink(&disk, blocks.join(number)).unwrap();
        };
        let cached = ("device/scsi_disk/0:0:0:0/cache_type", "write back\n");
        disk("8:0", "sda", &[cached, ("queue/write_cache", "write back\n")]);
        disk("8:16", "sdb", &[cached, ("queue/write_cache", "write through\n")]);
        disk("8:17", "sdb/sdb1", &[("partition", "1\n")]);
        disk("253:0", "zram0", &[]);
        disk("252:0", "dm-0", &[("slaves/sda/dev", "8:0\n"), ("slaves/zram0/dev", "253:0\n")]);
        disk("7:0", "loop0", &[("loop/backing_file", "/nowhere/at all\n")]);
        disk("252:1", "dm-1", &[("slaves/dm-1/dev", "252:1\n")]);
        let host = Host { mounts: Vec::new(), sys };
        let keeps = |number| host.disk(number, 0);
        for kept in ["8:0", "7:0", "252:1", "9:9"] {
            assert_eq!(keeps(kept), Keeps::All, "{kept}");
        }
        assert_matches!(keeps("8:17"), Keeps::UntilCrash(why) if why.contains("the disk sdb has"));
        assert_matches!(keeps("252:0"), Keeps::UntilRestart(why) if why.contains("zram0"));
    }
}
