//! The lints of the tree's C and C++ code, and the tests of the installed library.
//!
//! Invariants: the tests use only installed files, and build their programs outside the checkout.

use super::{HEADER, Rpath, build, cbindgen, default_prefix, install};
use crate::package::{self, output};
use crate::python::interpreter;
use crate::steps::Outcome;
use crate::workspace::{Workspace, on_path};
use anyhow::Result;
use std::fs;
use std::path::PathBuf;

/// The files that are written by hand, as patterns for git.
const SOURCES: [&str; 4] = ["tools/c/*.c", "tools/c/*.cpp", "tools/c/*.hpp", "tools/drills/*.cpp"];

/// Options of `c-test`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct CTestArgs {
    /// Take gaveld and gavel from this folder, and do not build them.
    #[arg(long, value_name = "DIR")]
    binaries: Option<PathBuf>,
    /// How often the primary fails under a C++ client.
    #[arg(long, value_name = "N", default_value_t = 3)]
    failovers: u32,
    /// Only tests whose name contains this.
    #[arg(value_name = "NAME")]
    name: Option<String>,
}

/// Compares the header with cbindgen's output, and runs clang-format and clang-tidy.
pub(crate) fn lint(workspace: &Workspace) -> Result<Outcome> {
    if let Some(tool) = ["cbindgen", "clang-format", "clang-tidy"].iter().find(|it| !on_path(it)) {
        return Ok(Outcome::Skipped(format!("{tool} is missing: .ci/packages installs it")));
    }
    let committed = fs::read_to_string(workspace.root.join(HEADER))?;
    let mut passed = output(&mut cbindgen(workspace)?)? == committed.trim_end();
    if !passed {
        eprintln!("{HEADER} is out of date: run `cargo xtask c-sdk --header`");
    }
    let mut git = workspace.tool("git");
    let files = output(git.args(["ls-files", "-co", "--exclude-standard"]).args(SOURCES))?;
    let mut format = workspace.tool("clang-format");
    format.args(["--dry-run", "--Werror", "--style=file:tools/c/.clang-format"]);
    passed &= workspace.succeeds(format.args(files.lines()))?;
    for (suffix, standard) in [(".c", "-std=c99"), (".cpp", "-std=c++17")] {
        let mut tidy = workspace.tool("clang-tidy");
        tidy.args(["--quiet", "--config-file=tools/c/.clang-tidy"]);
        tidy.args(files.lines().filter(|file| file.ends_with(suffix)));
        passed &= workspace.succeeds(tidy.args(["--", standard, "-Itools/c/include"]))?;
    }
    Ok(Outcome::of(passed))
}

/// Installs and packages the library, and runs tools/c/tests against real nodes.
pub(crate) fn test(workspace: &Workspace, args: &CTestArgs) -> Result<bool> {
    let python = interpreter(workspace)?;
    let mut programs = workspace.cargo(["build", "--release", "--locked"]);
    if args.binaries.is_none() && !workspace.succeeds(&mut programs)? {
        return Ok(false);
    }
    let Some(built) = build(workspace, &["--example", "round_trips"])? else { return Ok(false) };
    let target = workspace.target()?;
    let prefix = default_prefix(workspace)?;
    install(workspace, &built, &prefix, Rpath::Set)?;
    let out = target.join("c-sdk/package");
    let [deb, _] = package::for_developers(workspace, &built, &out, "0")?;
    let binaries = args.binaries.clone().unwrap_or_else(|| target.join("release"));
    let mut pytest = workspace.tool(python);
    pytest.args(["-B", "-m", "pytest", "--quiet", "--capture=no", "-p", "no:cacheprovider"]);
    pytest.arg("tools/c/tests").args(args.name.iter().flat_map(|name| ["-k", name]));
    pytest.env("PYTHONPATH", workspace.root.join("tools/python/tests"));
    pytest.env("GAVEL_BINARIES", std::path::absolute(binaries)?);
    pytest.env("GAVEL_C_PREFIX", prefix).env("GAVEL_C_PACKAGE", out.join(deb));
    pytest.env("GAVEL_ROUND_TRIPS", target.join("c-sdk/examples/round_trips"));
    workspace.succeeds(pytest.env("GAVEL_FAILOVERS", args.failovers.to_string()))
}
