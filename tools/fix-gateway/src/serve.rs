//! The life of the process: its start, its signals and its end.
//!
//! Invariants: a gateway starts whether or not a node answers, and takes Logons once one has.
//! Limits: [`STOP_WAIT`].

use crate::gateway::{Gateway, event, spawn};
use crate::reload::{Requests, reload};
use crate::settings::{DEFAULT_TOML, Settings};
use crate::{acceptor, follower, instruments, market, members, reference_data, status, visitor};
use anyhow::{Context, Result};
use gavel_io::atomic_file::{Care, replace};
use gavel_io::service_user;
use sd_notify::NotifyState;
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::{Duration, Instant};
use tokio::net::{TcpListener, TcpSocket};

/// The longest time for which the sessions may log out when the process stops.
const STOP_WAIT: Duration = Duration::from_secs(5);
/// How often the main thread looks for signals and requests, and the message log is written.
const EVERY: Duration = Duration::from_millis(50);
/// The listen backlog. It is large because all firms of a dead gateway connect at once.
const BACKLOG: u32 = 4_096;
/// Open files for each firm: a poller, a waker, and sockets to the firm and to two nodes.
const FILES_PER_CONNECTION: u64 = 5;

/// Arguments of `gavel fix serve`.
#[derive(Clone, Debug, clap::Args)]
pub struct ServeArgs {
    /// The gateway's configuration file (TOML).
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Check the configuration and its files, and do not start.
    #[arg(long)]
    pub check: bool,
    /// Print a configuration with every key explained.
    #[arg(long)]
    pub print_config: bool,
    /// Where firms connect.
    #[arg(long, value_name = "IP:PORT")]
    pub listen: Option<String>,
    /// Where metrics are served, or off.
    #[arg(long, value_name = "IP:PORT")]
    pub metrics: Option<String>,
    /// The order ports of all nodes.
    #[arg(long, value_name = "HOST:PORT,...", value_delimiter = ',')]
    pub nodes: Option<Vec<String>>,
    /// The nodes' admin URLs or data directories, that of this host first.
    #[arg(long, value_name = "URL,...", value_delimiter = ',')]
    pub admin: Option<Vec<String>>,
    /// A token for nodes on loopback, if admin_token_file is not set and this file exists.
    #[arg(long, value_name = "FILE")]
    pub default_token_file: Option<PathBuf>,
    /// Also take sessions that the reference data lacks, without a password; on loopback only.
    #[arg(long)]
    pub open: bool,
    /// Once Logons are taken, write the gateway's addresses to this file.
    #[arg(long, value_name = "FILE")]
    pub ready_file: Option<PathBuf>,
}

/// Runs a gateway until SIGTERM or SIGINT.
///
/// # Errors
/// If it cannot start.
pub fn serve(args: &ServeArgs) -> Result<()> {
    if args.print_config {
        print!("{DEFAULT_TOML}");
        return Ok(());
    }
    if let Some(Err(why)) = args.config.as_deref().filter(|_| args.check).map(service_user::assume)
    {
        event(format_args!("The files are checked as root, not as the unit's user: {why}."));
    }
    let settings = Settings::read(args)?;
    let loaded = settings.load()?;
    if let Some(why) = loaded.tls.as_ref().and_then(|it| it.out_of_date()) {
        // An expired certificate does not stop the start, because some firms do not check its
        // dates.
        let refusal = settings.refuse("tls_cert", &format!("is unusable: {why}"), "Renew it");
        if args.check {
            return Err(refusal);
        }
        event(format_args!("{refusal}"));
    }
    if args.check {
        if loaded.nodes.iter().all(|(_, found)| found.is_empty()) {
            return Err(settings.refuse("nodes", "has no address", "Check the names"));
        }
        println!("The configuration is valid.");
        return Ok(());
    }
    let listen = loaded.listen;
    let metrics = loaded.metrics;
    let gateway = Arc::new(Gateway::new(settings, loaded));
    let refuse = |why| gateway.settings.refuse("log_dir", &format!("fails: {why}"), "Check it");
    gateway.log.check().map_err(refuse)?;
    raise_file_limit(gateway.settings.keys.connections_max);
    let wants_reload = Arc::new(AtomicBool::new(false));
    signal_hook::flag::register(SIGHUP, Arc::clone(&wants_reload))?;
    for signal in [SIGTERM, SIGINT] {
        signal_hook::flag::register(signal, Arc::clone(&gateway.is_stopping))?;
    }
    // A ready file from an earlier run would be mistaken for this run's.
    args.ready_file.iter().for_each(|path| _ = std::fs::remove_file(path));
    let requests = Requests::listen();
    let addresses = start(&gateway, listen, metrics)?;
    // Without systemd there is nobody to notify.
    let _ = sd_notify::notify(&[NotifyState::Ready]);
    let mut was_ready = false;
    while !gateway.is_stopping() {
        std::thread::sleep(EVERY);
        if !was_ready && gateway.is_ready() {
            was_ready = true;
            event(format_args!("The gateway takes Logons: {addresses}"));
            args.ready_file.as_ref().map_or(Ok(()), |path| publish(path, &addresses))?;
        }
        if wants_reload.swap(false, SeqCst) {
            reload(&gateway, args);
        }
        requests.answer(&gateway, args);
        gateway.connections.end_unknown(false);
        let keys = &gateway.settings.keys;
        gateway.sessions.forget_old(keys.followed_max.saturating_add(2 * keys.connections_max));
    }
    stop(&gateway);
    args.ready_file.iter().for_each(|path| _ = std::fs::remove_file(path));
    Ok(())
}

