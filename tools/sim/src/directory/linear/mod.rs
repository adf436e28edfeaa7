//! A linearizability checker. It searches for one order of all operations that respects real time
//! and in which a single thread would give the same answers.
//!
//! Inputs -> outputs: calls and answers in the order in which clients saw them -> a [`Decision`].
//! Invariants: an operation without an answer may take effect at any time after its call, or never.
//! A refused one never takes effect.
//! Limits: [`OPERATIONS_MAX`] per history; [`CONFIGURATIONS_MAX`] per key.
//! Not here: operations on more than one key.
//! Source: Herlihy and Wing 1990 (the definition, and that keys can be judged one by one); Wing and
//! Gong 1993; Lowe, "Testing for linearizability", 2017.

mod decide;
mod line;
mod model;
mod report;
mod search;
mod seen;
mod sequence;
#[cfg(test)]
mod tests;

pub use decide::{Configurations, Decision, check};
pub use model::{Model, Register, RegisterAnswer, RegisterAsk, RegisterCall, Sequential};
pub use report::{LINES_MAX, Refutation};

use gavel_types::Nanos;

/// The most operations in a history.
pub const OPERATIONS_MAX: usize = 1 << 20;

/// The most search states for one key, at about 250 bytes each. Beyond it the key is undecided.
pub const CONFIGURATIONS_MAX: Configurations = Configurations(1 << 19);

/// The caller of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Client(pub u64);

/// An operation's index in its history, in call order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OpId(pub usize);

/// A point in a history, as the number of events before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Moment(pub(crate) usize);

/// How an operation ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ended<A> {
    /// The client has no answer.
    Open,
    Answered(A),
    /// The operation was refused, and certainly had no effect.
    Refused,
}

/// One operation of a client.
#[derive(Clone, Debug)]
pub struct Operation<M: Model> {
    pub client: Client,
    pub call: M::Call,
    pub called_at: Nanos,
    pub ended: Ended<M::Answer>,
    /// Zero while the operation is open.
    pub ended_at: Nanos,
    /// The position of the call among the events.
    pub(crate) called: Moment,
    /// The position of the answer or refusal among the events.
    pub(crate) closed: Option<Moment>,
}

/// An operation was called, or it ended.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Event {
    Called(OpId),
    Ended(OpId),
}

/// Clients' calls and their answers, in real-time order.
#[derive(Clone, Debug)]
pub struct History<M: Model> {
    operations: Vec<Operation<M>>,
    events: Vec<Event>,
    time: Nanos,
}

impl<M: Model> Default for History<M> {
    fn default() -> Self {
        Self { operations: Vec::new(), events: Vec::new(), time: Nanos(0) }
    }
}

impl<M: Model> History<M> {
    /// Records a call.
    ///
    /// # Panics
    /// If time goes back, or there are [`OPERATIONS_MAX`] already.
    pub fn call(&mut self, client: Client, call: M::Call, at: Nanos) -> OpId {
        assert!(self.operations.len() < OPERATIONS_MAX, "a history has its bound");
        let id = OpId(self.operations.len());
        let called = self.note(Event::Called(id), at);
        let (ended, ended_at, closed) = (Ended::Open, Nanos(0), None);
        let operation = Operation { client, call, called_at: at, ended, ended_at, called, closed };
        self.operations.push(operation);
        id
    }

    /// Records an answer.
    ///
    /// # Panics
    /// If time goes back, or the operation is not open.
    pub fn answer(&mut self, id: OpId, answer: M::Answer, at: Nanos) {
        self.end(id, Ended::Answered(answer), at);
    }

    /// Records that an operation was refused, and will never take effect.
    ///
    /// # Panics
    /// If time goes back, or the operation is not open.
    pub fn refuse(&mut self, id: OpId, at: Nanos) {
        self.end(id, Ended::Refused, at);
    }

    fn end(&mut self, id: OpId, ended: Ended<M::Answer>, at: Nanos) {
        let closed = self.note(Event::Ended(id), at);
        let operation = &mut self.operations[id.0];
        assert!(operation.closed.is_none(), "an operation ends once");
        (operation.ended, operation.ended_at, operation.closed) = (ended, at, Some(closed));
    }

    fn note(&mut self, event: Event, at: Nanos) -> Moment {
        assert!(self.time <= at, "time does not go back");
        let moment = self.now();
        self.time = at;
        self.events.push(event);
        moment
    }

    /// The point after all events so far.
    #[must_use]
    pub fn now(&self) -> Moment {
        Moment(self.events.len())
    }

    /// All operations, indexed by [`OpId`].
    #[must_use]
    pub fn operations(&self) -> &[Operation<M>] {
        &self.operations
    }

    pub(crate) fn operation(&self, id: OpId) -> &Operation<M> {
        &self.operations[id.0]
    }

    pub(crate) fn events(&self) -> &[Event] {
        &self.events
    }
}

impl<M: Model> Operation<M> {
    /// True if the operation ended before this moment.
    pub(crate) fn is_closed_before(&self, moment: Moment) -> bool {
        self.closed.is_some_and(|closed| closed < moment)
    }

    /// The operation's answer, if it came before this moment.
    pub(crate) fn answer_before(&self, moment: Moment) -> Option<&M::Answer> {
        match &self.ended {
            Ended::Answered(answer) if self.is_closed_before(moment) => Some(answer),
            _ => None,
        }
    }
}
