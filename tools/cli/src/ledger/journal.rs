//! Writes postings as a journal for hledger, with the balances after them as assertions.
//!
//! Inputs -> outputs: postings and balances as JSON lines -> the journal, on standard output.
//! Invariants: a user's text stands only in a transaction's comment, as the value of one tag.
//! Limits: memory holds three sums for each balance, and no posting.

use anyhow::{Context, Result};
use gavel_text::printable;
use gavel_types::{Account, Money, Name};
use gavel_venue::Amount;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufWriter, Stdout, Write, stdout};

/// A posting, or a balance.
#[derive(serde::Deserialize)]
struct Row<'a> {
    account: &'a str,
    asset: &'a str,
    #[serde(alias = "total")]
    amount: &'a str,
    time: Option<&'a str>,
    kind: Option<&'a str>,
    part: Option<&'a str>,
    trade_id: Option<&'a str>,
    symbol: Option<String>,
    id: Option<String>,
    number: Option<&'a str>,
    cursor: Option<&'a str>,
    author: Option<String>,
    reason: Option<String>,
}

/// The sums that are kept of a balance.
#[derive(Clone, Copy)]
pub(crate) enum Sum {
    Opening,
    Posted,
    Closing,
}

/// An account and the name of an asset.
type Key = (Account, [u8; 12]);

pub(crate) struct Journal {
    out: BufWriter<Stdout>,
    sums: BTreeMap<Key, [Amount; 3]>,
    /// The balances that have a posting.
    posted: BTreeSet<Key>,
    /// The cursor of the transaction that is being written.
    cursor: String,
    /// The dates of the first and the last transaction.
    dates: Option<[String; 2]>,
}

const TOO_LARGE: &str = "a sum has more digits than 128 bits hold";

impl Journal {
    pub(crate) fn new() -> Self {
        Self {
            out: BufWriter::new(stdout()),
            sums: BTreeMap::new(),
            posted: BTreeSet::new(),
            cursor: String::new(),
            dates: None,
        }
    }

    /// Adds each row's amount, times `sign`, to one sum of its balance.
    pub(crate) fn count(&mut self, lines: &str, sum: Sum, sign: i128) -> Result<()> {
        lines.lines().try_for_each(|line| self.add(&serde_json::from_str(line)?, sum, sign))
    }

    fn add(&mut self, row: &Row<'_>, sum: Sum, sign: i128) -> Result<()> {
        let (digits, decimals) =
            Money::parse_signed(row.amount).context("the node has sent no amount")?;
        let key = (Account(row.account.parse()?), Name::cut(row.asset).0);
        self.posted.extend(matches!(sum, Sum::Posted).then_some(key));
        let sum = &mut self.sums.entry(key).or_insert([Amount::default(); 3])[sum as usize];
        *sum = sum.plus(Amount::new(sign * digits.get(), decimals)).context(TOO_LARGE)?;
        Ok(())
    }

    /// Writes postings. Those with one cursor are one transaction.
    pub(crate) fn post(&mut self, lines: &str) -> Result<()> {
        for line in lines.lines() {
            let row: Row<'_> = serde_json::from_str(line)?;
            if row.cursor != Some(&self.cursor) {
                self.begin(&row)?;
            }
            let account = account(Account(row.account.parse()?));
            let part = row.part.unwrap_or("");
            writeln!(self.out, "    {account}  {} {}  ; {part}", row.amount, commodity(row.asset))?;
            self.add(&row, Sum::Posted, 1)?;
        }
        Ok(())
    }

    fn begin(&mut self, row: &Row<'_>) -> Result<()> {
        let (date, time) =
            row.time.and_then(|it| it.split_once('T')).context("a row has no time")?;
        self.dates.get_or_insert_with(|| [date.into(), String::new()])[1] = date.into();
        self.cursor = row.cursor.unwrap_or_default().into();
        let words = Vec::from_iter(row.kind.into_iter().chain(row.trade_id)).join(" ");
        write!(self.out, "\n{date} {words}  ; time: {time}")?;
        let tags = [
            ("number", row.number),
            ("symbol", row.symbol.as_deref()),
            ("id", row.id.as_deref()),
            ("author", row.author.as_deref()),
            ("reason", row.reason.as_deref()),
        ];
        for (tag, text) in tags.into_iter().filter_map(|(tag, text)| Some((tag, text?))) {
            write!(self.out, ", {tag}: {}", tag_value(text))?;
        }
        Ok(writeln!(self.out)?)
    }

    /// Takes each opening balance to be the closing one less its postings.
    pub(crate) fn derive_opening(&mut self) -> Result<()> {
        self.sums.values_mut().try_for_each(|[opening, posted, closing]| {
            closing.minus(*posted).map(|it| *opening = it).context(TOO_LARGE)
        })
    }

    /// Writes the opening balances and the assertions. `date` is for a journal without postings.
    pub(crate) fn finish(mut self, date: &str) -> Result<()> {
        let [first, last] = self.dates.unwrap_or([date.into(), date.into()]);
        let all = self.sums.iter().filter(|(key, sums)| {
            key.0 != Account(0)
                && (self.posted.contains(key) || !sums.iter().all(|it| it.is_zero()))
        });
        let all =
            all.map(|((id, asset), sums)| (account(*id), commodity(Name(*asset).as_str()), sums));
        for (account, asset, [opening, ..]) in all.clone() {
            let opposite = Amount::default().minus(*opening).context(TOO_LARGE)?;
            if !opening.is_zero() {
                writeln!(self.out, "\n{first} opening balance\n    {account}  {opening} {asset}")?;
                writeln!(self.out, "    opening  {opposite} {asset}")?;
            }
        }
        writeln!(self.out, "\n{last} closing balances")?;
        for (account, asset, [.., closing]) in all {
            writeln!(self.out, "    {account}  0 {asset} = {closing} {asset}")?;
        }
        Ok(self.out.flush()?)
    }
}

/// A comma ends a tag's value, and what follows could be read as another tag.
fn tag_value(text: &str) -> String {
    printable(text).replace(',', ";")
}

fn account(id: Account) -> String {
    match id {
        Account(0) => "outside".into(),
        Account::FEES => "venue:fees".into(),
        _ => format!("accounts:{id}"),
    }
}

fn commodity(asset: &str) -> String {
    if asset.bytes().all(|it| it.is_ascii_alphabetic()) {
        asset.into()
    } else {
        format!("\"{asset}\"")
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_reason_adds_no_tag() {
        assert_eq!(super::tag_value("late, author: eve\n2027"), "late; author: eve\\n2027");
    }
}
