//! The order in which a sweep runs profiles and seeds.
//!
//! Inputs -> outputs: profiles and a range of seeds, or a list -> the n-th run.
//! Invariants: profiles take turns, so a sweep that runs out of time has covered them evenly.

use crate::Kind;
use std::collections::BTreeSet;

/// The runs of a sweep.
pub(super) enum Agenda {
    /// Up to `most` seeds of each profile, beginning with `from`.
    Seeds {
        kinds: Vec<Kind>,
        from: u64,
        most: u64,
    },
    List(Vec<(Kind, u64)>),
}

impl Agenda {
    /// The profile and seed of run `n`, from 0; None past the end.
    pub(super) fn at(&self, n: u64) -> Option<(Kind, u64)> {
        match self {
            Self::Seeds { kinds, from, most } => {
                let round = n / kinds.len() as u64;
                let place = n % kinds.len() as u64;
                let seed = from.checked_add(round).filter(|_| round < *most)?;
                Some((kinds[place as usize], seed))
            }
            Self::List(list) => list.get(n as usize).copied(),
        }
    }

    /// The number of runs, unless it is unlimited.
    pub(super) fn count(&self) -> Option<u64> {
        match self {
            Self::Seeds { most: u64::MAX, .. } => None,
            Self::Seeds { kinds, most, .. } => Some(most * kinds.len() as u64),
            Self::List(list) => Some(list.len() as u64),
        }
    }

    /// The distinct profiles.
    pub(super) fn kinds(&self) -> Vec<Kind> {
        let mut kinds = match self {
            Self::Seeds { kinds, .. } => kinds.clone(),
            Self::List(list) => list.iter().map(|(kind, _)| *kind).collect(),
        };
        let mut seen = BTreeSet::new();
        kinds.retain(|kind| seen.insert(kind.name()));
        kinds
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn profiles_take_turns() {
        let kinds = Kind::chosen("cluster-all").expect("a group");
        let count = kinds.len() as u64;
        let agenda = Agenda::Seeds { kinds, from: 5, most: 2 };
        let seeds: Vec<u64> = (0..).map_while(|n| agenda.at(n)).map(|(_, seed)| seed).collect();
        assert_eq!(seeds.len() as u64, 2 * count);
        assert_eq!(agenda.count(), Some(2 * count));
        assert!(seeds.iter().take(count as usize).all(|seed| *seed == 5));
        assert_eq!(agenda.kinds().len() as u64, count);
        let last = Agenda::Seeds { kinds: agenda.kinds(), from: u64::MAX, most: u64::MAX };
        assert!(last.at(0).is_some() && last.at(count).is_none());
    }
}
