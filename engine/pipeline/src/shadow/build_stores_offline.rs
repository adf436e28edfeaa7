//! Makes a shadow's files without a node: stored reports and trades, and a snapshot.
//!
//! Inputs -> outputs: a machine and the records after it -> those files; answers to a member that
//! lacks reports or trades.
//! Invariants: unlike a running shadow, it treats a failed write as an error.
//! Not here: where the records come from (gavel-node).

use super::apply_loop::{Gather, snapshot_header};
use super::history_copy_protocol::Stores;
use super::report_store::ReportStore;
use crate::config_compatibility::Given;
use crate::snapshot::{self, Header};
use crate::trades::{Collector, SymbolNames, Trade, TradeStore};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use gavel_contract::{Codec, FileStore, Machine, OrderMachine, Plan, StepResult, StoreFault};
use gavel_journal::LogPoint;
use gavel_session::Sessioned;
use gavel_types::{Feature, LogRecord, Report, Stamp};

/// A machine with its stores.
pub struct OfflineReplay<M, F, C> {
    machine: Sessioned<M>,
    last: Stamp,
    given: Given,
    collector: Collector,
    run: Vec<Report>,
    reports: ReportStore,
    trades: Option<TradeStore>,
    files: F,
    codec: C,
}

impl<M: OrderMachine, F: FileStore, C: Codec> OfflineReplay<M, F, C> {
    /// Opens the stores in `files` as of `machine`, which has applied the record `last`. Files of
    /// reports with a number above `reports_file` are removed.
    ///
    /// # Errors
    /// If the files cannot be listed or removed.
    pub fn open(
        plan: &Plan,
        (machine, last): (Sessioned<M>, Stamp),
        reports_file: u64,
        (mut files, mut codec): (F, C),
    ) -> Result<Self, StoreFault> {
        let as_of = (reports_file, last.index);
        let mut reports = ReportStore::open(plan.reports, &mut files, machine.sessions(), as_of)?;
        let bytes_max = plan.trades_bytes_max;
        let open = || TradeStore::open(bytes_max, (&machine, last.time), &mut files, &mut codec);
        let mut trades = (bytes_max > 0).then(open).transpose()?;
        // Damage in the files that were there leaves gaps, which `lacks_history` tells.
        reports.take_fault();
        trades.as_mut().and_then(TradeStore::take_loss);
        let given = Given::of(plan);
        let collector = Collector::new(SymbolNames::new(&plan.book.symbols));
        Ok(Self { machine, last, given, collector, run: Vec::new(), reports, trades, files, codec })
    }

    #[must_use]
    pub fn machine(&self) -> &Sessioned<M> {
        &self.machine
    }

    /// The last record that was applied.
    #[must_use]
    pub fn last(&self) -> Stamp {
        self.last
    }

    /// Applies the next records, and shows each trade, bust and transfer to `visit`.
    ///
    /// # Errors
    /// If a record was written under another configuration, or a write fails.
    pub fn apply(
        &mut self,
        records: &[LogRecord],
        visit: &mut dyn FnMut(&Trade),
    ) -> Result<(), String> {
        let Self { machine, last, given, collector, run, reports, trades, files, codec } = self;
        reports.packs_deltas = machine.regime().rules.has(Feature::PackedStorage);
        trades.iter_mut().for_each(|trades| trades.packs_deltas = reports.packs_deltas);
        let mut out = Gather { run, store: reports, files, codec };
        for batch in records.chunks(crate::apply_batch::RECORDS) {
            machine.prefetch(batch);
            for record in batch {
                let admitted = given.admit(record, machine);
                admitted.map_err(|why| format!("record {} {why}", record.stamp.index))?;
                let mut progress = StepResult::Paused;
                while progress == StepResult::Paused {
                    progress = collector.apply(machine, record, &mut out);
                    collector.trades(machine, |row| {
                        visit(row);
                        trades.iter_mut().for_each(|it| it.gather(row, out.files, out.codec));
                    });
                }
                *last = record.stamp;
            }
        }
        out.flush();
        self.check_writes()
    }

    /// Makes the stores durable. Returns the number of the last file of reports.
    ///
    /// # Errors
    /// If a write fails.
    pub fn settle(&mut self) -> Result<u64, String> {
        let Self { machine, reports, trades, files, codec, .. } = self;
        let reports_file = reports.settle(files, codec).map_err(|fault| fault.facts)?;
        if let Some(trades) = trades {
            trades.settle(machine, files, codec).map_err(|fault| fault.facts)?;
        }
        self.check_writes().map(|()| reports_file)
    }

    /// Makes the stores durable, and writes a snapshot with which a new log begins.
    ///
    /// # Errors
    /// If the ledger does not balance, or a write fails.
    pub fn write_snapshot(&mut self) -> Result<(), String> {
        let checked = self.machine.machine().ledger().map_or(Ok(()), |it| it.check());
        checked.map_err(|bad| format!("the ledger does not balance: {bad}"))?;
        let reports_file = self.settle()?;
        let Self { machine, last, given, files, codec, .. } = self;
        let point = LogPoint::restored(*last);
        let header = snapshot_header(machine, given, point, reports_file, codec.id());
        let header = Header { begins_log: true, ..header };
        let written = snapshot::write(files, codec, &header, |_, _| (), |sink| machine.save(sink));
        written.map(drop).map_err(|fault| fault.facts)
    }

    /// True if reports or trades are absent, although their store has room.
    pub fn lacks_history(&mut self) -> bool {
        self.stores().may_lack()
    }

    /// As [`super::Shadow::give_history`].
    pub fn give_history(&mut self, request: &[u8]) -> Option<Vec<u8>> {
        self.stores().answer(request)
    }

    fn stores(&mut self) -> Stores<'_, F, C> {
        let Self { last, reports, trades, files, codec, .. } = self;
        Stores { reports, trades: trades.as_mut(), applied: last.index, files, codec }
    }

    fn check_writes(&mut self) -> Result<(), String> {
        let fault = self.reports.take_fault().map(|(_, why)| why);
        fault.or_else(|| self.trades.as_mut()?.take_loss()).map_or(Ok(()), Err)
    }
}
