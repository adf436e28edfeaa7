//! The hosts' base image, and the layers that emulated servers have on top of it. Each is built
//! once, and again when its recipe changes.

use super::output;
use anyhow::{Context, Result, ensure};
use std::ffi::OsString;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

const BASE: &str = include_str!("image.sh");
const LAYER: &str = include_str!("layer.sh");
const SERVER: &str = include_str!("server_layer.sh");
const KERNEL: &str = include_str!("kernel_layer.sh");

/// The folder of the base image.
pub(super) fn base(cache: &Path) -> Result<PathBuf> {
    build_once(cache, "image", BASE, BASE, &[mirror().into()])
}

/// The layers of an emulated server with the kernel of a Debian suite, as an overlay names them.
pub(super) fn server(cache: &Path, suite: &str) -> Result<OsString> {
    let mut layers = base(cache)?.into_os_string();
    let mut recipe = [BASE, LAYER].concat();
    for (name, script) in [("server".to_owned(), SERVER), (format!("kernel-{suite}"), KERNEL)] {
        recipe += script;
        let arguments = [layers.clone(), script.into(), mirror().into(), suite.into()];
        let layer = build_once(cache, &name, &recipe, LAYER, &arguments)?;
        layers = [layer.into_os_string(), layers].join(":".as_ref());
    }
    Ok(layers)
}

/// Returns the folder `name`, after running `script` on it unless `recipe` has made it before.
fn build_once(
    cache: &Path,
    name: &str,
    recipe: &str,
    script: &str,
    arguments: &[OsString],
) -> Result<PathBuf> {
    fs::create_dir_all(cache).with_context(|| format!("cannot create {}", cache.display()))?;
    let lock = File::create(cache.join("image.lock"))?;
    lock.lock()?;
    let folder = cache.join(name);
    let stamp = cache.join(format!("{name}.recipe"));
    if folder.exists() && fs::read_to_string(&stamp).is_ok_and(|built| built == recipe) {
        return Ok(folder);
    }
    if folder.exists() {
        let mut entries = fs::read_dir(cache)?.flatten();
        ensure!(
            !entries.any(|entry| entry.path().join("ssh_config").exists()),
            "{} is out of date and may be in use: take down the hosts beside it",
            folder.display()
        );
        fs::write(&stamp, "")?;
        fs::remove_dir_all(&folder)?;
    }
    let log = cache.join(format!("{name}.log"));
    eprintln!("hosts: building {name}, which takes minutes (see {})", log.display());
    // In its own mount namespace, an interrupted build leaves nothing mounted.
    let mut build = Command::new("unshare");
    build.args(["--mount", "sh", "-c", script, name]).arg(&folder).args(arguments);
    let status = build.stdout(File::create(&log)?).status()?;
    ensure!(status.success(), "{name} could not be built: see {}", log.display());
    fs::write(&stamp, recipe)?;
    Ok(folder)
}

/// The Debian mirror that apt uses here. Empty on other systems: debootstrap has a default.
fn mirror() -> String {
    let mut apt = Command::new("apt-get");
    apt.args(["indextargets", "--format", "$(REPO_URI)", "Label: Debian"]);
    output(&mut apt).unwrap_or_default().lines().next().unwrap_or_default().to_owned()
}
