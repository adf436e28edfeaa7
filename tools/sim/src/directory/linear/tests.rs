//! Tests the checker on written histories, and against a brute-force search and another checker.
//!
//! A written history has lines `client> call` and `client< answer`.

mod examples;
mod naive;
mod other;
mod random;
mod speed;

use super::*;
use RegisterAsk::{CompareAndSwap, Get, Put};
use std::collections::BTreeMap;

/// Parses a written history.
fn parse(text: &str) -> History<Register> {
    let (mut history, mut open) = (History::default(), BTreeMap::new());
    for (at, line) in text.lines().map(str::trim).filter(|line| !line.is_empty()).enumerate() {
        let at = Nanos(at as u64 * 1_000);
        if let Some((client, call)) = line.split_once('>') {
            let id = history.call(Client(client.parse().unwrap()), call_of(call), at);
            assert_eq!(open.insert(client, id), None, "one at a time");
        } else {
            let (client, answer) = line.split_once('<').unwrap();
            let id = open.remove(client).unwrap();
            match answer.trim() {
                "refused" => history.refuse(id, at),
                answer => history.answer(id, answer_of(answer), at),
            }
        }
    }
    history
}

fn value_of(text: &str) -> Option<u64> {
    (text != "nothing").then(|| text.parse().unwrap())
}

fn call_of(text: &str) -> RegisterCall {
    let words: Vec<&str> = text.split_whitespace().collect();
    let (key, ask) = match words.as_slice() {
        ["get", key] => (key, Get),
        ["put", key, value] => (key, Put(value.parse().unwrap())),
        ["cas", key, expected, new] => {
            (key, CompareAndSwap { expected: value_of(expected), new: new.parse().unwrap() })
        }
        _ => panic!("what is {text}?"),
    };
    RegisterCall { key: key.parse().unwrap(), ask }
}

fn answer_of(text: &str) -> RegisterAnswer {
    match text {
        "done" => RegisterAnswer::Done,
        "swapped" => RegisterAnswer::Swapped(true),
        "not swapped" => RegisterAnswer::Swapped(false),
        value => RegisterAnswer::Holds(value_of(value)),
    }
}

fn is_accepted(decision: &Decision) -> bool {
    match decision {
        Decision::Linearizable { .. } => true,
        Decision::Violated(_) => false,
        Decision::Undecided { keys } => panic!("{keys:?} are undecided"),
    }
}

fn decided(history: &History<Register>) -> Decision {
    check(history, CONFIGURATIONS_MAX)
}

#[track_caller]
fn accepts(text: &str) {
    let history = parse(text);
    if let Decision::Violated(refutation) = decided(&history) {
        panic!("{refutation}");
    }
}

#[track_caller]
fn rejects(text: &str) -> Refutation {
    let history = parse(text);
    match decided(&history) {
        Decision::Violated(refutation) => *refutation,
        decision => panic!("{decision:?} of {text}"),
    }
}
