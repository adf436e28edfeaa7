//! `cargo xtask package`: a Debian package and a tar archive of the node, the same of the library
//! for C and C++, and their checksums.
//!
//! Inputs -> outputs: the programs, tools/package, tools/monitoring, docs, tools/c -> five files.
//! Invariants: package and archive hold the same files; the same inputs give the same bytes.
//! Limits: this machine's architecture; needs dpkg-dev and binutils.
//! Not here: signing; the text of manual pages and completions, which `gavel` generates.

use crate::c_sdk::{self, Rpath, SONAME};
use crate::workspace::{Workspace, on_path, shown};
use anyhow::{Context, Result, ensure};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const PROGRAMS: [&str; 4] = ["gaveld", "gavel", "gavel-tune", "gavel-load"];
/// The one program that `--binaries` may lack, because earlier releases were packaged without it.
const OPTIONAL: &str = "gavel-load";

/// Files and folders of the checkout, and where they are installed.
const FILES: &[(&str, &str)] = &[
    ("tools/package/gavel.service", "lib/systemd/system/gavel.service"),
    ("tools/package/gavel-xdp.service", "lib/systemd/system/gavel-xdp.service"),
    ("tools/package/gavel-directory.service", "lib/systemd/system/gavel-directory.service"),
    ("tools/package/gavel-directory.toml", "etc/gavel/gavel-directory.toml"),
    ("tools/package/gavel-fix.service", "lib/systemd/system/gavel-fix.service"),
    ("tools/package/gavel-backup.service", "lib/systemd/system/gavel-backup.service"),
    ("tools/package/gavel-backup.timer", "lib/systemd/system/gavel-backup.timer"),
    ("tools/package/daily-backup", "usr/lib/gavel/daily-backup"),
    ("tools/package/set-up", "usr/lib/gavel/set-up"),
    ("tools/package/fix.toml", "etc/gavel/fix.toml"),
    ("tools/package/gavel.toml", "etc/gavel/gavel.toml"),
    ("tools/package/sysusers.conf", "usr/lib/sysusers.d/gavel.conf"),
    ("tools/package/tmpfiles.conf", "usr/lib/tmpfiles.d/gavel.conf"),
    ("engine/wire/schema/gavel.xml", "usr/share/gavel/gavel.xml"),
    ("tools/monitoring", "usr/share/gavel/monitoring"),
    ("LICENSE", "usr/share/doc/gavel/copyright"),
    ("README.md", "usr/share/doc/gavel/README.md"),
    ("CHANGELOG.md", "usr/share/doc/gavel/CHANGELOG.md"),
    ("docs", "usr/share/doc/gavel/docs"),
    // The manual links to these by their paths in the repository.
    ("ARCHITECTURE.md", "usr/share/doc/gavel/ARCHITECTURE.md"),
    ("CONTRIBUTING.md", "usr/share/doc/gavel/CONTRIBUTING.md"),
    ("SECURITY.md", "usr/share/doc/gavel/SECURITY.md"),
    ("engine/book/RULES.md", "usr/share/doc/gavel/engine/book/RULES.md"),
    ("benches/README.md", "usr/share/doc/gavel/benches/README.md"),
    ("engine/book/README.md", "usr/share/doc/gavel/engine/book/README.md"),
    ("engine/fix/README.md", "usr/share/doc/gavel/engine/fix/README.md"),
    ("engine/pipeline/TIME-PRIORITY.md", "usr/share/doc/gavel/engine/pipeline/TIME-PRIORITY.md"),
    ("replication/FAILURE-DETECTION.md", "usr/share/doc/gavel/replication/FAILURE-DETECTION.md"),
    ("tools/drills/VENUE-DRILL.md", "usr/share/doc/gavel/tools/drills/VENUE-DRILL.md"),
    ("tools/xtask/EMULATED-SERVER.md", "usr/share/doc/gavel/tools/xtask/EMULATED-SERVER.md"),
    ("tools/xtask/TEST-DATA.md", "usr/share/doc/gavel/tools/xtask/TEST-DATA.md"),
    ("replication/architecture.svg", "usr/share/doc/gavel/replication/architecture.svg"),
    ("replication/failover-sequence.svg", "usr/share/doc/gavel/replication/failover-sequence.svg"),
];

