//! Runs one case.
//!
//! Inputs -> outputs: a case -> whether it agrees, and under which conventions.
//! Invariants: the fast and the reference book get the same records; after each, their reports,
//! live orders and digests must be equal.
//! Limits: as many live orders as the case enters.
//! Not here: converting commands and reports (adapter.rs, events.rs).

use super::adapter::{Adapter, PRICE_MAX, PRICE_MIN, SYMBOL};
use super::conventions::{REPLACE_TO_NOTHING, TABLE};
use super::needs;
use super::parse::{Case, Command, Step};
use gavel_book::reference_book::ReferenceBook;
use gavel_book::{Book, LiveOrder};
use gavel_contract::{BookPlan, Conventions, Machine, SymbolSpec};
use gavel_types::{LogRecord, Price, Qty, Report, Side, StpInstruction};

#[derive(Clone, Debug)]
pub(super) enum Verdict {
    /// The case passed; with the conventions, if they are not Gavel's defaults.
    Passed(Option<Conventions>),
    /// The first mismatch under the first conventions that were tried.
    Failed { line: usize, command: String, got: String, want: String },
    /// The case needs this unsupported feature.
    Skipped(String),
}

/// Runs a case under the chosen conventions. With none chosen it tries Gavel's defaults and then,
/// if the case depends on a convention, each alternative. A case that needs an unknown feature may
/// pass, but never counts as failed.
pub(super) fn judge(case: &Case, chosen: Option<Conventions>) -> Verdict {
    let unknown = case.needs.iter().find(|need| !needs::is_known(need));
    let tried = chosen.map_or_else(|| to_try(case), |one| vec![one]);
    match (play_all(case, &tried), unknown) {
        (Verdict::Failed { .. }, Some(need)) => Verdict::Skipped(need.clone()),
        (verdict, _) => verdict,
    }
}

fn play_all(case: &Case, tried: &[Conventions]) -> Verdict {
    if let Some((line, error)) = &case.unread {
        let command = String::new();
        let got = error.clone();
        return Verdict::Failed { line: *line, command, got, want: "a command".to_owned() };
    }
    let mut first = None;
    for &conventions in tried {
        match play(case, conventions) {
            Ok(()) => {
                let differs = conventions != Conventions::default();
                return Verdict::Passed(differs.then_some(conventions));
            }
            Err(mismatch) => first = first.or(Some(mismatch)),
        }
    }
    first.expect("at least one set of conventions is tried")
}

/// The conventions to try, in order: Gavel's defaults, each single option, and for a case with a
/// `conv` line each pair. The case format rejects a replace to quantity zero, so a case that has
/// one starts with that option set.
fn to_try(case: &Case) -> Vec<Conventions> {
    let own = Conventions::default();
    let to_nothing = |step: &Step| match step {
        Step::Do { command: Command::Replace { qty, .. }, .. } => *qty <= 0,
        _ => false,
    };
    let first =
        if case.steps.iter().any(to_nothing) { REPLACE_TO_NOTHING.turned(own) } else { own };
    let mut all = vec![first];
    all.extend(TABLE.iter().map(|one| one.turned(first)));
    if case.has_convention {
        for (at, one) in TABLE.iter().enumerate() {
            all.extend(TABLE[at + 1..].iter().map(|other| other.turned(one.turned(first))));
        }
    }
    all
}

/// Fails with the first line of the case whose expectation is not met.
fn play(case: &Case, conventions: Conventions) -> Result<(), Verdict> {
    let plan = plan(case, conventions);
    let mut pair = Pair::new(&plan);
    let mut adapter = Adapter::new(plan.symbols[0].clone());
    let mut last = "the opening";
    let mismatch = |line, command: &str, got, want: &str| {
        let command = command.to_owned();
        let want = want.to_owned();
        Err(Verdict::Failed { line, command, got, want })
    };
    if let Err(differ) = pair.apply(&adapter.opening()) {
        return mismatch(0, last, differ, AGREE);
    }
    for step in &case.steps {
        match step {
            Step::Do { line, text, command, events } => {
                last = text;
                let reports = match pair.apply(&adapter.record(command)) {
                    Ok(reports) => reports,
                    Err(differ) => return mismatch(*line, text, differ, AGREE),
                };
                let got = adapter.events(text.split(' ').next().unwrap_or_default(), &reports);
                if let Some(want) = events
                    && !agrees(command, &got, want)
                {
                    return mismatch(*line, text, got.join(" ; "), &want.join(" ; "));
                }
            }
            Step::Book { line, levels } => {
                let got = pair.levels();
                if got != *levels {
                    return mismatch(*line, last, got, levels);
                }
            }
        }
    }
    Ok(())
}

