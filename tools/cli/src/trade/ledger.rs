//! The command `balances`, and the words for money.

use super::Desk;
use super::blotter::{Tone, refused};
use anyhow::{Context, Result};
use gavel_client::{Balances, Event, ListError};
use gavel_text::printable;
use gavel_types::{Account, Asset, Balance, BusinessRejectReason, Money, Settlement};

/// The RequestID of this command.
const REQUEST: u64 = u64::MAX - 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Choice {
    /// The account of `--account`, or else the firm's.
    Own,
    Of(Account),
    /// As `Own`, and says whether changes are shown from now on.
    Watch(bool),
}

/// Parses the word after `balances`.
pub(super) fn choice(word: &str) -> Result<Choice> {
    if let "on" | "off" = word {
        return Ok(Choice::Watch(word == "on"));
    }
    let account = word.parse().map(Account).ok();
    account.map(Choice::Of).with_context(|| format!("{word:?} is none of an account, on, off"))
}

impl Desk<'_> {
    /// Adds a line for each of these balances to the blotter's notices.
    pub(super) fn list_balances(&mut self, choice: Choice) -> Result<()> {
        let own = Balances::of(REQUEST, Account(self.args.account));
        let (which, is_watching) = match choice {
            Choice::Own => (own, self.is_watching),
            Choice::Of(account) => (Balances::of(REQUEST, account), self.is_watching),
            Choice::Watch(true) => (own.subscribe(), true),
            Choice::Watch(false) => (own.unsubscribe(), false),
        };
        let within = self.patience();
        let blotter = &mut self.blotter;
        match self.client.balances(which, within, &mut |it: Event<'_>| blotter.on_event(&it)) {
            Ok(list) => {
                self.is_watching = is_watching;
                list.iter().for_each(|it| blotter.note(Tone::Plain, line(it)));
                blotter.note(Tone::Plain, format!("balances: {}", list.len()));
            }
            Err(ListError::Refused(it)) => {
                let text = match it.reason {
                    BusinessRejectReason::ConditionallyRequiredFieldMissing => {
                        "refused: name an account, as in `balances 7` or with --account".into()
                    }
                    _ => refused(&it),
                };
                blotter.note(Tone::Refusal, text);
            }
            Err(other) => return Err(other.into()),
        }
        Ok(())
    }

    /// Ends this run's subscription, which would outlast it in the session.
    pub(super) fn stop_watching(&mut self) {
        if self.is_watching {
            // A client that takes no request has no session left to change.
            let _ = self.client.ask_balances(Balances::all(REQUEST).unsubscribe(), 0);
        }
    }
}

pub(super) fn line(it: &Balance) -> String {
    let available = money(it.available, &it.asset);
    let held = it.held.decimal(it.asset.decimals);
    format!("account {}: {available} available, {held} held", it.account)
}

/// The words that end a funded fill or bust, as `, fee 0.2 USD`.
pub(super) fn fee(settlement: Option<Settlement>) -> String {
    settlement.map(|it| format!(", fee {}", money(it.fee, &it.quote))).unwrap_or_default()
}

fn money(units: Money, asset: &Asset) -> String {
    format!("{} {}", units.decimal(asset.decimals), printable(asset.name.as_str()))
}