/// Shells, and where each looks for the completions of a program.
const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "usr/share/bash-completion/completions/PROGRAM"),
    ("zsh", "usr/share/zsh/vendor-completions/_PROGRAM"),
    ("fish", "usr/share/fish/vendor_completions.d/PROGRAM.fish"),
];

/// Options of `package`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct PackageArgs {
    /// Take gaveld, gavel, gavel-tune and gavel-load from this folder, and build nothing.
    #[arg(long, value_name = "DIR")]
    pub(crate) binaries: Option<PathBuf>,
    /// Make the development package from this build of libgavel_c.a. With --binaries and without
    /// this, there is no such package.
    #[arg(long, value_name = "FILE")]
    pub(crate) c_library: Option<PathBuf>,
    /// Where the files go [default: target/package].
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,
    /// The package's version [default: Cargo's, + the commit's time and id].
    #[arg(long, value_parser = version)]
    pub(crate) version: Option<String>,
    /// Print one line of JSON.
    #[arg(long)]
    pub(crate) json: bool,
}

fn version(text: &str) -> Result<String, &'static str> {
    let is_valid = text.starts_with(|c: char| c.is_ascii_digit())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || ".+~-".contains(c));
    is_valid.then(|| text.into()).ok_or("begin with a digit; use letters, digits and . + ~ -")
}

/// Makes the files and prints their paths.
pub(crate) fn run(workspace: &Workspace, args: &PackageArgs) -> Result<bool> {
    for tool in ["dpkg-deb", "dpkg-shlibdeps", "strip"] {
        ensure!(on_path(tool), "{tool} is missing: install dpkg-dev and binutils");
    }
    let target = workspace.target()?;
    if args.binaries.is_none() {
        let mut build = workspace.cargo(["build", "--profile", "dist", "--locked"]);
        if !workspace.succeeds(&mut build)? {
            return Ok(false);
        }
    }
    let mut library = args.c_library.clone();
    if args.binaries.is_none() && library.is_none() {
        let Some(built) = c_sdk::build(workspace, &[])? else { return Ok(false) };
        library = Some(built);
    }
    let binaries = args.binaries.clone().unwrap_or_else(|| target.join("dist"));
    let out = std::path::absolute(args.out.clone().unwrap_or_else(|| target.join("package")))?;
    let version = args.version.clone().unwrap_or_else(|| version_of_checkout(workspace));
    let mut programs = PROGRAMS.to_vec();
    if args.binaries.is_some() && !binaries.join(OPTIONAL).exists() {
        eprintln!("{} has no {OPTIONAL}: the package is made without it", binaries.display());
        programs.retain(|program| *program != OPTIONAL);
    }
    let stage = Stage::new(workspace, "gavel", &version, &out);
    stage.fill(workspace, &binaries, &programs)?;
    let archive =
        stage.archive(&out, &["usr/bin", "etc", "usr/lib", "lib/systemd", "usr/share"])?;
    stage.add_scripts(workspace)?;
    let linked = Vec::from_iter(programs.iter().map(|program| format!("usr/bin/{program}")));
    let deb = stage.deb(&workspace.root.join("tools/package/control"), &linked, &out)?;
    let mut names = vec![deb, archive];
    if let Some(library) = library {
        names.extend(for_developers(workspace, &library, &out, &version)?);
    }
    let sums = output(Command::new("sha256sum").current_dir(&out).args(&names))?;
    let paths = Vec::from_iter(names.iter().map(|name| out.join(name)));
    let checksums = out.join("SHA256SUMS");
    fs::write(&checksums, sums + "\n")?;
    if args.json {
        let made = serde_json::json!({
            "deb": paths[0], "archive": paths[1], "checksums": checksums, "version": version,
            "dev_deb": paths.get(2), "dev_archive": paths.get(3),
        });
        println!("{made}");
    } else {
        paths.iter().chain([&checksums]).for_each(|path| println!("{}", path.display()));
    }
    Ok(true)
}

