//! Sends the steps of a symbol's move between clusters to a cluster's primary.

use crate::pause::pause;
use anyhow::{Context, Result, anyhow, ensure};
use gavel_api::Problem;
use gavel_api::client::{Client, Credentials};
use gavel_api::model::{Applied, MoveStatus, SymbolMove};
use gavel_directory_client::Directory;
use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

const RETRY: Duration = Duration::from_millis(10);

pub(super) struct Primaries {
    pub(super) directory: Directory,
    pub(super) credentials: Credentials,
    pub(super) timeout: Duration,
    /// For each cluster, the admin URLs that have not failed. The first is the one that answered
    /// last.
    pub(super) urls: BTreeMap<String, VecDeque<String>>,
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
        let (began, urls) = (Instant::now(), self.urls.entry(cluster.into()).or_default());
        let request = format!("POST /admin/symbol_move?dry_run={dry_run}");
        let body = serde_json::to_string(step)?;
        loop {
            if urls.is_empty() {
                urls.extend(self.directory.admin_urls_of(cluster)?);
            }
            let url = urls.front().with_context(|| {
                format!("no node of cluster {cluster} has registered its admin API by [directory]")
            })?;
            let mut client =
                Client::new(url, &self.credentials).map_err(|it| anyhow!("{url}: {it}"))?;
            // Half of the timeout, so that a silent node leaves time for the others.
            client.timeout = self.timeout / 2;
            let failure = match client.send(&request, &[], &body).map(|response| response.json()) {
                Ok(Ok(answer)) => {
                    return serde_json::from_value::<Applied>(answer)?
                        .symbol_move
                        .context("an answer without a state");
                }
                Ok(Err(it))
                    if it.status == 503 || matches!(&*it.code, "not_primary" | "stopping") =>
                {
                    it.detail
                }
                Ok(Err(problem)) => {
                    return Err(Problem {
                        detail: format!("cluster {cluster}: {problem}"),
                        ..problem
                    }
                    .into());
                }
                Err(error) => error.to_string(),
            };
            ensure!(
                began.elapsed() < self.timeout,
                "no primary of cluster {cluster} answers ({url}: {failure})"
            );
            urls.pop_front();
            if urls.is_empty() {
                pause(RETRY);
            }
        }
    }
}
