//! Reads the process's resource limits: cgroups, rlimits and the machine's memory.
//!
//! Inputs -> outputs: /proc and the files of control groups, both versions -> [`Confines`].
//! Invariants: nothing is changed. An unreadable limit is treated as absent.
//! Limits: inside a container, parent cgroups are invisible, except for their memory limit (v1).
//! Not here: what a node needs (gavel-node).
//! Source: cgroups(7), the kernel's cgroup-v2.rst and cgroup-v1/memory.rst, proc(5), getrlimit(2).

use rustix::process::{Resource, getrlimit};
use std::fs::read_to_string;
use std::path::{Path, PathBuf};

/// A memory limit, and how much of it is in use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemoryBound {
    /// The source of the limit: a cgroup file's path, or a description.
    pub whose: String,
    /// The limit on resident memory.
    pub bytes: u64,
    /// Bytes in use, excluding the page cache, which can be reclaimed.
    pub used_bytes: u64,
    /// Bytes of swap that may be used in addition to the limit.
    pub swap_bytes: u64,
    /// True if exceeding the limit kills the process; false if it only throttles it.
    pub kills: bool,
}

/// A limit on a resource other than resident memory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bound {
    /// The source of the limit: a cgroup file's path, or a description.
    pub whose: String,
    pub left: u64,
}

/// All resource limits of this process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Confines {
    /// The memory limits of every cgroup that has one, and of the machine.
    pub memory: Vec<MemoryBound>,
    /// CPU quota of all threads together, in thousandths of a CPU.
    pub cpu_thousandths: Option<Bound>,
    /// Threads that may still be started.
    pub threads: Option<Bound>,
    /// Bytes of address space (ulimit -v, -d).
    pub addresses: Option<Bound>,
    /// Largest file size in bytes (ulimit -f).
    pub file: Option<Bound>,
    /// Seconds of CPU time (ulimit -t).
    pub cpu_s: Option<Bound>,
}

impl Confines {
    /// Reads the current limits of the calling process.
    #[must_use]
    pub fn read() -> Self {
        let text = |path| read_to_string(path).unwrap_or_default();
        let groups = Groups::of(&text("/proc/self/cgroup"), &text("/proc/self/mountinfo"));
        let machine = Machine::of(&text("/proc/meminfo"));
        let least = |a: Option<Bound>, b: Option<Bound>| a.into_iter().chain(b).min_by_key(by_left);
        let limit =
            |what, name: &str| Some(Bound { whose: name.into(), left: getrlimit(what).current? });
        Self {
            memory: groups.memory(&machine).into_iter().chain(machine.bound()).collect(),
            cpu_thousandths: groups.cpu_thousandths(),
            threads: groups.threads(),
            addresses: least(
                limit(Resource::As, "ulimit -v (LimitAS)"),
                limit(Resource::Data, "ulimit -d (LimitDATA)"),
            ),
            file: limit(Resource::Fsize, "ulimit -f (LimitFSIZE)"),
            cpu_s: limit(Resource::Cpu, "ulimit -t (LimitCPU)"),
        }
    }
}

fn by_left(bound: &Bound) -> u64 {
    bound.left
}

/// The number that follows `name`, as in `memory.stat` and /proc/meminfo.
fn number_of(text: &str, name: &str) -> Option<u64> {
    text.lines().find_map(|line| {
        let mut words = line.split_whitespace();
        (words.next()?.trim_end_matches(':') == name).then(|| words.next()?.parse().ok())?
    })
}

struct Machine {
    total_bytes: u64,
    available_bytes: u64,
    swap_bytes: u64,
}

impl Machine {
    fn of(meminfo: &str) -> Self {
        let bytes = |name| number_of(meminfo, name).unwrap_or(0) << 10;
        let total_bytes = bytes("MemTotal");
        let available_bytes = bytes("MemAvailable");
        Self { total_bytes, available_bytes, swap_bytes: bytes("SwapFree") }
    }

    fn bound(&self) -> Option<MemoryBound> {
        (self.total_bytes > 0).then(|| MemoryBound {
            whose: "this machine".into(),
            bytes: self.total_bytes,
            used_bytes: self.total_bytes.saturating_sub(self.available_bytes),
            swap_bytes: self.swap_bytes,
            kills: true,
        })
    }
}

/// The process's cgroup directories in each hierarchy: its own first, then its ancestors.
#[derive(Debug, Default, PartialEq, Eq)]
struct Groups {
    /// Version 2.
    unified: Vec<PathBuf>,
    /// Version 1, by controller.
    memory: Vec<PathBuf>,
    cpu: Vec<PathBuf>,
    pids: Vec<PathBuf>,
}

