//! The verbs of `gavel ledger` that make one transfer.
//!
//! Invariants: a transfer whose outcome is unknown ends with status 2, and a refused one with 1.

use crate::admin_api::args::Connection;
use crate::admin_api::client::{Node, TIMEOUT};
use crate::admin_api::refused;
use crate::outcome::Outcome;
use anyhow::{Context, Result, bail};
use gavel_api::client::encode;
use gavel_api::model::{Applied, MoneyTransfer, TRANSFERS_ROUTE, TransferKind, Transfers};
use gavel_history::export::name_of_csv;
use gavel_text::{Separators, plain, printable};
use gavel_types::Account;
use serde_json::json;

const UNKNOWN: &str = "the outcome is not known, so repeat with the same id";
/// The value of `--after` for a sender that has seen no position yet.
const NO_POSITION: &str = "0";

#[derive(Debug, clap::Subcommand)]
pub(crate) enum TransferVerb {
    /// Credit an account with money that has reached the venue.
    Deposit(OfAccount),
    /// Debit an account with money that leaves the venue.
    Withdraw(OfAccount),
    /// Debit money that has already left, such as a returned deposit, even if the account then
    /// owes. It needs --reason and the role admin.
    Reverse(OfAccount),
    /// Move available money to another account.
    Transfer {
        /// The account that pays: a number, or fees.
        #[arg(value_parser = account)]
        from: u32,
        /// The account that receives.
        #[arg(value_parser = account)]
        to: u32,
        #[command(flatten)]
        money: MoneyArgs,
    },
    /// Hold money for a withdrawal, until that is completed or released.
    Reserve(OfAccount),
    /// Withdraw up to what a reservation holds, and release the rest.
    Complete(Ending),
    /// End a reservation of this amount, and withdraw nothing.
    Release(Ending),
}

#[derive(Debug, clap::Args)]
pub(crate) struct OfAccount {
    /// The account: a number, or fees.
    #[arg(value_parser = account)]
    account: u32,
    #[command(flatten)]
    money: MoneyArgs,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Ending {
    /// The reservation's id; or its sender, if that is not --sender.
    #[arg(long, value_name = "TEXT", required_unless_present = "reservation_number")]
    #[arg(value_parser = id)]
    reservation: Option<String>,
    /// The reservation's number, if it has one.
    #[arg(long, value_name = "N")]
    reservation_number: Option<u64>,
    #[command(flatten)]
    of: OfAccount,
}

#[derive(Debug, clap::Args)]
pub(crate) struct MoneyArgs {
    /// A decimal in the asset's own units.
    #[arg(allow_negative_numbers = true)]
    amount: String,
    /// The asset's name.
    asset: String,
    /// A text that no other transfer has. A repeat gets the first outcome.
    #[arg(
        long,
        value_name = "TEXT",
        required_unless_present = "sender",
        conflicts_with = "sender"
    )]
    #[arg(value_parser = id)]
    id: Option<String>,
    /// In place of --id: the name of a sender that numbers its transfers.
    #[arg(long, value_name = "NAME", requires = "number", value_parser = id)]
    sender: Option<String>,
    /// The sender's number, rising from 1.
    #[arg(long, value_name = "N", requires = "sender")]
    number: Option<u64>,
    #[command(flatten)]
    sending: Sending,
}

#[derive(Debug, clap::Args)]
pub(super) struct Sending {
    /// Enter again what a restore or a rollback has undone. It needs the role admin.
    #[arg(long)]
    reenter: bool,
    /// The node is a rehearsal, which takes no transfer without this.
    #[arg(long)]
    rehearsal: bool,
    /// The position in your last answer, or 0 at first. A node that lacks it moves no money.
    #[arg(long, value_name = "POSITION")]
    pub(super) after: Option<String>,
    /// Say what the ledger would answer now, and move nothing.
    #[arg(long)]
    pub(super) dry_run: bool,
    /// Why the money moves. It is stored with each transfer.
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    #[command(flatten)]
    pub(super) connection: Connection,
}

/// Reads an account's number, or the word for the fee account.
pub(crate) fn account(text: &str) -> Result<u32, String> {
    if text.eq_ignore_ascii_case("fees") { Ok(Account::FEES.0) } else { gavel_text::typed(text) }
}

