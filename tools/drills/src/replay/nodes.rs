//! The nodes that a replay starts for itself: one, or a cluster.
//!
//! Inputs -> outputs: what was asked for -> processes, where they serve, and a kill in the middle.
//! Not here: a node that runs already.

use super::ReplayArgs;
use crate::cluster::{ClusterSetup, NODES, PrivateCluster};
use crate::private_node::{PrivateNode, Setup};
use anyhow::{Result, ensure};
use std::net::SocketAddr;
use std::path::PathBuf;

/// Processes of this replay's own.
pub(super) enum Nodes {
    /// Killed, it is started again on its log.
    One(PrivateNode),
    /// The primary is killed, and stays dead: the others go on.
    Cluster(PrivateCluster),
}

impl Nodes {
    /// Starts them.
    ///
    /// # Errors
    /// If the numbers or the rule cannot be, or a node does not start.
    pub(super) fn start(args: &ReplayArgs, config: Option<PathBuf>) -> Result<Self> {
        let ack = args.ack.as_deref();
        if args.nodes == 1 {
            ensure!(
                matches!(ack, None | Some("local")),
                "--ack {}: one node knows only the rule local; add --nodes 3",
                ack.unwrap_or_default()
            );
            let setup = Setup { data: args.data.clone(), config, ..Setup::default() };
            return Ok(Self::One(PrivateNode::start(&setup)?));
        }
        ensure!(
            NODES.contains(&args.nodes),
            "--nodes {}: a private cluster has {} to {} nodes",
            args.nodes,
            NODES.start(),
            NODES.end()
        );
        let setup = ClusterSetup {
            nodes: args.nodes,
            ack: ack.unwrap_or("quorum").to_owned(),
            dir: args.data.clone(),
            config,
        };
        Ok(Self::Cluster(PrivateCluster::start(&setup)?))
    }

    /// Where clients find them.
    pub(super) fn addrs(&self) -> Vec<SocketAddr> {
        match self {
            Self::One(node) => vec![node.addr()],
            Self::Cluster(cluster) => cluster.addrs(),
        }
    }

    /// Describes a node that exited unexpectedly, if any did.
    ///
    /// # Errors
    /// If the system does not say.
    pub(super) fn ended(&mut self) -> Result<Option<String>> {
        match self {
            Self::One(node) => {
                Ok(node.ended()?.map(|status| format!("the private node ended with {status}")))
            }
            Self::Cluster(cluster) => cluster.ended(),
        }
    }

    /// Kills the node that serves `primary`.
    ///
    /// # Errors
    /// If it does not run, or a single one does not come back.
    pub(super) fn kill(&mut self, primary: SocketAddr) -> Result<()> {
        match self {
            Self::One(node) => {
                node.kill()?;
                node.restart()?;
                node.wait_ready()
            }
            Self::Cluster(cluster) => cluster.kill(primary),
        }
    }
}