impl Groups {
    fn of(cgroup: &str, mountinfo: &str) -> Self {
        let folders = |controller: &str| {
            let path = cgroup.lines().find_map(|line| {
                let (names, path) = line.split_once(':')?.1.split_once(':')?;
                names.split(',').any(|name| name == controller).then_some(path)
            })?;
            let (root, mount) = mountinfo.lines().find_map(|line| {
                let (place, kind) = line.split_once(" - ")?;
                let mut place = place.split(' ').skip(3);
                let mut kind = kind.split(' ');
                let is_it = match kind.next()? {
                    "cgroup2" => controller.is_empty(),
                    "cgroup" => kind.nth(1)?.split(',').any(|name| name == controller),
                    _ => false,
                };
                is_it.then(|| Some((place.next()?, place.next()?)))?
            })?;
            // If the cgroup lies outside the mounted subtree, use the mount's root.
            let below = Path::new(path).strip_prefix(root).unwrap_or(Path::new(""));
            let is_outside = below.components().any(|part| part.as_os_str() == "..");
            let own = if is_outside { mount.into() } else { Path::new(mount).join(below) };
            let above = own.ancestors().take_while(|folder| folder.starts_with(mount));
            Some(above.map(Path::to_owned).collect())
        };
        let folders = |controller| folders(controller).unwrap_or_default();
        let unified = folders("");
        let memory = folders("memory");
        Self { unified, memory, cpu: folders("cpu"), pids: folders("pids") }
    }

    fn memory(&self, machine: &Machine) -> Vec<MemoryBound> {
        let mut bounds = Vec::new();
        for folder in &self.unified {
            let stat = read_to_string(folder.join("memory.stat")).unwrap_or_default();
            let swap = number(folder, "memory.swap.max").unwrap_or(u64::MAX);
            for (file, kills) in [("memory.max", true), ("memory.high", false)] {
                let Some(bytes) = number(folder, file) else { continue };
                let used = number(folder, "memory.current").unwrap_or(0);
                bounds.push(MemoryBound {
                    whose: folder.join(file).display().to_string(),
                    bytes,
                    used_bytes: without_cache(used, &stat, ["active_file", "inactive_file"]),
                    swap_bytes: swap.min(machine.swap_bytes),
                    kills,
                });
            }
        }
        // In cgroup v1, memory.stat has the lowest limit of all ancestors, even invisible ones.
        if let Some(folder) = self.memory.first() {
            let stat = read_to_string(folder.join("memory.stat")).unwrap_or_default();
            let bound = number_of(&stat, "hierarchical_memory_limit");
            if let Some(bytes) = bound.filter(|bytes| *bytes < machine.total_bytes) {
                let both = number_of(&stat, "hierarchical_memsw_limit").unwrap_or(u64::MAX);
                let used = number(folder, "memory.usage_in_bytes").unwrap_or(0);
                let cache = ["total_active_file", "total_inactive_file"];
                bounds.push(MemoryBound {
                    whose: folder.join("memory.limit_in_bytes").display().to_string(),
                    bytes,
                    used_bytes: without_cache(used, &stat, cache),
                    swap_bytes: both.saturating_sub(bytes).min(machine.swap_bytes),
                    kills: true,
                });
            }
        }
        bounds
    }

    fn cpu_thousandths(&self) -> Option<Bound> {
        let newer = self.unified.iter().filter_map(|folder| {
            let file = folder.join("cpu.max");
            let text = read_to_string(&file).ok()?;
            let (quota, period) = text.trim().split_once(' ')?;
            share(&file, quota.parse().ok()?, period.parse().ok()?)
        });
        let older = self.cpu.iter().filter_map(|folder| {
            let quota = number(folder, "cpu.cfs_quota_us")?;
            share(&folder.join("cpu.cfs_quota_us"), quota, number(folder, "cpu.cfs_period_us")?)
        });
        newer.chain(older).min_by_key(by_left)
    }

    fn threads(&self) -> Option<Bound> {
        let bounds = self.unified.iter().chain(&self.pids).filter_map(|folder| {
            let left = number(folder, "pids.max")?.saturating_sub(number(folder, "pids.current")?);
            Some(Bound { whose: folder.join("pids.max").display().to_string(), left })
        });
        bounds.min_by_key(by_left)
    }
}

