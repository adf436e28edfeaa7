//! `gavel directory up`: a directory on this machine, with groups for shards if asked.

use super::QuotaArgs;
use crate::outcome::Outcome;
use crate::pause::{pause, stop_flag};
use crate::session::joined;
use crate::up::write_ready_file;
use anyhow::{Result, ensure};
use gavel_directory_client::{Config, Directory};
use gavel_lab::directory::{DirectorySetup, PrivateDirectory, is_new};
use std::fmt::Write;
use std::net::{SocketAddr, TcpListener};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::Duration;

#[derive(Debug, clap::Args)]
pub struct UpArgs {
    /// Number of nodes.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=7))]
    nodes: u8,
    /// Folder for the nodes' data; existing data is reused. By default a temporary one.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// The nodes' client addresses; port 0 lets the system choose [default: 127.0.0.1:2379 for
    /// one node, ports from 23701 for several, or free ones if those are taken].
    #[arg(long, value_name = "IP:PORT,...", value_delimiter = ',')]
    listen: Vec<SocketAddr>,
    /// Also run so many groups for shards, of as many nodes each, ready to join.
    #[arg(long, default_value_t = 0, value_parser = clap::value_parser!(u32).range(..=16))]
    groups: u32,
    /// The nodes' configuration file, without a [cluster] section.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Once all nodes serve, write a line for each to this file.
    #[arg(long, value_name = "FILE")]
    ready_file: Option<PathBuf>,
    /// Leave a killed node down, and print the command that starts it.
    #[arg(long)]
    no_restart: bool,
    #[command(flatten)]
    quota: QuotaArgs,
}

fn usual_addresses(nodes: u8) -> Vec<SocketAddr> {
    let ports = (if nodes == 1 { 2379.. } else { 23701.. }).take(nodes.into());
    let usual: Vec<_> = ports.map(|port| SocketAddr::from(([127, 0, 0, 1], port))).collect();
    if usual.iter().all(|address| TcpListener::bind(address).is_ok()) { usual } else { Vec::new() }
}

/// Starts the directory, and then its groups.
fn start(args: &UpArgs, dir: &Path) -> Result<Vec<PrivateDirectory>> {
    let binary = gavel_lab::node::own_binary()?;
    let mut setup = DirectorySetup { nodes: args.nodes, dir: dir.into(), ..Default::default() };
    let QuotaArgs { quota_mib, history_mib } = args.quota;
    setup.flags.extend(quota_mib.map(|mib| format!("--quota-mib={mib}")));
    setup.flags.extend(history_mib.map(|mib| format!("--history-mib={mib}")));
    if let Some(path) = &args.config {
        let name = path.display().to_string();
        setup.config = gavel_text::read(path)?;
        let is_alone = gavel_config::Settings::parse(&name, &setup.config)?.cluster.is_none();
        ensure!(is_alone, "{name} has a [cluster] section: `gavel directory serve` runs that node");
    }
    let is_usual = args.listen.is_empty() && is_new(dir);
    let listen = if is_usual { usual_addresses(args.nodes) } else { args.listen.clone() };
    let mut all =
        vec![PrivateDirectory::start(&binary, &DirectorySetup { listen, ..setup.clone() })?];
    let mut root = Directory::new(Config::new(all[0].endpoints()));
    for id in 1..=args.groups {
        setup.dir = dir.join(format!("group-{id}"));
        let group = PrivateDirectory::start(&binary, &setup)?;
        root.add_group(id, &group.endpoints())?;
        all.push(group);
    }
    Ok(all)
}

pub fn run(args: &UpArgs) -> Result<Outcome> {
    let is_over = stop_flag()?;
    let forget = || args.ready_file.iter().for_each(|path| drop(std::fs::remove_file(path)));
    forget();
    let scratch = gavel_lab::node::scratch_dir()?;
    let mut all = start(args, args.dir.as_deref().unwrap_or(scratch.path()))?;
    print!("{}", describe(&all));
    println!("The directory runs. Ctrl-C stops it. Next, from another terminal:");
    println!("  export ETCDCTL_API=3 ETCDCTL_ENDPOINTS={}", joined(&all[0].endpoints()));
    println!("  etcdctl put greeting hello && etcdctl get greeting");
    if args.groups > 0 {
        println!("  gavel directory shards join 1");
    }
    let mut published = String::new();
    let mut watched = Ok(());
    while !is_over.load(Ordering::Acquire) && watched.is_ok() {
        let lines = describe(&all);
        if let Some(path) = args.ready_file.as_ref().filter(|_| lines != published) {
            write_ready_file(path, &lines)?;
            published = lines;
        }
        watched = all.iter_mut().try_for_each(|it| look_after(it, args.no_restart));
        pause(Duration::from_millis(20));
    }
    forget();
    watched?;
    let nodes = all.iter_mut().flat_map(|it| &mut it.nodes);
    nodes.filter(|node| node.process().is_some()).try_for_each(|node| node.stop())?;
    Ok(Outcome::Success)
}

/// The lines of the ready file. One port serves everything.
fn describe(all: &[PrivateDirectory]) -> String {
    let mut lines = String::new();
    for (group, directory) in all.iter().enumerate() {
        let group = if group == 0 { String::new() } else { format!(" group={group}") };
        for (id, node) in (1..).zip(&directory.nodes) {
            let (at, Some(pid)) = (node.addr(), node.process()) else { continue };
            let _ = writeln!(lines, "id={id} order={at} admin={at} pid={pid} etcd={at}{group}");
        }
    }
    lines
}

fn look_after(directory: &mut PrivateDirectory, no_restart: bool) -> Result<()> {
    for node in &mut directory.nodes {
        let (at, Some(status)) = (node.addr(), node.ended()?) else { continue };
        ensure!(status.signal().is_some() || status.success(), "the node on {at} ended: {status}");
        node.wait()?;
        if no_restart || status.success() {
            let data = node.data();
            let config = node.data().with_extension("toml");
            println!("The node on {at} has ended ({status}). To start it again:");
            println!("  gavel directory serve --config {config:?} --data {data:?} --listen {at}");
        } else {
            println!("The node on {at} was killed ({status}), and is started again.");
            node.restart()?;
        }
    }
    Ok(())
}