/// The events of a TIME command are compared as a set: Gavel expires orders by expiry time, and the
/// format's interpreter by order of entry.
fn agrees(command: &Command, got: &[String], want: &[String]) -> bool {
    if !matches!(command, Command::Time(_)) {
        return got == want;
    }
    let sorted = |events: &[String]| {
        let mut events = events.to_vec();
        events.sort();
        events
    };
    sorted(got) == sorted(want)
}

/// The expectation that is shown when the two books differ.
const AGREE: &str = "that the machine and its naive twin agree";

/// A plan with one symbol and just enough order slots. Fewer slots allow larger quantities.
fn plan(case: &Case, conventions: Conventions) -> BookPlan {
    let orders_max = (case.steps.len() as u32 + 1).next_power_of_two().max(64);
    let spec = SymbolSpec {
        symbol: SYMBOL,
        name: "CASE".to_owned(),
        tick: Price(1),
        lot: Qty(1),
        price_min: PRICE_MIN,
        price_max: PRICE_MAX,
        qty_max: Qty(u64::MAX / u64::from(orders_max)),
        qty_scale: 0,
        stp: StpInstruction::Allow,
        protection: Price(0),
    };
    BookPlan {
        symbols: vec![spec],
        // Every command may bring a new account, and so a session; one more is for administration.
        sessions_max: orders_max + 1,
        // Orders far from each other take two pages each.
        pages_max: orders_max * 4,
        conventions,
        ..BookPlan::for_orders(orders_max)
    }
}

/// The fast book and the reference book.
struct Pair {
    fast: Book,
    naive: ReferenceBook,
}

impl Pair {
    fn new(plan: &BookPlan) -> Self {
        Self { fast: Book::new(plan), naive: ReferenceBook::new(plan) }
    }

    /// Applies a record to both books. Returns their reports, or how they differ.
    fn apply(&mut self, record: &LogRecord) -> Result<Vec<Report>, String> {
        let mut fast = Vec::new();
        let mut naive = Vec::new();
        self.fast.apply_whole(record, &mut fast);
        self.naive.apply_whole(record, &mut naive);
        self.fast.verify();
        self.naive.verify();
        if fast != naive {
            return Err(format!("Book: {fast:?} ; ReferenceBook: {naive:?}"));
        }
        let fast_live = self.live();
        let mut naive_live = Vec::new();
        self.naive.for_each_live(|order| naive_live.push(*order));
        if fast_live != naive_live {
            return Err(format!("Book holds {fast_live:?} ; ReferenceBook holds {naive_live:?}"));
        }
        let key = |session: gavel_types::SessionSlot| u64::from(session.0);
        let fast_digest = self.fast.digest(&key);
        let naive_digest = self.naive.digest(&key);
        if fast_digest != naive_digest {
            return Err(format!("digests: {fast_digest:016x} ; {naive_digest:016x}"));
        }
        Ok(fast)
    }

    fn live(&self) -> Vec<LiveOrder> {
        let mut live = Vec::new();
        self.fast.for_each_live(|order| live.push(*order));
        live
    }

    /// The book in the case format: bids, then asks, best first, each level with its displayed
    /// quantity and number of orders.
    fn levels(&self) -> String {
        let live = self.live();
        let draw = |side| {
            let mut levels: Vec<(Price, u64, usize)> = Vec::new();
            let resting = |order: &&LiveOrder| order.side == side && order.stop_px == Price::NULL;
            for order in live.iter().filter(resting) {
                let displayed = order.leaves_qty.0 - order.hidden_qty.0;
                match levels.last_mut() {
                    Some((price, qty, orders)) if *price == order.price => {
                        *qty += displayed;
                        *orders += 1;
                    }
                    _ => levels.push((order.price, displayed, 1)),
                }
            }
            let words = levels.iter().map(|(price, qty, orders)| format!("{price}:{qty}/{orders}"));
            if levels.is_empty() { "-".to_owned() } else { words.collect::<Vec<_>>().join(" ") }
        };
        format!("{} | {}", draw(Side::Buy), draw(Side::Sell))
    }
}

#[cfg(test)]
mod tests {
    use super::super::parse::parse;
    use super::*;
    use std::assert_matches;

    fn one(text: &str) -> Verdict {
        judge(&parse(text).unwrap()[0], None)
    }

    #[test]
    fn a_case_agrees_or_says_where_it_does_not() {
        let good = "case a\n> NEW 1 B 5@100\n> NEW 2 S 3@100 acct=2\n< T 1 2 3@100\n= 100:2/1 | -";
        assert_matches!(one(good), Verdict::Passed(None), "{:?}", one(good));
        let bad = good.replace("3@100\n=", "4@100\n=");
        let Verdict::Failed { line, command, got, want } = one(&bad) else { panic!() };
        assert_eq!((line, command.as_str()), (3, "NEW 2 S 3@100 acct=2"));
        assert_eq!((got.as_str(), want.as_str()), ("T 1 2 3@100", "T 1 2 4@100"));
        let bad = good.replace("100:2/1", "100:1/1");
        let Verdict::Failed { line, got, .. } = one(&bad) else { panic!() };
        assert_eq!((line, got.as_str()), (5, "100:2/1 | -"));
    }

