//! Detects a tile that has stalled while others run. Such a node would send heartbeats but answer
//! no order.
//!
//! Not here: a stall of the whole process, which the other members notice.

/// A tile counts as stalled after this many consecutive checks (0.1 s apart) without progress.
const STALL_CHECKS: u32 = 6;

/// For each tile: its count of loop passes at the last check, and the number of checks since its
/// last progress in which another tile had run.
#[derive(Default)]
pub(crate) struct Stalls(Vec<(u32, u32)>);

impl Stalls {
    /// Takes each tile's count of loop passes so far. True if a tile has stalled.
    pub(crate) fn poll(&mut self, rounds: impl Iterator<Item = u32>) -> bool {
        let rounds: Vec<u32> = rounds.collect();
        self.0.resize(rounds.len(), (0, 0));
        let any_ran = self.0.iter().zip(&rounds).any(|(seen, now)| seen.0 != *now);
        for (seen, now) in self.0.iter_mut().zip(rounds) {
            *seen = (now, if seen.0 == now { seen.1 + u32::from(any_ran) } else { 0 });
        }
        self.0.iter().any(|(_, looks)| *looks >= STALL_CHECKS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tile_stalls_only_beside_one_that_runs() {
        let mut stalls = Stalls::default();
        assert!((0..20).all(|_| !stalls.poll([1, 1].into_iter())));
        assert_eq!((1..20).find(|look| stalls.poll([1, 1 + look].into_iter())), Some(STALL_CHECKS));
        assert!(!stalls.poll([2, 30].into_iter()));
    }
}
