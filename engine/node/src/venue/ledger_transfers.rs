//! Logs transfers with their texts, and reads their outcomes by their *tags*, which are numbers in
//! `client_seq`.
//!
//! Invariants: an outcome is reported only once its record is committed in the term that wrote it,
//! whatever the acknowledgement rule. The control ring is never held during a wait, so an emergency
//! stop queues behind one ringful of transfers at most.

use super::writer::VenueWriter;
use crate::observe::executor_queries::Query;
use crate::poll_with_deadline::{CHANGE_TIMEOUT, wait_closely};
use gavel_api::model::{Consistency, TRANSFERS_MAX};
use gavel_api::{Problem, lock};
use gavel_contract::{Clock, TransferOutcome};
use gavel_types::limits::TRANSFER_WINDOW_MAX;
use gavel_types::{Command, SeqNo, SessionSlot, Stamp, Transfer, TransferField, TransferText};
use std::sync::Arc;

const _: () = assert!(TRANSFERS_MAX <= TRANSFER_WINDOW_MAX as usize, "all receipts are kept");

/// A transfer of the admin API, with the texts that the log keeps beside it.
pub(crate) struct SentTransfer<'a> {
    pub(crate) transfer: Transfer,
    pub(crate) author: &'a str,
    pub(crate) reason: &'a str,
    /// The id or the sender's name, which `transfer` may have only in short.
    pub(crate) id: &'a str,
}

impl SentTransfer<'_> {
    /// The records of those texts that differ from the ones of the `previous` transfer.
    fn texts(&self, previous: Option<&Self>) -> impl Iterator<Item = Command> {
        let is_cut = self.transfer.id.as_str() != self.id;
        let texts = [
            (
                TransferField::Author,
                self.author,
                previous.is_none_or(|it| it.author != self.author),
            ),
            (
                TransferField::Reason,
                self.reason,
                previous.is_none_or(|it| it.reason != self.reason),
            ),
            (TransferField::Id, self.id, is_cut && previous.is_none_or(|it| it.id != self.id)),
        ];
        let needed = texts.into_iter().filter(|(.., is_needed)| *is_needed);
        let parts = needed.flat_map(|(field, text, _)| TransferText::parts(field, text));
        parts.map(|it| Command::transfer_text(&it))
    }
}

impl VenueWriter {
    /// Refuses unless the log has this record, which a sender of transfers has seen committed.
    pub(crate) fn require_record(&self, seen: Stamp) -> Result<(), Problem> {
        let ask = || self.reader.executed(Query::HoldsRecord(seen), Consistency::Stale);
        if ask()?.holds_record {
            return Ok(());
        }
        // A new primary may not have applied the record yet, and a deposed one never gets it.
        self.reader.catch_up(Consistency::Linearizable)?;
        if ask()?.holds_record {
            return Ok(());
        }
        let detail = format!(
            "This node's log lacks record {} of {}, which the sender has seen, so no transfer is \
             made. If the node runs on an old disk image, stop it: see \"An old image\" in \
             docs/reference/rollbacks.md. After a restore, enter the lost transfers again with \
             --reenter --after 0.",
            seen.index,
            gavel_venue::instant(seen.time)
        );
        Err(Problem::conflict("position_lost", detail))
    }

    /// Returns a committed record that is not before the last transfer's, and each outcome.
    pub(crate) fn transfer(
        &self,
        asked: &[&SentTransfer<'_>],
    ) -> Result<(Stamp, Vec<TransferOutcome>), Problem> {
        let mut free = lock(&self.transferring);
        let first = self.reader.clock.now().utc.0.max(*free);
        *free = first + asked.len() as u64;
        self.log_transfers(asked, first).ok_or_else(|| {
            Problem::unconfirmed(
                "The outcome is not known: the log is stalled, or the primary has changed. Repeat \
                 with the same id at the primary, which moves no money twice.",
            )
        })
    }

    fn log_transfers(
        &self,
        asked: &[&SentTransfer<'_>],
        first: u64,
    ) -> Option<(Stamp, Vec<TransferOutcome>)> {
        let view = || self.reader.monitor().replication(&self.reader.start);
        let began = view();
        let is_deposed = || began.cluster.is_some() && view().term != began.term;
        let mut commands = Vec::with_capacity(asked.len());
        for (nth, sent) in asked.iter().enumerate() {
            commands.extend(sent.texts(nth.checked_sub(1).map(|at| asked[at])));
            let tag = SeqNo(first + nth as u64);
            commands.push(Command::transfer(SessionSlot::NONE, tag, &sent.transfer));
        }
        let mut pushed = 0;
        while pushed < commands.len() {
            // In a later term, the remaining transfers would lack their texts.
            if is_deposed() {
                return None;
            }
            let with_room = || Some(lock(&self.commands)).filter(|it| it.has_room());
            let mut ring = wait_closely(CHANGE_TIMEOUT, with_room)?;
            while pushed < commands.len() && ring.has_room() {
                ring.push(commands[pushed]);
                pushed += 1;
            }
        }
        let outcomes = Arc::clone(&lock(&self.reader.queries).outcomes);
        let query = Query::Transfers(SeqNo(first), asked.len());
        let mut applied = None;
        let record = wait_closely(CHANGE_TIMEOUT, || {
            applied = applied
                .or_else(|| self.reader.executed(query, Consistency::Stale).ok()?.transferred);
            let committed = applied.filter(|it| it.index <= self.reader.commit.read().index);
            if is_deposed() {
                return Some(None);
            }
            committed.map(|it| (began.cluster.is_none() || it.term.0 == began.term).then_some(it))
        })??;
        Some((record, lock(&outcomes).clone()))
    }
}
