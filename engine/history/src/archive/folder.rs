//! The folder of an order archive, and the *memo*: a file in the data directory that records the
//! newest archive file that the node has seen.
//!
//! ```text
//! FOLDER/000000012/000000012345.gva    file 12,345; a thousand files share a subfolder
//! FOLDER/draft-DISK-NONCE              a file or subfolder that a node is still making
//! FOLDER/undone-RECORD-HASH/           the files that a rollback has undone, as an archive
//! FOLDER/pruned                        the number of the first file that is kept
//! FOLDER/prune.lock                    locked by the process that prunes
//! DATA/archive.head                    the memo
//! ```
//!
//! Invariants: a file is never written to once it has its name, and only a rollback replaces one.
//! Nothing stays open between two files, so a folder may be mounted again. If the folder's group
//! may write to it, that group can use every file and subfolder, whichever user has made it.
//! Not here: what the files hold (gavel-pipeline).

use crate::data_directory::{ARCHIVE_HEAD, sync};
use gavel_contract::{StoreFault, StoreFaultKind};
use gavel_io::atomic_file::{Care, replace};
use gavel_io::file_store::read_at;
use gavel_io::uncached_file_appender::WriteBack;
use gavel_pipeline::archive::{ArchiveFiles, ArchiveFolder, ChainHash, Hash};
use rustix::fs::{CWD, OFlags, RenameFlags, renameat_with};
use sha2::Digest;
use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

pub(super) const FILES_PER_SUBFOLDER: u64 = 1_000;
const EXTENSION: &str = ".gva";

/// SHA-256, so that `sha256sum` can check a file.
#[derive(Default)]
pub struct Sha256(sha2::Sha256);

impl ChainHash for Sha256 {
    fn put(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    fn finish(self) -> Hash {
        self.0.finalize().into()
    }
}

fn fault(doing: &str, path: &Path) -> impl FnOnce(io::Error) -> StoreFault {
    move |error| {
        let is_missing = error.kind() == ErrorKind::NotFound;
        let kind = if is_missing { StoreFaultKind::Missing } else { StoreFaultKind::Io };
        StoreFault { kind, facts: format!("{doing} {}: {error}", path.display()) }
    }
}

/// An archive's folder, for reading.
#[derive(Clone, Debug)]
pub struct Folder(pub PathBuf);

impl Folder {
    pub(crate) fn subfolder(&self, number: u64) -> PathBuf {
        self.0.join(format!("{:09}", number / FILES_PER_SUBFOLDER))
    }

    pub(crate) fn path(&self, number: u64) -> PathBuf {
        self.subfolder(number).join(format!("{number:012}{EXTENSION}"))
    }

    /// The numbers of the subfolders, ascending.
    pub(super) fn subfolders(&self) -> Result<Vec<u64>, StoreFault> {
        numbers(&self.0, 9, "")
    }

    /// The numbers of a subfolder's files, ascending.
    pub(super) fn files(&self, subfolder: u64) -> Result<Vec<u64>, StoreFault> {
        let mut found = numbers(&self.subfolder(subfolder * FILES_PER_SUBFOLDER), 12, EXTENSION)?;
        found.retain(|number| number / FILES_PER_SUBFOLDER == subfolder);
        Ok(found)
    }

    /// The folder's group, if that may write to it. Members that are different users need this.
    fn writing_group(&self) -> Option<u32> {
        fs::metadata(&self.0).ok().filter(|it| it.mode() & 0o020 != 0).map(|it| it.gid())
    }

    /// Lets the [writing group](Self::writing_group) read a file, or write to a subfolder.
    pub(super) fn share(&self, path: &Path) {
        if let Some(group) = self.writing_group() {
            // Ignore a failure: some file systems have no modes, and a member that is locked out
            // reports that itself.
            let _ = open_to_group(path, group);
        }
    }

    /// Shares the newest subfolder and its files, which an earlier release may have made private.
    fn share_newest(&self) {
        let Some(newest) = self.subfolders().unwrap_or_default().pop() else { return };
        for number in self.files(newest).unwrap_or_default() {
            self.share(&self.path(number));
        }
        self.share(&self.subfolder(newest * FILES_PER_SUBFOLDER));
    }

