//! Corrupted saved states: each is either refused or restores to a consistent book.

use crate::differential::flow::{self, Flow};
use crate::support::*;
use gavel_book::Book;
use gavel_contract::{BadState, BookPlan, Machine, Outbox};
use gavel_types::limits::BURST;
use gavel_types::*;
use proptest::prelude::*;
use std::collections::{BTreeMap, BTreeSet};

fn sizes() -> BookPlan {
    plan(24, 6)
}

/// A venue with two symbols, three sessions, fills and freed slots.
fn busy(seed: u64) -> Venue<Book> {
    let mut venue = Venue::<Book>::new(&sizes());
    let mut random = Random::new(seed);
    let mut dice = |bound| random.below(bound);
    for name in 1..=40 {
        let side = if dice(2) == 0 { Side::Buy } else { Side::Sell };
        let order = limit(name, side, 1 + dice(9), 8 + dice(6) as i64);
        let order = NewOrder { symbol: SymbolId(1 + dice(2) as u32), ..order };
        venue.run(enter(dice(3) as u32, order));
    }
    venue
}

/// A book with all kinds of orders, limits and kill switches, and the generator that filled it.
fn rich(seed: u64, commands: u64) -> (BookPlan, Flow, Book) {
    let plan = flow::plan(&mut Random::new(seed));
    let mut flow = Flow::new(seed, &plan);
    let mut machine = Book::make(&plan);
    play(&mut machine, &mut flow, 1..commands);
    (plan, flow, machine)
}

fn play(machine: &mut Book, flow: &mut Flow, indices: std::ops::Range<u64>) {
    let mut out = Heap::default();
    for n in indices {
        let (command, time) = flow.next();
        let stamp = Stamp { index: Index(n), term: Term(1), time };
        machine.apply_whole(&LogRecord { stamp, command }, &mut out);
        out.0.drain(..).for_each(|report| flow.saw(&report));
    }
}

/// An unbounded outbox.
#[derive(Default)]
struct Heap(Vec<Report>);

impl Outbox for Heap {
    fn free(&self) -> usize {
        BURST
    }
    fn push(&mut self, report: Report) {
        self.0.push(report);
    }
}

/// A way to corrupt a saved state.
#[derive(Clone, Copy, Debug)]
enum Damage {
    Flip {
        bit: usize,
    },
    Cut {
        at: usize,
    },
    /// Sets a 32-bit word to a small number, which is more likely to look valid.
    Set {
        word: usize,
        value: u32,
    },
    /// Swaps two 32-bit words.
    Swap {
        word: usize,
        other: usize,
    },
}

fn damage() -> impl Strategy<Value = Damage> {
    let any = || 0..usize::MAX;
    prop_oneof![
        any().prop_map(|bit| Damage::Flip { bit }),
        any().prop_map(|at| Damage::Cut { at }),
        (any(), 0..30_u32).prop_map(|(word, value)| Damage::Set { word, value }),
        (any(), any()).prop_map(|(word, other)| Damage::Swap { word, other }),
    ]
}

fn befall(bytes: &mut Vec<u8>, damage: Damage) {
    if bytes.len() < 4 {
        return;
    }
    let words = bytes.len() / 4;
    match damage {
        Damage::Flip { bit } => {
            let bit = bit % (bytes.len() * 8);
            bytes[bit / 8] ^= 1 << (bit % 8);
        }
        Damage::Cut { at } => bytes.truncate(at % bytes.len()),
        Damage::Set { word, value } => {
            bytes[word % words * 4..][..4].copy_from_slice(&value.to_le_bytes());
        }
        Damage::Swap { word, other } => {
            let word = word % words * 4;
            let other = other % words * 4;
            for byte in 0..4 {
                bytes.swap(word + byte, other + byte);
            }
        }
    }
}

