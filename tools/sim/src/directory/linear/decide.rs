//! Checks a history key by key, and finds the shortest prefix that is not linearizable.
//!
//! Every prefix of a linearizable history is linearizable, so bisection finds that prefix.
//!
//! Inputs -> outputs: a history -> a [`Decision`].
//! Invariants: a key that exceeds the search's bound is undecided. That is never a violation, and
//! hides no violation of another key.
//! Source: Herlihy and Wing 1990, theorem 1 (locality).

use super::model::Model;
use super::report::{Facts, Refutation};
use super::search::{Found, Searched, search};
use super::sequence::{Sequence, sequences};
use super::{History, Moment, OpId};

/// A number of configurations: sets of operations taken, with the state after them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Configurations(pub usize);

/// The result of a check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// A valid order exists.
    Linearizable {
        /// The configurations visited, over all keys.
        tried: Configurations,
    },
    /// No valid order exists.
    Violated(Box<Refutation>),
    /// These keys exceeded the bound on configurations; the others are linearizable.
    Undecided { keys: Vec<String> },
}

/// Whether a history is linearizable. `most` bounds the search of each key:
/// [`super::CONFIGURATIONS_MAX`] unless there is a reason.
pub fn check<M: Model>(history: &History<M>, most: Configurations) -> Decision {
    let case = Case { history, most };
    let (mut tried, mut undecided) = (0, Vec::new());
    let mut worst: Option<(Moment, M::Key)> = None;
    for (key, sequence) in &sequences(history, history.now()) {
        let searched = case.search(key, sequence);
        tried += searched.configurations;
        match searched.found {
            Found::Order(_) => {}
            Found::Undecided => undecided.push(key.to_string()),
            Found::Nothing(_) => {
                let until = case.smallest_prefix(key);
                if worst.as_ref().is_none_or(|(least, _)| until < *least) {
                    worst = Some((until, key.clone()));
                }
            }
        }
    }
    match worst {
        Some((until, key)) => Decision::Violated(Box::new(case.refutation(&key, until))),
        None if undecided.is_empty() => Decision::Linearizable { tried: Configurations(tried) },
        None => Decision::Undecided { keys: undecided },
    }
}

struct Case<'a, M: Model> {
    history: &'a History<M>,
    most: Configurations,
}

impl<M: Model> Case<'_, M> {
    fn search(&self, key: &M::Key, sequence: &Sequence<M>) -> Searched<M::Answer> {
        search(sequence, M::start(key), self.most)
    }

    fn sequence(&self, key: &M::Key, until: Moment) -> Sequence<M> {
        sequences(self.history, until).remove(key).unwrap_or_default()
    }

    fn is_explained(&self, key: &M::Key, until: Moment) -> bool {
        // An undecided prefix counts as linearizable, so the reported one certainly is not.
        !matches!(self.search(key, &self.sequence(key, until)).found, Found::Nothing(_))
    }

    /// The shortest prefix of a key's history that is not linearizable.
    fn smallest_prefix(&self, key: &M::Key) -> Moment {
        let (mut explained, mut unexplained) = (0, self.history.now().0);
        while unexplained - explained > 1 {
            let middle = explained.midpoint(unexplained);
            if self.is_explained(key, Moment(middle)) {
                explained = middle;
            } else {
                unexplained = middle;
            }
        }
        Moment(unexplained)
    }

    fn refutation(&self, key: &M::Key, until: Moment) -> Refutation {
        let mut sequence = self.sequence(key, until);
        let last = sequence.last_returned().expect("without an answer all is well");
        let others = match self.search(key, &sequence).found {
            Found::Nothing(others) => others,
            _ => Vec::new(),
        };
        let mut possible = Vec::new();
        for other in others {
            sequence.members[last].answer = Some(other.clone());
            if matches!(self.search(key, &sequence).found, Found::Order(_)) {
                possible.push(other.to_string());
            }
        }
        let last = sequence.members[last].id;
        let all = self.history.operations().iter().enumerate();
        let on_key = all.filter(|(_, one)| one.called < until && M::key(&one.call) == *key);
        let operations = on_key.map(|(id, _)| OpId(id)).collect();
        let facts = Facts { key: key.to_string(), last, operations, possible, until };
        Refutation::new(self.history, facts)
    }
}
