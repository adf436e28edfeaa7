//! `--funded`: gives the day's instrument assets and fees, and fetches the journal of its postings.
//!
//! Invariants: only the verbs of `gavel` are used. Every running node must give the same journal.
//! Limits: two journals in memory.

use anyhow::{Context, Result, ensure};
use gavel_lab::node::own_binary;
use gavel_types::Account;
use std::fs::File;
use std::io::Write;
use std::process::Command;

/// The accounts from 1 to this take turns to own an order.
const ACCOUNTS: u64 = 16;
/// What each account gets of each asset: more than a day can spend.
const DEPOSIT: u64 = 1_000_000_000_000_000;
/// These rates have so many digits that most fees must be rounded.
const FEES: &str = "--maker-fee -0.0012347% --taker-fee 0.0030011%";

/// The result of fetching the journal from every running node.
#[derive(Clone, Copy, serde::Serialize)]
pub(super) struct Journaled {
    pub(super) journal_nodes: usize,
    /// True if all nodes gave the same bytes.
    pub(super) journal_same: bool,
}

/// The owner of the order with this number.
pub(super) fn account(order: u64) -> Account {
    Account((1 + order % ACCOUNTS) as u32)
}

/// Funds the instrument and the accounts at the nodes with these admin URLs.
pub(super) fn prepare(urls: &[String], symbol: u32) -> Result<()> {
    let all = Vec::from_iter(urls.iter().map(|it| it.trim())).join(",");
    for asset in ["SHARE", "USD"] {
        gavel(&all, &format!("ledger asset add {asset} --decimals 8"))?;
        for it in 1..=ACCOUNTS {
            gavel(&all, &format!("ledger deposit {it} {DEPOSIT} {asset} --id {asset}-{it}"))?;
        }
    }
    let change = format!("venue instrument change id:{symbol} --base SHARE --quote USD {FEES}");
    gavel(&all, &change).map(drop)
}

/// Writes the first node's journal to `file`, and compares those of the others with it.
pub(super) fn export(urls: &[String], mut file: File) -> Result<Journaled> {
    let mut all = urls.iter().map(|it| gavel(it, "ledger postings --day all --format journal"));
    let first = all.next().context("no node runs")??;
    file.write_all(&first).context("--journal-out")?;
    let journal_same = all.try_fold(true, |same, other| other.map(|it| same && it == first))?;
    Ok(Journaled { journal_nodes: urls.len(), journal_same })
}

fn gavel(admin: &str, words: &str) -> Result<Vec<u8>> {
    let mut command = Command::new(own_binary()?);
    let output = command.args(words.split(' ')).args(["--admin", admin.trim()]).output()?;
    let complaint = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "--funded: `gavel {words}` fails: {}", complaint.trim());
    Ok(output.stdout)
}