/// Packages the library for C and C++ from rustc's archive. Returns the names of the Debian package
/// and of the tar archive.
pub(crate) fn for_developers(
    workspace: &Workspace,
    library: &Path,
    out: &Path,
    version: &str,
) -> Result<[String; 2]> {
    let stage = Stage::new(workspace, "libgavel-dev", version, out);
    c_sdk::install(workspace, library, &stage.root.join("usr"), Rpath::Unset)?;
    let archive = stage.archive(out, &["usr/include", "usr/lib", "usr/share"])?;
    fs::write(stage.place("DEBIAN/triggers")?, "activate-noawait ldconfig\n")?;
    let control = workspace.root.join("tools/c/package/control");
    Ok([stage.deb(&control, &[format!("usr/lib/{SONAME}")], out)?, archive])
}

/// A version that rises with each commit, so that apt treats a newer build as an upgrade.
fn version_of_checkout(workspace: &Workspace) -> String {
    let mut git = workspace.tool("git");
    git.env("TZ", "UTC").args([
        "log",
        "-1",
        "--date=format-local:%Y%m%d%H%M%S",
        "--format=+%cd.%h",
    ]);
    // For dpkg, 0.5.0~dev comes before 0.5.0, and 0.5.0-dev after it.
    let version = env!("CARGO_PKG_VERSION").replace('-', "~");
    format!("{version}{}", output(&mut git).unwrap_or_default())
}

/// The files as they are installed, under a temporary root.
struct Stage<'a> {
    package: &'static str,
    root: PathBuf,
    version: &'a str,
    /// The modification time of every file.
    epoch_s: String,
}

impl<'a> Stage<'a> {
    fn new(workspace: &Workspace, package: &'static str, version: &'a str, out: &Path) -> Self {
        // Outside a git checkout the files are dated 1970.
        let committed = output(workspace.tool("git").args(["log", "-1", "--format=%ct"]));
        let root = out.join(format!("stage-{package}-{}", std::process::id()));
        Self { package, root, version, epoch_s: committed.unwrap_or_else(|_| "0".into()) }
    }

    /// Adds the files of the node's package.
    fn fill(&self, workspace: &Workspace, binaries: &Path, programs: &[&str]) -> Result<()> {
        for program in programs {
            let built = binaries.join(program);
            ensure!(
                built.is_file(),
                "{} is missing: `cargo build` makes all programs",
                built.display()
            );
            // Symbols stay, for backtraces and profiles.
            let to = self.place(&format!("usr/bin/{program}"))?;
            output(Command::new("strip").args(["--strip-debug", "-o"]).arg(to).arg(built))?;
        }
        for (from, to) in FILES {
            output(workspace.tool("cp").args(["-R", from]).arg(self.place(to)?))?;
        }
        let gavel = || self.tool(self.root.join("usr/bin/gavel"));
        for (shell, path) in COMPLETIONS {
            for &program in programs {
                let script = output(gavel().args(["completions", shell, "--program", program]))?;
                fs::write(self.place(&path.replace("PROGRAM", program))?, script + "\n")?;
            }
        }
        output(gavel().args(["man", "usr/share/man/man1"]))?;
        output(self.tool("gzip").args(["-9nr", "usr/share/man"]))?;
        Ok(())
    }

    /// Writes the archive, laid out like a prefix; returns its name.
    fn archive(&self, out: &Path, folders: &[&str]) -> Result<String> {
        let stem = format!("{}-{}", self.package, self.version);
        let name = format!("{stem}-{}-linux.tar.gz", std::env::consts::ARCH);
        let mut tar = self.tool("tar");
        tar.args(["--sort=name", "--owner=0", "--group=0", "--mode=u=rwX,go=rX"]);
        tar.arg(format!("--mtime=@{}", self.epoch_s));
        tar.arg(format!("--transform=s,^usr/,,;s,^,{stem}/,S"));
        tar.arg("-czf").arg(out.join(&name));
        output(tar.args(folders))?;
        Ok(name)
    }

