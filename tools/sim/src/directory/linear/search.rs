//! A depth-first search for a valid order of one key's operations, with memoisation.
//!
//! ```text
//! operation  a |---------|            first return of what is left: b's. Candidates: a and b
//!            b   |----|               (called before it); c is not, for b ended before c began.
//!            c           |----|       p has no return: a candidate for ever after its call.
//!            p    |------------ ...
//! ```
//!
//! A configuration is the set of operations taken so far and the state after them. Three rules keep
//! their number near that of the operations, if few clients overlap:
//!
//! - A read that matches the current state is taken at once, with no alternative tried, since it
//!   changes nothing. This does not hold for a write of the current value, which may be needed
//!   later.
//! - Among configurations with the same answered operations and the same state, one that used fewer
//!   open operations can do all that the others can. A configuration is pruned if an earlier one
//!   used a subset of its open operations.
//! - Operations are tried in the order of their return, which leaves the others until they are
//!   observed. Open ones come last, so they are used only where they must have happened.
//!
//! Inputs -> outputs: a sequence and a state -> an order, no order, or undecided.
//! Invariants: an order respects real time, and gives every answer that clients received.
//! Limits: the caller's on configurations; [`ANSWERS_MAX`].
//! Not here: keys (each has a search of its own).
//! Source: Wing and Gong 1993 (the search); Lowe 2017 (memoised configurations); Horn and Kroening
//! 2015 (the linked list of what is left).

use super::decide::Configurations;
use super::line::Line;
use super::model::Sequential;
use super::seen::{Bits, Seen};
use super::sequence::{Edge, Sequence};
use std::cmp::Reverse;
use std::mem::{replace, take};

/// The most alternative answers that are kept for the operation that ended last.
pub(super) const ANSWERS_MAX: usize = 8;

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Found<A> {
    /// A valid order, as indexes of members. Members that are missing never took effect.
    Order(Vec<usize>),
    /// No order is valid. Holds the other answers that the last operation could have given.
    Nothing(Vec<A>),
    /// The search exceeded its bound on configurations.
    Undecided,
}

/// The result of a search, and how many configurations it visited.
pub(super) struct Searched<A> {
    pub(super) found: Found<A>,
    pub(super) configurations: usize,
}

/// Looks for an order.
pub(super) fn search<S: Sequential>(
    sequence: &Sequence<S>,
    start: S::State,
    most: Configurations,
) -> Searched<S::Answer> {
    let mut walk = Walk::new(sequence, start);
    let found = walk.run(most);
    Searched { found, configurations: walk.seen.count() }
}

/// One step of the current path.
#[derive(Debug)]
struct Step<S> {
    place: usize,
    state_before: S,
}

struct Walk<'a, S: Sequential> {
    sequence: &'a Sequence<S>,
    /// Edges of answered operations that are not taken.
    left: Line,
    /// Answered operations that are not taken.
    left_count: usize,
    /// By member: its rank among the answered operations, or among the open ones.
    ranks: Vec<usize>,
    /// The indexes of the open operations, in call order.
    open: Vec<usize>,
    /// Ranks of answered operations that are taken.
    taken: Bits,
    /// Ranks of open operations that are taken.
    used: Bits,
    state: S::State,
    way: Vec<Step<S::State>>,
    /// For each step of the path and its end: the untried candidates, the next one last.
    ahead: Vec<Vec<usize>>,
    seen: Seen<S::State>,
    last: Option<usize>,
    others: Vec<S::Answer>,
}

impl<'a, S: Sequential> Walk<'a, S> {
    fn new(sequence: &'a Sequence<S>, state: S::State) -> Self {
        let members = &sequence.members;
        let mut ranks = Vec::with_capacity(members.len());
        let (mut answered, mut open) = (0, Vec::new());
        for (place, member) in members.iter().enumerate() {
            if member.returned.is_some() {
                ranks.push(answered);
                answered += 1;
            } else {
                ranks.push(open.len());
                open.push(place);
            }
        }
        let is_left = |edge: &Edge| match edge {
            Edge::Call(place) => members[*place].returned.is_some(),
            Edge::Return(_) => true,
        };
        Self {
            sequence,
            left: Line::new(&sequence.edges.iter().map(is_left).collect::<Vec<_>>()),
            left_count: answered,
            ranks,
            taken: Bits::new(answered),
            used: Bits::new(open.len()),
            open,
            state,
            way: Vec::new(),
            ahead: Vec::new(),
            seen: Seen::with_room(members.len()),
            last: sequence.last_returned(),
            others: Vec::new(),
        }
    }

