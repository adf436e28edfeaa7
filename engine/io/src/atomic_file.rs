//! Replaces a small file as a whole, so that no reader sees a part of it.
//!
//! The bytes go to a file whose name ends in `.tmp`, which is then renamed.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// How durable and how private the written file is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Care {
    /// Other processes see the file. A power failure may undo the write.
    Visible,
    /// The file and its name are on the disk when the call returns.
    Durable,
    /// As `Durable`, and only the owner may read the file.
    DurablePrivate,
}

/// Writes or replaces the file at `path`.
///
/// # Errors
/// If a step fails. The former file then stays, unless only the sync of its folder has failed.
pub fn replace(path: &Path, bytes: &[u8], care: Care) -> io::Result<()> {
    let half = path.with_added_extension("tmp");
    let mode = if care == Care::DurablePrivate { 0o600 } else { 0o666 };
    let is_durable = care != Care::Visible;
    // A temporary file that an earlier process left would keep its permissions.
    let _ = fs::remove_file(&half);
    let mut file =
        OpenOptions::new().write(true).create(true).truncate(true).mode(mode).open(&half)?;
    let written =
        file.write_all(bytes).and_then(|()| if is_durable { file.sync_all() } else { Ok(()) });
    // After a failure, the temporary file would only take room on a disk that may be full.
    written.and_then(|()| fs::rename(&half, path)).inspect_err(|_| _ = fs::remove_file(&half))?;
    if is_durable {
        let folder = path.parent().filter(|it| !it.as_os_str().is_empty());
        File::open(folder.unwrap_or(Path::new(".")))?.sync_all()?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn a_file_is_replaced_whole_and_a_failure_leaves_nothing_behind() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("a.txt");
        let folder = dir.path().join("b");
        replace(&file, b"the first text", Care::Visible).unwrap();
        fs::write(dir.path().join("a.txt.tmp"), "left over").unwrap();
        replace(&file, b"another", Care::DurablePrivate).unwrap();
        assert_eq!(fs::read(&file).unwrap(), b"another");
        assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
        fs::create_dir(&folder).unwrap();
        assert!(replace(&folder, b"text", Care::Durable).is_err());
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 2);
    }
}
