//! Unix sockets in a data directory, whose path may be longer than a socket's address can be.

use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind};
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};

/// Creates a socket for this user and root, in place of one that an earlier process left.
///
/// # Errors
/// If the directory cannot be written.
pub fn bind(directory: &Path, name: &str) -> io::Result<UnixListener> {
    let directory = File::open(directory)?;
    let path = short_path(&directory, name);
    match fs::remove_file(&path) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let listener = UnixListener::bind(&path)?;
    fs::set_permissions(&path, Permissions::from_mode(0o600))?;
    Ok(listener)
}

/// # Errors
/// If nothing listens there, or this user may not connect.
pub fn connect(directory: &Path, name: &str) -> io::Result<UnixStream> {
    UnixStream::connect(short_path(&File::open(directory)?, name))
}

/// A path that fits the limit of 108 bytes. It is valid while `directory` is open.
fn short_path(directory: &File, name: &str) -> PathBuf {
    format!("/proc/self/fd/{}/{name}", directory.as_raw_fd()).into()
}
