//! Adds records to an archive that no node writes to, as a restore does.
//!
//! Invariants: as for a node's files (writer.rs). The memo is neither needed nor changed.
//! Not here: whether the records are of the archive's history.

use super::writer::{Pending, Writer};
use super::{ArchiveFolder, Author, FILE_RECORDS_MAX, Head, Reader, Trouble};
use gavel_contract::{Codec, Plan};
use gavel_types::{LogRecord, Nanos, Stamp};

/// Continues an archive.
pub struct Appender<A, C> {
    writer: Writer<A, C>,
    head: Head,
    pending: Pending,
}

impl<A: ArchiveFolder, C: Codec> Appender<A, C> {
    /// # Errors
    /// If the archive's end is damaged, or it is of another venue.
    pub fn open(plan: &Plan, author: Author, archive: Reader<A, C>) -> Result<Self, Trouble> {
        let mut writer = Writer::new(plan, author, archive);
        let (head, _) = writer.open()?;
        Ok(Self { writer, head, pending: Pending::default() })
    }

    /// The last record in the archive's files.
    #[must_use]
    pub fn last(&self) -> Stamp {
        self.head.header.last
    }

    /// Takes the next records, and writes a file once it is full.
    ///
    /// # Errors
    /// As [`Self::flush`].
    pub fn push(&mut self, records: &[LogRecord], utc: Nanos) -> Result<(), Trouble> {
        for record in records {
            self.pending.push(record, &mut self.writer.archive.codec);
            if self.pending.count == FILE_RECORDS_MAX {
                self.flush(utc)?;
            }
        }
        Ok(())
    }

    /// Writes the records that are in no file yet.
    ///
    /// # Errors
    /// If the folder cannot be written, or a node writes to it.
    pub fn flush(&mut self, utc: Nanos) -> Result<(), Trouble> {
        if self.pending.count > 0 {
            let added = self.writer.add_records(&self.head, &mut self.pending, utc)?;
            self.head = added.ok_or_else(|| Trouble::Fault("a node writes to it".into()))?;
            self.pending.clear();
        }
        Ok(())
    }
}
