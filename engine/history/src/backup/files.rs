//! Writes, compresses and verifies the files of a backup or a restore.

use super::manifest::{Damaged, FileEntry};
use crate::data_directory::file_owner::give_to_owner;
use crate::data_directory::set_aside;
use anyhow::{Context, Result, bail, ensure};
use std::ffi::OsStr;
use std::fs::{self, DirBuilder, File};
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// Bytes read at a time.
const CHUNK_BYTES: usize = 1 << 20;
/// The fastest ordinary level: a backup races the recycling of segments.
const ZSTD_LEVEL: i32 = 1;
/// The root of a freshly formatted volume holds this directory, and still counts as empty.
const LOST_AND_FOUND: &str = "lost+found";

/// An output directory that was new or empty. Dropping it without calling `keep` removes all that
/// was written.
pub(crate) struct Target {
    pub(crate) path: PathBuf,
    is_new: bool,
    written: Vec<PathBuf>,
    /// Gets the name of each file, on a line, before the file is made.
    pub(crate) list: Option<File>,
}

impl Target {
    pub(crate) fn new(path: &Path) -> Result<Self> {
        Self::beside(path, |name| name == LOST_AND_FOUND, "name a new directory")
    }

    /// A data directory, which may hold anything but a node's data.
    pub(crate) fn for_node(path: &Path) -> Result<Self> {
        let remedy = "name a new directory, or run `gavel data set-aside` on it";
        Self::beside(path, |name| !set_aside::is_data(name), remedy)
    }

    fn beside(path: &Path, may_hold: impl Fn(&OsStr) -> bool, remedy: &str) -> Result<Self> {
        let is_new = !path.exists();
        let name = path.display();
        let made = DirBuilder::new().recursive(true).mode(0o700).create(path);
        let entries = made.and_then(|()| fs::read_dir(path));
        let entries = entries.with_context(|| format!("cannot use the directory {name}"))?;
        if let Some(entry) = entries.flatten().find(|entry| !may_hold(&entry.file_name())) {
            bail!(
                "{name} is not empty (it holds {:?}), and nothing is overwritten: {remedy}",
                entry.file_name()
            );
        }
        Ok(Self { path: path.into(), is_new, written: Vec::new(), list: None })
    }

    pub(crate) fn announce(&self, name: &str) -> io::Result<()> {
        self.list.as_ref().map_or(Ok(()), |mut list| writeln!(list, "{name}"))
    }

    /// Makes a file, lets `fill` write it, and syncs it.
    fn create<T>(&mut self, name: &str, fill: impl FnOnce(&File) -> Result<T>) -> Result<T> {
        let path = self.path.join(name);
        let write = || -> Result<T> {
            self.announce(name)?;
            let file = File::options().write(true).create_new(true).mode(0o600).open(&path)?;
            self.written.push(path.clone());
            give_to_owner(&self.path, &path)?;
            let filled = fill(&file)?;
            file.sync_all()?;
            Ok(filled)
        };
        write().map_err(|error| match error.is::<io::Error>() {
            true => error.context(format!("cannot write {}", path.display())),
            false => error,
        })
    }

    pub(crate) fn write(&mut self, name: &str, bytes: &[u8]) -> Result<()> {
        self.create(name, |mut file| Ok(file.write_all(bytes)?))
    }

    /// Compresses the output of `read` into a file, until `read` returns 0.
    pub(crate) fn pack(
        &mut self,
        name: &str,
        read: impl FnMut(&mut [u8]) -> Result<usize>,
    ) -> Result<FileEntry> {
        self.create(&format!("{name}.zst"), |file| {
            let mut encoder = zstd::Encoder::new(file, ZSTD_LEVEL)?;
            let entry = copy(name, read, &mut encoder)?;
            encoder.finish()?;
            Ok(entry)
        })
    }

    /// Decompresses a file of a backup, and checks it against its entry.
    pub(crate) fn unpack(&mut self, backup: &Path, entry: &FileEntry) -> Result<()> {
        let path = backup.join(format!("{}.zst", entry.name));
        let damaged = |why: &dyn std::fmt::Display| Damaged(format!("{}: {why}", path.display()));
        let decoder =
            File::open(&path).and_then(zstd::Decoder::new).map_err(|why| damaged(&why))?;
        let mut decoder = decoder.take(entry.bytes.saturating_add(1));
        let read = |into: &mut [u8]| Ok(decoder.read(into).map_err(|why| damaged(&why))?);
        let found = self.create(&entry.name, |mut file| copy(&entry.name, read, &mut file))?;
        ensure!(found == *entry, damaged(&"its checksum is not the manifest's"));
        Ok(())
    }

    /// Moves all files of `folder` here. They must be durable, and on the same file system.
    pub(crate) fn take_all(&mut self, folder: &Path) -> io::Result<()> {
        for entry in fs::read_dir(folder)?.collect::<io::Result<Vec<_>>>()? {
            let path = self.path.join(entry.file_name());
            if entry.file_name() == set_aside::LOCK && path.exists() {
                continue;
            }
            self.announce(&entry.file_name().to_string_lossy())?;
            give_to_owner(&self.path, &entry.path())?;
            fs::rename(entry.path(), &path)?;
            self.written.push(path);
        }
        Ok(())
    }

    /// Size of the files written so far.
    pub(crate) fn bytes(&self) -> io::Result<u64> {
        self.written.iter().map(|path| Ok(path.metadata()?.len())).sum()
    }

    /// Makes the names of the files and of the directory durable.
    pub(crate) fn sync(&self) -> io::Result<()> {
        if self.is_new {
            File::open(self.path.join(".."))?.sync_all()?;
        }
        File::open(&self.path)?.sync_all()
    }

    pub(crate) fn keep(mut self) -> io::Result<()> {
        self.sync()?;
        self.is_new = false;
        self.written = Vec::new();
        Ok(())
    }
}

impl Drop for Target {
    fn drop(&mut self) {
        // Ignore cleanup errors: the caller reports the original failure.
        self.written.iter().rev().for_each(|path| drop(fs::remove_file(path)));
        if self.is_new {
            let _ = fs::remove_dir(&self.path);
        }
    }
}

fn copy(
    name: &str,
    mut read: impl FnMut(&mut [u8]) -> Result<usize>,
    to: &mut dyn Write,
) -> Result<FileEntry> {
    let mut chunk = vec![0; CHUNK_BYTES];
    let mut hasher = blake3::Hasher::new();
    while let bytes @ 1.. = read(&mut chunk)? {
        hasher.update(&chunk[..bytes]);
        to.write_all(&chunk[..bytes])?;
    }
    Ok(FileEntry {
        name: name.into(),
        bytes: hasher.count(),
        blake3: hasher.finalize().to_string(),
    })
}
