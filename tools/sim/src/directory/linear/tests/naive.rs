//! A brute-force checker for a handful of operations. It tries every permutation, and shares no
//! code with the real checker.

use super::*;

type Store = BTreeMap<u64, Option<u64>>;

/// An operation, reduced to what the definition needs.
#[derive(Clone, Copy, Debug)]
struct One {
    call: RegisterCall,
    called: usize,
    /// The position of the answer among the events, and the answer.
    answer: Option<(usize, RegisterAnswer)>,
    is_refused: bool,
}

/// The operations of the first `until` events.
fn all(history: &History<Register>, until: usize) -> Vec<One> {
    let operations = history.operations().iter().filter(|operation| operation.called.0 < until);
    let one = |operation: &Operation<Register>| {
        let closed = operation.closed.map(|closed| closed.0).filter(|closed| *closed < until);
        let answer = match (closed, &operation.ended) {
            (Some(closed), Ended::Answered(answer)) => Some((closed, *answer)),
            _ => None,
        };
        One {
            call: operation.call,
            called: operation.called.0,
            answer,
            is_refused: closed.is_some() && operation.ended == Ended::Refused,
        }
    };
    operations.map(one).collect()
}

/// True if a single thread that runs this order gives the recorded answers.
fn runs(store: &mut Store, order: &[One]) -> bool {
    order.iter().all(|one| {
        let held = store.entry(one.call.key).or_default();
        let actual = match one.call.ask {
            Get => RegisterAnswer::Holds(*held),
            Put(value) => {
                *held = Some(value);
                RegisterAnswer::Done
            }
            CompareAndSwap { expected, new } => {
                let is_equal = *held == expected;
                if is_equal {
                    *held = Some(new);
                }
                RegisterAnswer::Swapped(is_equal)
            }
        };
        one.answer.is_none_or(|(_, answer)| answer == actual)
    })
}

/// No operation follows another that was called only after its own end.
fn respects_time(order: &[One]) -> bool {
    let ended_before = |one: &One, other: &One| one.answer.is_some_and(|(at, _)| at < other.called);
    order.iter().enumerate().all(|(i, one)| !order[i..].iter().any(|o| ended_before(o, one)))
}

/// True if some permutation of `rest` respects real time and satisfies `does`.
fn any_order(
    rest: &mut Vec<One>,
    order: &mut Vec<One>,
    does: &mut impl FnMut(&[One]) -> bool,
) -> bool {
    if rest.is_empty() {
        return respects_time(order) && does(order);
    }
    (0..rest.len()).any(|i| {
        order.push(rest.remove(i));
        let is_found = any_order(rest, order, does);
        let one = order.pop().expect("it was pushed");
        rest.insert(i, one);
        is_found
    })
}

/// Whether the first `until` events are linearizable.
pub(super) fn is_linearizable(history: &History<Register>, until: usize) -> bool {
    let all = all(history, until).into_iter().filter(|one| !one.is_refused);
    let (ended, open): (Vec<One>, Vec<One>) = all.partition(|one| one.answer.is_some());
    (0_u32..1 << open.len()).any(|chosen| {
        let is_chosen = |(i, _): &(usize, &One)| chosen >> i & 1 == 1;
        let happened = open.iter().enumerate().filter(is_chosen).map(|(_, one)| *one);
        let mut rest = ended.iter().copied().chain(happened).collect();
        any_order(&mut rest, &mut Vec::new(), &mut |order| runs(&mut Store::new(), order))
    })
}
