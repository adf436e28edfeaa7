//! Fake hosts: files in a folder, and a fake kernel that imitates the real one's quirks.

use gavel_tuning::files::{Files, Rooted};
use gavel_tuning::knob::{Knob, Place, checklist};
use gavel_tuning::placement::Placement;
use gavel_tuning::value::Format;
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::path::Path;

/// A random host, generated from seeds.
pub(crate) struct MadeUp {
    folder: tempfile::TempDir,
    pub(crate) files: Rooted,
    pub(crate) cpus: Placement,
    /// Files that the kernel refuses to write.
    kept: BTreeSet<String>,
}

impl MadeUp {
    pub(crate) fn new(seeds: &[u32]) -> Self {
        // Prefer tmpfs, because each case syncs several times.
        let memory = tempfile::tempdir_in("/dev/shm");
        let folder = memory.or_else(|_| tempfile::tempdir()).unwrap();
        let mut next = seeds.iter().cycle().zip(1_u32..);
        let mut pick = |count: usize| {
            let (seed, turn) = next.next().unwrap();
            seed.rotate_left(turn % 31).wrapping_add(turn) as usize % count
        };
        let count = 2 + pick(14);
        let first_tile = 1 + pick(count);
        let cpus = Placement {
            topology: "made up".to_owned(),
            isolated: (first_tile..count).collect(),
            housekeeping: (0..first_tile).collect(),
            partition: (1..count).collect(),
            nearby: (0..first_tile).collect(),
            polled_cards: vec!["eth0".to_owned()],
            tiles: Vec::new(),
        };
        let files = Rooted::new(folder.path());
        let mut host = Self { folder, files, cpus, kept: BTreeSet::new() };
        host.put("/proc/sys/kernel/random/boot_id", "first\n");
        host.put("/proc/cmdline", ["quiet\n", "quiet skew_tick=1 tsc=nowatchdog\n"][pick(2)]);
        if pick(4) > 0 {
            host.put("/etc/default/grub", "GRUB_TIMEOUT=1\n");
        }
        for knob in checklist() {
            let Place::File(pattern) = &knob.place else { continue };
            if pick(8) == 0 {
                continue;
            }
            for path in host.paths(pattern) {
                let text = text(knob, count, &mut pick);
                host.put(&path, &text);
                if knob.may_be_refused && pick(4) == 0 {
                    host.kept.insert(path);
                }
            }
            if let Some(twin) = &knob.twin {
                let path = pattern.clone();
                let is_zero = host.files.read(&path).unwrap().is_some_and(|text| text == "0\n");
                host.put(twin, if is_zero { "20\n" } else { "0\n" });
            }
        }
        host
    }

    fn put(&self, path: &str, text: &str) {
        let place = self.files.place(path);
        fs::create_dir_all(place.parent().unwrap()).unwrap();
        fs::write(place, text).unwrap();
    }

    /// Two files for each pattern that stands for several.
    fn paths(&self, pattern: &str) -> Vec<String> {
        for (mark, names) in [("{disk}", ["sda", "nvme0n1"]), ("{card}", ["eth0", "eth1"])] {
            if let Some((folder, _)) = pattern.split_once(mark) {
                for name in names {
                    self.put(&format!("{folder}{name}/device/id"), "1\n");
                }
                return names.map(|name| pattern.replace(mark, name)).to_vec();
            }
        }
        let each = self.cpus.isolated.iter().map(|cpu| cpu.to_string());
        match pattern {
            _ if pattern.contains("{isolated}") => {
                each.map(|cpu| pattern.replace("{isolated}", &cpu)).collect()
            }
            _ if pattern.contains("{nearby}") => vec![pattern.replace("{nearby}", "0")],
            _ if pattern.contains("{polled_card}") => {
                vec![pattern.replace("{polled_card}", "eth0")]
            }
            _ if pattern.contains('*') => {
                vec![pattern.replace('*', "0"), pattern.replace('*', "7")]
            }
            _ => vec![pattern.to_owned()],
        }
    }

    /// Every file of the host but the tool's own.
    pub(crate) fn files_and_texts(&self) -> BTreeMap<String, String> {
        let mut found = BTreeMap::new();
        gather(self.folder.path(), self.folder.path(), &mut found);
        found.retain(|path, _| !path.starts_with("/var/lib/gavel-tune/"));
        found
    }
}

