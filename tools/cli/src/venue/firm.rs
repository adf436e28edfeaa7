//! The verbs of `gavel venue` for firms and clients' keys. The node checks the values.

use super::limits::LimitArgs;
use crate::admin_api::answer::parse;
use crate::admin_api::args::{ChangeArgs, ReadArgs};
use crate::admin_api::flags::Flags;
use crate::admin_api::{call, post, print, print_register, send};
use crate::outcome::Outcome;
use anyhow::{Context, Result, bail, ensure};
use gavel_api::Problem;
use gavel_api::client::encode;
use gavel_api::model::{Firm, Firms, Key, Quotas};
use serde_json::{Value, json};
use std::path::Path;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum FirmVerb {
    /// Show the firms with their accounts, keys and switches, from any node.
    Show(ReadArgs),
    /// Admit a firm.
    #[command(alias = "add")]
    Admit {
        #[command(flatten)]
        firm: FirmArgs,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Change a firm. Values that are not named stay.
    Change {
        #[command(flatten)]
        firm: FirmArgs,
        /// The firm's new name.
        #[arg(long, value_name = "NAME")]
        rename: Option<String>,
        /// Accounts that it gains.
        #[arg(long, value_name = "ID,...", value_delimiter = ',', value_parser = single)]
        add_accounts: Option<Vec<u32>>,
        /// Accounts that it loses.
        #[arg(long, value_name = "ID,...", value_delimiter = ',', value_parser = single)]
        remove_accounts: Option<Vec<u32>>,
        /// Cancel the orders of the accounts that it loses, instead of refusing the change.
        #[arg(long)]
        cancel_orders: bool,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Remove a firm: its keys are revoked, and its accounts belong to no firm.
    Remove {
        /// The firm's name.
        name: String,
        /// Cancel its resting orders, instead of refusing while it may have any.
        #[arg(long)]
        cancel_orders: bool,
        /// Leave the balances of its accounts to no firm, instead of refusing while it has any.
        #[arg(long)]
        with_balances: bool,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Choose whether one of several firms holds at most three times what is free of a table for
    /// which it has no quota.
    DefaultShares {
        /// on, or off to let it fill the table.
        #[arg(value_parser = ["on", "off"])]
        state: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct FirmArgs {
    /// The firm's name, at most 32 bytes.
    name: String,
    /// All its accounts. One item may be a range of any size, such as 1000-1999999.
    #[arg(long, value_name = "ID,...", value_delimiter = ',')]
    accounts: Option<Vec<String>>,
    /// Let it gain or lose accounts that have balances, instead of refusing the change.
    #[arg(long)]
    with_balances: bool,
    #[command(flatten)]
    settings: Flags<Firm>,
    #[command(flatten)]
    quotas: Flags<Quotas>,
}

impl FirmArgs {
    fn document(&self) -> Result<Firm> {
        let mut firm = self.settings.document();
        firm.name = Some(self.name.clone());
        firm.with_balances = self.with_balances.then_some(true);
        firm.quotas = Some(self.quotas.document()).filter(|it| *it != Quotas::default());
        let Some(accounts) = &self.accounts else { return Ok(firm) };
        let (ranges, listed): (Vec<_>, Vec<_>) = accounts.iter().partition(|it| it.contains('-'));
        ensure!(ranges.len() <= 1, "a firm has one range of accounts at most: list the others");
        let number = |it: &String| it.parse().with_context(|| format!("{it:?} is no account"));
        firm.accounts = Some(listed.into_iter().map(number).collect::<Result<Vec<u32>>>()?);
        firm.account_range = ranges.into_iter().next().cloned();
        Ok(firm)
    }
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum KeyVerb {
    /// Show the clients' keys, from any node.
    Show(ReadArgs),
    /// Add a key. The venue's first key turns authentication on.
    Add {
        #[command(flatten)]
        key: KeyArgs,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Change a key, such as whether it may use plain text. Connections that lose a right end.
    Change {
        /// The key's name or id.
        name: String,
        #[command(flatten)]
        settings: Flags<Key>,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Revoke a key for good. Its connections end; its resting orders stay.
    Revoke {
        /// The key's name or id.
        name: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct KeyArgs {
    /// The key's name, at most 32 bytes.
    name: String,
    /// The 64 hex digits that `gaveld --make-key` printed, or a file with all that it printed.
    #[arg(long, value_name = "HEX|FILE", value_parser = public_key)]
    public_key: String,
    #[command(flatten)]
    settings: Flags<Key>,
    // Not derived: a derived list takes "" for the empty list, which would allow every session.
    /// The only sessions that it may open.
    #[arg(long, value_name = "UUID,...", value_delimiter = ',')]
    sessions: Option<Vec<String>>,
}

/// The `public_key` value in the file `argument`, or `argument` itself if there is no such file.
fn public_key(argument: &str) -> Result<String> {
    if !Path::new(argument).is_file() {
        return Ok(argument.into());
    }
    let text = gavel_text::read(argument.as_ref())?;
    let lines = text.lines().filter(|line| line.trim_start().starts_with("public_key"));
    match lines.filter_map(|line| line.split(['"', '\'']).nth(1)).collect::<Vec<_>>()[..] {
        [key] => Ok(key.into()),
        _ => bail!(
            "the file must have one line `public_key = ...`; the secret stays with the client"
        ),
    }
}

/// Reads an account's number where no range is taken.
fn single(text: &str) -> Result<u32, &'static str> {
    text.parse().map_err(|_| "write single accounts here, and set a range with --accounts")
}

pub(super) fn run(verb: &FirmVerb) -> Result<Outcome> {
    let amend = |change, name: &str, body| {
        send(change, &format!("PATCH /admin/firms/{}", encode(name)), body)
    };
    match verb {
        FirmVerb::Show(args) => args.read("firms", print_register::firms),
        FirmVerb::DefaultShares { state, change } => send(
            change,
            "PATCH /admin/venue",
            json!({ "venue": { "default_shares": state == "on" } }),
        ),
        FirmVerb::Admit { firm, change } => post(change, "firms", json!(firm.document()?)),
        FirmVerb::Change { firm, rename, add_accounts, remove_accounts, cancel_orders, change } => {
            let changed = Firm {
                rename: rename.clone(),
                add_accounts: add_accounts.clone(),
                remove_accounts: remove_accounts.clone(),
                cancel_orders: cancel_orders.then_some(true),
                ..firm.document()?
            };
            amend(change, &firm.name, json!(changed))
        }
        FirmVerb::Remove { name, cancel_orders, with_balances, change } => {
            let removed = Firm {
                removed: Some(true),
                cancel_orders: Some(*cancel_orders),
                with_balances: with_balances.then_some(true),
                ..Firm::default()
            };
            amend(change, name, json!(removed))
        }
    }
}

pub(super) fn run_key(verb: &KeyVerb) -> Result<Outcome> {
    match verb {
        KeyVerb::Show(args) => args.read("keys", print_register::keys),
        KeyVerb::Add { key, change } => {
            let key = Key {
                name: Some(key.name.clone()),
                public_key: Some(key.public_key.clone()),
                sessions: key.sessions.clone(),
                ..key.settings.document()
            };
            post(change, "keys", json!(key))
        }
        KeyVerb::Change { name, settings, change } => {
            send(change, &format!("PATCH /admin/keys/{}", encode(name)), json!(settings.document()))
        }
        KeyVerb::Revoke { name, change } => {
            send(change, &format!("DELETE /admin/keys/{}", encode(name)), json!({}))
        }
    }
}

/// Lists the limits of accounts, sessions and firms.
pub(super) fn all_limits(stale: bool, change: &ChangeArgs) -> Result<Outcome> {
    call(&change.connection, |node| {
        let mut all = node.read(&format!("limits?stale={stale}"))?;
        // A node without the reference data has no firms, and refuses to list them.
        let firms = match node.read("firms?stale=true") {
            Ok(answer) => parse::<Firms>(&answer)?.firms,
            Err(_) => Vec::new(),
        };
        let firms = firms.iter().map(|it| &it.firm);
        let limited = firms.filter(|it| it.limits.is_some() || it.scoped_limits.is_some());
        all["firms"] = limited.map(|it| limits_of(it, "name")).collect();
        Ok((all, print::all_limits))
    })
}

/// Sets the firm's limits that are given in `named`. If none is given, shows its limits.
pub(super) fn limits(
    name: &str,
    named: &LimitArgs,
    stale: bool,
    change: &ChangeArgs,
) -> Result<Outcome> {
    let body = named.unscoped()?;
    if !body.is_empty() {
        return send(change, &format!("PATCH /admin/firms/{}/limits", encode(name)), body.into());
    }
    call(&change.connection, |node| {
        let Firms { firms } = parse(&node.read(&format!("firms?stale={stale}"))?)?;
        let found = firms.iter().find(|it| it.firm.name.as_deref() == Some(name));
        let found =
            found.ok_or_else(|| Problem::not_found(format!("There is no firm {name:?}.")))?;
        Ok((limits_of(&found.firm, "member"), print::party_limits))
    })
}

/// A firm's limits, with its name under `key`.
fn limits_of(firm: &Firm, key: &str) -> Value {
    let mut own = json!({ key: firm.name, "limits": firm.limits.clone().unwrap_or_default() });
    if let Some(scoped) = &firm.scoped_limits {
        own["scoped_limits"] = json!(scoped);
    }
    own
}
