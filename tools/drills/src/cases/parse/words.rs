//! Splits a command into words.
//!
//! Inputs -> outputs: a line -> its positional words in order, and its `name=value` options.
//! Invariants: a word that the parser did not consume is an error.

use anyhow::{Context, Result, anyhow, bail};
use gavel_text::{Separators, Whole, whole};
use gavel_types::Side;
use std::str::FromStr;

/// The unconsumed positional words and options of a command.
pub(super) struct Words<'a> {
    plain: std::vec::IntoIter<&'a str>,
    named: Vec<(&'a str, &'a str)>,
}

impl<'a> Words<'a> {
    pub(super) fn of(text: &'a str) -> Self {
        let (named, plain): (Vec<_>, Vec<_>) =
            text.split_whitespace().partition(|word| word.contains('='));
        let named = named.into_iter().filter_map(|word| word.split_once('=')).collect();
        Self { plain: plain.into_iter(), named }
    }

    pub(super) fn next(&mut self) -> Option<&'a str> {
        self.plain.next()
    }

    pub(super) fn word(&mut self, what: &str) -> Result<&'a str> {
        self.next().with_context(|| format!("{what} is missing"))
    }

    pub(super) fn number<N: Whole>(&mut self, what: &str) -> Result<N> {
        number(self.word(what)?, what)
    }

    /// Consumes the next word if it equals `word`.
    pub(super) fn takes(&mut self, word: &str) -> bool {
        let is_next = self.plain.as_slice().first() == Some(&word);
        if is_next {
            self.plain.next();
        }
        is_next
    }

    /// True if a positional word is left.
    pub(super) fn has_more(&self) -> bool {
        !self.plain.as_slice().is_empty()
    }

    pub(super) fn side(&mut self) -> Result<Side> {
        match self.word("a side")? {
            "B" => Ok(Side::Buy),
            "S" => Ok(Side::Sell),
            other => bail!("a side is B or S, not {other:?}"),
        }
    }

    pub(super) fn qty_at_price(&mut self) -> Result<(i64, Option<i64>)> {
        let word = self.word("a quantity at a price")?;
        let (qty, price) = word.split_once('@').context("a quantity at a price has an @")?;
        let price = if price == "MKT" { None } else { Some(number(price, "a price")?) };
        Ok((number(qty, "a quantity")?, price))
    }

    pub(super) fn bound(&mut self) -> Result<Option<i64>> {
        match self.word("a bound")? {
            "-" => Ok(None),
            price => Ok(Some(number(price, "a bound")?)),
        }
    }

    pub(super) fn option<T>(&mut self, name: &str) -> Result<Option<T>>
    where
        T: FromStr,
    {
        let Some(at) = self.named.iter().position(|(found, _)| *found == name) else {
            return Ok(None);
        };
        let (_, value) = self.named.remove(at);
        value.parse().map(Some).map_err(|_| anyhow!("{name}= has no value {value:?}"))
    }

    pub(super) fn done(mut self) -> Result<()> {
        let more = self.next().or(self.named.first().map(|(name, _)| *name));
        more.map_or(Ok(()), |word| Err(anyhow!("{word:?} is not understood here")))
    }
}

pub(super) fn number<N: Whole>(word: &str, what: &str) -> Result<N> {
    whole(word, Separators::Typed).with_context(|| format!("{what} is not {word:?}"))
}