    /// Adds the node's maintainer scripts, and the list of its configuration files.
    fn add_scripts(&self, workspace: &Workspace) -> Result<()> {
        let source = workspace.root.join("tools/package");
        let conffiles = FILES.iter().filter(|(_, to)| to.starts_with("etc/"));
        let conffiles: String = conffiles.map(|(_, to)| format!("/{to}\n")).collect();
        fs::write(self.place("DEBIAN/conffiles")?, conffiles)?;
        for script in ["postinst", "prerm", "postrm"] {
            fs::copy(source.join(script), self.root.join("DEBIAN").join(script))?;
        }
        Ok(())
    }

    /// Writes the Debian package, which depends on what the files `linked` need; returns its name.
    fn deb(&self, control: &Path, linked: &[String], out: &Path) -> Result<String> {
        let architecture = output(self.tool("dpkg").arg("--print-architecture"))?;
        let size = output(self.tool("du").args(["-sk", "--apparent-size", "--exclude=DEBIAN"]))?;
        let control = fs::read_to_string(control)?
            .replace("{version}", self.version)
            .replace("{architecture}", &architecture)
            .replace("{size_kib}", size.split_whitespace().next().unwrap_or_default())
            .replace("{libraries}", &self.libraries(linked)?);
        fs::write(self.place("DEBIAN/control")?, control)?;
        output(self.tool("chmod").args(["-R", "u=rwX,go=rX,g-s", "."]))?;
        let name = format!("{}_{}_{architecture}.deb", self.package, self.version);
        let mut build = self.tool("dpkg-deb");
        build.env("SOURCE_DATE_EPOCH", &self.epoch_s);
        build.args(["--root-owner-group", "-Zgzip", "-z6", "--build", "."]);
        output(build.arg(out.join(&name)))?;
        Ok(name)
    }

    /// The packages of the shared libraries that these files need, with their least versions.
    fn libraries(&self, linked: &[String]) -> Result<String> {
        // dpkg-shlibdeps runs only where this file exists.
        fs::write(self.place("debian/control")?, "")?;
        let found = output(self.tool("dpkg-shlibdeps").arg("-O").args(linked))?;
        fs::remove_dir_all(self.root.join("debian"))?;
        Ok(found.trim_start_matches("shlibs:Depends=").into())
    }

    /// The path of a staged file, with its folder made.
    fn place(&self, path: &str) -> Result<PathBuf> {
        let path = self.root.join(path);
        let folder = path.parent().expect("it lies under the root");
        fs::create_dir_all(folder).with_context(|| format!("cannot make {}", folder.display()))?;
        Ok(path)
    }

    fn tool(&self, program: impl AsRef<std::ffi::OsStr>) -> Command {
        let mut command = Command::new(program);
        command.current_dir(&self.root);
        command
    }
}

impl Drop for Stage<'_> {
    fn drop(&mut self) {
        // The folder does not exist if the first step failed.
        let _ = fs::remove_dir_all(&self.root);
    }
}

