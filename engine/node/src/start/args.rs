//! The flags of `gaveld`.

use crate::events::LogFormat;
use clap::Parser;
use std::net::SocketAddr;
use std::path::PathBuf;

/// Runs one durable Gavel node.
#[derive(Debug, Parser)]
#[command(name = "gaveld", version = gavel_text::version(), after_help = AFTER_HELP)]
pub(crate) struct Args {
    /// Configuration file; keys that it leaves out keep their defaults.
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Data directory (node.data_dir).
    #[arg(long, value_name = "DIR")]
    pub(crate) data: Option<PathBuf>,
    /// The order archive's folder if archive.dir is empty. For the package's unit.
    #[arg(long, value_name = "DIR")]
    pub(crate) default_archive: Option<PathBuf>,
    /// Where clients connect (orders.listen); port 0 lets the system choose.
    #[arg(long, value_name = "IP:PORT", value_parser = address)]
    pub(crate) listen: Option<SocketAddr>,
    /// Address of the admin API, the metrics and the status page (admin.listen).
    #[arg(long, value_name = "IP:PORT|off", overrides_with = "admin")]
    pub(crate) admin: Option<String>,
    /// Each file ROLE.token in this folder is a user of the admin API with that role.
    #[arg(long, value_name = "DIR")]
    pub(crate) token_dir: Option<PathBuf>,
    /// Another user of this host who, like root and the node's user, may trade and administer
    /// through the order port while the venue requires no keys. May be repeated.
    #[arg(long, value_name = "NAME|ID", value_parser = user)]
    pub(crate) trusted_user: Vec<u32>,
    /// "shared", "appliance", "two-cores", "pinned" or a file (node.topology).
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
    pub(crate) log_format: LogFormat,
    /// Knobs that this host is allowed to leave untuned (`gavel-tune explain` lists them).
    #[arg(long, value_name = "KNOB", value_delimiter = ',')]
    #[arg(value_parser = super::tuning_checks::knob)]
    pub(crate) skip_tuning: Vec<String>,
    /// Run the privileged AF_XDP loader for a node with this configuration, in place of the node.
    #[arg(long, conflicts_with = "ready_file")]
    pub(crate) xdp_loader: bool,
    /// Remove the XDP programs that the loader leaves attached when it ends, then exit.
    #[arg(long, conflicts_with_all = ["ready_file", "xdp_loader", "check"])]
    pub(crate) xdp_detach: bool,
    /// Validate the configuration and the topology, then exit.
    #[arg(long)]
    pub(crate) check: bool,
    /// Have the node with this process id read its keys again, wait for the result, then exit. For
    /// the unit's ExecReload.
    #[arg(long, value_name = "PID", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) reload: Option<u32>,
    /// Print the default configuration with every key explained, then exit.
    #[arg(long)]
    pub(crate) print_config: bool,
    /// Generate a client key: write the secret to a new file, print its entry for sessions.keys,
    /// then exit.
    #[arg(long, value_name = "FILE")]
    pub(crate) make_key: Option<PathBuf>,
    /// Print the built-in topology files, then exit. With --check, print this node's topology, as
    /// derived for this host.
    #[arg(long)]
    pub(crate) print_topology: bool,
}

const AFTER_HELP: &str = "\
Exit status: 0 stopped when asked, 2 command line or configuration, 3 data directory, 4 recovery \
refused the log, 5 address, 6 a write of the log failed.

Signals: INT, TERM and QUIT stop the node in order; HUP reads keys and [admin] again; USR1 \
asks for a snapshot.

A node on defaults: data in ./gavel-data, orders on 127.0.0.1:9010. Stop it with Ctrl-C.";

fn address(text: &str) -> Result<SocketAddr, String> {
    text.parse().map_err(|_| {
        "write an IP address and a port, such as 127.0.0.1:9010 or [::1]:9010; names are not looked \
         up"
            .into()
    })
}

fn user(text: &str) -> Result<u32, &'static str> {
    gavel_io::service_user::id_of(text).ok_or("/etc/passwd has no such user; give its id")
}
