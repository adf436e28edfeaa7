//! Histories of a real run, with and without a planted bug, against the definitions.
//!
//! A run is one store that does what arrives, clients that call and are answered at moments of
//! their own, and a log that fail-overs cut.

use super::super::prefix::{Held, Local, sequences};
use super::super::search::{Found, search};
use super::super::sequence::Sequence;
use super::*;
use gavel_types::Random;

/// What the store does wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Bug {
    None,
    /// A get answers what the key held before.
    StaleRead,
    /// A put is answered and not done.
    LostUpdate,
    /// What was done is done again, later.
    DoneTwice,
    /// An answer is what it may be.
    AnyAnswer,
    /// An orphan is not named.
    Unnamed,
    /// What is kept is named an orphan.
    Misnamed,
}

/// How a run is.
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
    /// A fail-over comes once in so many steps; never, if 0.
    pub(super) fail_over_one_in: u64,
    pub(super) fail_overs_max: usize,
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
    fail_over_one_in: 0,
    fail_overs_max: 0,
    bug: Bug::None,
};

#[derive(Clone, Copy, Debug)]
enum Stage {
    Sent,
    Done(RegisterAnswer),
}

/// The run.
pub(super) struct Run {
    shape: Shape,
    pub(super) random: Random,
    pub(super) history: History<Register>,
    pub(super) fail_overs: FailOvers,
    /// What each client has under way.
    clients: Vec<Option<(OpId, Stage)>>,
    /// Given up by their clients, and perhaps still on their way.
    adrift: Vec<OpId>,
    store: BTreeMap<u64, Option<u64>>,
    /// What was done, and what its key held before.
    log: Vec<(OpId, Option<u64>)>,
    time: u64,
}

impl Run {
    pub(super) fn new(seed: u64, shape: Shape) -> Self {
        Self {
            shape,
            random: Random::new(seed),
            history: History::default(),
            fail_overs: FailOvers::default(),
            clients: vec![None; shape.clients],
            adrift: Vec::new(),
            store: BTreeMap::new(),
            log: Vec::new(),
            time: 0,
        }
    }

    /// Until all operations were called, and their clients are answered or have given up.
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
        let may_fail_over = self.fail_overs.moments().len() < self.shape.fail_overs_max;
        if may_fail_over && self.random.one_in(self.shape.fail_over_one_in) {
            self.fail_over();
        }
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

    fn fail_over(&mut self) {
        let keep = self.random.below(self.log.len() as u64 + 1) as usize;
        let mut orphans = Vec::new();
        while self.log.len() > keep {
            let (id, before) = self.log.pop().expect("it is longer");
            let operation = self.history.operation(id);
            self.store.insert(operation.call.key, before);
            let client = operation.client.0 as usize;
            match self.clients[client] {
                // Its answer comes late, or it is sent again.
                Some((open, Stage::Done(_))) if open == id && self.random.one_in(2) => {
                    self.clients[client] = Some((id, Stage::Sent));
                }
                Some((open, _)) if open == id => orphans.push(id),
                // It has no answer, and never will: the archive may name it, or not.
                _ if operation.closed.is_none() && self.random.one_in(2) => {}
                _ => orphans.push(id),
            }
        }
        if self.is_bug(Bug::Unnamed, 1) && !orphans.is_empty() {
            let place = self.random.index(orphans.len());
            orphans.swap_remove(place);
        }
        if self.is_bug(Bug::Misnamed, 1) && !self.log.is_empty() {
            orphans.push(self.log[self.random.index(self.log.len())].0);
        }
        self.fail_overs.add(self.history.now(), orphans);
    }
}

/// Histories of each bug.
const SEEDS: u64 = 30_000;

