//! Checks that clients' gets, puts and compare-and-swaps of directory keys are linearizable. A
//! *register* here is one key with its value, not the venue's register.
//!
//! Unlike check.rs, this check ignores revisions: it sees only calls and replies, in their order.
//! The crate `todc-utils` searches for an order of the operations that explains the replies.
//! Source: Herlihy and Wing 1990 (the definition, and that keys can be judged one by one).

use crate::shared::check::{Verdict, Violation};
use gavel_directory::Bytes;
use gavel_directory::etcd::{Compare, CompareTarget, Op, PutRequest, RangeRequest, TxnRequest};
use gavel_directory::protocol::{Call, Reply};
use gavel_types::Random;
use std::collections::BTreeMap;
use todc_utils::specifications::Specification;
use todc_utils::{Action, History, WGLChecker};

const KEYS: usize = 3;

/// The number of different values written. It is small, so that a compare-and-swap often succeeds.
const VALUES: u64 = 6;

/// How many calls and replies a violation shows.
const SHOWN_MAX: usize = 20;

#[derive(Clone, Copy, Debug)]
enum Ask {
    Get,
    Put(u64),
    CompareAndSwap { expected: Option<u64>, new: u64 },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Answer {
    Holds(Option<u64>),
    Done,
    Swapped(bool),
}

/// A client, its operation, and the answer. An event without an answer is the start of the call.
type Event = (u64, Ask, Option<Answer>);

/// What a register does when it is used by one client at a time.
struct Register;

impl Specification for Register {
    type State = Option<u64>;
    type Operation = Event;

    fn init() -> Option<u64> {
        None
    }

    fn apply(&(_, ask, answer): &Event, &held: &Option<u64>) -> (bool, Option<u64>) {
        let (right, next) = match ask {
            Ask::Get => (Answer::Holds(held), held),
            Ask::Put(new) => (Answer::Done, Some(new)),
            Ask::CompareAndSwap { expected, new } if expected == held => {
                (Answer::Swapped(true), Some(new))
            }
            Ask::CompareAndSwap { .. } => (Answer::Swapped(false), held),
        };
        (answer.is_none_or(|answer| answer == right), next)
    }
}

#[derive(Default)]
pub(super) struct Registers {
    events: [Vec<Event>; KEYS],
    /// The key and the operation that each client has in flight.
    open: BTreeMap<u64, (usize, Ask)>,
}

impl Registers {
    /// Draws a client's next get, put or compare-and-swap, and records its start.
    pub(super) fn begin(&mut self, client: u64, random: &mut Random) -> Call {
        let number = random.below(KEYS as u64) as usize;
        let new = random.between(1, VALUES);
        let key = format!("r{number}");
        let put = PutRequest::new(&key, new.to_string());
        let (ask, call) = match random.below(4) {
            0 => (Ask::Put(new), Call::Put(put)),
            1 => {
                let expected = Some(random.below(VALUES + 1)).filter(|value| *value > 0);
                let holds = |value: u64| Compare {
                    target: CompareTarget::VALUE,
                    value: Bytes::new(value.to_string()),
                    ..Compare::key(&key)
                };
                let compare = expected.map_or(Compare::created_at(&key, 0), holds);
                let txn = TxnRequest::when(compare, [Op::Put(put)]);
                (Ask::CompareAndSwap { expected, new }, Call::Txn(txn))
            }
            _ => (Ask::Get, Call::Range(RangeRequest::key(&key))),
        };
        self.events[number].push((client, ask, None));
        self.open.insert(client, (number, ask));
        call
    }

    /// Records the reply to a client's operation, if that came from [`Registers::begin`].
    pub(super) fn end(&mut self, client: u64, reply: &Reply) {
        let Some((key, ask)) = self.open.remove(&client) else { return };
        // A value that is no number becomes 0, which no client writes, so the check fails.
        let number = |value: &[u8]| String::from_utf8_lossy(value).parse().unwrap_or(0);
        let answer = match reply {
            Reply::Range(it) => Answer::Holds(it.kvs.first().map(|kv| number(&kv.value))),
            Reply::Txn(it) => Answer::Swapped(it.succeeded),
            _ => Answer::Done,
        };
        self.events[key].push((client, ask, Some(answer)));
    }

    pub(super) fn judge(&self) -> Verdict {
        let Some(key) = self.events.iter().position(|it| !is_linearizable(it)) else {
            return Ok(());
        };
        let events = &self.events[key];
        let ends: Vec<_> = (0..events.len()).collect();
        let wrong = ends.partition_point(|end| is_linearizable(&events[..=*end]));
        let shown = &events[(wrong + 1).saturating_sub(SHOWN_MAX)..=wrong];
        let what = format!("no order explains the last of these events of r{key}: {shown:?}");
        Err(Violation::new("registers", what))
    }
}

/// True if some order of the operations respects real time and gives the same answers.
///
/// An operation without a reply is treated as if it ended last, and any answer is accepted. It may
/// thus take effect at any time after its call, or so late that nobody sees it.
fn is_linearizable(events: &[Event]) -> bool {
    let mut actions = Vec::new();
    let mut last_call = BTreeMap::new();
    let mut open = BTreeMap::new();
    for (at, &event @ (client, _, answer)) in events.iter().enumerate() {
        if answer.is_none() {
            last_call.insert(client, at);
            open.insert(at, Action::Response(event));
            actions.push((at, Action::Call(event)));
        } else {
            open.remove(&last_call[&client]);
            actions.push((last_call[&client], Action::Response(event)));
        }
    }
    actions.extend(open);
    actions.is_empty() || WGLChecker::<Register>::is_linearizable(History::from_actions(actions))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn done(client: u64, ask: Ask, answer: Answer) -> Vec<Event> {
        vec![(client, ask, None), (client, ask, Some(answer))]
    }

    fn read(value: Option<u64>) -> Vec<Event> {
        done(2, Ask::Get, Answer::Holds(value))
    }

    #[test]
    fn a_stale_read_is_refused_and_shown_last() {
        let events = [done(1, Ask::Put(1), Answer::Done), read(None), read(Some(1))].concat();
        let registers = Registers { events: [vec![], events, vec![]], ..Registers::default() };
        let shown = format!("{:?}", registers.judge().unwrap_err());
        assert!(shown.contains("r1") && shown.contains("Some(Holds(None)))]"), "{shown}");
    }

    #[test]
    fn a_write_without_a_reply_takes_effect_late_or_never_and_stays() {
        let after = |a, b| [vec![(1, Ask::Put(1), None)], read(a), read(b)].concat();
        assert!(is_linearizable(&after(None, None)) && is_linearizable(&after(None, Some(1))));
        assert!(!is_linearizable(&after(Some(1), None)));
    }

    #[test]
    fn only_one_of_two_equal_swaps_succeeds() {
        let swap =
            |won| done(1, Ask::CompareAndSwap { expected: None, new: 1 }, Answer::Swapped(won));
        assert!(is_linearizable(&[swap(true), swap(false)].concat()));
        assert!(!is_linearizable(&[swap(true), swap(true)].concat()));
    }
}
