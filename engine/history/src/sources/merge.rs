//! Reads a chain's records from all sources at once, and compares their copies.
//!
//! Limits: each source has a thread, which is at most [`BATCHES_AHEAD`] batches ahead.

use super::{Chain, Source};
use anyhow::{Context, Result, bail};
use gavel_types::{Index, LogRecord};
use std::ops::RangeInclusive;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread;

/// Most records that a source's thread hands over at a time.
const BATCH_RECORDS: usize = 2_048;
/// These last for the time in which the thread checks the hash of an archive's next file.
const BATCHES_AHEAD: usize = 64;

/// The records that come from one source's thread. Those of a batch are consecutive.
struct Stream<'a> {
    source: &'a Source,
    batches: Receiver<Vec<LogRecord>>,
    batch: Vec<LogRecord>,
}

impl Stream<'_> {
    /// The source's name, and some of its records from `next` on, unless it lacks that record.
    fn records_from(&mut self, next: Index) -> Option<(&str, &[LogRecord])> {
        while self.batch.last().is_none_or(|last| last.stamp.index < next) {
            self.batch = self.batches.recv().ok()?;
        }
        let skipped = next.0.checked_sub(self.batch[0].stamp.index.0)?;
        Some((&self.source.name, &self.batch[skipped as usize..]))
    }
}

/// Visits the `wanted` records of a chain, in order.
///
/// # Errors
/// If two copies of a record differ, or no copy can be read.
pub(crate) fn merge(
    sources: &[Source],
    chain: &Chain,
    wanted: &RangeInclusive<Index>,
    visit: &mut dyn FnMut(&[LogRecord]) -> Result<()>,
) -> Result<()> {
    thread::scope(|scope| {
        let mut streams = Vec::new();
        for source in sources {
            let (sender, batches) = sync_channel(BATCHES_AHEAD);
            let thread = thread::Builder::new().name("gavel-source".into());
            thread.spawn_scoped(scope, move || send(source, chain, wanted, &sender))?;
            streams.push(Stream { source, batches, batch: Vec::new() });
        }
        let mut next = *wanted.start();
        while next <= *wanted.end() {
            let copies: Vec<_> =
                streams.iter_mut().filter_map(|it| it.records_from(next)).collect();
            let count = copies.iter().map(|(_, records)| records.len()).min();
            let count = count.with_context(|| format!("record {next} is intact in no source"))?;
            let (name, records) = copies[0];
            let records = &records[..count];
            for (other, copy) in &copies[1..] {
                if let Some((record, _)) = records.iter().zip(*copy).find(|(a, b)| a != b) {
                    bail!(
                        "{name} and {other} differ in record {}, so they are of different venues \
                         or histories: leave one of them out",
                        record.stamp.index
                    );
                }
            }
            visit(records)?;
            next.0 += count as u64;
        }
        Ok(())
    })
}

/// Sends the wanted records that a source has, until nobody listens.
fn send(
    source: &Source,
    chain: &Chain,
    wanted: &RangeInclusive<Index>,
    batches: &SyncSender<Vec<LogRecord>>,
) {
    let mut parts: Vec<_> =
        source.extents().filter_map(|it| Some((it, chain.part_of(it)?))).collect();
    parts.sort_by_key(|(extent, _)| extent.first);
    for (extent, part) in parts {
        let part = *part.start().max(wanted.start())..=*part.end().min(wanted.end());
        if part.is_empty() {
            continue;
        }
        let mut batch = Vec::with_capacity(BATCH_RECORDS);
        // The source notes a failed read, and another source may have the records.
        let _ = source.read(extent, |record| {
            if part.contains(&record.stamp.index) {
                batch.push(*record);
            }
            if batch.len() == BATCH_RECORDS {
                let _ =
                    batches.send(std::mem::replace(&mut batch, Vec::with_capacity(BATCH_RECORDS)));
            }
        });
        if batches.send(batch).is_err() {
            return;
        }
    }
}