/// Restores a book; if that succeeds, the book must be consistent and stay so in use.
fn try_out(mut bytes: &[u8]) -> Result<(), BadState> {
    let mut machine = Book::make(&sizes());
    machine.restore(&mut bytes)?;
    machine.check();
    let mut venue = Venue::of(machine);
    venue.lawful = false;
    for session in 0..3 {
        venue.run(enter(session, limit(1_000, Side::Buy, 5, 10)));
        venue.run(enter(session, market(1_001, Side::Sell, 3)));
        venue.run(mass_action(session, MassAction { side: b'1', ..all_orders(9) }));
    }
    // Damage may mark a symbol as the copy of a move, whose orders no session can cancel.
    let symbols: BTreeSet<_> = venue.machine.live().iter().map(|order| order.symbol).collect();
    symbols.into_iter().for_each(|symbol| venue.thaw(symbol));
    for session in 0..16 {
        venue.end_session(session);
    }
    assert_eq!(venue.machine.live().len(), 0, "every order has a session");
    // Fill every order slot; the state is verified after each order.
    for name in 1..=25 {
        venue.run(enter(0, limit(name, Side::Buy, 1, 10)));
    }
    Ok(())
}

#[test]
fn the_code_of_a_staged_symbol_in_any_word_makes_no_unsound_book() {
    let sound = saved(&busy(35).machine);
    let accepted = (0..sound.len() / 4).filter(|&word| {
        let mut bytes = sound.clone();
        befall(&mut bytes, Damage::Set { word, value: 3 });
        try_out(&bytes).is_ok()
    });
    assert!(accepted.count() > 0);
}

proptest! {
    #![proptest_config(ProptestConfig {
        // Set PROPTEST_CASES for a longer search.
        cases: ProptestConfig::default().cases.max(3_000),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn damaged_bytes_never_make_an_unsound_book(
        seed in 0..50_u64,
        damages in prop::collection::vec(damage(), 1..4),
    ) {
        let mut bytes = saved(&busy(seed).machine);
        damages.iter().for_each(|&damage| befall(&mut bytes, damage));
        let _ = try_out(&bytes);
    }

    #[test]
    fn damaged_bytes_never_make_an_unsound_book_of_all_order_kinds(
        seed in 0..1_000_u64,
        damages in prop::collection::vec(damage(), 1..3),
    ) {
        let (plan, mut flow, book) = rich(seed, 300);
        let mut bytes = saved(&book);
        damages.iter().for_each(|&damage| befall(&mut bytes, damage));
        let mut book = Book::new(&plan);
        if book.restore(&mut bytes.as_slice()).is_ok() {
            book.check();
            play(&mut book, &mut flow, 300..400);
            book.check();
        }
    }

    #[test]
    fn noise_is_refused(bytes in prop::collection::vec(any::<u8>(), 0..400)) {
        prop_assert!(try_out(&bytes).is_err());
    }
}

/// Checks that the corruptions reach many different validation errors, not just one.
#[test]
fn damage_is_refused_for_many_reasons_and_sometimes_harmless() {
    use proptest::strategy::ValueTree;
    use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
    let rng = TestRng::deterministic_rng(RngAlgorithm::ChaCha);
    let mut runner = TestRunner::new_with_rng(Config::default(), rng);
    let mut met = BTreeMap::<&str, u32>::new();
    let sound: Vec<Vec<u8>> = (0..50).map(|seed| saved(&busy(seed).machine)).collect();
    for round in 0..20_000 {
        let mut bytes = sound[round % sound.len()].clone();
        befall(&mut bytes, damage().new_tree(&mut runner).unwrap().current());
        let outcome = try_out(&bytes).map_or_else(|bad| bad.what, |()| "harmless");
        *met.entry(outcome).or_default() += 1;
    }
    assert!(met.len() >= 20, "{met:#?}");
    assert!(met["harmless"] > 100, "{met:#?}");
}

/// The saved bytes depend only on the logical state. A restored book uses other level slots and
/// ClOrdID lanes than the original, and must still save the same bytes.
#[test]
fn a_book_and_one_restored_from_it_are_saved_alike_ever_after() {
    let mut venue = busy(3);
    let mut twin = venue.fork(&sizes());
    for name in 100..140 {
        for venue in [&mut venue, &mut twin] {
            venue.run(enter(1, limit(name, Side::Buy, 2, 5 + name as i64 % 5)));
            venue.run(cancel(1, cancel_of(99, name - 3, Side::Buy)));
        }
        assert!(saved(&venue.machine) == saved(&twin.machine));
    }
}