    fn run(&mut self, most: Configurations) -> Found<S::Answer> {
        self.ahead.push(self.candidates());
        while self.left_count > 0 {
            if self.seen.count() > most.0 {
                return Found::Undecided;
            }
            if let Some(place) = self.ahead.last_mut().and_then(Vec::pop) {
                if self.take(place) {
                    self.ahead.push(self.candidates());
                }
            } else if let Some(step) = self.way.pop() {
                self.ahead.pop();
                self.unmark(step.place);
                self.state = step.state_before;
            } else {
                return Found::Nothing(take(&mut self.others));
            }
        }
        Found::Order(self.way.iter().map(|step| step.place).collect())
    }

    /// The operations that real time allows next, the most promising one last.
    fn candidates(&self) -> Vec<usize> {
        let members = &self.sequence.members;
        let mut candidates = Vec::new();
        let mut edge = self.left.first();
        while let Some(Edge::Call(place)) = self.sequence.edges.get(edge) {
            if self.reads_well(*place) {
                return vec![*place];
            }
            candidates.push(*place);
            edge = self.left.after(edge);
        }
        let first_return = edge;
        let is_open = |place: &&usize| !self.used.has(self.ranks[**place]);
        let open = self.open.iter().take_while(|place| members[**place].called < first_return);
        candidates.extend(open.filter(is_open));
        // Open ones never return, and so come last.
        let end = self.sequence.edges.len();
        let deadline = |place: &usize| (members[*place].returned.unwrap_or(end), *place);
        candidates.sort_unstable_by_key(|place| Reverse(deadline(place)));
        candidates
    }

    /// True if the operation is a read whose answer matches the current state.
    fn reads_well(&self, place: usize) -> bool {
        let member = &self.sequence.members[place];
        let Some(answer) = &member.answer else { return false };
        S::only_reads(&member.call, answer)
            && S::apply(&self.state, &member.call).is_some_and(|(_, told)| told == *answer)
    }

    /// Takes a candidate, if its answer matches and it leads to a new configuration.
    fn take(&mut self, place: usize) -> bool {
        let member = &self.sequence.members[place];
        let Some((state, told)) = S::apply(&self.state, &member.call) else { return false };
        match &member.answer {
            Some(answer) if *answer != told => {
                if self.last == Some(place) {
                    self.keep_other(told);
                }
                return false;
            }
            // An open operation that changes nothing is better kept for later.
            None if state == self.state => return false,
            _ => {}
        }
        self.mark(place);
        if !self.seen.is_new(&self.taken, &state, &self.used) {
            self.unmark(place);
            return false;
        }
        let state_before = replace(&mut self.state, state);
        self.way.push(Step { place, state_before });
        true
    }

    fn mark(&mut self, place: usize) {
        let (member, rank) = (&self.sequence.members[place], self.ranks[place]);
        if let Some(returned) = member.returned {
            self.taken.set(rank);
            self.left.lift(member.called);
            self.left.lift(returned);
            self.left_count -= 1;
        } else {
            self.used.set(rank);
        }
    }

    fn unmark(&mut self, place: usize) {
        let (member, rank) = (&self.sequence.members[place], self.ranks[place]);
        if let Some(returned) = member.returned {
            self.taken.clear(rank);
            self.left.lower(returned);
            self.left.lower(member.called);
            self.left_count += 1;
        } else {
            self.used.clear(rank);
        }
    }

    fn keep_other(&mut self, answer: S::Answer) {
        if self.others.len() < ANSWERS_MAX && !self.others.contains(&answer) {
            self.others.push(answer);
        }
    }
}
