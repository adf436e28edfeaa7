//! The custodian's own books: the transfers that it has sent, and what it was answered.
//!
//! Invariants checked: an id has one outcome, at the order port and by `gavel ledger` alike; the
//! log has that outcome, and a node has it under the id, with its author and its reason;
//! each asset's supply is what the custodian has paid in and not out.

use super::clearing;
use super::money::Accounts;
use super::site::{self, CUSTODIAN, Site};
use anyhow::{Context, Result, ensure};
use gavel_api::lock;
use gavel_contract::Ledger;
use gavel_types::TransferKind::{self, Complete, Deposit, Move, Release, Reserve, Withdraw};
use gavel_types::{Account, Asset, AssetId, Random, Transfer, TransferReport, TransferResult};

/// The assets of assets.toml, with the decimals in which a usual order needs about 30.
const ASSETS: [(&str, u8); 3] = [("USD", 1), ("GOLD", 3), ("WASTE", 0)];
/// The firms' default accounts, one of each range, and the fee account.
const ACCOUNTS: [u32; 9] = [101, 101, 201, 201, 301, 401, 151, 251, Account::FEES.0];
/// The largest deposit, in those decimals. It keeps funds scarce.
const DEPOSIT_MAX: u64 = 500;
/// How many of the last transfers may be repeated.
const RECENT_MAX: usize = 64;
/// How many of the last transfers are entered again after a rollback; a sender's window has more.
const REENTRIES_MAX: usize = 16_000;
const DONE: &str = "done";
/// The admin API's word for a refusal that the order port calls `Owes`.
const FROZEN: &str = "frozen";
/// The reason of the transfers that are made by `gavel ledger`.
const REASON: &str = "drill";

struct Payment {
    transfer: Transfer,
    /// The reservation that this ends, as a place in [`Custody::sent`].
    ends: Option<usize>,
    /// The first answer, as [`word`] writes it.
    outcome: Option<String>,
}

#[derive(Default)]
pub(super) struct Custody {
    /// A transfer's place is its number if that is odd, and otherwise its text id.
    sent: Vec<Payment>,
    /// The places of the reservations that are done, and that no transfer ends yet.
    reserved: Vec<usize>,
    /// Describes the first id that got two outcomes.
    wrong: Option<String>,
    /// The number of transfers that rollbacks have undone.
    pub(super) reentered: usize,
}

/// The verb of `gavel ledger` for a kind.
pub(super) fn verb(kind: TransferKind) -> String {
    if kind == Move { "transfer".into() } else { format!("{kind:?}").to_lowercase() }
}

fn word(result: TransferResult) -> String {
    format!("{result:?}").to_lowercase()
}

impl Custody {
    /// A new transfer of any kind, or a repeat.
    pub(super) fn next(&mut self, random: &mut Random) -> Transfer {
        let at = match random.below(5) {
            0 if !self.sent.is_empty() => self.recent(random),
            0..3 => self.add(Deposit, random),
            _ => self.add(random.pick(&[Withdraw, Move, Reserve, Complete, Release]), random),
        };
        // A repeat at the order port could overtake a reversal, and make a withdrawal of it.
        let at = if self.sent[at].transfer.is_reversal() { self.add(Deposit, random) } else { at };
        self.sent[at].transfer
    }

    /// Makes up a withdrawal, changes it, and returns its place.
    fn add_withdrawal(
        &mut self,
        random: &mut Random,
        change: impl Fn(Transfer) -> Transfer,
    ) -> usize {
        let at = self.add(Withdraw, random);
        self.sent[at].transfer = change(self.sent[at].transfer);
        at
    }

    fn recent(&self, random: &mut Random) -> usize {
        self.sent.len() - 1 - random.index(self.sent.len().min(RECENT_MAX))
    }

    /// Makes up a transfer, and returns its place.
    fn add(&mut self, kind: TransferKind, random: &mut Random) -> usize {
        let at = self.sent.len();
        let (name, decimals) = random.pick(&ASSETS);
        let (id, number) = if at % 2 == 1 { (CUSTODIAN.into(), at) } else { (at.to_string(), 0) };
        let units = random.between(1, if kind == Deposit { DEPOSIT_MAX } else { DEPOSIT_MAX / 4 });
        let account = random.pick(&ACCOUNTS);
        let asset = Asset::new(AssetId(0), name, decimals);
        let mut transfer = Transfer::new(kind, &id, Account(account), units.into(), &asset);
        transfer.number = number as u64;
        // Without an open reservation, a transfer names itself and is refused.
        let ends = matches!(kind, Complete | Release).then(|| self.reserved.pop().unwrap_or(at));
        if let Some(ended) = ends {
            let old = self.sent.get(ended).map_or(transfer, |it| it.transfer);
            let other = Transfer::key(&old.id, old.number);
            transfer = Transfer { kind, id: transfer.id, number: transfer.number, other, ..old };
        } else if kind == Move {
            transfer.other = random.pick(&ACCOUNTS).into();
        }
        self.sent.push(Payment { transfer, ends, outcome: None });
        at
    }

