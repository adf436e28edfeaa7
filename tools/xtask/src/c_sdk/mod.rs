//! `cargo xtask c-sdk`: builds the library for C and C++, and installs it under a prefix.
//!
//! Inputs -> outputs: tools/c -> headers, two libraries, and files for pkg-config and CMake.
//! Invariants: both libraries hold the same code, and define no global symbol but the header's.
//! Limits: this machine's architecture and C library; needs a C compiler and binutils.
//! Not here: the Debian package (package.rs), lints and tests (checks.rs).

pub(crate) mod checks;

use crate::package::output;
use crate::workspace::{Workspace, on_path};
use anyhow::{Context, Result, ensure};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Its number rises only if programs must be built again.
pub(crate) const SONAME: &str = "libgavel.so.1";
/// What Rust's standard library needs, besides what a C compiler links by itself.
const SYSTEM_LIBRARIES: &str = "-lutil -lrt -lpthread -lm -ldl";
const HEADER: &str = "tools/c/include/gavel.h";

/// Files of the checkout, and where they are installed. Words in braces are filled in.
const FILES: &[(&str, &str)] = &[
    (HEADER, "include/gavel.h"),
    ("tools/c/include/gavel.hpp", "include/gavel.hpp"),
    ("tools/c/include/gavel/events.hpp", "include/gavel/events.hpp"),
    ("tools/c/include/gavel/requests.hpp", "include/gavel/requests.hpp"),
    ("tools/c/include/gavel/values.hpp", "include/gavel/values.hpp"),
    ("tools/c/package/gavel.pc", "lib/pkgconfig/gavel.pc"),
    ("tools/c/package/gavel-static.pc", "lib/pkgconfig/gavel-static.pc"),
    ("tools/c/package/gavel-config.cmake", "lib/cmake/gavel/gavel-config.cmake"),
    ("tools/c/package/gavel-config-version.cmake", "lib/cmake/gavel/gavel-config-version.cmake"),
    ("LICENSE", "share/doc/libgavel-dev/copyright"),
    ("docs/clients/c.md", "share/doc/libgavel-dev/c.md"),
    ("tools/c/examples/CMakeLists.txt", "share/doc/libgavel-dev/examples/CMakeLists.txt"),
    ("tools/c/examples/certify.cpp", "share/doc/libgavel-dev/examples/certify.cpp"),
    ("tools/c/examples/trade.c", "share/doc/libgavel-dev/examples/trade.c"),
    ("tools/c/examples/trade.cpp", "share/doc/libgavel-dev/examples/trade.cpp"),
];

/// Options of `c-sdk`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct CSdkArgs {
    /// Where the files go [default: target/c-sdk/prefix].
    #[arg(long, value_name = "DIR")]
    prefix: Option<PathBuf>,
    /// Only write tools/c/include/gavel.h, with cbindgen.
    #[arg(long, conflicts_with = "prefix")]
    header: bool,
}

/// Whether programs that link by pkg-config remember where the shared library lies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rpath {
    /// For a prefix in which the dynamic linker does not look.
    Set,
    Unset,
}

pub(crate) fn run(workspace: &Workspace, args: &CSdkArgs) -> Result<bool> {
    if args.header {
        return workspace.succeeds(cbindgen(workspace)?.args(["--output", HEADER]));
    }
    let prefix = match &args.prefix {
        Some(prefix) => std::path::absolute(prefix)?,
        None => default_prefix(workspace)?,
    };
    let Some(built) = build(workspace, &[])? else { return Ok(false) };
    install(workspace, &built, &prefix, Rpath::Set)?;
    println!("export PKG_CONFIG_PATH={}", prefix.join("lib/pkgconfig").display());
    Ok(true)
}

/// The venue drill looks for the library here.
fn default_prefix(workspace: &Workspace) -> Result<PathBuf> {
    Ok(workspace.target()?.join("c-sdk/prefix"))
}

/// The command that prints the header.
fn cbindgen(workspace: &Workspace) -> Result<Command> {
    ensure!(on_path("cbindgen"), "cbindgen 0.29 is missing: .ci/packages installs it");
    let mut command = workspace.tool("cbindgen");
    command.args(["--quiet", "--config", "tools/c/cbindgen.toml", "tools/c/src/lib.rs"]);
    Ok(command)
}

