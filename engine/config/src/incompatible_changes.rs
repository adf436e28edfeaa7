//! Names the configuration keys whose change makes an existing log unusable.
//!
//! Inputs -> outputs: the log's configuration and the current one -> one sentence for each
//! instrument or convention that differs.
//! Not here: whether the log may be served (the pipeline decides by a digest); limits, which may
//! grow, and which are recorded in the log itself.

use gavel_contract::{BookPlan, Conventions, SymbolSpec};

/// The instruments and conventions that differ, each with its key and both values.
#[must_use]
pub fn changes(log: &BookPlan, given: &BookPlan) -> Vec<String> {
    let mut found = Vec::new();
    for there in &log.symbols {
        let id = there.symbol;
        match given.symbols.iter().find(|here| here.symbol == id) {
            None => found.push(format!("symbol {id} is in the log and not in the configuration")),
            Some(here) => {
                found.extend(compare(&keys(there), &keys(here), &format!("symbol {id}: ")));
            }
        }
    }
    if log.symbols.is_empty() && !given.symbols.is_empty() {
        let remedy = "set book.sample_instruments = false, and name no [[symbol]]";
        return vec![format!("the log began without instruments ({remedy})")];
    }
    if given.symbols.is_empty() && !log.symbols.is_empty() {
        found.push("book.sample_instruments = false is only for a new venue".into());
    }
    let is_new = |here: &&SymbolSpec| log.symbols.iter().all(|there| there.symbol != here.symbol);
    let added = given.symbols.iter().filter(is_new).map(|here| here.symbol);
    found.extend(added.map(|id| {
        format!(
            "symbol {id} was added to the configuration after the log began (remove it there: \
             `gavel venue instrument` lists and names symbols)"
        )
    }));
    found.extend(compare(&switches(&log.conventions), &switches(&given.conventions), ""));
    found
}

/// The keys of the conventions that are switched on.
#[must_use]
pub fn conventions_set(conventions: &Conventions) -> Vec<&'static str> {
    switches(conventions).iter().filter(|(_, value)| value == "true").map(|(key, _)| *key).collect()
}

/// A key and its value.
type Key = (&'static str, String);

fn compare(log: &[Key], given: &[Key], whose: &str) -> Vec<String> {
    let pairs = log.iter().zip(given).filter(|((_, there), (_, here))| there != here);
    let say = |((key, there), (_, here)): (&Key, &Key)| {
        format!("{whose}{key} is {here} in the configuration and {there} in the log")
    };
    pairs.map(say).collect()
}

fn keys(spec: &SymbolSpec) -> Vec<Key> {
    vec![
        ("tick", spec.tick.decimal().to_string()),
        ("lot", spec.lot.to_string()),
        ("price_min", spec.price_min.decimal().to_string()),
        ("price_max", spec.price_max.decimal().to_string()),
        ("qty_max", spec.qty_max.to_string()),
        ("qty_scale", spec.qty_scale.to_string()),
        ("stp", crate::stp_name(spec.stp).to_owned()),
        ("protection", spec.protection.decimal().to_string()),
    ]
}

fn switches(conventions: &Conventions) -> Vec<Key> {
    let Conventions {
        refuse_replace_to_filled,
        refuse_replace_that_trades,
        requeue_on_decrease,
        iceberg_keeps_place,
        refuse_stop_beyond_last,
        market_rest_rests,
        post_only_on_entry_only,
        surplus_before_reference,
        band_on_entry_only,
    } = *conventions;
    let named = [
        ("conventions.refuse_replace_to_filled", refuse_replace_to_filled),
        ("conventions.refuse_replace_that_trades", refuse_replace_that_trades),
        ("conventions.requeue_on_decrease", requeue_on_decrease),
        ("conventions.iceberg_keeps_place", iceberg_keeps_place),
        ("conventions.refuse_stop_beyond_last", refuse_stop_beyond_last),
        ("conventions.market_rest_rests", market_rest_rests),
        ("conventions.post_only_on_entry_only", post_only_on_entry_only),
        ("conventions.surplus_before_reference", surplus_before_reference),
        ("conventions.band_on_entry_only", band_on_entry_only),
    ];
    named.into_iter().map(|(key, is_set)| (key, is_set.to_string())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Settings;
    use gavel_types::Price;

    #[test]
    fn every_key_that_differs_is_named_with_both_values() {
        let log = Settings::embedded().plan.book;
        assert_eq!(changes(&log, &log), [""; 0]);
        let mut given = log.clone();
        given.symbols[1].tick = Price(250_000_000);
        given.symbols[1].lot.0 = 5;
        given.symbols[3].symbol.0 = 9;
        given.conventions.market_rest_rests = true;
        let expected = [
            "symbol 2: tick is 0.25 in the configuration and 0.0001 in the log",
            "symbol 2: lot is 5 in the configuration and 1 in the log",
            "symbol 4 is in the log and not in the configuration",
            "symbol 9 was added to the configuration after the log began (remove it there: \
             `gavel venue instrument` lists and names symbols)",
            "conventions.market_rest_rests is true in the configuration and false in the log",
        ];
        assert_eq!(changes(&log, &given), expected);
    }
}
