//! The tickets that FIX gateways pass to each other through a node.
//!
//! A ticket spares a gateway the slow hash of a password that another gateway has checked.
//! Invariants: the node reads no ticket, and writes none to a disk or to the log.
//! Limits: `TICKETS_MAX`, `TICKET_BYTES_MAX`.
//! Not here: what a ticket is (gavel-fix-gateway).

use gavel_api::Problem;
pub use gavel_api::model::FixTickets;
use std::collections::{HashSet, VecDeque};
use std::hash::{BuildHasher, RandomState};

/// Most tickets that a node keeps: four for each possible FIX session. The oldest are dropped.
const TICKETS_MAX: usize = 32_768;
const TICKET_BYTES_MAX: usize = 128;

pub(crate) struct Tickets {
    run: u32,
    count: u32,
    /// The tickets, oldest first.
    kept: VecDeque<String>,
    known: HashSet<String>,
}

impl Default for Tickets {
    fn default() -> Self {
        let run = RandomState::new().hash_one(0) as u32 | 1;
        Self { run, count: 0, kept: VecDeque::new(), known: HashSet::new() }
    }
}

impl Tickets {
    /// Stores the tickets that a gateway sends, and returns the tickets that this gateway lacks.
    pub(crate) fn exchange(&mut self, given: FixTickets) -> Result<FixTickets, Problem> {
        if given.tickets.iter().any(|it| it.len() > TICKET_BYTES_MAX) {
            return Err(Problem::invalid(format!(
                "A ticket has at most {TICKET_BYTES_MAX} bytes."
            )));
        }
        let new = self.count.wrapping_sub(if given.run == self.run { given.count } else { 0 });
        let old = self.kept.len().saturating_sub(new as usize);
        let tickets = self.kept.range(old..).cloned().collect();
        for ticket in given.tickets {
            if self.known.insert(ticket.clone()) {
                self.kept.push_back(ticket);
                self.count = self.count.wrapping_add(1);
            }
            if self.kept.len() > TICKETS_MAX {
                self.kept.pop_front().map(|oldest| self.known.remove(&oldest));
            }
        }
        Ok(FixTickets { run: self.run, count: self.count, tickets })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gateway_gets_each_ticket_once_and_all_again_from_another_run() {
        let mut node = Tickets::default();
        let mut give = |last: &FixTickets, numbers: std::ops::Range<usize>| {
            let tickets = numbers.map(|it| it.to_string()).collect();
            node.exchange(FixTickets { tickets, ..*last }).unwrap()
        };
        let first = give(&FixTickets::default(), 0..2);
        assert_eq!(give(&FixTickets::default(), 1..3).tickets, ["0", "1"]);
        assert_eq!(give(&first, 0..TICKETS_MAX + 1).tickets, ["2"]);
        let all = give(&FixTickets { run: first.run + 1, ..first }, 0..0).tickets;
        assert_eq!((all.len(), all[0].as_str()), (TICKETS_MAX, "1"));
    }
}
