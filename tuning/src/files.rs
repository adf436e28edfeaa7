//! The host's files, under any root.
//!
//! Invariants: under another root than `/` a file behaves as the kernel's would: a choice is marked
//! in its list, and a name that is not in the list is refused.
//! Limits: texts up to `TEXT_BYTES_MAX`.

use crate::ethtool::{self, Setting};
use crate::grubby;
use crate::value::choose;
use gavel_io::atomic_file::{Care, replace};
use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Read, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// Most bytes that are read of one file.
const TEXT_BYTES_MAX: u64 = 1 << 20;
const CARDS: &str = "/sys/class/net";

/// What the tool does with a host. Paths are absolute, as on the host itself.
pub trait Files {
    /// A file's text; `None` if there is no such file.
    ///
    /// # Errors
    /// If it is there and cannot be read.
    fn read(&self, path: &str) -> io::Result<Option<String>>;
    /// Names in a folder, sorted; none if there is no such folder.
    fn names(&self, folder: &str) -> Vec<String>;
    /// Writes to a file of the kernel.
    ///
    /// # Errors
    /// If the kernel refuses.
    fn write(&self, path: &str, text: &str) -> io::Result<()>;
    /// Replaces a file on disk atomically and durably.
    ///
    /// # Errors
    /// If the disk refuses.
    fn replace(&self, path: &str, text: &str) -> io::Result<()>;
    /// Removes a file from the disk, durably.
    ///
    /// # Errors
    /// If the disk refuses.
    fn remove(&self, path: &str) -> io::Result<()>;
}

/// True for files on disk; false for kernel files, and for ethtool's and grubby's settings.
#[must_use]
pub fn is_on_disk(path: &str) -> bool {
    !["/sys/", "/proc/", ethtool::FOLDER, grubby::FOLDER]
        .iter()
        .any(|folder| path.starts_with(folder))
}

/// A host's files below a folder.
#[derive(Clone, Debug)]
pub struct Rooted {
    root: PathBuf,
    /// The network cards that the operator named.
    cards: Vec<String>,
}

impl Rooted {
    /// The files below `root`.
    #[must_use]
    pub fn new(root: &Path) -> Self {
        Self { root: root.to_owned(), cards: Vec::new() }
    }

    /// Limits the host to these network cards, if any, and adds their ethtool settings.
    ///
    /// # Errors
    /// If the host lacks one of them, or ethtool.
    pub fn with_cards(self, cards: &[String]) -> anyhow::Result<Self> {
        let mut present = self.names(CARDS);
        if let Some(card) = cards.iter().find(|card| !present.contains(card)) {
            anyhow::bail!("there is no network card {card:?}; there are: {}", present.join(", "));
        }
        if !cards.is_empty() && !self.is_made_up() {
            ethtool::ethtool(&["--version"])?;
        }
        present.retain(|card| cards.contains(card));
        Ok(Self { cards: present, ..self })
    }

    fn card_setting<'a>(&self, path: &'a str) -> Option<Setting<'a>> {
        Setting::at(path).filter(|_| !self.is_made_up())
    }

    /// Where a file of the host really lies.
    #[must_use]
    pub fn place(&self, path: &str) -> PathBuf {
        self.root.join(path.trim_start_matches('/'))
    }

    fn is_made_up(&self) -> bool {
        self.root != Path::new("/")
    }
}

impl Files for Rooted {
    fn read(&self, path: &str) -> io::Result<Option<String>> {
        if let Some(setting) = self.card_setting(path) {
            return setting.read();
        }
        if let Some(parameter) = path.strip_prefix(grubby::FOLDER) {
            return grubby::read(self, parameter);
        }
        let mut bytes = Vec::new();
        let read = File::open(self.place(path))
            .and_then(|file| file.take(TEXT_BYTES_MAX).read_to_end(&mut bytes));
        match read {
            Ok(_) => Ok(Some(String::from_utf8_lossy_owned(bytes))),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    fn names(&self, folder: &str) -> Vec<String> {
        if !self.cards.is_empty() && matches!(folder, CARDS | ethtool::FOLDER) {
            return self.cards.clone();
        }
        let entries = fs::read_dir(self.place(folder)).into_iter().flatten().flatten();
        let mut names: Vec<_> =
            entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
        names.sort();
        names
    }

    fn write(&self, path: &str, text: &str) -> io::Result<()> {
        if let Some(setting) = self.card_setting(path) {
            return setting.write(text);
        }
        if let Some(parameter) = path.strip_prefix(grubby::FOLDER) {
            return match self.is_made_up() {
                true => grubby::imitate(self, parameter, text),
                false => grubby::write(parameter, text),
            };
        }
        let mut text = text.to_owned();
        if self.is_made_up() {
            let old = fs::read_to_string(self.place(path))?;
            if old.contains('[') {
                text = choose(&old, &text).ok_or(ErrorKind::InvalidInput)?;
            }
            if old.ends_with('\n') {
                text.push('\n');
            }
        } else if text.is_empty() {
            // An empty CPU list: a write of no bytes would not reach the kernel.
            text.push('\n');
        }
        // Never create the file: if the kernel has none, there is nothing to set.
        let mut file = File::options().write(true).truncate(true).open(self.place(path))?;
        file.write_all(text.as_bytes())
    }

    fn replace(&self, path: &str, text: &str) -> io::Result<()> {
        let place = self.place(path);
        let folder = place.parent().ok_or(ErrorKind::InvalidInput)?;
        make_folder(folder)?;
        replace(&place, text.as_bytes(), Care::Durable)?;
        // A node reads these files at its start, whatever the umask of gavel-tune's caller was.
        fs::set_permissions(&place, Permissions::from_mode(0o644))?;
        fs::set_permissions(folder, Permissions::from_mode(fs::metadata(folder)?.mode() | 0o055))
    }

    fn remove(&self, path: &str) -> io::Result<()> {
        let place = self.place(path);
        fs::remove_file(&place)?;
        File::open(place.parent().ok_or(ErrorKind::InvalidInput)?)?.sync_all()
    }
}

/// Makes a folder and those above it, durably.
fn make_folder(folder: &Path) -> io::Result<()> {
    if folder.is_dir() {
        return Ok(());
    }
    let above = folder.parent().ok_or(ErrorKind::InvalidInput)?;
    make_folder(above)?;
    fs::create_dir(folder)?;
    File::open(above)?.sync_all()
}