/// Reads an id or a sender. One that is copied from CSV with its apostrophe would be paid again.
pub(super) fn id(text: &str) -> Result<String, String> {
    match name_of_csv(text) {
        bare if bare == text => Ok(text.into()),
        bare => Err(format!("CSV adds that apostrophe, so write {bare:?} after an equals sign")),
    }
}

pub(crate) fn run(verb: &TransferVerb) -> Result<Outcome> {
    use {TransferKind as Kind, TransferVerb as V};
    let (kind, account, money, to, ending) = match verb {
        V::Deposit(it) => (Kind::Deposit, it.account, &it.money, None, None),
        V::Withdraw(it) => (Kind::Withdraw, it.account, &it.money, None, None),
        V::Reverse(it) => (Kind::Reverse, it.account, &it.money, None, None),
        V::Reserve(it) => (Kind::Reserve, it.account, &it.money, None, None),
        V::Transfer { from, to, money } => (Kind::Transfer, *from, money, Some(*to), None),
        V::Complete(it) => (Kind::Complete, it.of.account, &it.of.money, None, Some(it)),
        V::Release(it) => (Kind::Release, it.of.account, &it.of.money, None, Some(it)),
    };
    let transfer = MoneyTransfer {
        kind,
        account,
        amount: plain(&money.amount, Separators::Typed).context("the amount")?.into_owned().into(),
        asset: money.asset.clone(),
        id: money.id.clone(),
        sender: money.sender.clone(),
        number: money.number,
        to,
        reservation: ending.and_then(|it| it.reservation.clone()),
        reservation_number: ending.and_then(|it| it.reservation_number),
        reason: None,
    };
    let connection = &money.sending.connection;
    let mut position = money.sending.after.clone();
    let mut node = Node::find(connection, TIMEOUT)?;
    let applied = match money.sending.send(&mut node, vec![transfer], &mut position, None) {
        Ok(applied) => applied,
        Err(error) => {
            // An earlier attempt under this id may have been done.
            refused(&error.downcast()?, connection.json);
            return Ok(Outcome::CouldNotRun);
        }
    };
    let answer = applied.transfers.iter().flatten().next().context(UNKNOWN)?;
    if let Some(warning) = &answer.warning {
        eprintln!("gavel: WARNING: {}", printable(warning));
    }
    match &answer.error {
        Some(why) if answer.unknown => eprintln!("gavel: not known. {}", printable(why)),
        Some(why) => {
            eprintln!("gavel: refused ({}). {}", printable(&answer.result), printable(why))
        }
        None if !connection.json => println!("{}", printable(&applied.summary)),
        None => {}
    }
    if connection.json {
        let mut answer = json!(answer);
        if let Some(position) = position {
            answer["position"] = position.into();
        }
        println!("{answer}");
    } else if let Some(position) = position {
        println!("Position: {}", printable(&position));
    }
    Ok(if answer.unknown {
        Outcome::CouldNotRun
    } else {
        Outcome::success_if(answer.error.is_none())
    })
}

impl Sending {
    /// Sends one request. If `--admin` lists several nodes, `node` follows the primary. A
    /// `position` is sent along, and replaced by that of the answer. `continues` names a dry run.
    pub(super) fn send(
        &self,
        node: &mut Node,
        transfers: Vec<MoneyTransfer>,
        position: &mut Option<String>,
        continues: Option<String>,
    ) -> Result<Applied> {
        let mut request = format!("{TRANSFERS_ROUTE}?dry_run={}", self.dry_run);
        request.extend(self.reason.as_ref().map(|it| format!("&reason={}", encode(it))));
        let body = serde_json::to_string(&Transfers {
            reenter: self.reenter,
            rehearsal: self.rehearsal,
            after: position.clone().filter(|it| it != NO_POSITION),
            continues,
            transfers,
        })?;
        let response = node.insist(&request, &body, true).context(UNKNOWN)?;
        if response.status != 200 {
            response.json()?;
            bail!(UNKNOWN);
        }
        let applied: Applied = serde_json::from_str(&response.body).context(UNKNOWN)?;
        if let Some((position, reached)) = position.as_mut().zip(applied.position.as_ref()) {
            position.clone_from(reached);
        }
        Ok(applied)
    }
}