/// A text as the kernel would show it; now and then the wanted one.
fn text(knob: &Knob, cpus: usize, pick: &mut impl FnMut(usize) -> usize) -> String {
    let set = |pick: &mut dyn FnMut(usize) -> usize| {
        let first = pick(cpus);
        (first, first + pick(cpus - first))
    };
    let text = match knob.format {
        Format::Text if pick(3) == 0 && !knob.want.contains('{') => knob.want.clone(),
        Format::Text => ["0", "1", "5", "60", "performance", "powersave"][pick(6)].to_owned(),
        Format::First => ["7\t4\t1\t7", "4\t4\t1\t7"][pick(2)].to_owned(),
        Format::Choice => match pick(2) {
            0 => format!("[other] {} third", knob.want),
            _ => format!("other [{}] third", knob.want),
        },
        Format::List => {
            let (first, last) = set(pick);
            if first == last { first.to_string() } else { format!("{first}-{last}") }
        }
        Format::Mask => {
            let (first, last) = set(pick);
            format!("{:08x}", (first..=last).fold(0_u32, |mask, cpu| mask | 1 << cpu))
        }
    };
    // Knobs with a twin file hold numbers.
    let is_word = text.bytes().any(|byte| byte.is_ascii_alphabetic());
    if knob.twin.is_some() && is_word { "0\n".to_owned() } else { text + "\n" }
}

fn gather(root: &Path, folder: &Path, found: &mut BTreeMap<String, String>) {
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            gather(root, &path, found);
        } else {
            let name = format!("/{}", path.strip_prefix(root).unwrap().display());
            found.insert(name, fs::read_to_string(&path).unwrap());
        }
    }
}

/// What goes wrong at one write.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Trouble {
    None,
    /// The write fails once.
    Fails,
    /// The write succeeds, but another value takes effect.
    Bends,
    /// The process dies before the write, and does nothing more.
    Crash,
}

/// A made-up host with its kernel.
pub(crate) struct Kernel<'a> {
    host: &'a MadeUp,
    trouble: Trouble,
    /// Writes left until the trouble occurs.
    left: Cell<usize>,
    is_dead: Cell<bool>,
}

impl<'a> Kernel<'a> {
    pub(crate) fn new(host: &'a MadeUp, trouble: Trouble, at: usize) -> Self {
        Self { host, trouble, left: Cell::new(at), is_dead: Cell::new(false) }
    }

    /// Counts a write. Returns true if it is to store a wrong value.
    fn count(&self) -> io::Result<bool> {
        let left = self.left.get();
        self.left.set(left.wrapping_sub(1));
        if left == 0 && self.trouble == Trouble::Crash {
            self.is_dead.set(true);
        }
        self.alive()?;
        match (left, self.trouble) {
            (0, Trouble::Fails) => Err(io::Error::other("planted")),
            (0, Trouble::Bends) => Ok(true),
            _ => Ok(false),
        }
    }

    fn alive(&self) -> io::Result<()> {
        if self.is_dead.get() { Err(io::Error::other("dead")) } else { Ok(()) }
    }
}

impl Files for Kernel<'_> {
    fn read(&self, path: &str) -> io::Result<Option<String>> {
        self.alive()?;
        self.host.files.read(path)
    }

    fn names(&self, folder: &str) -> Vec<String> {
        self.host.files.names(folder)
    }

    fn write(&self, path: &str, text: &str) -> io::Result<()> {
        let is_bent = self.count()?;
        if self.host.kept.contains(path) {
            return Err(io::Error::from_raw_os_error(5));
        }
        let twins = checklist().iter().filter_map(|knob| match &knob.place {
            Place::File(main) => knob.twin.as_ref().map(|twin| (main, twin)),
            Place::Boot(_) => None,
        });
        for (main, twin) in twins {
            if main == path && text == "0" {
                return Err(io::Error::from_raw_os_error(22));
            }
            if main == path || twin == path {
                self.host.files.write(if main == path { twin } else { main }, "0")?;
            }
        }
        let is_number = text.parse::<u64>().is_ok();
        // A wrong mask has the width that the kernel would show.
        let bent = if text.len() == 8 { "00000008" } else { "3" };
        self.host.files.write(path, if is_bent && is_number { bent } else { text })
    }

    fn replace(&self, path: &str, text: &str) -> io::Result<()> {
        self.count()?;
        self.host.files.replace(path, text)
    }

    fn remove(&self, path: &str) -> io::Result<()> {
        self.count()?;
        self.host.files.remove(path)
    }
}
