//! The busts of orders that the fold does not know. Such a bust takes its number at once, like any
//! report, but is sent only after a [`Recall`] has searched for its order.

use super::execution_report::{Event, Execution};
use super::log_records::Outgoing;
use super::{Class, Recall, Stored};
use crate::codec::msg_type;
use crate::{Fee, Version};
use gavel_types::{ExecBust, ExecId, Nanos};
use std::collections::HashMap;

#[derive(Debug, Default)]
pub(crate) struct Busts {
    /// The busts that wait for a search, with their fees and times.
    waiting: HashMap<ExecId, (ExecBust, Option<Fee>, Nanos)>,
    /// The messages that replace those in the store.
    completed: HashMap<ExecId, Stored>,
}

impl Busts {
    pub(super) fn add(&mut self, bust: ExecBust, fee: Option<Fee>, time: Nanos) {
        self.waiting.insert(bust.exec_id, (bust, fee, time));
    }

    /// The bust that this message repeats. A Logon cannot wait for a search, so the repeats that
    /// it logs may lack their orders' fields.
    pub(super) fn repeated_by(&self, stored: &Stored) -> Option<ExecId> {
        let digits = stored.is_repeat.then(|| stored.field(b"17="))??;
        let id = ExecId(str::from_utf8(digits).ok()?.parse().ok()?);
        (self.waiting.contains_key(&id) || self.completed.contains_key(&id)).then_some(id)
    }

    /// What to send for this stored message; `None` while it waits for a search.
    pub(crate) fn message<'a>(&'a self, stored: &'a Stored) -> Option<Outgoing<'a>> {
        match stored.bust {
            None => Some(stored.message()),
            Some(id) if self.waiting.contains_key(&id) => None,
            Some(id) => Some(self.completed.get(&id).unwrap_or(stored).message()),
        }
    }

    /// The search for which this bust waits, among the reports below number `end`.
    pub(crate) fn recall(&self, id: ExecId, end: u64) -> Option<Recall> {
        let others = self.waiting.values().map(|(bust, ..)| bust.order_id);
        self.waiting.get(&id).map(|(bust, ..)| Recall::new(*bust, others, end, true))
    }

    /// Ends the wait of the search's own bust, and of all whose orders it has found.
    pub(crate) fn complete(&mut self, version: Version, recall: &Recall) {
        self.waiting.retain(|id, (bust, fee, time)| {
            let order = recall.found.get(&bust.order_id).filter(|it| it.has_request());
            let Some(order) = order else { return bust.order_id != recall.bust.order_id };
            let mut body = Vec::new();
            Execution { fee: *fee, ..Execution::new(order, Event::Bust(*bust), *id, *time) }
                .write_own(version, &mut body);
            let message =
                Outgoing { kind: msg_type::EXECUTION_REPORT, route: &order.route, body: &body };
            self.completed.insert(*id, Stored::new(*time, Class::Report, message));
            false
        });
    }
}