/// Compiles the crate, and returns the archive that rustc has made; `None` if the build fails.
pub(crate) fn build(workspace: &Workspace, more: &[&str]) -> Result<Option<PathBuf>> {
    let mut build = workspace.cargo(["build", "--locked", "--profile", "c-sdk"]);
    build.args(["--package", "gavel-c", "--lib"]).args(more);
    let archive = workspace.target()?.join("c-sdk/libgavel_c.a");
    Ok(workspace.succeeds(&mut build)?.then_some(archive))
}

/// Installs everything under a prefix, from rustc's archive.
pub(crate) fn install(
    workspace: &Workspace,
    built: &Path,
    prefix: &Path,
    rpath: Rpath,
) -> Result<()> {
    for tool in ["cc", "ld", "nm", "objcopy", "ar"] {
        ensure!(on_path(tool), "{tool} is missing: install a C compiler and binutils");
    }
    let version = env!("CARGO_PKG_VERSION");
    for (from, to) in FILES {
        let text = fs::read_to_string(workspace.root.join(from))
            .with_context(|| format!("cannot read {from}"))?
            .replace("{version}", &version.replace('-', "~"))
            .replace("{release}", version.split('-').next().unwrap_or(version))
            .replace("{soname}", SONAME)
            .replace("{system_libraries}", SYSTEM_LIBRARIES)
            .replace("{rpath}", if rpath == Rpath::Set { "-Wl,-rpath,${libdir} " } else { "" });
        let to = prefix.join(to);
        let written = fs::create_dir_all(to.parent().expect("it lies under the prefix"));
        let written = written.and_then(|()| fs::write(&to, text));
        written.with_context(|| format!("cannot write {}", to.display()))?;
    }
    let header = fs::read_to_string(workspace.root.join(HEADER))?;
    // The libraries are made beside their places, so that a running program keeps its old one.
    let scratch = prefix.join(format!("lib/.gavel-{}", std::process::id()));
    fs::create_dir(&scratch)?;
    let linked = link(&std::path::absolute(built)?, &functions(&header), &scratch).and_then(|()| {
        std::os::unix::fs::symlink(SONAME, scratch.join("libgavel.so"))?;
        for name in ["libgavel.a", SONAME, "libgavel.so"] {
            fs::rename(scratch.join(name), prefix.join("lib").join(name))?;
        }
        Ok(())
    });
    fs::remove_dir_all(&scratch)?;
    linked
}

/// Makes both libraries in a folder, from one object in which only `exported` is global.
///
/// rustc's archive also defines the symbols of Rust's runtime. They would clash with those of a
/// second Rust library in the same program, or make one library use the other's panic strategy.
fn link(built: &Path, exported: &[&str], folder: &Path) -> Result<()> {
    let tool = |name, words: &str| {
        let mut command = Command::new(name);
        command.current_dir(folder).args(words.split(' '));
        command
    };
    // Without their groups, the final link cannot swap sections for another library's.
    let mut merge = tool("ld", "-r --gc-sections --force-group-allocation -o gavel.o");
    output(merge.args(exported.iter().map(|name| format!("--require-defined={name}"))).arg(built))?;
    // This comes first, because nm would give rustc's bitcode to any older LLVM that is installed.
    output(&mut tool("objcopy", "--strip-debug -R .llvmbc -R .llvmcmd gavel.o"))?;
    let mut hide = tool("objcopy", "gavel.o");
    // ld keeps the references of the code that it has dropped, and makes weak ones strong.
    let undefined = output(&mut tool("nm", "--undefined-only --portability gavel.o"))?;
    let undefined = undefined.lines().filter_map(|line| line.split(' ').next());
    hide.args(undefined.map(|name| format!("--strip-unneeded-symbol={name}")));
    output(hide.args(exported.iter().map(|name| format!("--keep-global-symbol={name}"))))?;
    output(&mut tool("ar", "rcsD libgavel.a gavel.o"))?;
    let flags = format!("--gc-sections,--as-needed,-z,defs,-z,relro,-z,now,-soname,{SONAME}");
    let words = format!("-shared -Wl,{flags} -o {SONAME} gavel.o {SYSTEM_LIBRARIES}");
    output(&mut tool("cc", &words)).map(drop)
}

/// The names of the functions that a header declares.
fn functions(header: &str) -> Vec<&str> {
    let declarations = header.lines().filter(|line| line.starts_with(char::is_alphabetic));
    let heads = declarations.filter_map(|line| line.split_once('('));
    heads.filter_map(|(head, _)| head.rsplit([' ', '*']).next()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_declarations_count_as_functions() {
        let header =
            "// Call f(x).\n#define G(t) {}\nconst char *a(void);\nint b(int c,\n  int d);";
        assert_eq!(functions(header), ["a", "b"]);
    }
}
