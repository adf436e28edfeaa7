//! A private node with the topology, the disk and the card of this host's real one.

use super::Subject;
use anyhow::{Context, Result, anyhow, ensure};
use gavel_api::client::{Client, Credentials};
use gavel_lab::config;
use gavel_lab::node::{PrivateNode, Setup, own_binary};
use gavel_lab::xdp_loader::PrivateLoader;
use serde_json::Value;
use std::fs;
use std::io::ErrorKind;
use std::net::{SocketAddr, TcpListener};
use std::os::unix::net::UnixStream;
use std::path::Path;
use toml::Table;

/// The sections of the configuration that bear on an order's way through one host.
const KEPT: [&str; 7] = ["node", "orders", "xdp", "journal", "rings", "retransmit", "book"];

pub(super) struct TrialNode {
    pub(super) node: PrivateNode,
    /// It ends after the node, whose clients it resets.
    _loader: Option<PrivateLoader>,
}

/// Where the private node takes orders. Fails if the real node runs.
pub(super) fn address(Subject { args, settings, .. }: &Subject<'_>) -> Result<SocketAddr> {
    let real = settings.listen;
    let is_taken = TcpListener::bind(real).is_err_and(|error| error.kind() == ErrorKind::AddrInUse);
    ensure!(!is_taken, "a node serves at {real}. Stop it: systemctl stop gavel gavel-xdp");
    let loader = &settings.transport.loader;
    let has_loader =
        settings.transport.orders_interface.is_some() && UnixStream::connect(loader).is_ok();
    ensure!(
        !has_loader,
        "a loader serves at {}. Stop it: systemctl stop gavel-xdp",
        loader.display()
    );
    let mut wanted = args.listen.unwrap_or(SocketAddr::new(real.ip(), 0));
    let ip = wanted.ip();
    if args.client.is_some() {
        let is_reachable = !ip.is_unspecified() && !ip.is_loopback();
        ensure!(is_reachable, "a client cannot connect to {ip}. Give --listen IP:PORT");
    } else if ip.is_unspecified() {
        wanted.set_ip([127, 0, 0, 1].into());
    }
    ensure!(
        wanted.port() != real.port(),
        "firms could reach the private node at port {}",
        real.port()
    );
    let bound = TcpListener::bind(wanted).and_then(|listener| listener.local_addr());
    bound.with_context(|| format!("listening at {wanted}"))
}

/// A temporary folder on the disk of the node's log.
pub(super) fn folder(subject: &Subject<'_>) -> Result<tempfile::TempDir> {
    let data = std::path::absolute(&subject.settings.data_dir)?;
    let existing = data.ancestors().find(|it| it.is_dir()).context("/ is no folder")?;
    let folder = tempfile::Builder::new().prefix("qualify-").tempdir_in(existing);
    folder.with_context(|| format!("making a folder in {} (try it as root)", existing.display()))
}

impl TrialNode {
    pub(super) fn start(subject: &Subject<'_>, listen: SocketAddr, folder: &Path) -> Result<Self> {
        let mut table: Table = config::read(Some(&subject.args.config))?.parse()?;
        table.retain(|section, _| KEPT.contains(&section));
        config::section(&mut table, "book")?.remove("sample_instruments");
        config::section(&mut table, "xdp")?.retain(|key, _| key != "peers" && key != "required");
        config::waive_guards(&mut table)?;
        let path = folder.join("node.toml");
        fs::write(&path, table.to_string())?;
        let binary = own_binary()?;
        let card = subject.settings.transport.orders_interface.as_ref();
        let loader = card.map(|_| PrivateLoader::start(&[], &binary, &path, listen)).transpose()?;
        let setup =
            Setup { data: Some(folder.join("data")), config: Some(path), ..Setup::default() };
        let mut node = PrivateNode::spawn_as(binary, &setup, Some(listen))?;
        node.wait_ready()?;
        Ok(Self { node, _loader: loader })
    }

    /// The node's `GET /admin/status`.
    pub(super) fn status(&self) -> Result<Value> {
        let url = fs::read_to_string(self.node.data().join(gavel_api::URL_FILE))?;
        let client = Client::new(&url, &Credentials::default()).map_err(|error| anyhow!(error))?;
        let response = client.send("GET /admin/status", &[], "").map_err(|error| anyhow!(error))?;
        Ok(serde_json::from_str(&response.body)?)
    }
}
