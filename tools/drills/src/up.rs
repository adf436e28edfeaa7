//! `gavel cluster up`: a cluster on loopback, until Ctrl-C. A node that is killed is restarted.

mod demo;
pub(crate) mod feed;
mod fix;

use crate::outcome::Outcome;
use crate::pause::{pause, stop_flag};
use crate::session::joined;
use anyhow::{Context, Result, anyhow};
use demo::DemoMarket;
use gavel_api::client::Response;
use gavel_api::model::Symbol;
use gavel_api::shell_word;
use gavel_contract::{BadCopyRule, CopyRule};
use gavel_io::atomic_file::{Care, replace};
use gavel_lab::cluster::{ClusterSetup, NODES, PrivateCluster};
use gavel_lab::gateways::PrivateGateways;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

/// The longest wait for a primary before the suggested commands are printed for the user.
const PRIMARY_WITHIN: Duration = Duration::from_secs(10);

/// Arguments of `gavel cluster up`.
#[derive(Clone, Debug, clap::Args)]
pub struct UpArgs {
    /// Number of nodes.
    #[arg(long, default_value_t = 3,
          value_parser = clap::value_parser!(u8)
              .range(*NODES.start() as i64..=*NODES.end() as i64))]
    pub nodes: u8,
    /// Acknowledgement rule: quorum, held, local, memory, or node counts as in durable=2,held=3.
    /// A rule recorded in an existing log takes precedence.
    #[arg(long, default_value = "quorum", value_name = "RULE", value_parser = rule_name)]
    pub ack: String,
    /// Directory for the nodes' data; existing data is reused. By default a temporary directory.
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// The nodes' configuration file, without a `[cluster]` section. With book.sample_instruments =
    /// false in it, the venue begins without instruments.
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Also send generated orders to the sample instruments, and say which node is the primary.
    #[arg(long)]
    pub demo: bool,
    /// Also publish the market data feed, on loopback.
    #[arg(long)]
    pub feed: bool,
    /// Once all nodes run, write a line for each to this file.
    #[arg(long, value_name = "FILE")]
    pub ready_file: Option<PathBuf>,
    /// Also run a FIX gateway beside each node, on loopback. Any SenderCompID may log on.
    #[arg(long)]
    pub fix: bool,
    /// As --fix, with this configuration for the gateways. Their addresses are chosen for them.
    #[arg(long, value_name = "FILE")]
    pub fix_config: Option<PathBuf>,
}

/// Parses an acknowledgement rule, and returns its canonical spelling.
fn rule_name(text: &str) -> Result<String, BadCopyRule> {
    text.parse().map(|rule: CopyRule| rule.to_string())
}

pub fn run(args: &UpArgs) -> Result<Outcome> {
    let is_over = stop_flag()?;
    if let Some(path) = &args.ready_file {
        // A ready file from an earlier run would be mistaken for this one.
        let _ = std::fs::remove_file(path);
    }
    let UpArgs { nodes, ack, dir, config, .. } = args.clone();
    // A folder that outlives the demo must also start without `--demo`.
    let is_temporary_demo = args.demo && dir.is_none();
    let for_demo =
        is_temporary_demo.then(|| gavel_lab::config::temporary(demo::CONFIG)).transpose()?;
    let config = config.or_else(|| for_demo.as_ref().map(|file| file.path().into()));
    let with_feed = args.feed.then(|| feed::configuration(config.as_deref())).transpose()?;
    let config = with_feed.as_ref().map(|file| file.path().into()).or(config);
    let with_room = fix::with_room(args, config.as_deref())?;
    let config = with_room.as_ref().map(|file| file.path().into()).or(config);
    let mut cluster = PrivateCluster::start(&ClusterSetup { nodes, ack, dir, config })?;
    for (id, orders, process) in cluster.nodes() {
        let admin = admin_url(&cluster, orders)?;
        println!("node {id}  orders on {orders}  status page {admin}  process {process}");
    }
    let mut gateways = fix::start(args, &cluster)?;
    let several = format!(
        "{nodes} nodes run; one of them leads, and the others follow it. Ctrl-C stops them."
    );
    println!("{}", if nodes == 1 { "One node runs. Ctrl-C stops it." } else { &several });
    if cfg!(debug_assertions) {
        println!(
            "This build is not optimised, and not for measuring: use `cargo build --release`."
        );
    }
    print_next_commands(&cluster, args.demo)?;
    let mut market = args.demo.then(|| DemoMarket::start(&cluster)).transpose()?;
    if args.demo {
        println!("Generated orders are trading. In `gavel trade`, try: buy 100 @ 101");
    } else if nodes >= 3 {
        println!("Kill one of the processes (kill -9), and the others go on.");
    }
    if let Some(path) = &args.ready_file {
        publish(path, &cluster, &gateways)?;
    }
    while !is_over.load(Ordering::Acquire) {
        pause(Duration::from_millis(20));
        if let Some(Err(error)) = market.as_mut().map(|market| market.step(&cluster)) {
            println!("The generated orders have stopped: {error:#}");
            market = None;
        }
        let brought_back = cluster.bring_back()?;
        if let Some(what) = brought_back.map_or_else(|| gateways.bring_back(), |it| Ok(Some(it)))? {
            println!("{what}");
            if let Some(path) = &args.ready_file {
                publish(path, &cluster, &gateways)?;
            }
        }
    }
    println!("Stopping.");
    if let Some(path) = &args.ready_file {
        let _ = std::fs::remove_file(path);
    }
    gateways.stop()?;
    cluster.stop()?;
    Ok(Outcome::Success)
}

