//! The hosts' base image. It is built once, and again when its recipe changes.

use super::output;
use anyhow::{Context, Result, ensure};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

const RECIPE: &str = include_str!("image.sh");

/// Returns the image's folder, after building the image if necessary.
pub(super) fn ensure(cache: &Path) -> Result<PathBuf> {
    fs::create_dir_all(cache).with_context(|| format!("cannot create {}", cache.display()))?;
    let lock = File::create(cache.join("image.lock"))?;
    lock.lock()?;
    let (image, stamp) = (cache.join("image"), cache.join("image.recipe"));
    if image.exists() && fs::read_to_string(&stamp).is_ok_and(|recipe| recipe == RECIPE) {
        return Ok(image);
    }
    let mut folders = fs::read_dir(cache)?.flatten().map(|entry| entry.path());
    ensure!(
        !folders.any(|folder| folder.is_dir() && folder != image),
        "the base image is out of date and in use: take down the hosts in {}",
        cache.display()
    );
    fs::write(&stamp, "")?;
    if image.exists() {
        fs::remove_dir_all(&image)?;
    }
    let log = cache.join("image.log");
    eprintln!("hosts: building the base image, which takes minutes (see {})", log.display());
    // In its own mount namespace, an interrupted debootstrap leaves nothing mounted.
    let mut build = Command::new("unshare");
    build.args(["--mount", "sh", "-c", RECIPE, "image.sh"]).arg(&image).arg(mirror());
    let status = build.stdout(File::create(&log)?).status()?;
    ensure!(status.success(), "the base image could not be built: see {}", log.display());
    fs::write(&stamp, RECIPE)?;
    Ok(image)
}

/// The Debian mirror that apt uses here. Empty on other systems: debootstrap has a default.
fn mirror() -> String {
    let mut apt = Command::new("apt-get");
    apt.args(["indextargets", "--format", "$(REPO_URI)", "Label: Debian"]);
    output(&mut apt).unwrap_or_default().lines().next().unwrap_or_default().to_owned()
}