/// Opens the ports and starts the threads. Returns the addresses, as the ready file has them.
fn start(
    gateway: &Arc<Gateway>,
    listen: SocketAddr,
    metrics: Option<SocketAddr>,
) -> Result<String> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let open = |key: &str, address| {
        let _inside = runtime.enter();
        bind(address).map_err(|why| {
            let what = format!("is {address}, which cannot be opened: {why}");
            gateway.settings.refuse(key, &what, "Choose a free port of this host")
        })
    };
    let firms = open("listen", listen)?.into_std()?;
    firms.set_nonblocking(false)?;
    let mut addresses = format!("fix={}", firms.local_addr()?);
    if let Some(listener) = metrics.map(|address| open("metrics", address)).transpose()? {
        addresses += &format!(" fix_metrics={}", listener.local_addr()?);
        spawn(gateway, "fix-metrics", move |it| runtime.block_on(status::serve(it, listener)))?;
    }
    spawn(gateway, "fix-register", reference_data::follow)?;
    spawn(gateway, "fix-members", members::follow)?;
    spawn(gateway, "fix-names", members::look_up)?;
    spawn(gateway, "fix-instruments", instruments::follow)?;
    spawn(gateway, "fix-market", market::follow)?;
    spawn(gateway, "fix-visitor", visitor::run)?;
    spawn(gateway, "fix-follower", follower::run)?;
    spawn(gateway, "fix-log", |gateway| {
        loop {
            std::thread::sleep(EVERY);
            gateway.log.write();
        }
    })?;
    spawn(gateway, "fix-acceptor", move |gateway| acceptor::accept(gateway, &firms))?;
    Ok(addresses)
}

fn bind(address: SocketAddr) -> std::io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

fn raise_file_limit(connections_max: usize) {
    let needed = (connections_max as u64 + 64) * FILES_PER_CONNECTION;
    let limit = gavel_io::open_file_limit::raise_limit();
    if limit < needed {
        event(format_args!(
            "connections_max needs {needed} open files, and the limit is {limit}. Raise \
             LimitNOFILE (ulimit -n)."
        ));
    }
}

/// Writes the file by a rename, so that a reader never sees a part of it.
fn publish(path: &Path, addresses: &str) -> Result<()> {
    replace(path, format!("{addresses}\n").as_bytes(), Care::Visible)
        .with_context(|| format!("the ready file {} cannot be written", path.display()))
}

/// Waits while every session's thread logs its firm out.
fn stop(gateway: &Gateway) {
    let _ = sd_notify::notify(&[NotifyState::Stopping]);
    let began = Instant::now();
    while gateway.connections.count() > 0 && began.elapsed() < STOP_WAIT {
        gateway.connections.end_unknown(true);
        std::thread::sleep(EVERY / 5);
    }
    gateway.log.write();
    event(format_args!("The gateway has stopped."));
}
