//! Proves that an archive's records lead to each of its snapshots.

use super::{History, Player};
use crate::span::{Moment, Span};
use anyhow::{Context, Result, ensure};
use gavel_book::Book;
use gavel_pipeline::archive::FileKind;
use gavel_session::Sessioned;
use gavel_types::{Index, LogRecord};
use std::collections::BTreeMap;

#[derive(Default)]
struct Comparison {
    /// The file number and the digest of each snapshot, by its last record.
    snapshots: BTreeMap<Index, (u64, u64)>,
    compared: u64,
}

impl Player for Comparison {
    fn play(&mut self, record: &LogRecord, machine: &mut Sessioned<Book>) -> Result<()> {
        ().play(record, machine)?;
        if let Some((number, digest)) = self.snapshots.get(&record.stamp.index) {
            let is_same = *digest == machine.node_digest();
            ensure!(is_same, "the records do not lead to the snapshot in file {number}");
            self.compared += 1;
        }
        Ok(())
    }
}

impl History {
    /// Replays a whole archive, and compares the state with each snapshot. Returns how many were
    /// compared.
    ///
    /// # Errors
    /// If this is not one archive, a file is damaged, or a snapshot differs.
    pub fn prove(&self) -> Result<u64> {
        let archive = self.archive().context("only one archive can be proved")?;
        let mut comparison = Comparison::default();
        archive.list(Span::ALL, |head| {
            if head.header.kind == FileKind::Snapshot {
                let (state, last) =
                    archive.snapshot_at(Moment::Index(head.header.snapshot.index))?;
                comparison.snapshots.insert(last.index, (head.header.number, state.node_digest()));
            }
            Ok(())
        })?;
        self.replay(Span::ALL, &mut comparison)?;
        Ok(comparison.compared)
    }
}
