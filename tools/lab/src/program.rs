//! How a program is run as a private node: `gaveld` directly, any other as `PROGRAM node FLAGS`.
//!
//! A program that calls [`run_as_node`] first in `main` can start nodes with nothing else built.
//! That adds little build time: the node's generic code is compiled only once, in gavel-node.

use anyhow::{Context, Result, bail};
use std::ffi::OsString;
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};

/// The first argument that makes a program a node. gaveld's flags follow it.
const VERB: &str = "node";

/// An environment variable that tells a child to exit when its standard input, a pipe, closes.
const PARENT: &str = "GAVEL_PRIVATE";

/// The default admin address of a private node: any free port on 127.0.0.2. On 127.0.0.1 it could
/// take the port of a node that is down and will be restarted.
const ADMIN_FLAG: &str = "--admin=127.0.0.2:0";

/// Runs this process as a node if `args` are `PROGRAM node --FLAG...`; otherwise returns None.
#[must_use]
pub fn run_as_node(args: &[OsString]) -> Option<ExitCode> {
    let [_, verb, first, ..] = args else { return None };
    if verb != VERB || !first.as_encoded_bytes().starts_with(b"-") {
        return None;
    }
    end_with_parent();
    Some(gavel_node::cli::run(with_admin_port(&args[1..])))
}

/// In a private node, starts a thread that ends the process when its parent exits.
pub fn end_with_parent() {
    if std::env::var_os(PARENT).is_none() {
        return;
    }
    let spawned = std::thread::Builder::new().name("gavel-parent".into()).spawn(|| {
        // The parent never writes to this pipe.
        let _ = std::io::copy(&mut std::io::stdin().lock(), &mut std::io::sink());
        std::process::exit(i32::from(gavel_node::exit::OK));
    });
    if let Err(error) = spawned {
        eprintln!("gavel: a private node may outlive its parent: {error}");
    }
}

fn with_admin_port(flags: &[OsString]) -> Vec<OsString> {
    let has_port = flags.iter().any(|flag| flag.as_encoded_bytes().starts_with(b"--admin"));
    flags.iter().cloned().chain((!has_port).then(|| ADMIN_FLAG.into())).collect()
}

/// The command line that runs `binary` as a node with these flags.
pub(crate) fn node_line(binary: &Path, flags: &[OsString]) -> Result<Vec<OsString>> {
    let cannot_run = || format!("{} cannot be run", binary.display());
    if std::env::current_exe().is_ok_and(|own| own == binary) {
        return Ok([&[binary.into(), VERB.into()], flags].concat());
    }
    let path = binary.canonicalize().with_context(cannot_run)?;
    let version = Command::new(&path).arg("--version").output().with_context(cannot_run)?;
    match String::from_utf8_lossy(&version.stdout).split(' ').next() {
        Some("gavel" | "gavel-load") => Ok([&[path.into(), VERB.into()], flags].concat()),
        Some("gaveld") => {
            // gaveld does not watch its parent, so the kernel is told to kill it with the parent.
            let prefix = ["setpriv", "--pdeathsig", "KILL"].map(OsString::from);
            Ok([&prefix[..], &[path.into()], &with_admin_port(flags)].concat())
        }
        _ => bail!("{} is not gaveld, gavel or gavel-load", binary.display()),
    }
}

/// A command for this line, with the pipe by which the child notices its parent's exit.
pub(crate) fn child_command(line: &[OsString]) -> Command {
    let mut command = Command::new(&line[0]);
    command.args(&line[1..]).env(PARENT, "stdin").stdin(Stdio::piped());
    command
}
