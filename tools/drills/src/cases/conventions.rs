//! The matching conventions in which venues differ: Gavel's choice, its reason, and the
//! alternative.
//!
//! Inputs -> outputs: names of options -> [`Conventions`]; the table as text or JSON.
//! Invariants: there is a row for each field of [`Conventions`].
//! Not here: the matching rules (gavel-book's RULES.md).

use anyhow::{Context, Result};
use gavel_contract::Conventions;
use serde_json::{Value, json};

/// One rule in which venues differ.
pub(super) struct Convention {
    /// The name of the option that selects the alternative.
    pub(super) option: &'static str,
    /// Gavel's default behaviour.
    pub(super) choice: &'static str,
    why: &'static str,
    /// The behaviour with the option set.
    instead: &'static str,
    /// The option's field.
    field: fn(&mut Conventions) -> &mut bool,
}

impl Convention {
    /// Returns `of` with this option toggled.
    pub(super) fn turned(&self, mut of: Conventions) -> Conventions {
        let field = (self.field)(&mut of);
        *field = !*field;
        of
    }

    /// Whether the option is on.
    pub(super) fn is_on(&self, mut of: Conventions) -> bool {
        *(self.field)(&mut of)
    }
}

pub(super) const TABLE: &[Convention] = &[
    Convention {
        option: "refuse_replace_to_filled",
        choice: "a replace to the filled quantity or less cancels the order",
        why: "OrderQty is a total in FIX, so nothing is left to trade",
        instead: "such a replace is refused (BAD_QTY)",
        field: |of| &mut of.refuse_replace_to_filled,
    },
    Convention {
        option: "refuse_replace_that_trades",
        choice: "a replace to a price that trades does trade",
        why: "the client chose that price; post-only exists for orders that must rest",
        instead: "such a replace is refused (POST_ONLY)",
        field: |of| &mut of.refuse_replace_that_trades,
    },
    Convention {
        option: "requeue_on_decrease",
        choice: "a replace to a lower quantity at the same price keeps its priority",
        why: "as at CME: a decrease does not harm the orders behind it",
        instead: "it goes to the end of its queue",
        field: |of| &mut of.requeue_on_decrease,
    },
    Convention {
        option: "iceberg_keeps_place",
        choice: "an iceberg's refill goes to the end of its queue",
        why: "as at CME and Xetra: hidden quantity earns no time priority",
        instead: "the refill keeps the iceberg's priority",
        field: |of| &mut of.iceberg_keeps_place,
    },
    Convention {
        option: "refuse_stop_beyond_last",
        choice: "a stop order whose price the last trade has reached triggers at once",
        why: "a protective stop must not be refused because of a trade just before it arrived",
        instead: "such a stop order is refused (PRICE)",
        field: |of| &mut of.refuse_stop_beyond_last,
    },
    Convention {
        option: "market_rest_rests",
        choice: "what is left of a market order is cancelled",
        why: "a market order asks for immediate execution",
        instead: "it rests at the price of its last trade",
        field: |of| &mut of.market_rest_rests,
    },
    Convention {
        option: "post_only_on_entry_only",
        choice: "a replace of a post-only order to a price that trades is refused",
        why: "a post-only order should not take liquidity through an amendment",
        instead: "it trades: post-only counts when an order comes in",
        field: |of| &mut of.post_only_on_entry_only,
    },
    Convention {
        option: "surplus_before_reference",
        choice: "where an auction may choose among prices it takes the nearest to the reference",
        why: "the smallest price move; a surplus does not say how far the price should move",
        instead: "as at Xetra and LSE: the highest of them if bids are left over, the lowest if \
            asks are",
        field: |of| &mut of.surplus_before_reference,
    },
    Convention {
        option: "band_on_entry_only",
        choice: "no trade is outside the band, and a new band cancels the orders beyond it",
        why: "an order from before a split must not trade at its old price",
        instead: "the band bounds only the prices of new orders",
        field: |of| &mut of.band_on_entry_only,
    },
];

/// The option that decides the outcome of a replace to quantity zero.
pub(super) const REPLACE_TO_NOTHING: &Convention = &TABLE[0];

/// The conventions that `--with` names; None if it names none, so that each case tries its own.
pub(super) fn chosen(names: &[String]) -> Result<Option<Conventions>> {
    let mut all = Conventions::default();
    for name in names.iter().filter(|name| *name != OWN) {
        let one = TABLE.iter().find(|one| one.option == name.as_str());
        let one = one.with_context(|| format!("there is no convention {name:?}: see --list"))?;
        *(one.field)(&mut all) = true;
    }
    Ok((!names.is_empty()).then_some(all))
}

/// The name in `--with` for Gavel's defaults.
const OWN: &str = "own";

/// The names of the options that are on, joined by `+`.
pub(super) fn named(of: Conventions) -> String {
    let on: Vec<_> = TABLE.iter().filter(|one| one.is_on(of)).map(|one| one.option).collect();
    if on.is_empty() { "Gavel's own".to_owned() } else { on.join("+") }
}

pub(super) fn as_text() -> String {
    let entry = |Convention { option, choice, why, instead, .. }: &Convention| {
        format!("{option}\n  Gavel:   {choice}\n  why:     {why}\n  option:  {instead}\n\n")
    };
    let entries: String = TABLE.iter().map(entry).collect();
    entries + "An option is a field of the machine's Plan (gavel_contract::Conventions).\n"
}

pub(super) fn as_json() -> Value {
    let row = |one: &Convention| {
        let Convention { option, choice, why, instead, .. } = one;
        json!({ "option": option, "gavel": choice, "why": why, "instead": instead })
    };
    json!({ "conventions": TABLE.iter().map(row).collect::<Vec<_>>() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_field_has_its_row() {
        // A new field of `Conventions` stops this from compiling, as a reminder to add its row.
        let Conventions {
            refuse_replace_to_filled: _,
            refuse_replace_that_trades: _,
            requeue_on_decrease: _,
            iceberg_keeps_place: _,
            refuse_stop_beyond_last: _,
            market_rest_rests: _,
            post_only_on_entry_only: _,
            surplus_before_reference: _,
            band_on_entry_only: _,
        } = Conventions::default();
        assert_eq!(TABLE.len(), 9);
        let all = TABLE.iter().fold(Conventions::default(), |all, one| one.turned(all));
        let text = format!("{all:?}");
        for one in TABLE {
            assert!(text.contains(&format!("{}: true", one.option)), "{text}");
            assert!(as_text().contains(one.option));
        }
        let names: Vec<String> = TABLE.iter().map(|one| one.option.to_owned()).collect();
        assert_eq!(chosen(&names).unwrap(), Some(all));
        assert_eq!(chosen(&["own".to_owned()]).unwrap(), Some(Conventions::default()));
        assert_eq!(chosen(&[]).unwrap(), None);
        assert!(chosen(&["mine".to_owned()]).is_err());
        assert_eq!(named(Conventions::default()), "Gavel's own");
        assert_eq!(REPLACE_TO_NOTHING.option, "refuse_replace_to_filled");
    }
}