    /// Makes a subfolder if it is missing. A shared one is prepared under the name `draft`, so that
    /// a crash cannot leave one that locks the other members out.
    fn make_subfolder(&self, subfolder: &Path, draft: &Path) -> io::Result<()> {
        let make = |path: &Path| DirBuilder::new().recursive(true).mode(0o750).create(path);
        if !subfolder.is_dir() && self.writing_group().is_some() {
            make(draft)?;
            self.share(draft);
            // On NFS only a plain rename moves a folder. That replaces no folder that has files.
            let named = name_once(draft, subfolder).or_else(|error| {
                if subfolder.is_dir() { Err(error) } else { fs::rename(draft, subfolder) }
            });
            if named.is_err() {
                fs::remove_dir(draft)?;
            }
        }
        make(subfolder)
    }
}

fn open_to_group(path: &Path, group: u32) -> io::Result<()> {
    let file =
        File::options().read(true).custom_flags(OFlags::NOFOLLOW.bits() as i32).open(path)?;
    let found = file.metadata()?;
    if found.gid() != group {
        fchown(&file, None, Some(group))?;
    }
    let rights = if found.is_dir() { 0o070 } else { 0o040 };
    if found.mode() & rights == rights {
        return Ok(());
    }
    // The systemd unit forbids a mode with the set-group-ID bit. A subfolder does not need that
    // bit, because its files get their group as drafts in the folder above.
    file.set_permissions(Permissions::from_mode((found.mode() & 0o777) | rights))
}

/// The numbers in those file names of a directory that have the given count of digits and the given
/// suffix. A missing directory has none.
fn numbers(directory: &Path, digits: usize, end: &str) -> Result<Vec<u64>, StoreFault> {
    let entries = match fs::read_dir(directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.map_err(fault("listing", directory))?,
    };
    let mut found = Vec::new();
    for entry in entries {
        let name = entry.map_err(fault("listing", directory))?.file_name();
        let stem = name.to_str().and_then(|name| name.strip_suffix(end));
        found.extend(stem.filter(|it| it.len() == digits).and_then(|it| it.parse::<u64>().ok()));
    }
    found.sort_unstable();
    Ok(found)
}

impl ArchiveFiles for Folder {
    type Hash = Sha256;

    fn newest(&mut self) -> Result<u64, StoreFault> {
        for subfolder in self.subfolders()?.into_iter().rev() {
            if let Some(newest) = self.files(subfolder)?.pop() {
                return Ok(newest);
            }
        }
        Ok(0)
    }

    fn read(&mut self, number: u64, at: u64, into: &mut [u8]) -> Result<usize, StoreFault> {
        let path = self.path(number);
        File::open(&path).and_then(|file| read_at(&file, at, into)).map_err(fault("reading", &path))
    }
}

/// An archive's folder, as one node writes to it.
#[derive(Debug)]
pub struct OwnFolder {
    folder: Folder,
    memo: PathBuf,
    /// The file name prefix of this node's drafts (archive files that are still being written).
    prefix: String,
    draft: Option<(PathBuf, WriteBack)>,
    /// True once the drafts that this node left unfinished have been removed.
    is_swept: bool,
    /// The number of the newest file, if the next one is to take its place.
    replaced: Option<u64>,
}

impl OwnFolder {
    /// Prepares to write to a folder. No file is read or created yet.
    pub fn new(folder: &Path, data: &Path, disk: u64) -> Self {
        let folder = Folder(folder.into());
        let prefix = format!("draft-{disk:016x}-");
        Self {
            folder,
            memo: data.join(ARCHIVE_HEAD),
            prefix,
            draft: None,
            is_swept: false,
            replaced: None,
        }
    }

    /// Hides the newest file, whose place the next file then takes in one step.
    pub(super) fn replacing(self, newest: u64) -> Self {
        Self { replaced: Some(newest), ..self }
    }

    /// Makes the folder if it is missing, removes this node's old drafts, and shares its files.
    fn sweep(&self) -> io::Result<()> {
        let root = &self.folder.0;
        if !root.is_dir() {
            DirBuilder::new().recursive(true).mode(0o750).create(root)?;
            root.parent().map_or(Ok(()), sync)?;
        }
        let entries = fs::read_dir(root)?.flatten();
        for entry in entries.filter(|it| it.file_name().to_string_lossy().starts_with(&self.prefix))
        {
            // Ignore a failure: a leftover draft only wastes space.
            let _ = fs::remove_file(entry.path()).or_else(|_| fs::remove_dir(entry.path()));
        }
        if self.folder.writing_group().is_some() {
            self.folder.share_newest();
        }
        Ok(())
    }
}

impl ArchiveFiles for OwnFolder {
    type Hash = Sha256;

