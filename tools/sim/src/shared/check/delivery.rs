//! Checks that every report reaches the client's application once and in order, or is declared
//! lost.
//!
//! Only report numbers are checked, as the SDK delivers them. A client process starts after its
//! checkpoint, or at report 1. From there each number up to the log's last must be delivered or
//! declared lost exactly once.
//!
//! Inputs -> outputs: client restarts, deliveries and losses -> verdicts.
//! Not here: what a report says (ledger.rs), which message it answers (once.rs).
//! Source: docs/clients/protocol.md.

use super::{Verdict, Violation};

const CHECKER: &str = "delivery";

/// A report's number, or the reports from the first number to before the second as lost.
#[derive(Clone, Copy, Debug)]
pub enum Arrival {
    Report(u64),
    Lost(u64, u64),
}

/// The delivery checker of one session.
#[derive(Clone, Copy, Debug)]
pub struct Delivery {
    next: u64,
    /// True if the profile allows reports to be lost.
    may_lose: bool,
}

impl Delivery {
    #[must_use]
    pub fn new(may_lose: bool) -> Self {
        Self { next: 1, may_lose }
    }

    /// The client restarts from a checkpoint at report `last`.
    pub fn on_life(&mut self, last: u64) {
        self.next = last + 1;
    }

    /// Checks one read. Its notices are taken afterwards, and fill the gaps between its events.
    pub fn on_read(
        &mut self,
        events: impl Iterator<Item = Arrival>,
        notices: impl Iterator<Item = u64>,
    ) -> Verdict {
        let mut notices = notices.peekable();
        for event in events {
            while let Some(number) = notices.next_if_eq(&self.next) {
                self.on_report(number)?;
            }
            match event {
                Arrival::Report(number) => self.on_report(number)?,
                Arrival::Lost(from, until) => self.on_lost(from, until)?,
            }
        }
        notices.try_for_each(|number| self.on_report(number))
    }

    /// A report was delivered.
    fn on_report(&mut self, number: u64) -> Verdict {
        let expected = self.next;
        if number != expected {
            return fail(format!("report {number} is delivered where {expected} should follow"));
        }
        self.next += 1;
        Ok(())
    }

    /// The SDK declared the reports `from..until` lost.
    fn on_lost(&mut self, from: u64, until: u64) -> Verdict {
        if !self.may_lose {
            return fail(format!("reports {from} to before {until} are lost for good"));
        }
        if from != self.next || until <= from {
            return fail(format!(
                "reports {from} to before {until} are named as lost where {} should follow",
                self.next
            ));
        }
        self.next = until;
        Ok(())
    }

    /// Final check: the client has reached the last of the log's `reports`.
    pub fn finish(&self, reports: u64) -> Verdict {
        if self.next != reports + 1 {
            let at = self.next - 1;
            return fail(format!("the client has come to report {at}, and the log to {reports}"));
        }
        Ok(())
    }

    /// Number of the next report.
    #[must_use]
    pub fn next(&self) -> u64 {
        self.next
    }
}

fn fail(what: String) -> Verdict {
    Err(Violation::new(CHECKER, what))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn complete_delivery_in_order_passes() {
        let mut delivery = Delivery::new(true);
        assert!(delivery.on_report(1).is_ok() && delivery.on_report(2).is_ok());
        assert!(delivery.finish(3).is_err() && delivery.finish(2).is_ok());
        delivery.on_life(1);
        assert!(delivery.on_report(2).is_ok() && delivery.on_lost(3, 7).is_ok());
        assert!(delivery.on_report(7).is_ok() && delivery.finish(7).is_ok());
    }

    #[test]
    fn duplicates_gaps_and_undeclared_losses_fail() {
        let mut delivery = Delivery::new(true);
        assert!(delivery.on_report(2).is_err());
        assert!(delivery.on_report(1).is_ok() && delivery.on_report(1).is_err());
        assert!(delivery.on_lost(3, 5).is_err() && delivery.on_lost(2, 2).is_err());
        assert!(Delivery::new(false).on_lost(1, 2).is_err());
    }
}
