//! Fails the n-th storage call of a run, so that a sweep can fail every call in turn.
//!
//! All calls to the log's reader, the log's store and other files are counted, across restarts.
//!
//! Inputs -> outputs: storage calls -> an error for the chosen one.
//! Invariants: runs of one seed make the same calls up to the one that fails.
//! Not here: the partial effect of a failed call, which the simulated disk decides.

use gavel_contract::{StoreFault, StoreFaultKind};
use std::cell::RefCell;
use std::rc::Rc;

/// Which storage call fails, and how.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FailCall {
    /// The call's number, from 1.
    pub call: u64,
    pub kind: StoreFaultKind,
}

impl FailCall {
    /// Parses `N:io` or `N:full`.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (call, kind) = text.split_once(':')?;
        let kind = match kind {
            "io" => StoreFaultKind::Io,
            "full" => StoreFaultKind::Full,
            _ => return None,
        };
        Some(Self { call: call.parse().ok()?, kind })
    }

    /// The command-line option that selects this call.
    #[must_use]
    pub fn option(&self) -> String {
        let kind = if self.kind == StoreFaultKind::Full { "full" } else { "io" };
        format!("--fail-call {}:{kind}", self.call)
    }
}

#[derive(Debug, Default)]
struct State {
    calls: Vec<&'static str>,
    fails: Option<FailCall>,
    failed: Option<&'static str>,
}

/// Counts the storage calls of a run. Clones share the count.
#[derive(Clone, Debug, Default)]
pub struct Countdown(Rc<RefCell<State>>);

impl Countdown {
    #[must_use]
    pub fn new(fails: Option<FailCall>) -> Self {
        Self(Rc::new(RefCell::new(State { fails, ..State::default() })))
    }

    /// Counts a call, which `what` describes.
    ///
    /// # Errors
    /// The fault, if this is the call that fails.
    pub fn call(&self, what: &'static str) -> Result<(), StoreFault> {
        let state = &mut *self.0.borrow_mut();
        state.calls.push(what);
        match state.fails {
            Some(FailCall { call, kind }) if call == state.calls.len() as u64 => {
                state.failed = Some(what);
                Err(StoreFault { kind, facts: format!("{what}: {kind:?} (call {call})") })
            }
            _ => Ok(()),
        }
    }

    /// Returns and forgets the description of each call so far.
    #[must_use]
    pub fn take_calls(&self) -> Vec<&'static str> {
        std::mem::take(&mut self.0.borrow_mut().calls)
    }

    /// The description of the call that failed, if one has.
    #[must_use]
    pub fn failed(&self) -> Option<&'static str> {
        self.0.borrow().failed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_option_parses_to_the_same_call() {
        for kind in [StoreFaultKind::Io, StoreFaultKind::Full] {
            let fails = FailCall { call: 17, kind };
            let option = fails.option();
            assert_eq!(FailCall::parse(option.split_once(' ').unwrap().1), Some(fails));
        }
        assert!(FailCall::parse("17").is_none() && FailCall::parse("17:no").is_none());
    }

    #[test]
    fn one_call_fails_and_those_around_it_do_not() {
        let fails = FailCall { call: 2, kind: StoreFaultKind::Io };
        let countdown = Countdown::new(Some(fails));
        assert!(countdown.call("a").is_ok() && countdown.failed().is_none());
        assert_eq!(countdown.clone().call("b").unwrap_err().kind, StoreFaultKind::Io);
        assert!(countdown.call("c").is_ok());
        assert_eq!((countdown.take_calls().len(), countdown.failed()), (3, Some("b")));
    }
}