    fn newest(&mut self) -> Result<u64, StoreFault> {
        self.replaced.map_or_else(|| self.folder.newest(), |number| Ok(number - 1))
    }

    fn read(&mut self, number: u64, at: u64, into: &mut [u8]) -> Result<usize, StoreFault> {
        self.folder.read(number, at, into)
    }
}

impl ArchiveFolder for OwnFolder {
    fn begin(&mut self) -> Result<(), StoreFault> {
        let root = &self.folder.0;
        if self.draft.take().is_some() || !self.is_swept {
            self.sweep().map_err(fault("making", root))?;
        }
        // A node on a copy of this data directory uses the same prefix, so add a nonce to the name.
        let nonce = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos();
        let path = root.join(format!("{}{nonce:x}", self.prefix));
        let file = File::options().write(true).create_new(true).mode(0o440).open(&path);
        self.is_swept = file.is_ok();
        self.folder.share(&path);
        self.draft = Some((path, WriteBack::new(file.map_err(fault("writing to", root))?, 0)));
        Ok(())
    }

    fn append(&mut self, bytes: &[u8]) -> Result<(), StoreFault> {
        let (_, file) = self.draft.as_mut().expect("a draft was begun");
        file.append(bytes).map_err(fault("writing to", &self.folder.0))
    }

    fn publish(&mut self, number: u64) -> Result<bool, StoreFault> {
        let (draft, mut file) = self.draft.take().expect("a draft was begun");
        let subfolder = self.folder.subfolder(number);
        let path = self.folder.path(number);
        let named = file.sync().and_then(|()| {
            drop(file);
            self.folder.make_subfolder(&subfolder, &draft.with_extension("folder"))?;
            match self.replaced.take() {
                Some(_) => fs::rename(&draft, &path),
                None => name_once(&draft, &path),
            }
        });
        // Ignore a failure: if the draft was renamed, there is nothing to remove.
        let _ = fs::remove_file(draft);
        match named {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(false),
            named => named.map(|()| true).map_err(fault("writing", &path)),
        }
    }

    fn settle(&mut self, number: u64) -> Result<(), StoreFault> {
        let root = &self.folder.0;
        let synced = sync(&self.folder.subfolder(number)).and_then(|()| sync(root));
        synced.map_err(fault("syncing", root))
    }

    fn load_memo(&mut self) -> Result<Option<Vec<u8>>, StoreFault> {
        match fs::read(&self.memo) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            read => read.map(Some).map_err(fault("reading", &self.memo)),
        }
    }

    fn store_memo(&mut self, bytes: &[u8]) -> Result<(), StoreFault> {
        replace(&self.memo, bytes, Care::Durable).map_err(fault("writing", &self.memo))
    }
}

/// Renames a draft to `path`, and fails if that file exists. NFS cannot rename without overwriting,
/// so a hard link is made there.
fn name_once(draft: &Path, path: &Path) -> io::Result<()> {
    match renameat_with(CWD, draft, CWD, path, RenameFlags::NOREPLACE).map_err(io::Error::from) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => fs::hard_link(draft, path),
        renamed => renamed,
    }
}

/// The digest by which an archive names a cluster or a folder. It is never 0.
pub fn digest(bytes: &[u8]) -> u64 {
    let hash = blake3::hash(bytes);
    hash.as_bytes().first_chunk().map_or(1, |word| u64::from_le_bytes(*word)).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_two_nodes_that_publish_one_number_the_first_keeps_it_and_no_draft_stays() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().join("new/archive");
        let mut nodes = [1, 2].map(|disk| OwnFolder::new(&root, dir.path(), disk));
        assert_eq!(nodes[0].newest(), Ok(0));
        for (node, byte) in nodes.iter_mut().zip(*b"ab") {
            for _ in ["an abandoned draft", "the next"] {
                node.begin().and_then(|()| node.append(&[byte])).unwrap();
            }
        }
        assert_eq!(nodes.each_mut().map(|node| node.publish(1_000)), [Ok(true), Ok(false)]);
        let mut bytes = [0; 2];
        assert_eq!((nodes[1].read(1_000, 0, &mut bytes), bytes[0]), (Ok(1), b'a'));
        assert_eq!((nodes[1].newest(), fs::read_dir(&root).unwrap().count()), (Ok(1_000), 1));
    }
}
