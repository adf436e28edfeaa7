//! A second cluster of one node, to which instruments move, and the directory that a move needs.
//!
//! Not here: judging a move (moved.rs).

use crate::cluster::{ClusterSetup, PrivateCluster};
use anyhow::Result;
use gavel_lab::directory::{DirectorySetup, PrivateDirectory};
use gavel_lab::node::own_binary;
use std::net::SocketAddr;
use std::path::Path;

pub(super) struct Neighbour {
    /// The directory's address.
    pub(super) endpoint: SocketAddr,
    _cluster: PrivateCluster,
    _directory: PrivateDirectory,
}

impl Neighbour {
    /// Starts the directory and the cluster in folders of `dir`, both with these keys.
    pub(super) fn start(dir: &Path, keys: &str) -> Result<Self> {
        let setup = DirectorySetup {
            nodes: 1,
            dir: dir.join("directory"),
            config: keys.into(),
            ..Default::default()
        };
        let directory = PrivateDirectory::start(&own_binary()?, &setup)?;
        let endpoint = directory.endpoints()[0];
        let file = dir.join("neighbour.toml");
        std::fs::write(&file, [keys, &registration(endpoint, "neighbour")].concat())?;
        let ack = "quorum".into();
        let dir = Some(dir.join("neighbour"));
        let setup = ClusterSetup { nodes: 1, ack, dir, config: Some(file) };
        Ok(Self { endpoint, _cluster: PrivateCluster::start(&setup)?, _directory: directory })
    }
}

/// The line of a node's configuration that registers it under this cluster's name.
pub(super) fn registration(endpoint: SocketAddr, cluster: &str) -> String {
    format!("directory = {{ endpoints = ['{endpoint}'], cluster = '{cluster}' }}\n")
}
