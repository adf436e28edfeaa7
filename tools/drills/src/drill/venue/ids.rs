//! Finds an id that the venue gives out twice, also in two histories.

use gavel_types::{ReportBody, Stamp};
use std::collections::HashMap;

#[derive(Default)]
pub(super) struct Ids {
    /// The record that gave each id out, by the id's kind and value.
    given: HashMap<(&'static str, u64), Stamp>,
    /// Describes the first id that two records have given out.
    pub(super) reused: Option<String>,
}

impl Ids {
    /// Notes the new ids of a report. The same record may be replayed any number of times.
    pub(super) fn note(&mut self, record: Stamp, body: ReportBody<'_>) {
        let exec_id = match body {
            ReportBody::New(it) => {
                self.give(record, "OrderID", it.order.order_id.0);
                it.exec_id
            }
            ReportBody::Trade(it) => {
                self.give(record, "TrdMatchID", it.trd_match_id.0);
                it.exec_id
            }
            ReportBody::Canceled(it) => it.exec_id,
            ReportBody::Replaced(it) => it.exec_id,
            ReportBody::Triggered(it) => it.exec_id,
            ReportBody::Restated(it) => it.exec_id,
            _ => return,
        };
        self.give(record, "ExecID", exec_id.0);
    }

    fn give(&mut self, record: Stamp, kind: &'static str, id: u64) {
        let first = *self.given.entry((kind, id)).or_insert(record);
        if first != record && self.reused.is_none() {
            self.reused = Some(format!("{kind} {id} is given out by {first:?} and by {record:?}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::Term;

    #[test]
    fn an_id_is_reused_by_another_history_and_not_by_a_replay() {
        let [lost, new] = [1, 2].map(|term| Stamp { term: Term(term), ..Stamp::default() });
        let mut ids = Ids::default();
        for (record, kind) in [(lost, "ExecID"), (lost, "ExecID"), (new, "OrderID")] {
            ids.give(record, kind, 7);
        }
        assert_eq!(ids.reused, None);
        ids.give(new, "ExecID", 7);
        assert!(ids.reused.unwrap().starts_with("ExecID 7 "));
    }
}
