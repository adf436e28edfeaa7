//! A private directory: child nodes on this machine.
//!
//! Invariants: no process outlives its [`PrivateDirectory`]; a folder keeps its addresses from one
//! run to the next.

use crate::cluster::{addresses, prepare, section, status_of, write_node};
use crate::node::{PrivateNode, READY_MAX};
use anyhow::{Context, Result, ensure};
use gavel_command::pause::Wait;
use gavel_directory_client::{ClientError, Config, Directory, Error};
use std::ffi::OsString;
use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

#[derive(Clone, Debug, Default)]
pub struct DirectorySetup {
    pub nodes: u8,
    /// The folder for all nodes' files; existing data is reused.
    pub dir: PathBuf,
    /// The client addresses of the first nodes; others get free ports.
    pub listen: Vec<SocketAddr>,
    /// Every node's configuration, without a `[cluster]` section.
    pub config: String,
    /// Further flags of `gavel directory serve`.
    pub flags: Vec<String>,
}

#[derive(Debug)]
pub struct PrivateDirectory {
    /// The nodes, in the order of their ids.
    pub nodes: Vec<PrivateNode>,
}

impl PrivateDirectory {
    /// Starts the nodes with this `gavel` binary, and waits until each answers a read.
    ///
    /// # Errors
    /// If one does not start; its own message is on standard error.
    pub fn start(binary: &Path, setup: &DirectorySetup) -> Result<Self> {
        let dir = &std::path::absolute(&setup.dir)?;
        let key = prepare(dir)?;
        let addresses = choose_addresses(setup)?;
        let mut line = vec![binary.into(), "directory".into(), "serve".into()];
        line.extend(setup.flags.iter().map(OsString::from));
        let mut nodes = Vec::new();
        let is_founding = is_new(dir);
        for (id, (_, clients)) in (1..).zip(&addresses) {
            let text = format!("{}\n{}", setup.config, section(id, "quorum", &key, &addresses));
            let node = write_node(dir, id, &text)?;
            nodes.push(PrivateNode::spawn_line(line.clone(), &node, Some(*clients))?);
        }
        nodes.iter_mut().try_for_each(PrivateNode::wait_ready)?;
        for node in &nodes {
            let mut config = Config::new([node.addr()]);
            config.timeout = READY_MAX;
            match Directory::new(config).get("health") {
                // This client has no credentials, so a refusal counts as an answer.
                Err(ClientError::Refused(Error::UserEmpty | Error::TlsRequired)) => {}
                read => drop(read?),
            }
            // Wait until all nodes are voters: before that, losing one node could stop a new
            // cluster.
            Wait { within: READY_MAX, every: Duration::from_millis(2) }
                .until("all nodes to vote", || Ok(!is_founding || voters(node) >= nodes.len()))?;
        }
        Ok(Self { nodes })
    }

    #[must_use]
    pub fn endpoints(&self) -> Vec<SocketAddr> {
        self.nodes.iter().map(PrivateNode::addr).collect()
    }
}

fn voters(node: &PrivateNode) -> usize {
    status_of(node.data()).map_or(0, |status| status.voters)
}

/// True until a node has run in this folder.
pub fn is_new(dir: &Path) -> bool {
    !dir.join("node-1").exists()
}

fn choose_addresses(setup: &DirectorySetup) -> Result<Vec<(SocketAddr, SocketAddr)>> {
    ensure!(setup.listen.len() <= setup.nodes.into(), "--listen names more addresses than nodes");
    let mut chosen = addresses(&setup.dir, setup.nodes)?;
    let dir = setup.dir.display();
    for ((_, clients), wanted) in chosen.iter_mut().zip(&setup.listen).filter(|it| it.1.port() != 0)
    {
        let is_free = is_new(&setup.dir) || clients == wanted;
        ensure!(
            is_free,
            "a node in {dir} listens on {clients}: leave out --listen, or use another --dir"
        );
        std::net::TcpListener::bind(wanted)
            .with_context(|| format!("cannot listen on {wanted}"))?;
        *clients = *wanted;
    }
    let text: String =
        chosen.iter().map(|(peers, clients)| format!("{peers} {clients}\n")).collect();
    fs::write(setup.dir.join("addresses"), text).with_context(|| format!("writing in {dir}"))?;
    Ok(chosen)
}