/// The number in a file; none where it says "max" or -1.
fn number(folder: &Path, file: &str) -> Option<u64> {
    read_to_string(folder.join(file)).ok()?.trim().parse().ok()
}

fn without_cache(used: u64, stat: &str, cache: [&str; 2]) -> u64 {
    let cached: u64 = cache.iter().filter_map(|name| number_of(stat, name)).sum();
    used.saturating_sub(cached)
}

fn share(file: &Path, quota: u64, period: u64) -> Option<Bound> {
    let left = (quota * 1_000).checked_div(period)?;
    Some(Bound { whose: file.display().to_string(), left })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(folder: &Path, files: &[(&str, &str)]) {
        std::fs::create_dir_all(folder).unwrap();
        for (name, text) in files {
            std::fs::write(folder.join(name), text).unwrap();
        }
    }

    const MACHINE: Machine =
        Machine { total_bytes: 8 << 30, available_bytes: 6 << 30, swap_bytes: 1 << 30 };

    #[test]
    fn bounds_of_every_group_above_are_found() {
        let place = tempfile::tempdir().unwrap();
        let top = place.path();
        write(&top.join("pod"), &[("memory.max", "500000000"), ("memory.high", "max")]);
        write(&top.join("pod"), &[("memory.current", "9000"), ("cpu.max", "150000 100000")]);
        write(&top.join("pod"), &[("memory.stat", "anon 1\nactive_file 3000\ninactive_file 2000")]);
        write(&top.join("pod/own"), &[("memory.max", "max"), ("memory.high", "400000000")]);
        write(&top.join("pod/own"), &[("memory.swap.max", "0"), ("cpu.max", "max 100000")]);
        write(&top.join("pod/own"), &[("pids.max", "20"), ("pids.current", "15")]);
        let mounts = format!("32 23 0:29 / {} rw,relatime - cgroup2 cgroup2 rw", top.display());
        let groups = Groups::of("0::/pod/own\n", &mounts);
        assert_eq!(groups.unified, [top.join("pod/own"), top.join("pod"), top.into()]);
        let found = groups.memory(&MACHINE).into_iter().map(|bound| {
            assert!(bound.whose.starts_with(&top.display().to_string()));
            (bound.bytes, bound.used_bytes, bound.swap_bytes, bound.kills)
        });
        let found: Vec<_> = found.collect();
        assert_eq!(found, [(400_000_000, 0, 0, false), (500_000_000, 4_000, 1 << 30, true)]);
        assert_eq!(groups.cpu_thousandths().unwrap().left, 1_500);
        assert_eq!(groups.threads().unwrap().left, 5);
    }

    #[test]
    fn bounds_of_the_first_version_are_found_by_their_controllers() {
        let place = tempfile::tempdir().unwrap();
        let memory = place.path().join("memory");
        let cpu = place.path().join("cpu");
        let stat = "hierarchical_memory_limit 1000000\nhierarchical_memsw_limit 1500000\n\
                    total_active_file 100\ntotal_inactive_file 200";
        write(&memory, &[("memory.stat", stat), ("memory.usage_in_bytes", "1300")]);
        write(&cpu, &[("cpu.cfs_quota_us", "50000"), ("cpu.cfs_period_us", "100000")]);
        // A container sees its own group at the top of the mount.
        let mounts = format!(
            "36 32 0:33 /docker/ab {} rw - cgroup cgroup rw,memory\n\
             33 32 0:30 /docker/ab {} rw - cgroup cgroup rw,cpu,cpuacct",
            memory.display(),
            cpu.display()
        );
        let groups = Groups::of("4:memory:/docker/ab\n1:cpu,cpuacct:/docker/ab\n0::/\n", &mounts);
        let bounds = groups.memory(&MACHINE);
        assert_eq!(bounds.len(), 1);
        let MemoryBound { bytes, used_bytes, swap_bytes, .. } = bounds[0];
        assert_eq!((bytes, used_bytes, swap_bytes), (1_000_000, 1_000, 500_000));
        assert_eq!(groups.cpu_thousandths().unwrap().left, 500);
        write(&cpu, &[("cpu.cfs_quota_us", "-1")]);
        assert_eq!((groups.cpu_thousandths(), groups.threads()), (None, None));
    }

    #[test]
    fn this_process_is_confined_by_the_machine_at_least() {
        let confines = Confines::read();
        let machine = confines.memory.last().unwrap();
        assert!(machine.bytes > machine.used_bytes && machine.whose == "this machine");
    }
}
