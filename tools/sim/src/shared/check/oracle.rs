//! The oracle: the reference machine, applied to the log on the disk.
//!
//! The disk is read without faults at every start, before segments are recycled, and at the end.
//! New records are applied and kept for the whole run. A record that was read once is durable, so
//! it must be read again unchanged unless its segment was recycled.
//!
//! Inputs -> outputs: a disk -> the expected state, and each session's expected reports.
//! Not here: the fast book, the node, snapshots (snapshots.rs).
//! Source: ARCHITECTURE.md: the state is a function of the log alone.

use super::ledger::ENVELOPE;
use super::{Absence, Conserve, Priority, Sights, Verdict, Violation};
use gavel_book::reference_book::ReferenceBook;
use gavel_contract::{LogReader, Machine, OrderMachine, Outbox, Plan, SegmentNo};
use gavel_journal::recovery::{self, LogPoint, Recovered};
use gavel_journal::simulated_disk::MemoryDisk;
use gavel_journal::tail::Tail;
use gavel_session::Sessioned;
use gavel_types::{Body, Index, LogRecord, Nanos, Report, ReportBody, SessionUuid};
use gavel_wire::server::Reads;
use gavel_wire::server::{MAX_SERVER_FRAME_BYTES, encode_report, retell};
use std::collections::BTreeMap;
use xxhash_rust::xxh3::xxh3_64;

fn fail<T>(what: String) -> Result<T, Violation> {
    Err(Violation::new("oracle", what))
}

/// The most clients in a run. Client `n` uses the sessions `n`, `n + CLIENTS_MAX`, and so on.
pub const CLIENTS_MAX: usize = 16;

/// The UUID of a session.
#[must_use]
pub fn uuid(session: usize) -> SessionUuid {
    let mut uuid = [session as u8 + 1; 16];
    uuid[..8].copy_from_slice(&(session as u64 + 1).to_le_bytes());
    SessionUuid(uuid)
}

#[derive(Default)]
struct ExpectedReports {
    /// By slot: the session that has it.
    slots: BTreeMap<u32, SessionUuid>,
    /// By session: by number from 1, the hash of each frame without ReceiveTime, and that time.
    hashes: BTreeMap<SessionUuid, Vec<(u64, Nanos)>>,
    parts: Vec<Report>,
    conserve: Conserve,
    absence: Absence,
    verdict: Option<Violation>,
}

impl ExpectedReports {
    fn check(&mut self, report: &Report) {
        if let Err(violation) = self.conserve.on_report(report) {
            self.verdict.get_or_insert(violation);
        }
        self.absence.on_report(report);
    }
}

impl Outbox for ExpectedReports {
    fn free(&self) -> usize {
        usize::MAX
    }

    fn unsent(&mut self, report: &Report) {
        self.check(report);
    }

    fn push(&mut self, report: Report) {
        self.check(&report);
        if let Ok(ReportBody::NegotiationAccepted(accepted)) = report.parse() {
            self.slots.insert(accepted.slot.0, accepted.uuid);
            self.hashes.insert(accepted.uuid, Vec::new());
        }
        if !report.is_sequenced() {
            return;
        }
        self.parts.push(report);
        if report.is_last_part() {
            let mut frame = [0; MAX_SERVER_FRAME_BYTES];
            encode_report(&self.parts, &ENVELOPE, &mut frame);
            let bytes = retell(&mut frame, Reads::OrdersAndMoney);
            let hashes = self.hashes.entry(self.slots[&report.session.0]).or_default();
            assert_eq!(hashes.len() as u64 + 1, report.number.0, "numbers have no gap");
            hashes.push((xxh3_64(&frame[..bytes]), report.received()));
            self.parts.clear();
        }
    }
}

/// The log so far, with the state and reports that it produces.
struct History {
    machine: Sessioned<ReferenceBook>,
    records: Vec<LogRecord>,
    told: ExpectedReports,
    priority: Priority,
    /// The first record that differed when it was read again.
    changed: Option<Index>,
}

impl History {
    fn visit(&mut self, record: &LogRecord, sights: &mut Sights) {
        match self.records.get(record.stamp.index.0 as usize - 1) {
            Some(known) if known == record => {}
            Some(_) => {
                self.changed.get_or_insert(record.stamp.index);
            }
            None => {
                self.records.push(*record);
                if let Ok(Body::Disconnect(gone)) = record.command.parse() {
                    sights.see(&format!("disconnected: {:?}", gone.cause));
                }
                if let Some(session) = self.told.slots.get(&record.command.session.0) {
                    self.priority.on_record(record, *session);
                }
                self.told.absence.on_record(record);
                self.machine.apply_whole(record, &mut self.told);
                if let Err(violation) = self.told.absence.on_applied(record) {
                    self.told.verdict.get_or_insert(violation);
                }
            }
        }
    }

    fn verdict(&mut self) -> Verdict {
        if let Some(index) = self.changed {
            return fail(format!("record {index} is another one than it was at an earlier start"));
        }
        self.told.verdict.take().map_or(Ok(()), Err)
    }
}

/// The reference state and reports of a log.
pub struct Oracle {
    history: History,
    /// The log's origin and its end at each start, oldest first. Reading restarts at the oldest
    /// point whose segments all still exist.
    points: Vec<LogPoint>,
    /// The end of what has been read.
    read: LogPoint,
    segment_bytes: u64,
}

