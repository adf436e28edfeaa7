//! Random histories of a small store, with and without a bug, against the brute-force checker.

use super::super::search::{Found, search};
use super::super::sequence::{Sequence, sequences};
use super::*;
use gavel_types::Random;

/// A bug of the test store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Bug {
    None,
    /// A get returns the key's previous value.
    StaleRead,
    /// A write is acknowledged but not applied.
    LostUpdate,
    /// An operation is applied again later.
    DoneTwice,
    /// Some answers are random.
    AnyAnswer,
}

/// The parameters of a random history.
#[derive(Clone, Copy, Debug)]
pub(super) struct Shape {
    pub(super) operations: usize,
    pub(super) clients: usize,
    pub(super) keys: u64,
    pub(super) values: u64,
    /// Whether a compare-and-swap may expect nothing.
    pub(super) expects_nothing: bool,
    /// One operation in so many is given up by its client.
    pub(super) open_one_in: u64,
    pub(super) bug: Bug,
}

/// Six operations at most.
pub(super) const SMALL: Shape = Shape {
    operations: 6,
    clients: 3,
    keys: 2,
    values: 3,
    expects_nothing: true,
    open_one_in: 6,
    bug: Bug::None,
};

#[derive(Clone, Copy, Debug)]
enum Stage {
    Sent,
    Done(RegisterAnswer),
}

/// Generates a random history.
pub(super) struct Run {
    shape: Shape,
    pub(super) random: Random,
    pub(super) history: History<Register>,
    /// Each client's operation in flight.
    clients: Vec<Option<(OpId, Stage)>>,
    /// Operations that their clients gave up, and that may still be applied.
    adrift: Vec<OpId>,
    store: BTreeMap<u64, Option<u64>>,
    /// The applied operations, each with its key's previous value.
    log: Vec<(OpId, Option<u64>)>,
    time: u64,
}

impl Run {
    pub(super) fn new(seed: u64, shape: Shape) -> Self {
        Self {
            shape,
            random: Random::new(seed),
            history: History::default(),
            clients: vec![None; shape.clients],
            adrift: Vec::new(),
            store: BTreeMap::new(),
            log: Vec::new(),
            time: 0,
        }
    }

    /// Runs until every operation was called, and answered or given up.
    pub(super) fn finish(mut self) -> Self {
        while self.history.operations().len() < self.shape.operations
            || self.clients.iter().any(Option::is_some)
        {
            self.step();
        }
        self
    }

    fn now(&mut self) -> Nanos {
        self.time += self.random.below(3_000);
        Nanos(self.time)
    }

    fn is_bug(&mut self, bug: Bug, one_in: u64) -> bool {
        self.shape.bug == bug && self.random.one_in(one_in)
    }

    fn step(&mut self) {
        if !self.adrift.is_empty() && self.random.one_in(4) {
            let place = self.random.index(self.adrift.len());
            let id = self.adrift.swap_remove(place);
            self.apply(id);
        }
        let client = self.random.index(self.clients.len());
        let is_given_up = self.random.one_in(self.shape.open_one_in);
        match self.clients[client] {
            None if self.history.operations().len() == self.shape.operations => {}
            None => {
                let (call, at) = (self.any_call(), self.now());
                let id = self.history.call(Client(client as u64), call, at);
                self.clients[client] = Some((id, Stage::Sent));
            }
            Some((id, Stage::Sent)) if is_given_up => {
                if self.random.one_in(3) {
                    let at = self.now();
                    self.history.refuse(id, at);
                } else {
                    self.adrift.push(id);
                }
                self.clients[client] = None;
            }
            Some((id, Stage::Sent)) => {
                let answer = self.apply(id);
                self.clients[client] = Some((id, Stage::Done(answer)));
            }
            Some((_, Stage::Done(_))) if is_given_up => self.clients[client] = None,
            Some((id, Stage::Done(answer))) => {
                let at = self.now();
                self.history.answer(id, answer, at);
                self.clients[client] = None;
            }
        }
    }

    fn any_value(&mut self) -> u64 {
        1 + self.random.below(self.shape.values)
    }

    fn any_call(&mut self) -> RegisterCall {
        let key = self.random.below(self.shape.keys);
        let ask = match self.random.below(5) {
            0 | 1 => Get,
            2 | 3 => Put(self.any_value()),
            _ => {
                let least = u64::from(!self.shape.expects_nothing);
                let expected = self.random.between(least, self.shape.values);
                let expected = (expected > 0).then_some(expected);
                CompareAndSwap { expected, new: self.any_value() }
            }
        };
        RegisterCall { key, ask }
    }

