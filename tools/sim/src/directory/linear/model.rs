//! Sequential specifications, against which histories are checked.
//!
//! Inputs -> outputs: a state and a call -> the next state and the answer.
//! Invariants: a specification is deterministic.
//! Not here: time, clients, concurrency.
//! Source: Herlihy and Wing 1990, 2.2 (sequential specifications).

use std::fmt::{Debug, Display, Formatter, Result};
use std::hash::Hash;

/// A sequential specification.
pub trait Sequential {
    type Call: Clone + Debug;
    type Answer: Clone + Debug + Eq;
    type State: Clone + Debug + Eq + Hash;

    /// The next state and the answer; `None` if the call cannot happen in this state.
    fn apply(state: &Self::State, call: &Self::Call) -> Option<(Self::State, Self::Answer)>;

    /// True if a call with this answer changes no state. It shortens the search; `false` is always
    /// safe.
    fn only_reads(call: &Self::Call, answer: &Self::Answer) -> bool;
}

/// A specification of many independent objects, each under a key.
pub trait Model: Sequential<Call: Display, Answer: Display> {
    /// Identifies an object.
    type Key: Clone + Ord + Display;

    /// The object that a call is for.
    fn key(call: &Self::Call) -> Self::Key;

    /// An object's initial state.
    fn start(key: &Self::Key) -> Self::State;
}

/// A store of registers, each of which holds a number or nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Register {}

/// A call to a [`Register`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RegisterCall {
    pub key: u64,
    pub ask: RegisterAsk,
}

/// An operation on a register.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegisterAsk {
    Get,
    Put(u64),
    /// Stores `new` if the register holds `expected`.
    CompareAndSwap {
        expected: Option<u64>,
        new: u64,
    },
}

/// What a register answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegisterAnswer {
    /// The value that a get read.
    Holds(Option<u64>),
    /// A put succeeded.
    Done,
    /// Whether a compare-and-swap found the expected value.
    Swapped(bool),
}

impl Sequential for Register {
    type Call = RegisterCall;
    type Answer = RegisterAnswer;
    type State = Option<u64>;

    fn apply(held: &Option<u64>, call: &RegisterCall) -> Option<(Option<u64>, RegisterAnswer)> {
        Some(match call.ask {
            RegisterAsk::Get => (*held, RegisterAnswer::Holds(*held)),
            RegisterAsk::Put(value) => (Some(value), RegisterAnswer::Done),
            RegisterAsk::CompareAndSwap { expected, new } if *held == expected => {
                (Some(new), RegisterAnswer::Swapped(true))
            }
            RegisterAsk::CompareAndSwap { .. } => (*held, RegisterAnswer::Swapped(false)),
        })
    }

    fn only_reads(_: &RegisterCall, answer: &RegisterAnswer) -> bool {
        matches!(answer, RegisterAnswer::Holds(_) | RegisterAnswer::Swapped(false))
    }
}

impl Model for Register {
    type Key = u64;

    fn key(call: &RegisterCall) -> u64 {
        call.key
    }

    fn start(_: &u64) -> Option<u64> {
        None
    }
}

impl Display for RegisterCall {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self.ask {
            RegisterAsk::Get => write!(f, "get {}", self.key),
            RegisterAsk::Put(value) => write!(f, "put {} {value}", self.key),
            RegisterAsk::CompareAndSwap { expected, new } => {
                write!(f, "cas {} {} {new}", self.key, held(expected))
            }
        }
    }
}

impl Display for RegisterAnswer {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Holds(value) => f.write_str(&held(*value)),
            Self::Done => f.write_str("done"),
            Self::Swapped(true) => f.write_str("swapped"),
            Self::Swapped(false) => f.write_str("not swapped"),
        }
    }
}

fn held(value: Option<u64>) -> String {
    value.map_or_else(|| String::from("nothing"), |value| value.to_string())
}
