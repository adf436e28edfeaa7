//! Finds the first outcomes of numbers that have left their sender's window, in the stored
//! transfers. So a long table that is sent again gets the answers of its first run.
//!
//! A lost transfer with such a number is entered again under the text id `SENDER#NUMBER`. That is
//! safe, because the ledger never takes the number again, and takes a text id once.
//!
//! Invariants: nothing here decides on a transfer. The ledger has refused each of these as too old.
//! Limits: a request with such numbers reads the stored transfers up to the last of them.

use crate::admin::service::Service;
use gavel_contract::TransferOutcome;
use gavel_history::export::under_text_id;
use gavel_pipeline::trades::{Cursor, TransferRecord};
use gavel_types::{Nanos, Transfer, TransferKind, TransferResult};
use std::collections::HashMap;
use std::ops::ControlFlow::{Break, Continue};

/// A sender and a number.
type Id = ([u8; 36], u64);

fn id_of(transfer: &Transfer) -> Id {
    (transfer.id.0, transfer.number)
}

impl Service {
    /// The outcomes, with a repeat's in place of each `TooOld` whose transfer is stored. `None`
    /// stands for a transfer that may have been done although the store lacks it.
    pub(super) fn recall_too_old(
        &self,
        transfers: &[Transfer],
        outcomes: Vec<TransferOutcome>,
    ) -> Vec<Option<TransferOutcome>> {
        let all = transfers.iter().zip(outcomes);
        let too_old = all.clone().filter(|(_, outcome)| outcome.result == TransferResult::TooOld);
        let mut records: HashMap<_, _> = too_old.clone().map(|(it, _)| (id_of(it), None)).collect();
        let numbers = too_old.map(|(it, _)| (id_of(&under_text_id(it).0), id_of(it))).collect();
        let is_whole =
            !records.is_empty() && self.find_records(&mut records, &numbers).unwrap_or(false);
        let recalled = |(asked, outcome): (&Transfer, TransferOutcome)| {
            // Before version 6 of the rules, only the transfers that moved money were stored.
            let moves_money = !matches!(asked.kind, TransferKind::Reserve | TransferKind::Release);
            match records.get(&id_of(asked)).filter(|_| outcome.result == TransferResult::TooOld) {
                None => Some(outcome),
                Some(None) => (is_whole && moves_money).then_some(outcome),
                Some(Some(first)) if asked.is_reentry && !is_final(first) => {
                    (is_whole && moves_money).then_some(outcome)
                }
                Some(Some(first)) if first.asked.number == 0 => {
                    Some(repeat_of(first, &under_text_id(asked).0))
                }
                Some(Some(first)) => Some(repeat_of(first, asked)),
            }
        };
        all.map(recalled).collect()
    }

    /// Fills in the records that are stored. Returns true if the store has no gap; `None` if it
    /// cannot be read. `numbers` has the number that each text id stands for.
    fn find_records(
        &self,
        records: &mut HashMap<Id, Option<TransferRecord>>,
        numbers: &HashMap<Id, Id>,
    ) -> Option<bool> {
        let read = self.reader.committed_with_trades(|it, stored| (it.applied(), stored.cloned()));
        let (applied, stored) = read.ok()?;
        let mut store = self.trade_store(stored).ok()?;
        let mut lacking = records.len();
        let all = (Cursor::START, Cursor::end_of(applied), Nanos(u64::MAX));
        let scanned = store.scan_money(all, (usize::MAX, true), |_, transfer| {
            if let Some(found) = transfer
                && let id = id_of(&found.asked)
                && let Some(record) = records.get_mut(numbers.get(&id).unwrap_or(&id))
            {
                lacking -= usize::from(is_final(found) && !record.as_ref().is_some_and(is_final));
                *record = Some(found.clone());
            }
            if lacking == 0 { Break(()) } else { Continue(()) }
        });
        Some(scanned.missing.is_empty())
    }
}

/// The refusal of a re-entry does not keep its id, so a later record may decide anew.
fn is_final(record: &TransferRecord) -> bool {
    record.result == TransferResult::Done || !record.asked.is_reentry
}

/// What the ledger would have answered while it kept the `first` transfer's outcome.
fn repeat_of(first: &TransferRecord, asked: &Transfer) -> TransferOutcome {
    let TransferRecord { result, is_frozen, .. } = *first;
    if first.is_repeated_by(asked) {
        return TransferOutcome { is_repeat: true, is_frozen, ..TransferOutcome::new(result) };
    }
    TransferOutcome { first: Some(result), ..TransferOutcome::new(TransferResult::IdReused) }
}