    fn apply(&mut self, id: OpId) -> RegisterAnswer {
        let RegisterCall { key, ask } = self.history.operation(id).call;
        let before = self.store.get(&key).copied().flatten();
        let (mut after, mut answer) = Register::apply(&before, &RegisterCall { key, ask }).unwrap();
        if self.is_bug(Bug::LostUpdate, 3) {
            after = before;
        }
        if answer == RegisterAnswer::Holds(before) && self.is_bug(Bug::StaleRead, 1) {
            let of_key = |(id, _): &&(OpId, _)| self.history.operation(*id).call.key == key;
            let old = self.log.iter().rev().find(of_key).and_then(|(_, held)| *held);
            answer = RegisterAnswer::Holds(old);
        }
        if self.is_bug(Bug::AnyAnswer, 3) {
            let value = self.random.below(self.shape.values + 1);
            answer = match answer {
                RegisterAnswer::Holds(_) => RegisterAnswer::Holds((value > 0).then_some(value)),
                RegisterAnswer::Swapped(is_swapped) => RegisterAnswer::Swapped(!is_swapped),
                RegisterAnswer::Done => RegisterAnswer::Done,
            };
        }
        if self.is_bug(Bug::DoneTwice, 1) {
            self.adrift.push(id);
        }
        self.log.push((id, before));
        self.store.insert(key, after);
        answer
    }
}

/// The number of histories per bug.
const SEEDS: u64 = 30_000;

/// Replays the order that the search found, and checks its answers and times.
fn check_order(sequence: &Sequence<Register>, order: &[usize]) {
    let mut held = None;
    let mut called_last = 0;
    for place in order {
        let member = &sequence.members[*place];
        let (next, answer) = Register::apply(&held, &member.call).expect("it can happen");
        assert!(member.answer.as_ref().is_none_or(|given| *given == answer), "{member:?}");
        assert!(member.returned.is_none_or(|returned| returned > called_last), "{member:?}");
        called_last = called_last.max(member.called);
        held = next;
    }
    let is_there = |place: &usize| order.contains(place);
    let mut answered =
        (0..sequence.members.len()).filter(|p| sequence.members[*p].returned.is_some());
    assert!(answered.all(|place| is_there(&place)), "what was answered has happened");
}

#[test]
fn a_real_run_is_accepted_and_so_is_the_order_that_is_found() {
    let large = Shape { operations: 300, clients: 6, open_one_in: 15, ..SMALL };
    for (seeds, shape) in [(20_000, SMALL), (400, large)] {
        for seed in 0..seeds {
            let run = Run::new(seed, shape).finish();
            if let Decision::Violated(refutation) = decided(&run.history) {
                panic!("seed {seed} of {shape:?}: {refutation}");
            }
            for sequence in sequences(&run.history, run.history.now()).values() {
                match search(sequence, None, CONFIGURATIONS_MAX).found {
                    Found::Order(order) => check_order(sequence, &order),
                    found => panic!("seed {seed} of {shape:?}: {found:?}"),
                }
            }
        }
    }
}

#[test]
fn small_histories_are_decided_as_the_definition_says() {
    let (mut accepted, mut rejected) = (0, 0);
    for bug in [Bug::StaleRead, Bug::LostUpdate, Bug::DoneTwice, Bug::AnyAnswer] {
        let mut found = 0;
        for seed in 0..SEEDS {
            let shape = Shape { operations: 2 + seed as usize % 5, bug, ..SMALL };
            let shape = Shape { keys: 1 + seed / 5 % 2, open_one_in: 4 + seed / 10 % 16, ..shape };
            let Run { history, .. } = Run::new(seed, shape).finish();
            let events = history.now().0;
            let is_linearizable = naive::is_linearizable(&history, events);
            match decided(&history) {
                Decision::Violated(refutation) if !is_linearizable => {
                    // The reported prefix must be the shortest.
                    let least = (0..events).find(|n| !naive::is_linearizable(&history, n + 1));
                    assert_eq!(Some(refutation.events - 1), least, "seed {seed}: {refutation}");
                    found += 1;
                }
                Decision::Linearizable { .. } if is_linearizable => accepted += 1,
                decision => {
                    panic!("{bug:?}, seed {seed}: {decision:?}, in truth {is_linearizable}")
                }
            }
        }
        println!("{bug:?}: {found} of {SEEDS} are violations");
        assert!(found > 200, "{bug:?} is seen {found} times");
        rejected += found;
    }
    assert!(accepted > 50_000 && rejected > 10_000, "{accepted} and {rejected}");
}
