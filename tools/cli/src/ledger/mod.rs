//! `gavel ledger`: assets, and the money that accounts have of them.

mod accounts;
mod archived;
mod batch;
mod journal;
mod postings;
mod transfers;

use crate::admin_api::ChangeArgs;
use crate::outcome::Outcome;
use accounts::{AssetVerb, AuditArgs, BalanceArgs, FreezeArgs};
use anyhow::Result;
use batch::BatchArgs;
use postings::{PostingArgs, TransferListArgs};
use transfers::TransferVerb;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum LedgerVerb {
    /// Add or change an asset, or list the assets with their totals.
    #[command(subcommand)]
    Asset(AssetVerb),
    #[command(flatten)]
    Transfer(TransferVerb),
    /// Make the transfers of a table, and print the outcome of each line.
    Batch(BatchArgs),
    /// Print the balances that are not zero as CSV, from any node.
    Balances(BalanceArgs),
    /// Print the open reservations as CSV, from any node.
    Reservations(BalanceArgs),
    /// Print a day's postings as CSV or as a journal for hledger, from any node.
    Postings(PostingArgs),
    /// Print a day's transfers with their results, authors and reasons, or look one up by its id.
    Transfers(TransferListArgs),
    /// Let no money leave an account. Its orders still trade.
    Freeze(FreezeArgs),
    /// End the freeze of an account.
    Unfreeze(FreezeArgs),
    /// Let withdrawals pass again after a restore or a rollback.
    Reconcile(ChangeArgs),
    /// List the requests for transfers that this node's admin API has got, repeats included.
    Audit(AuditArgs),
}

pub(crate) fn run(verb: &LedgerVerb) -> Result<Outcome> {
    match verb {
        LedgerVerb::Asset(verb) => accounts::asset(verb),
        LedgerVerb::Transfer(verb) => transfers::run(verb),
        LedgerVerb::Batch(args) => batch::run(args),
        LedgerVerb::Balances(args) => accounts::list("balances", args),
        LedgerVerb::Reservations(args) => accounts::list("reservations", args),
        LedgerVerb::Postings(args) => postings::run(args),
        LedgerVerb::Transfers(args) => postings::list_transfers(args),
        LedgerVerb::Freeze(args) => accounts::freeze("PUT", args),
        LedgerVerb::Unfreeze(args) => accounts::freeze("DELETE", args),
        LedgerVerb::Reconcile(change) => accounts::reconcile(change),
        LedgerVerb::Audit(args) => accounts::audit(args),
    }
}
