//! Parses a case's order commands.
//!
//! Inputs -> outputs: the words of a command -> the command.
//! Invariants: a word that is not understood, or contradicts another one, is refused.
//! Not here: administrative commands (steering.rs).
//! Source: the README of the case format. DAY, SLIDE, min=, stp=decrement and AMEND are Gavel's
//! extensions.

use super::steering::Steering;
use super::words::{Words, number};
use anyhow::{Context, Result, bail, ensure};
use gavel_types::{Side, StpInstruction, TimeInForce};
use std::str::FromStr;

/// One command of a case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::cases) enum Command {
    New(NewCase),
    /// A market order that fills completely within a total cost, or not at all.
    Budget {
        id: u64,
        side: Side,
        qty: i64,
        budget: i64,
        account: u32,
    },
    /// Cancels an order.
    Cancel {
        id: u64,
        account: Option<u32>,
    },
    /// Lowers an order's open quantity.
    Reduce {
        id: u64,
        by: i64,
        account: Option<u32>,
    },
    /// Changes an order's price, and keeps its open quantity.
    Move {
        id: u64,
        price: i64,
        account: Option<u32>,
    },
    /// Changes an order's price and open quantity.
    Replace {
        id: u64,
        qty: i64,
        price: i64,
        account: Option<u32>,
    },
    /// Advances the clock to this time (ns).
    Time(u64),
    /// A FIX replace: the quantity is the total including fills. A stop order without a limit has
    /// no price.
    Amend(AmendCase),
    /// An administrative command.
    Steer(Steering),
}

/// A replace with every attribute that FIX allows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::cases) struct AmendCase {
    pub(in crate::cases) id: u64,
    pub(in crate::cases) total: i64,
    pub(in crate::cases) price: Option<i64>,
    pub(in crate::cases) stop: Option<i64>,
    /// None keeps the order's time in force.
    pub(in crate::cases) tif: Option<TimeInForce>,
    pub(in crate::cases) is_requeued: bool,
    pub(in crate::cases) account: Option<u32>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::cases) struct NewCase {
    pub(in crate::cases) id: u64,
    pub(in crate::cases) side: Side,
    pub(in crate::cases) qty: i64,
    /// None for a market order.
    pub(in crate::cases) price: Option<i64>,
    pub(in crate::cases) tif: TimeInForce,
    pub(in crate::cases) is_post_only: bool,
    /// Post-only, repriced to one tick short of the opposite best price if it would trade.
    pub(in crate::cases) is_sliding: bool,
    pub(in crate::cases) is_all_or_none: bool,
    /// The expiry time.
    pub(in crate::cases) expires: Option<u64>,
    pub(in crate::cases) account: u32,
    pub(in crate::cases) stop: Option<i64>,
    pub(in crate::cases) stp: Option<StpInstruction>,
    /// The displayed quantity of an iceberg order.
    pub(in crate::cases) show: Option<i64>,
    /// The least quantity that must trade on entry.
    pub(in crate::cases) min: Option<i64>,
}

impl FromStr for Command {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> Result<Self> {
        let mut words = Words::of(text);
        let verb = words.word("a command")?;
        let command = match verb {
            "NEW" => Self::New(new_order(&mut words)?),
            "FOKB" => Self::Budget {
                id: words.number("an id")?,
                side: words.side()?,
                qty: words.number("a quantity")?,
                budget: words.option("budget")?.context("budget= is missing")?,
                account: words.option("acct")?.unwrap_or(1),
            },
            "CANCEL" => Self::Cancel { id: words.number("an id")?, account: words.option("acct")? },
            "REDUCE" => Self::Reduce {
                id: words.number("an id")?,
                by: words.number("by how much")?,
                account: words.option("acct")?,
            },
            "MOVE" => Self::Move {
                id: words.number("an id")?,
                price: words.number("a price")?,
                account: words.option("acct")?,
            },
            "REPLACE" => {
                let id = words.number("an id")?;
                let (qty, price) = words.qty_at_price()?;
                let price = price.context("a replace needs a price")?;
                Self::Replace { id, qty, price, account: words.option("acct")? }
            }
            "TIME" => Self::Time(words.number("a time")?),
            "AMEND" => Self::Amend(amend(&mut words)?),
            other => Self::Steer(
                Steering::read(other, &mut words)?
                    .with_context(|| format!("there is no command {other:?}"))?,
            ),
        };
        words.done()?;
        Ok(command)
    }
}

fn new_order(words: &mut Words<'_>) -> Result<NewCase> {
    let id = words.number("an id")?;
    let side = words.side()?;
    let (qty, price) = words.qty_at_price()?;
    let mut new = NewCase {
        id,
        side,
        qty,
        price,
        tif: TimeInForce::Gtc,
        is_post_only: false,
        is_sliding: false,
        is_all_or_none: false,
        expires: None,
        account: words.option("acct")?.unwrap_or(1),
        stop: words.option("stop")?,
        stp: stp(words)?,
        // `show=0` means that the whole order is displayed.
        show: words.option("show")?.filter(|&show| show != 0),
        min: words.option("min")?,
    };
    let mut tif = None;
    while let Some(word) = words.next() {
        match word {
            "POST" => new.is_post_only = true,
            "SLIDE" => new.is_sliding = true,
            "AON" => new.is_all_or_none = true,
            other => match other.strip_prefix("GTD:") {
                // `GTD:0` means no expiry.
                Some(time) => {
                    let time: u64 = number(time, "a time")?;
                    new.expires = (time != 0).then_some(time);
                }
                None => time_in_force(&mut tif, other)?,
            },
        }
    }
    new.tif = tif.unwrap_or(new.tif);
    Ok(new)
}

fn time_in_force(tif: &mut Option<TimeInForce>, word: &str) -> Result<()> {
    let said = match word {
        "GTC" => TimeInForce::Gtc,
        "DAY" => TimeInForce::Day,
        "IOC" => TimeInForce::Ioc,
        "FOK" => TimeInForce::Fok,
        _ => bail!("unknown order attribute {word:?}"),
    };
    let before = tif.replace(said);
    ensure!(before.is_none(), "a second time in force, {word:?}");
    Ok(())
}

fn amend(words: &mut Words<'_>) -> Result<AmendCase> {
    let id = words.number("an id")?;
    let (total, price) = words.qty_at_price()?;
    let stop = words.option("stop")?;
    let account = words.option("acct")?;
    let mut tif = None;
    let mut is_requeued = false;
    while let Some(word) = words.next() {
        match word {
            "REQUEUE" => is_requeued = true,
            other => time_in_force(&mut tif, other)?,
        }
    }
    Ok(AmendCase { id, total, price, stop, tif, is_requeued, account })
}

/// Self-trade prevention: which order is cancelled when both belong to one account.
fn stp(words: &mut Words<'_>) -> Result<Option<StpInstruction>> {
    Ok(match words.option::<String>("stp")?.as_deref() {
        None => None,
        Some("oldest") => Some(StpInstruction::CancelResting),
        Some("newest") => Some(StpInstruction::CancelAggressor),
        Some("both") => Some(StpInstruction::CancelBoth),
        Some("decrement") => Some(StpInstruction::Decrement),
        Some(other) => bail!("stp= has no value {other:?}"),
    })
}
