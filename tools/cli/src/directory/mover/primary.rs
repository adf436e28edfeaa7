//! Sends the steps of a symbol's move between clusters to a cluster's primary.

use crate::pause::pause;
use anyhow::{Context, Result, ensure};
use gavel_api::Problem;
use gavel_api::client::Credentials;
use gavel_api::failover_client::{Nodes, is_directory, is_unavailable};
use gavel_api::model::{Applied, MoveStatus, SymbolMove};
use gavel_directory_client::Directory;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

const RETRY: Duration = Duration::from_millis(10);

pub(super) struct Primaries {
    pub(super) directory: Directory,
    pub(super) credentials: Credentials,
    pub(super) timeout: Duration,
    /// The nodes of each cluster whose last step has succeeded.
    pub(super) nodes: BTreeMap<String, Nodes>,
}

impl Primaries {
    /// Tries the nodes in turn until one answers. Every step may be repeated; a repeated import
    /// spoils its copy, which is then refused. A refusal is an error of the type [`Problem`].
    pub(super) fn send(
        &mut self,
        cluster: &str,
        step: &SymbolMove,
        dry_run: bool,
    ) -> Result<MoveStatus> {
        let began = Instant::now();
        let path = format!("symbol_move?dry_run={dry_run}");
        loop {
            let nodes = self.nodes.remove(cluster).map_or_else(|| self.look_up(cluster), Ok)?;
            let problem = match nodes.post_to_primary::<Applied>(&path, step) {
                Ok(applied) => {
                    self.nodes.insert(cluster.into(), nodes);
                    return applied.symbol_move.context("an answer without a state");
                }
                Err(problem) => problem,
            };
            let detail = format!("cluster {cluster}: {problem}");
            ensure!(is_unavailable(&problem), Problem { detail, ..problem });
            let has_time = began.elapsed() < self.timeout;
            ensure!(has_time, "no primary of cluster {cluster} answers ({problem})");
            pause(RETRY);
        }
    }

    /// The nodes that the directory lists for a cluster.
    fn look_up(&mut self, cluster: &str) -> Result<Nodes> {
        let mut urls = self.directory.admin_urls_of(cluster)?;
        // A value from the directory must not be taken for a path on this host.
        urls.retain(|url| !is_directory(url));
        ensure!(
            !urls.is_empty(),
            "no node of cluster {cluster} has registered its admin API by [directory]"
        );
        // A request gets half of the timeout, so that a silent node leaves time for the others.
        Ok(Nodes::new(urls, self.credentials.clone(), self.timeout / 2))
    }
}