    /// Notes an answer from the order port.
    pub(super) fn hear(&mut self, report: &TransferReport) {
        let at = report.id.as_str().parse().unwrap_or(report.number as usize);
        self.note(at, &word(report.result));
    }

    fn note(&mut self, at: usize, outcome: &str) {
        let owes = word(TransferResult::Owes);
        let outcome = if outcome == FROZEN { &owes } else { outcome };
        let Payment { transfer, outcome: first, .. } = &mut self.sent[at];
        if first.is_none() && outcome == DONE && transfer.kind == Reserve {
            self.reserved.push(at);
        }
        let first = first.get_or_insert(outcome.into());
        if first != outcome {
            self.wrong.get_or_insert(format!("transfer {at} is answered {first}, then {outcome}"));
        }
    }

    /// A transfer's columns in a batch, with their titles.
    fn columns(&self, at: usize) -> [(&'static str, Option<String>); 10] {
        let Payment { transfer: it, ends, .. } = &self.sent[at];
        let ended = ends.map(|at| &self.sent[at].transfer);
        let id = |it: &Transfer| it.id.as_str().to_owned();
        let number = |it: &Transfer| (it.number > 0).then(|| it.number.to_string());
        [
            ("kind", Some(if it.is_reversal() { "reverse".into() } else { verb(it.kind) })),
            ("account", Some(it.account.to_string())),
            ("to", (it.kind == Move).then(|| it.other.to_string())),
            ("amount", Some(it.amount.decimal(it.decimals).to_string())),
            ("asset", Some(it.asset.as_str().into())),
            ("id", (it.number == 0).then(|| id(it))),
            ("sender", (it.number > 0).then(|| id(it))),
            ("number", number(it)),
            ("reservation", ended.map(id)),
            ("reservation-number", ended.and_then(number)),
        ]
    }

    fn command(&self, at: usize) -> String {
        let [kind, account, to, amount, asset, flags @ ..] = self.columns(at);
        let words = [kind, account, to, amount, asset].into_iter().filter_map(|it| it.1);
        let flags = flags.into_iter().filter_map(|(flag, it)| Some(format!("--{flag} {}", it?)));
        format!("ledger {} --reason {REASON} --json", Vec::from_iter(words.chain(flags)).join(" "))
    }

    fn done(&self) -> impl Iterator<Item = (usize, &Transfer)> {
        let done = self.sent.iter().enumerate().filter(|it| it.1.outcome.as_deref() == Some(DONE));
        done.map(|(at, it)| (at, &it.transfer))
    }

    /// Forgets the refusals that a rollback has lost, and returns the batch of what was done.
    fn roll_back(&mut self, log: &Accounts) -> String {
        for lost in self.sent.iter_mut().filter(|it| log.outcome(&it.transfer).is_none()) {
            lost.outcome.take_if(|it| it != DONE);
            self.reentered += usize::from(lost.outcome.is_some());
        }
        let recent = self.done().filter(|(at, _)| at + REENTRIES_MAX >= self.sent.len());
        let rows = recent.map(|(at, _)| self.columns(at).map(|it| it.1.unwrap_or_default()));
        let titles = self.columns(0).map(|it| it.0.to_owned());
        [titles].into_iter().chain(rows).map(|row| row.join(",") + "\n").collect()
    }

    /// Describes the first answer that differs from an earlier one, or from the log.
    pub(super) fn wrong_answer(&self, log: &Accounts) -> Option<String> {
        self.wrong.clone().or_else(|| {
            self.sent.iter().enumerate().find_map(|(at, Payment { transfer, outcome, .. })| {
                let logged = log.outcome(transfer).map(word);
                (*outcome != logged)
                    .then(|| format!("transfer {at} is answered {outcome:?} and logged {logged:?}"))
            })
        })
    }

    /// Describes the first asset of which the ledger has another sum than the custodian.
    pub(super) fn wrong_supply(&self, ledger: &dyn Ledger) -> Option<String> {
        (1..).map_while(|id| ledger.totals(AssetId(id))).find_map(|totals| {
            let asset = totals.asset;
            let supply = totals.supply;
            let own = self.done().filter(|(_, it)| it.asset == asset.name);
            let gains = own.filter_map(|(_, it)| match it.kind {
                Deposit => it.units(&asset),
                Withdraw | Complete => Some(-it.units(&asset)?),
                Move | Reserve | Release => None,
            });
            let held = gains.sum::<i128>();
            let name = asset.name.as_str();
            (held != supply).then(|| format!("the custodian has {held} of {name}, not {supply}"))
        })
    }
}

/// Makes a transfer by `gavel ledger`, and repeats a recent one.
pub(super) fn pay(site: &Site, kind: TransferKind, random: &mut Random) -> Result<()> {
    let new = lock(&site.custody).add(kind, random);
    let old = lock(&site.custody).recent(random);
    for at in [new, old] {
        let outcome = send(site, at)?;
        lock(&site.custody).note(at, &outcome);
    }
    Ok(())
}

/// Books a returned deposit, which no lack of funds and no freeze may hinder.
pub(super) fn reverse(site: &Site, random: &mut Random) -> Result<()> {
    let at = lock(&site.custody).add_withdrawal(random, |it| it.with_reversal(true));
    let outcome = send(site, at)?;
    lock(&site.custody).note(at, &outcome);
    ensure!(outcome == DONE, "a reversal is answered {outcome}");
    let told = look_up(site, at)?.joined("kind result author reason");
    ensure!(told == format!("reverse {DONE} local {REASON}"), "a reversal is listed as {told}");
    Ok(())
}

/// Requires that a withdrawal from a frozen account is refused, and is listed so.
pub(super) fn withdraw_frozen(site: &Site, account: Account, random: &mut Random) -> Result<()> {
    let at = lock(&site.custody).add_withdrawal(random, |it| Transfer { account, ..it });
    let outcome = send(site, at)?;
    lock(&site.custody).note(at, &outcome);
    let listed = look_up(site, at)?.joined("result");
    ensure!(outcome == FROZEN && listed == FROZEN, "it is answered {outcome} and listed {listed}");
    Ok(())
}

/// The row that `gavel ledger transfers` has for a transfer's id.
fn look_up(site: &Site, at: usize) -> Result<clearing::Row> {
    let Transfer { id, number, .. } = lock(&site.custody).sent[at].transfer;
    let number = if number == 0 { String::new() } else { format!(" --number {number}") };
    let words = format!("ledger transfers --id {}{number} --format jsonl", id.as_str());
    let mut rows = clearing::rows(&site.insist(&words)?)?;
    ensure!(rows.len() == 1, "`gavel {words}` has {} rows", rows.len());
    Ok(rows.remove(0))
}

/// Repeats a transfer's command until its outcome is known.
fn send(site: &Site, at: usize) -> Result<String> {
    let words = lock(&site.custody).command(at);
    site.note(&format!("gavel {words}"));
    let output = site::retry(|| {
        let output = site.output(&words)?;
        let why = String::from_utf8_lossy(&output.stderr);
        ensure!(matches!(output.status.code(), Some(0 | 1)), "`gavel {words}` fails: {why}");
        Ok(output)
    })?;
    let answer: serde_json::Value = serde_json::from_slice(&output.stdout)?;
    let result = answer["result"].as_str().filter(|it| (*it == DONE) == output.status.success());
    let wrong = || format!("`gavel {words}` ends with {} and {answer}", output.status);
    Ok(result.with_context(wrong)?.replace('_', ""))
}

/// Takes the manual's steps after a rollback. A withdrawal must wait for them.
pub(super) fn reconcile(site: &Site, log: &Accounts, random: &mut Random) -> Result<()> {
    let withdrawal = lock(&site.custody).add(Withdraw, random);
    let early = send(site, withdrawal)?;
    ensure!(early == word(TransferResult::Unreconciled), "an early withdrawal is answered {early}");
    std::fs::write(site.dir.join("paid.csv"), lock(&site.custody).roll_back(log))?;
    site.insist("ledger batch paid.csv --reenter --reason rollback")?;
    site.insist("ledger reconcile")?;
    let outcome = send(site, withdrawal)?;
    lock(&site.custody).note(withdrawal, &outcome);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_contract::TransferOutcome;

    #[test]
    fn a_lost_transfer_and_a_second_outcome_are_found() {
        let mut custody = Custody::default();
        let mut log = Accounts::default();
        let transfer = custody.next(&mut Random::new(1));
        let result = TransferResult::Done;
        custody.hear(&TransferReport::of(&transfer, result, false));
        assert!(custody.wrong_answer(&log).unwrap().ends_with("logged None"));
        log.note_transfer(&transfer, TransferOutcome::new(result));
        assert_eq!(custody.wrong_answer(&log), None);
        custody.hear(&TransferReport::of(&transfer, TransferResult::Owes, true));
        assert!(custody.wrong_answer(&log).unwrap().ends_with("done, then owes"));
    }
}