/// The search's own order, run on a single thread again.
fn check_order(sequence: &Sequence<Local<Register>>, order: &[usize]) {
    let mut held = Held::new(None);
    let mut called_last = 0;
    for place in order {
        let member = &sequence.members[*place];
        let (next, answer) = Local::<Register>::apply(&held, &member.call).expect("it can happen");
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
    let cut = Shape { fail_over_one_in: 60, fail_overs_max: 5, ..large };
    let cut_small = Shape { fail_over_one_in: 9, fail_overs_max: 3, ..SMALL };
    let (mut cuts, mut lost) = (0, 0);
    for (seeds, shape) in [(20_000, SMALL), (400, large), (20_000, cut_small), (400, cut)] {
        for seed in 0..seeds {
            let run = Run::new(seed, shape).finish();
            if let Decision::Violated(refutation) = decided(&run.history, &run.fail_overs) {
                panic!("seed {seed} of {shape:?}: {refutation}");
            }
            cuts += run.fail_overs.moments().len();
            lost += run.fail_overs.orphans().count();
            for sequence in sequences(&run.history, &run.fail_overs, run.history.now()).values() {
                match search(sequence, Held::new(None), CONFIGURATIONS_MAX).found {
                    Found::Order(order) => check_order(sequence, &order),
                    found => panic!("seed {seed} of {shape:?}: {found:?}"),
                }
            }
        }
    }
    assert!(cuts > 10_000 && lost > 10_000, "{cuts} fail-overs lost {lost}");
}

#[test]
fn small_histories_are_decided_as_the_definition_says() {
    let (mut accepted, mut rejected) = (0, 0);
    for bug in [Bug::StaleRead, Bug::LostUpdate, Bug::DoneTwice, Bug::AnyAnswer] {
        let mut found = 0;
        for seed in 0..SEEDS {
            let shape = Shape { operations: 2 + seed as usize % 5, bug, ..SMALL };
            let shape = Shape { keys: 1 + seed / 5 % 2, open_one_in: 4 + seed / 10 % 16, ..shape };
            let Run { history, fail_overs, .. } = Run::new(seed, shape).finish();
            let events = history.now().0;
            let is_linearizable = naive::is_linearizable(&history, events);
            match decided(&history, &fail_overs) {
                Decision::Violated(refutation) if !is_linearizable => {
                    // And its prefix is the smallest.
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

#[test]
fn small_histories_with_a_fail_over_are_decided_as_the_definition_says() {
    let bugs = [Bug::None, Bug::StaleRead, Bug::LostUpdate, Bug::AnyAnswer];
    let bugs = bugs.into_iter().chain([Bug::DoneTwice, Bug::Unnamed, Bug::Misnamed]);
    let (mut missed, mut all) = (0, 0);
    for bug in bugs {
        let mut found = 0;
        for seed in 0..SEEDS / 2 {
            let keys = 1 + seed % 2;
            let shape = Shape { operations: 2 + seed as usize / 2 % 4, keys, bug, ..SMALL };
            let shape = Shape { fail_over_one_in: 8, fail_overs_max: 1, ..shape };
            let run = Run::new(seed, shape).finish();
            let Some(at) = run.fail_overs.moments().first() else { continue };
            let lost: Vec<OpId> = run.fail_overs.orphans().collect();
            let is_right = naive::is_prefix_linearizable(&run.history, at.0, &lost);
            let decision = decided(&run.history, &run.fail_overs);
            let is_accepted = is_well(&decision);
            // Across keys real time alone says what follows an orphan: less is found then.
            let is_missed = is_accepted && !is_right && keys > 1;
            assert!(is_accepted == is_right || is_missed, "{bug:?}, seed {seed}: {decision:?}");
            missed += usize::from(is_missed);
            found += usize::from(!is_right);
            all += 1;
        }
        println!("{bug:?}: {found} are violations");
        let is_seen = if bug == Bug::None { found == 0 } else { found > 100 };
        assert!(is_seen, "{bug:?} is seen {found} times");
    }
    println!("of {all}, {missed} are missed across keys");
    assert!(all > 30_000 && missed < all / 1_000, "{missed} of {all} are missed");
}
