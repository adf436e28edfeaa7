//! Builds cpp_firm.cpp with the host's compiler, against the installed C library.

use super::process::checkouts;
use anyhow::{Context, Result, ensure};
use std::path::Path;
use std::process::Command;

/// Where `cargo xtask c-sdk` puts pkg-config's files by default.
const IN_CHECKOUT: &str = "target/c-sdk/prefix/lib/pkgconfig";

/// Builds the firm in a folder, and returns its command; `None` without a compiler or the library.
pub(super) fn command(dir: &Path) -> Result<Option<Command>> {
    let mut pkg_config = Command::new("pkg-config");
    if std::env::var_os("PKG_CONFIG_PATH").is_none() {
        let folder = checkouts()?.map(|root| root.join(IN_CHECKOUT)).find(|it| it.is_dir());
        pkg_config.envs(folder.map(|it| ("PKG_CONFIG_PATH", it)));
    }
    let found = pkg_config.args(["--cflags", "--libs", "gavel-static"]).output();
    let Some(flags) = found.ok().filter(|it| it.status.success()) else {
        eprintln!(
            "No C++ firm takes part. pkg-config does not find gavel: install libgavel-dev, or run \
             `cargo xtask c-sdk`"
        );
        return Ok(None);
    };
    let source = dir.join("cpp_firm.cpp");
    let program = dir.join("cpp_firm");
    std::fs::write(&source, include_str!("cpp_firm.cpp"))?;
    // pkg-config quotes its flags for a shell.
    let line =
        format!("c++ -std=c++17 \"$0\" -o \"$1\" {}", String::from_utf8_lossy(&flags.stdout));
    let built = Command::new("sh").arg("-c").arg(line).args([&source, &program]).output();
    let built = built.context("sh cannot be started")?;
    // This is the shell's status for a command that it does not find.
    if built.status.code() == Some(127) {
        eprintln!("No C++ firm takes part. There is no compiler named c++");
        return Ok(None);
    }
    let errors = String::from_utf8_lossy(&built.stderr);
    ensure!(built.status.success(), "the C++ firm does not build with this library:\n{errors}");
    Ok(Some(Command::new(program)))
}
