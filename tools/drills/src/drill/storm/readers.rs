//! Linearizable reads of the book on every node of `gavel lab drill storm`.
//!
//! A node's admin API listens on the loopback of its namespace, so a child process there makes one
//! request for each line of its input.

use super::Timeline;
use super::clients::SYMBOL;
use super::history::Read;
use crate::cluster::PrivateCluster;
use crate::outcome::Outcome;
use crate::pause::pause;
use anyhow::{Context, Result, ensure};
use gavel_api::client::{Client, Credentials};
use gavel_api::model::{Book, Level};
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Stdio};
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

const BETWEEN_READS: Duration = Duration::from_millis(40);

pub(super) struct Reader {
    node: u8,
    child: Child,
}

pub(super) fn start(cluster: &PrivateCluster) -> Result<Vec<Reader>> {
    let start = |addr| {
        let (hosts, node) = cluster.host(addr)?;
        let mut command = hosts.command(node);
        command
            .arg(std::env::current_exe()?)
            .args(["lab", "drill", "reader"])
            .args(cluster.data(addr));
        Ok(Reader { node, child: command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()? })
    };
    cluster.addrs().into_iter().map(start).collect()
}

impl Reader {
    /// The reads that were answered until the storm ended.
    pub(super) fn read(mut self, time: &Timeline) -> Result<Vec<Read>> {
        let pipes = self.child.stdin.take().zip(self.child.stdout.take());
        let (mut asks, answers) = pipes.context("both pipes were asked for")?;
        let mut answers = BufReader::new(answers).lines();
        let mut reads = Vec::new();
        let levels = |levels: Vec<Level>| -> Result<_> {
            levels.iter().map(|level| Ok((level.price.parse()?, level.qty))).collect()
        };
        while !time.is_over.load(Relaxed) {
            let node = self.node;
            let sent_ns = time.now_ns();
            writeln!(asks)?;
            let answer = answers.next().context("a reader ended")??;
            let received_ns = time.now_ns();
            if let Some(Book { index, bids, asks, .. }) = serde_json::from_str(&answer)? {
                let bids = levels(bids)?;
                let asks = levels(asks)?;
                reads.push(Read { node, sent_ns, received_ns, index, bids, asks });
            }
            pause(BETWEEN_READS);
        }
        drop(asks);
        self.child.wait()?;
        ensure!(!reads.is_empty(), "node {} answered no read", self.node);
        Ok(reads)
    }
}

/// The child: prints the book for each line of input, or null.
pub(in crate::drill) fn serve(data: &Path) -> Result<Outcome> {
    let read = || {
        let url = std::fs::read_to_string(data.join(gavel_api::URL_FILE)).ok()?;
        let client = Client::new(&url, &Credentials::default()).ok()?;
        client.send(&format!("GET /admin/book/{SYMBOL}"), &[], "").ok()?.json().ok()
    };
    for line in std::io::stdin().lines() {
        line?;
        println!("{}", read().unwrap_or_default());
    }
    Ok(Outcome::Success)
}
