//! One trading session of a load run: it passes what its client hears to its ledger.

use super::ledger::{Ledger, Sent};
use super::market::Market;
use super::trader::Trader;
use gavel_client::{Client, ClientError, Event, Settlements, Update};
use gavel_types::{Nanos, SessionUuid};

pub(super) struct Desk {
    pub(super) uuid: SessionUuid,
    pub(super) client: Client,
    pub(super) settlements: Option<Settlements>,
    pub(super) trader: Trader,
    pub(super) ledger: Ledger,
    /// True if the session sends mass quotes.
    pub(super) quotes: bool,
    pub(super) is_unflushed: bool,
}

/// What one poll has found, apart from answers.
#[derive(Default)]
pub(super) struct Polled {
    pub(super) events: usize,
    pub(super) resent: u64,
    pub(super) is_rolled_back: bool,
}

impl Polled {
    /// Returns the message that the event answers, if any, and the time of its record.
    fn take(&mut self, event: Event<'_>, ledger: &mut Ledger) -> Option<(Sent, Nanos)> {
        match event {
            Event::Report(report) => return Some((ledger.on_report(&report)?, report.stamp.time)),
            Event::HistoryLost { from, until } => ledger.on_lost(from, until),
            Event::Established(how) => self.resent += how.resent,
            Event::RolledBack { surviving, lost, .. } => {
                ledger.roll_back(surviving.number, lost);
                self.is_rolled_back = true;
            }
            _ => {}
        }
        None
    }
}

impl Desk {
    pub(super) fn has_room(&self) -> bool {
        if self.quotes { self.client.has_room_for_mass_quote() } else { self.client.room() > 0 }
    }

    /// Reads what has arrived. `answered` gets each answered message, and the time of its record.
    pub(super) fn poll(
        &mut self,
        market: &Market,
        mut answered: impl FnMut((Sent, Nanos)),
    ) -> Result<Polled, ClientError> {
        let Self { client, ledger, settlements, .. } = self;
        let mut polled = Polled::default();
        if !self.quotes {
            polled.events = client.poll(&mut |event| {
                if let (Event::Report(report), Some(settlements)) = (&event, &settlements) {
                    ledger.counts.settled += u64::from(settlements.of(report).is_some());
                }
                polled.take(event, ledger).into_iter().for_each(&mut answered);
            })?;
            return Ok(polled);
        }
        // The answer to a mass quote is a notice, and only updates keep it in order among fills.
        while let Some(update) = client.next_update()? {
            polled.events += 1;
            let answer = match update {
                Update::Report(report) => {
                    ledger.counts.settled += u64::from(report.settlement.is_some());
                    polled.take(Event::Report(report.sequenced), ledger)
                }
                Update::Event(event) => polled.take(event, ledger),
                Update::Notice(it) => ledger.on_notice(it, market).zip(Some(it.stamp.time)),
                Update::Depth(it) => ledger.on_depth(it).zip(Some(it.stamp.time)),
                _ => None,
            };
            answer.into_iter().for_each(&mut answered);
        }
        Ok(polled)
    }
}