/// Standard output of a command that must succeed.
pub(crate) fn output(command: &mut Command) -> Result<String> {
    let ended = command.output().with_context(|| format!("cannot start `{}`", shown(command)))?;
    let stderr = String::from_utf8_lossy(&ended.stderr);
    ensure!(ended.status.success(), "`{}` failed: {}", shown(command), stderr.trim());
    Ok(String::from_utf8(ended.stdout)?.trim_end().into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn the_units_of_node_and_gateway_have_an_exposure_of_at_most_2_0() {
        if !on_path("systemd-analyze") {
            return eprintln!("SKIPPED: systemd-analyze is not installed");
        }
        for unit in ["tools/package/gavel.service", "tools/package/gavel-fix.service"] {
            let mut analyze = Workspace::find().unwrap().tool("systemd-analyze");
            analyze.args(["security", "--offline=true", "--threshold=20", unit]);
            assert!(output(&mut analyze).unwrap().contains("Overall exposure level"));
        }
    }

    #[test]
    fn removing_the_package_stops_and_disables_each_of_its_units() {
        let units = FILES.iter().filter_map(|(_, to)| to.strip_prefix("lib/systemd/system/"));
        let scripts = ["prerm", "postrm"].map(|name| {
            let path = Workspace::find().unwrap().root.join("tools/package").join(name);
            fs::read_to_string(path).unwrap()
        });
        for unit in units {
            assert!(scripts.iter().all(|script| script.contains(unit)), "{unit}");
        }
    }

    /// Runs a script of the package with `root` for `/`, and with shell scripts for programs.
    fn run_script(name: &str, root: &Path, programs: &[(&str, &str)]) -> Result<String> {
        let bin = root.join("bin");
        fs::create_dir_all(&bin).unwrap();
        for (program, text) in programs {
            fs::write(bin.join(program), format!("#!/bin/sh\n{text}\n")).unwrap();
            fs::set_permissions(bin.join(program), fs::Permissions::from_mode(0o755)).unwrap();
        }
        let script = Workspace::find().unwrap().root.join("tools/package").join(name);
        let path = format!("{}:/usr/bin:/bin", bin.display());
        let mut command = Command::new(script);
        command.env("PATH", path).env("DPKG_ROOT", root).env("GAVEL_BACKUPS_KEPT", "2");
        output(command.env("GAVEL_BACKUP_DIR", root.join("backups")).current_dir(root))
    }

    #[test]
    fn the_set_up_makes_an_archive_s_folder_and_two_tokens_and_replaces_none() {
        let root = tempfile::tempdir().unwrap();
        let set_up = |getent| {
            let programs = [("chown", "echo \"$1\""), ("chgrp", "echo \"$1\""), ("getent", getent)];
            run_script("set-up", root.path(), &programs).unwrap()
        };
        let tokens = ["gateway", "viewer"]
            .map(|role| root.path().join(format!("etc/gavel/tokens/{role}.token")));
        let read = || tokens.each_ref().map(|path| fs::read_to_string(path).unwrap());
        assert_eq!(set_up("true"), "gavel:gavel\ngavel:gavel-fix\ngavel:prometheus");
        assert!(root.path().join("var/lib/gavel-archive").is_dir());
        let first = read();
        assert!(first[0] != first[1] && first.iter().all(|it| it.trim().len() == 64), "{first:?}");
        assert_eq!(fs::metadata(&tokens[0]).unwrap().permissions().mode() & 0o777, 0o640);
        assert_eq!((set_up("false"), read()), (String::new(), first));
        fs::remove_file(&tokens[1]).unwrap();
        assert_eq!(set_up("false"), "gavel:gavel");
    }

    #[test]
    fn the_daily_backup_prunes_only_its_own_older_ones_and_only_after_a_success() {
        let root = tempfile::tempdir().unwrap();
        let backups = root.path().join("backups");
        let before = ["daily-20010101T000000Z", "daily-20010102T000000Z", "daily-mine"];
        before.iter().for_each(|name| fs::create_dir_all(backups.join(name)).unwrap());
        let listed = || output(Command::new("ls").arg("-A").arg(&backups)).unwrap();
        let run = |gavel| run_script("daily-backup", root.path(), &[("gavel", gavel)]);
        assert!(run("mkdir \"$4\"; exit 1").is_err());
        assert_eq!(listed(), before.join("\n"));
        run("mkdir \"$4\"").unwrap();
        let after = listed();
        assert!(
            matches!(Vec::from_iter(after.lines())[..], [old, _, own] if [old, own] == before[1..])
        );
    }

    #[test]
    fn the_node_s_unit_archives_and_backs_up_whatever_its_configuration_omits() {
        let unit = include_str!("../../package/gavel.service");
        for part in ["--default-archive /var/lib/gavel-archive", "\nWants=gavel-backup.timer"] {
            assert!(unit.contains(part), "{part}");
        }
    }

    #[test]
    fn a_version_cannot_change_a_path_or_the_control_file() {
        assert!(version("0.2.0~rc1-1").is_ok());
        for wrong in ["", "v1", "1/../2", "1\nDepends: x", "1,2"] {
            assert!(version(wrong).is_err(), "{wrong:?}");
        }
    }
}
