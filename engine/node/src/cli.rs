//! What `gaveld` does for each of its flags.

use crate::events::{self, event};
use crate::exit::{self, Failure};
use crate::observe::reload_result;
use crate::run::{matching_node, order_transport_setup, systemd};
pub use crate::start::Start;
use crate::start::args::Args;
use crate::start::path_expansion::Origin;
use crate::start::ready_file::ReadyFile;
use crate::start::resolve_args::{prepare, prepare_loader};
use crate::start::{config_warnings, directory_server_credentials};
use clap::{CommandFactory, Parser};
use gavel_config::{ConfigError, DEFAULT_TOML, TOPOLOGIES, key_entry};
use gavel_io::ed25519_auth;
use std::ffi::OsString;
use std::io::{ErrorKind, Write};
use std::path::Path;
use std::process::ExitCode;

/// A life cycle: starts a node, and returns when it has stopped.
type LifeCycle<'a> = &'a dyn Fn(&Start) -> Result<(), Failure>;

/// What one kind of node demands of its configuration, for `--check`.
type Check = fn(&Start) -> Result<(), ConfigError>;

/// The command line, for manual pages and completions.
#[must_use]
pub fn command() -> clap::Command {
    Args::command()
}

/// Runs a node as the command line says; returns when it has stopped.
pub fn run(args: impl IntoIterator<Item = OsString>) -> ExitCode {
    run_with(args.into_iter().collect(), |_| Ok(()), &matching_node::serve)
}

/// As [`run`], with another check and life cycle than the matching engine's.
pub fn run_with(args: Vec<OsString>, check: Check, life: LifeCycle<'_>) -> ExitCode {
    let args = match Args::try_parse_from(args) {
        Ok(args) => args,
        Err(error) => {
            let code = if error.use_stderr() { exit::USAGE } else { exit::OK };
            // Ignore a failed print, such as to a closed pipe.
            let _ = error.print();
            return ExitCode::from(code);
        }
    };
    let code = if args.print_config {
        print(DEFAULT_TOML)
    } else if args.print_topology && !args.check {
        print(&TOPOLOGIES.map(|(_, text)| format!("{text}\n")).concat())
    } else if let Some(path) = &args.make_key {
        make_key(path)
    } else if let Some(process) = args.reload {
        reload_result::request(process)
    } else if args.check {
        let prints_topology = args.print_topology;
        if let Some(Err(why)) = args.config.as_deref().map(gavel_io::service_user::assume) {
            event!(ConfigSuspect, "the files are checked as root, not as the unit's user: {why}");
        }
        match prepare(args, Vec::new())
            .and_then(|it| check(&it).and(directory_server_credentials::check(&it)).map(|()| it))
        {
            Ok(start) if prints_topology => print(&start.topology.to_string()),
            Ok(start) => {
                config_warnings::log(&start);
                config_warnings::warn_of_key(&start);
                let name = &start.topology.name;
                print(&format!("configuration and topology \"{name}\" are valid\n"))
            }
            Err(error) => refuse(&error),
        }
    } else {
        gavel_io::memory_locking::share_heap_if_confined();
        events::begin(args.log_format, args.quiet);
        serve(args, life)
    };
    events::finish();
    ExitCode::from(code)
}

fn refuse(error: &ConfigError) -> u8 {
    event!(Failed, "{error}");
    systemd::failed(&error.to_string());
    exit::USAGE
}

fn serve(mut args: Args, life: LifeCycle<'_>) -> u8 {
    let mut notes = Vec::new();
    // Clear the ready file first, so that nobody mistakes the previous process's address for this
    // one's.
    if let Some(written) = args.ready_file.take() {
        let cleared = Origin::flag("--ready-file").path(&written, &mut notes).and_then(|path| {
            ReadyFile::clear(&path)?;
            Ok(path)
        });
        match cleared {
            Ok(path) => args.ready_file = Some(path),
            Err(error) => return refuse(&error),
        }
    }
    let ended = if args.xdp_loader {
        prepare_loader(&args)
            .map(|(path, redirects)| order_transport_setup::run_loader(&path, &redirects))
    } else if args.xdp_detach {
        prepare_loader(&args).map(|(path, _)| order_transport_setup::detach_programs(&path))
    } else {
        prepare(args, notes).map(|start| {
            reload_result::prepare(&start.text);
            life(&start)
        })
    };
    match ended {
        Err(error) => refuse(&error),
        Ok(Ok(())) => exit::OK,
        Ok(Err(failure)) => {
            event!(Failed, "{}", failure.what);
            systemd::failed(&failure.what);
            failure.code
        }
    }
}

/// Prints `text` and returns the exit status. A broken pipe is not an error.
fn print(text: &str) -> u8 {
    match written(text) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => {
            event!(Failed, "standard output cannot be written: {error}");
            exit::USAGE
        }
        _ => exit::OK,
    }
}

fn written(text: &str) -> std::io::Result<()> {
    let mut out = std::io::stdout().lock();
    out.write_all(text.as_bytes())?;
    out.flush()
}

fn make_key(written_path: &Path) -> u8 {
    let mut notes = Vec::new();
    let path = match Origin::flag("--make-key").path(written_path, &mut notes) {
        Ok(path) => path,
        Err(error) => return refuse(&error),
    };
    let public_key = match ed25519_auth::make_key(&path) {
        Ok(public_key) => public_key,
        Err(error) => {
            let fix = match error.kind() {
                ErrorKind::AlreadyExists => "A key is never overwritten: name a new file",
                ErrorKind::NotFound => "Make its folder first",
                _ => "Name a file that this user may write",
            };
            event!(Failed, "{}: no key is made: {error}. {fix}.", path.display());
            return exit::USAGE;
        }
    };
    let name = path.file_stem().map(|stem| stem.to_string_lossy()).unwrap_or_default();
    let entry = format!(
        "# The secret is in {path:?}: give it to the client only.\n# Add this entry to the file \
         that sessions.keys names, with an id that was never used.\n{}",
        key_entry(&name, &public_key)
    );
    if let Err(error) = written(&entry) {
        // Remove the secret: it is useless without its entry, and would block the next attempt.
        let _ = std::fs::remove_file(&path);
        event!(Failed, "the key's entry cannot be printed: {error}. No key is made.");
        return exit::USAGE;
    }
    exit::OK
}