/// Prints commands to paste into a shell. They name all nodes, so they work after a failover too.
fn print_next_commands(cluster: &PrivateCluster, with_path: bool) -> Result<()> {
    let has_feed = feed::await_session(cluster)?;
    let orders = cluster.addrs();
    let urls: Result<Vec<_>> = orders.iter().map(|node| admin_url(cluster, *node)).collect();
    let admin = urls?.join(",");
    println!("Next, from another terminal:\n  export GAVEL_ADMIN={admin}");
    if with_path && let Some(folder) = std::env::current_exe()?.parent() {
        println!("  export PATH={}:\"$PATH\"", shell_word(&folder.to_string_lossy()));
    }
    let mut trade = format!("gavel trade --connect {}", joined(&orders));
    // If the admin API needs a login, this request fails, and the commands name no instrument.
    if let Ok(all) = instruments(cluster) {
        if all.is_empty() {
            println!("  gavel venue instrument add ACME --tick 0.01");
        } else if let Some(first) = all.into_iter().find(|it| it.state != "delisted") {
            let name = first.name.unwrap_or_else(|| first.id.to_string());
            trade += &format!(" --symbol {}", shell_word(&name));
        }
    }
    println!("  gavel venue instrument show");
    if has_feed {
        println!("  {trade} --admin {admin}\n  gavel feed read --admin {admin}");
    } else {
        println!("  {trade}");
    }
    let dir = std::path::absolute(cluster.dir())?;
    println!("  gavel cluster status {}", shell_word(&dir.to_string_lossy()));
    Ok(())
}

/// The venue's instruments, once the cluster has a primary.
fn instruments(cluster: &PrivateCluster) -> Result<Vec<Symbol>> {
    cluster.with_admin(cluster.addrs()[0], |client| {
        let ask = |request| client.send(request, &[], "").map_err(|why| anyhow!(why));
        let began = Instant::now();
        // Instruments have names only once the reference data is founded, which is the first audit
        // entry.
        let is_early = |it: Response| it.status == 503 || it.json().is_ok_and(|it| it["last"] == 0);
        while is_early(ask("GET /admin/venue/audit")?) && began.elapsed() < PRIMARY_WITHIN {
            pause(Duration::from_millis(10));
        }
        Ok(serde_json::from_value(ask("GET /admin/symbols")?.json()?["symbols"].take())?)
    })
}

fn publish(path: &Path, cluster: &PrivateCluster, gateways: &PrivateGateways) -> Result<()> {
    let mut lines = String::new();
    for (id, orders, process) in cluster.nodes() {
        let url = admin_url(cluster, orders)?;
        let admin = url.rsplit('/').next().unwrap_or_default();
        let feed = feed::ready_words(cluster, id);
        let fix = fix::ready_words(gateways, orders);
        let _ = writeln!(lines, "id={id} order={orders} admin={admin} pid={process}{feed}{fix}");
    }
    write_ready_file(path, &lines)
}

/// Writes the file by a rename, so that a reader never sees a part of it.
pub(crate) fn write_ready_file(path: &Path, lines: &str) -> Result<()> {
    replace(path, lines.as_bytes(), Care::Visible)
        .with_context(|| format!("the ready file {} cannot be written", path.display()))
}

fn admin_url(cluster: &PrivateCluster, orders: std::net::SocketAddr) -> Result<String> {
    let file = cluster.data(orders).context("no such node")?.join(gavel_api::URL_FILE);
    let url = std::fs::read_to_string(&file).with_context(|| file.display().to_string())?;
    Ok(url.trim().into())
}
