//! Gives the files that a tool makes to the node's user.

use std::io;
use std::os::unix::fs::{MetadataExt, lchown};
use std::path::Path;

/// A file that root makes for a node must belong to the node's user, who owns `model`.
pub(crate) fn give_to_owner(model: &Path, file: &Path) -> io::Result<()> {
    let owner = model.metadata()?;
    if file.symlink_metadata()?.uid() != 0 || owner.uid() == 0 {
        return Ok(());
    }
    lchown(file, Some(owner.uid()), Some(owner.gid()))
}
