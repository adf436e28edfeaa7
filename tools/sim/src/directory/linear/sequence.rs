//! Splits a history into one sequence of calls and returns per key, as the search takes them.

use super::model::{Model, Sequential};
use super::{Ended, Event, History, Moment, OpId};
use std::collections::BTreeMap;

/// The sequence of each key, from the events before `until`. Refused operations are left out.
pub(super) fn sequences<M: Model>(
    history: &History<M>,
    until: Moment,
) -> BTreeMap<M::Key, Sequence<M>> {
    let (mut sequences, mut open) = (BTreeMap::<_, Sequence<M>>::new(), BTreeMap::new());
    for event in &history.events()[..until.0] {
        let (Event::Called(id) | Event::Ended(id)) = *event;
        let operation = history.operation(id);
        let sequence = sequences.entry(M::key(&operation.call)).or_default();
        if operation.ended == Ended::Refused && operation.is_closed_before(until) {
            continue;
        }
        match (open.remove(&id), operation.answer_before(until)) {
            (Some(place), Some(answer)) => sequence.answer(place, answer.clone()),
            _ => _ = open.insert(id, sequence.call(id, operation.call.clone())),
        }
    }
    sequences
}

/// One operation.
#[derive(Clone, Debug)]
pub(super) struct Member<S: Sequential> {
    pub(super) id: OpId,
    pub(super) call: S::Call,
    pub(super) answer: Option<S::Answer>,
    /// The index of its call in `edges`.
    pub(super) called: usize,
    /// The index of its return in `edges`, if it has one.
    pub(super) returned: Option<usize>,
}

/// An operation's call or return, with its index in `members`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Edge {
    Call(usize),
    Return(usize),
}

/// Operations in real time.
#[derive(Clone, Debug)]
pub(super) struct Sequence<S: Sequential> {
    /// The operations, in call order.
    pub(super) members: Vec<Member<S>>,
    /// Calls and returns, in real-time order.
    pub(super) edges: Vec<Edge>,
}

impl<S: Sequential> Default for Sequence<S> {
    fn default() -> Self {
        Self { members: Vec::new(), edges: Vec::new() }
    }
}

impl<S: Sequential> Sequence<S> {
    /// Adds a call, and returns its index in `members`.
    pub(super) fn call(&mut self, id: OpId, call: S::Call) -> usize {
        let place = self.members.len();
        let called = self.edges.len();
        self.members.push(Member { id, call, answer: None, called, returned: None });
        self.edges.push(Edge::Call(place));
        place
    }

    /// Adds the return of an operation.
    pub(super) fn answer(&mut self, place: usize, answer: S::Answer) {
        let member = &mut self.members[place];
        assert!(member.returned.is_none(), "an operation returns once");
        (member.answer, member.returned) = (Some(answer), Some(self.edges.len()));
        self.edges.push(Edge::Return(place));
    }

    /// The index of the operation that returned last.
    pub(super) fn last_returned(&self) -> Option<usize> {
        self.edges.iter().rev().find_map(|edge| match edge {
            Edge::Return(place) => Some(*place),
            Edge::Call(_) => None,
        })
    }
}