    #[test]
    fn a_failing_case_with_an_unknown_need_is_skipped() {
        let need = |need: &str| one(&format!("case a\nneed {need}\n> CANCEL 1\n< R 1 X"));
        assert_matches!(need("ioc, warp"), Verdict::Skipped(need) if need == "warp");
        assert_matches!(need("ioc,nocheck"), Verdict::Failed { .. });
        // A case with an unknown need may still pass, and may use unknown commands.
        let agrees = "case a\nneed warp\n> CANCEL 1\n< R 1 UNKNOWN_ORDER";
        assert_matches!(one(agrees), Verdict::Passed(None), "{:?}", one(agrees));
        let strange = "case a\nneed warp\n> WARP 1\n< R 1 UNKNOWN_ORDER";
        assert_matches!(one(strange), Verdict::Skipped(need) if need == "warp");
    }

    #[test]
    fn ids_are_venue_wide_and_only_the_owner_may_cancel() {
        let text = "case a\n> NEW 1 B 5@100 acct=7\n> NEW 1 S 5@90 acct=2\n< R 1 DUPLICATE_ID\n\
            > CANCEL 1 acct=2\n< R 1 UNKNOWN_ORDER\n> CANCEL 9\n< R 9 UNKNOWN_ORDER\n\
            > CANCEL 1\n< X 1 5\n> NEW 1 S 5@90 acct=2\n> CANCEL 1 acct=2\n< X 1 5\n= - | -";
        assert_matches!(one(text), Verdict::Passed(None), "{:?}", one(text));
    }

    #[test]
    fn a_case_may_ask_for_another_convention() {
        let text = "case a\n> NEW 1 B 5@100\n> REPLACE 1 0@100\n< X 1 5\n= - | -";
        assert_matches!(one(text), Verdict::Passed(None), "as in FIX: {:?}", one(text));
        let queue = "case a\nconv others\n> NEW 1 B 5@100\n> NEW 2 B 5@100\n> REPLACE 1 4@100\n\
            > NEW 3 S 1@100\n< T 2 3 1@100";
        let Verdict::Passed(Some(under)) = one(queue) else { panic!("{:?}", one(queue)) };
        assert!(under.requeue_on_decrease);
        let case = &parse(queue).unwrap()[0];
        assert_matches!(judge(case, Some(under)), Verdict::Passed(Some(_)));
        assert_matches!(judge(case, Some(Conventions::default())), Verdict::Failed { .. });
    }

    #[test]
    fn attributes_that_a_case_ignores_are_dropped() {
        let text = "case a\n> TIME 5\n> NEW 1 B 5@100 IOC show=2 GTD:9\n< X 1 5\n\
            > NEW 2 B 5@100 FOK GTD:5\n< R 2 EXPIRED\n> NEW 3 B 5@MKT GTD:4 show=1\n< R 3 EXPIRED\n\
            > NEW 4 B 5@MKT GTD:6 show=1\n< R 4 NO_LIQUIDITY\n> NEW 5 B 5@MKT AON GTD:6\n\
            > TIME 6\n< X 5 5\n= - | -";
        assert_matches!(one(text), Verdict::Passed(None), "{:?}", one(text));
    }

    #[test]
    fn a_case_may_ask_for_two_conventions() {
        let text = |conv| {
            format!(
                "case a\n{conv}> NEW 1 B 5@100\n> NEW 2 B 5@100\n> REPLACE 1 4@100\n\
                > NEW 3 S 1@100\n< T 2 3 1@100\n> NEW 4 B 1@MKT stop=100\n< R 4 PRICE"
            )
        };
        let said = one(&text("conv two of them\n"));
        let Verdict::Passed(Some(under)) = said else { panic!("{said:?}") };
        assert!(under.requeue_on_decrease && under.refuse_stop_beyond_last);
        assert_matches!(one(&text("")), Verdict::Failed { .. }, "only if it says so");
    }

    #[test]
    fn quantities_of_64_bits_are_kept() {
        let text = "case a\n> NEW 1 B 13000000000@1\n> NEW 2 B 99000000000000000@1\n\
            = 1:99000013000000000/2 | -\n> NEW 3 B 9000000000000000000@1\n< R 3 BAD_QTY\n\
            > NEW 4 B 1@0\n< R 4 PRICE\n> NEW 5 B -1@1\n< R 5 BAD_QTY";
        assert_matches!(one(text), Verdict::Passed(None), "{:?}", one(text));
    }
}
