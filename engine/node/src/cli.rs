//! The command line of a node.

use crate::events::LogFormat;
use crate::prepare::{flag_path, prepare};
use crate::ready::ReadyFile;
use crate::{boot, directory_files, events, exit, say, supervisor};
use clap::{CommandFactory, Parser};
use gavel_config::{ConfigError, DEFAULT_TOML, Settings, TOPOLOGIES, Topology, key_entry};
use gavel_contract::SessionKey;
use gavel_io::credentials;
use std::ffi::OsString;
use std::io::{ErrorKind, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

/// Runs one durable Gavel node.
#[derive(Debug, Parser)]
#[command(name = "gaveld", version, after_help = AFTER_HELP)]
pub(crate) struct Args {
    /// Configuration file; keys that it leaves out keep their defaults.
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Data directory (node.data_dir).
    #[arg(long, value_name = "DIR")]
    pub(crate) data: Option<PathBuf>,
    /// Where clients connect (orders.listen); port 0 lets the system choose.
    #[arg(long, value_name = "IP:PORT", value_parser = address)]
    pub(crate) listen: Option<SocketAddr>,
    /// Address of the admin API, the metrics and the status page (admin.listen).
    #[arg(long, value_name = "IP:PORT|off", overrides_with = "admin")]
    pub(crate) admin: Option<String>,
    /// "shared", "pinned", "two-cores" or a file (node.topology).
    #[arg(long, value_name = "NAME|FILE")]
    pub(crate) topology: Option<String>,
    /// While serving, keep the order address in this file (one line, IP:PORT). It is removed at
    /// start and at exit.
    #[arg(long, value_name = "FILE")]
    pub(crate) ready_file: Option<PathBuf>,
    /// Time every duty cycle that does work, and write the times to this file at exit.
    #[arg(long, value_name = "FILE")]
    pub(crate) trace: Option<PathBuf>,
    /// Print only warnings and errors.
    #[arg(long)]
    pub(crate) quiet: bool,
    /// Refuse to start on a host that is not tuned (`gavel-tune check`).
    #[arg(long)]
    pub(crate) require_tuning: bool,
    /// How events are printed.
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t)]
    log_format: LogFormat,
    /// Knobs that this host is allowed to leave untuned (`gavel-tune explain` lists them).
    #[arg(long, value_name = "KNOB", value_delimiter = ',', value_parser = crate::tuned::knob)]
    pub(crate) skip_tuning: Vec<String>,
    /// Run the privileged AF_XDP loader for a node with this configuration, in place of the node.
    #[arg(long, conflicts_with = "ready_file")]
    xdp_loader: bool,
    /// Validate the configuration and the topology, then exit.
    #[arg(long)]
    check: bool,
    /// Have the node with this process id read its keys again, wait for the result, then exit. For
    /// the unit's ExecReload.
    #[arg(long, value_name = "PID", value_parser = clap::value_parser!(u32).range(1..))]
    reload: Option<u32>,
    /// Print the default configuration with every key explained, then exit.
    #[arg(long)]
    print_config: bool,
    /// Generate a client key: write the secret to a new file, print its entry for sessions.keys,
    /// then exit.
    #[arg(long, value_name = "FILE")]
    make_key: Option<PathBuf>,
    /// Print the built-in topologies, then exit.
    #[arg(long)]
    print_topology: bool,
}

const AFTER_HELP: &str = "\
Exit status: 0 stopped when asked, 2 command line or configuration, 3 data directory, 4 recovery \
refused the log, 5 address, 6 a write of the log failed.

Signals: INT, TERM and QUIT stop the node in order; HUP reads keys and [admin] again; USR1 \
asks for a snapshot.

A node on defaults: data in ./gavel-data, orders on 127.0.0.1:9010. Stop it with Ctrl-C.";