impl Oracle {
    #[must_use]
    pub fn new(plan: &Plan) -> Self {
        Self {
            history: History {
                machine: Sessioned::new(&plan.session, ReferenceBook::new(&plan.book)),
                records: Vec::new(),
                told: ExpectedReports {
                    absence: Absence::new(plan.session.sessions_max as usize),
                    ..ExpectedReports::default()
                },
                priority: Priority::default(),
                changed: None,
            },
            points: vec![LogPoint::ORIGIN],
            read: LogPoint::ORIGIN,
            segment_bytes: plan.journal.segment_bytes,
        }
    }

    /// The order of the requests in the log so far.
    #[must_use]
    pub fn priority(&self) -> &Priority {
        &self.history.priority
    }

    /// Reads a disk to its end.
    ///
    /// # Errors
    /// If recovery refuses the log, a record has changed, or quantities are not conserved.
    pub fn extend(
        &mut self,
        disk: &MemoryDisk,
        sights: &mut Sights,
    ) -> Result<Recovered, Violation> {
        let mut reader = disk.reader();
        let there = reader.segments().expect("an honest reader can list");
        let whole = |from: &LogPoint| {
            let needed = from.end.segment.0..=self.read.end.segment.0;
            let has = |n| there.iter().any(|info| info.segment == SegmentNo(n));
            // The current read position always qualifies: its segment may be full and recycled, and
            // the next one may not exist yet.
            needed.clone().all(has) || *from == self.read
        };
        self.points.drain(..self.points.iter().position(whole).unwrap_or(self.points.len()));
        let from = self.points.first().copied().unwrap_or(self.read);
        let history = &mut self.history;
        let mut visit = |record: &LogRecord| history.visit(record, sights);
        let scanned = recovery::scan(&mut reader, self.segment_bytes, &from, &mut visit);
        let recovered = scanned.map_err(|refusal| {
            Violation::new("recovery", format!("a world of legal faults is refused: {refusal}"))
        })?;
        if recovered.last.index.0 < self.history.records.len() as u64 {
            let last = recovered.last.index;
            let known = self.history.records.len();
            return fail(format!(
                "the log ends at record {last}, and reached {known} at an earlier start"
            ));
        }
        self.history.verdict()?;
        self.read = recovered.point();
        if self.points.last() != Some(&self.read) {
            self.points.push(self.read);
        }
        Ok(recovered)
    }

    /// Applies a committed log, given from its first record.
    ///
    /// # Errors
    /// [`Violation`] if they do not conserve quantities.
    pub fn take(&mut self, log: &[LogRecord], sights: &mut Sights) -> Verdict {
        log.iter().for_each(|record| self.history.visit(record, sights));
        self.history.verdict()
    }

    /// Reads up to the durable record `sure`, before its segments can be recycled.
    ///
    /// # Errors
    /// [`Violation`], as for [`Oracle::extend`].
    pub fn follow(&mut self, disk: &MemoryDisk, sure: Index, sights: &mut Sights) -> Verdict {
        if sure < self.read.end.index {
            return Ok(());
        }
        let mut tail = Tail::new(disk.reader(), self.segment_bytes, self.read);
        let history = &mut self.history;
        loop {
            match tail.next(sure, &mut |record| history.visit(record, sights)) {
                Ok(Some(_)) => {}
                Ok(None) => break,
                Err(refusal) => return fail(format!("what is durable cannot be read: {refusal}")),
            }
        }
        self.read = tail.point();
        self.history.verdict()
    }

    /// The last record applied.
    #[must_use]
    pub fn applied(&self) -> Index {
        self.history.machine.applied()
    }

    /// Every record of the log.
    #[must_use]
    pub fn records(&self) -> &[LogRecord] {
        &self.history.records
    }

    /// The hash and the receive time of a session's report, if the log produces it.
    #[must_use]
    pub fn report(&self, session: usize, number: u64) -> Option<(u64, Nanos)> {
        self.history.told.hashes.get(&uuid(session))?.get(number as usize - 1).copied()
    }

    /// The count of reports that the log produces for a session.
    #[must_use]
    pub fn reports(&self, session: usize) -> u64 {
        self.history.told.hashes.get(&uuid(session)).map_or(0, |hashes| hashes.len() as u64)
    }

    /// Final check: no timer of a disconnected session is overdue.
    ///
    /// # Errors
    /// [`Violation`].
    pub fn finish(&self) -> Verdict {
        let now = self.history.records.last().map_or(Nanos(0), |record| record.stamp.time);
        self.history.told.absence.finish(now)
    }

    /// Plants a bug of the session rules.
    pub fn plant(&mut self, mutation: gavel_session::Mutation) {
        self.history.machine.plant(mutation);
    }

    /// The expected digest of the book.
    #[must_use]
    pub fn book_digest(&self) -> u64 {
        self.history.machine.book_digest()
    }

    /// Checks that a node's machine has the expected index and digest.
    pub fn agree<M: OrderMachine>(&self, machine: &Sessioned<M>, when: &str) -> Verdict {
        let applied = machine.applied();
        let at = self.applied();
        if applied != at {
            return fail(format!("{when} the node has applied {applied}, and the disk holds {at}"));
        }
        if machine.node_digest() != self.history.machine.node_digest() {
            let books = machine.book_digest() == self.book_digest();
            let what = if books { "its books do not" } else { "its books do" };
            return fail(format!(
                "{when} the node's state at {at} differs from the log's; {what} differ"
            ));
        }
        Ok(())
    }
}
