//! `--trades-out`: the replayed day's trades, as `gavel venue trades` prints them.
//!
//! Invariants: every running node is asked, and all must return the same bytes.
//! Limits: one page in memory.

use crate::cluster::PrivateCluster;
use anyhow::{Context, Result, anyhow};
use gavel_api::client::{Client, Credentials};
use gavel_api::{Problem, URL_FILE};
use gavel_command::pause::pause;
use sha2::{Digest, Sha256};
use std::fs::File;
use std::io::{Write, sink};
use std::time::{Duration, Instant};

/// How long a request is retried while the node answers 503, as it does until it has caught up.
const TIMEOUT: Duration = Duration::from_secs(120);
const RETRY: Duration = Duration::from_millis(50);

/// The result of exporting the trades from every running node.
#[derive(Clone, Copy, Debug, PartialEq, serde::Serialize)]
pub struct Exported {
    /// Rows written.
    pub trades: u64,
    /// Nodes that were asked.
    pub trades_nodes: usize,
    /// True if all nodes gave the same bytes.
    pub trades_same: bool,
}

/// The admin URLs of the nodes that run.
pub(super) fn urls(nodes: &PrivateCluster) -> Result<Vec<String>> {
    let running = nodes.addrs().into_iter().filter(|addr| nodes.process(*addr).is_some());
    let files = running.filter_map(|addr| nodes.data(addr)).map(|data| data.join(URL_FILE));
    files.map(|file| Ok(gavel_text::read(&file)?)).collect()
}

/// Writes the first node's trades to `file`, and compares those of the others with them.
pub(super) fn export(urls: &[String], symbol: u32, mut file: File) -> Result<Exported> {
    let (first, others) = urls.split_first().context("no node runs")?;
    let (trades, digest) = copy(first, symbol, &mut file)?;
    let mut trades_same = true;
    for url in others {
        if copy(url, symbol, &mut sink())?.1 != digest {
            eprintln!("gavel: {} and {} give different trades", first.trim(), url.trim());
            trades_same = false;
        }
    }
    Ok(Exported { trades, trades_nodes: urls.len(), trades_same })
}

/// Writes the node's trades in `symbol` to `to` as CSV. Returns the row count and the rows' digest.
fn copy(url: &str, symbol: u32, to: &mut impl Write) -> Result<(u64, Vec<u8>)> {
    let failed = |error| anyhow!("the trades of {}: {error}", url.trim());
    let client = Client::new(url, &Credentials::default()).map_err(failed)?;
    // With `after=0`, a node that lacks the oldest trades refuses the request instead of leaving
    // them out.
    let mut next = Some(format!("/admin/trades?after=0&bust_rows=false&symbol={symbol}"));
    let mut rows = 0;
    let mut digest = Sha256::new();
    let mut heard = Instant::now();
    let mut is_first = true;
    while let Some(path) = &next {
        let page = match client.page(path) {
            Err(error)
                if error.downcast_ref::<Problem>().is_some_and(|it| it.status == 503)
                    && heard.elapsed() < TIMEOUT =>
            {
                pause(RETRY);
                continue;
            }
            page => page.map_err(failed)?,
        };
        let header = if std::mem::take(&mut is_first) { page.header.as_str() } else { "" };
        to.write_all([header, &page.rows].concat().as_bytes()).context("--trades-out")?;
        digest.update(&page.rows);
        rows += page.rows.lines().count() as u64;
        next = page.next;
        heard = Instant::now();
    }
    Ok((rows, digest.finalize().to_vec()))
}