/// The validated inputs of a node.
#[derive(Clone, Debug)]
pub struct Start {
    pub(crate) admin: crate::admin::Loaded,
    pub(crate) redirects: Vec<gavel_io::xdp::Redirect>,
    pub(crate) config_file: Option<PathBuf>,
    /// The configuration keys that flags override, with their values.
    pub(crate) flags: Vec<(&'static str, String)>,
    /// The checked configuration.
    pub settings: Settings,
    /// The configuration file's text.
    pub text: String,
    /// The keys that may open sessions; empty if authentication is off.
    pub keys: Vec<SessionKey>,
    /// The checked topology.
    pub topology: Topology,
    /// The CPUs that the process was started with.
    pub cpus: Vec<usize>,
    /// Where to write the address when serving.
    pub ready_file: Option<PathBuf>,
    /// Where to write the times of duty cycles, if they are taken.
    pub trace: Option<PathBuf>,
    /// Print only warnings and errors.
    pub quiet: bool,
    /// Refuse to start on a host that is not tuned.
    pub require_tuning: bool,
    /// Knobs that may be left untuned.
    pub skip_tuning: Vec<String>,
    /// Warnings about ambiguous paths.
    pub notes: Vec<String>,
}

/// The command line, for manual pages and completions.
#[must_use]
pub fn command() -> clap::Command {
    Args::command()
}

/// Runs a node as the command line says; returns when it has stopped.
pub fn run(args: impl IntoIterator<Item = OsString>) -> ExitCode {
    run_with(args, boot::serve)
}

/// As [`run`], with another life cycle than the matching engine's.
pub fn run_with(
    args: impl IntoIterator<Item = OsString>,
    life: impl FnOnce(Start) -> Result<(), boot::Failure>,
) -> ExitCode {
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
    } else if args.print_topology {
        print(&TOPOLOGIES.map(|(_, text)| format!("{text}\n")).concat())
    } else if let Some(path) = &args.make_key {
        make_key(path)
    } else if let Some(process) = args.reload {
        crate::reload::request(process)
    } else if args.check {
        match prepare(args, Vec::new()).and_then(|it| directory_files::check(&it).map(|()| it)) {
            Ok(start) => {
                say::notes(&start);
                crate::member::setup::warn_of_key(&start);
                let name = &start.topology.name;
                print(&format!("configuration and topology \"{name}\" are valid\n"))
            }
            Err(error) => refuse(&error),
        }
    } else {
        gavel_io::memory::share_heap_if_confined();
        events::begin(args.log_format, args.quiet);
        serve(args, life)
    };
    events::finish();
    ExitCode::from(code)
}

fn refuse(error: &ConfigError) -> u8 {
    say::event!(Failed, "{error}");
    supervisor::failed(&error.to_string());
    exit::USAGE
}

fn serve(mut args: Args, life: impl FnOnce(Start) -> Result<(), boot::Failure>) -> u8 {
    let mut notes = Vec::new();
    // Clear the ready file first, so that nobody mistakes the previous process's address for this
    // one's.
    if let Some(written) = args.ready_file.take() {
        let cleared = flag_path("--ready-file", &written, &mut notes).and_then(|path| {
            ReadyFile::clear(&path)?;
            Ok(path)
        });
        match cleared {
            Ok(path) => args.ready_file = Some(path),
            Err(error) => return refuse(&error),
        }
    }
    let is_loader = args.xdp_loader;
    let start = match prepare(args, notes) {
        Ok(start) => start,
        Err(error) => return refuse(&error),
    };
    crate::reload::prepare(&start.text);
    match if is_loader { crate::transport::run_loader(&start) } else { life(start) } {
        Ok(()) => exit::OK,
        Err(failure) => {
            say::event!(Failed, "{}", failure.what);
            supervisor::failed(&failure.what);
            failure.code
        }
    }
}

fn address(text: &str) -> Result<SocketAddr, String> {
    text.parse().map_err(|_| {
        "write an IP address and a port, such as 127.0.0.1:9010 or [::1]:9010; names are not looked \
         up"
            .into()
    })
}

/// Prints `text` and returns the exit status. A broken pipe is not an error.
fn print(text: &str) -> u8 {
    match written(text) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => {
            say::event!(Failed, "standard output cannot be written: {error}");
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
    let path = match flag_path("--make-key", written_path, &mut notes) {
        Ok(path) => path,
        Err(error) => return refuse(&error),
    };
    let public_key = match credentials::make_key(&path) {
        Ok(public_key) => public_key,
        Err(error) => {
            let fix = match error.kind() {
                ErrorKind::AlreadyExists => "A key is never overwritten: name a new file",
                ErrorKind::NotFound => "Make its folder first",
                _ => "Name a file that this user may write",
            };
            say::event!(Failed, "{}: no key is made: {error}. {fix}.", path.display());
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
        say::event!(Failed, "the key's entry cannot be printed: {error}. No key is made.");
        return exit::USAGE;
    }
    exit::OK
}
