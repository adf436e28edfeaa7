//! A log on a simulated disk, and a shadow that follows it.

use super::{Tally, uuid};
use crate::resend_fetch_messages::{Fetch, Fetched};
use crate::snapshot::Plain;
use crate::{Shadow, ShadowLinks, ShadowNews, ShadowPorts};
use gavel_contract::{
    AckRule, Agent, BookPlan, Discard, JournalPlan, Machine, Now, Plan, ReportStorePlan,
    RetransmitPlan, RingPlan, SegmentNo, SessionPlan, SnapshotPlan,
};
use gavel_journal::recovery::{self, LogPoint, Place};
use gavel_journal::simulated_disk::{MemoryDisk, MemoryFiles, MemoryReader, MemoryStore, Pace};
use gavel_journal::{Journal, JournalLinks};
use gavel_link::{
    Counter, CounterWriter, LogPosition, Reader, Watermark, Writer, announced, counter, flag, ring,
    watermark,
};
use gavel_session::Sessioned;
use gavel_types::{
    ClOrdId, Command, ConnId, Index, KeyRole, LogRecord, Nanos, NegotiateSession, NewOrder, Price,
    Qty, SeqNo, SessionSlot, Side, Stamp, SymbolId, Term,
};

const SEGMENT_BYTES: u64 = 32 << 10;
const BLOCK_BYTES: usize = 4 << 10;

/// A plan with small limits.
pub(crate) fn plan() -> Plan {
    let keepalive_ms = (100, 60_000);
    Plan {
        starts_closed: false,
        is_recovered: false,
        book: BookPlan { sessions_max: 4, ..BookPlan::for_orders(16) },
        hours: Vec::new(),
        session: SessionPlan {
            sessions_max: 4,
            connections_max: 4,
            keepalive_min_ms: keepalive_ms.0,
            keepalive_max_ms: keepalive_ms.1,
            establish_timeout_ms: 1_000,
            cod_window_max_ms: 60_000,
            idle_expiry_ms: 0,
            throttle_per_s: 0,
            throttle_burst: 1,
            needs_credentials: false,
        },
        retransmit: RetransmitPlan {
            pool_bytes: 8 * (8 << 10),
            chunk_bytes: 8 << 10,
            lag_max_bytes: 64 << 10,
        },
        journal: JournalPlan {
            segment_bytes: SEGMENT_BYTES,
            block_bytes_max: BLOCK_BYTES,
            blocks_in_flight_max: 2,
            seal_after_ms: 5,
            full_retry_ms: 20,
        },
        snapshot: SnapshotPlan { every_records: 100, keep: 2, retry_ms: 100, scrub_bytes_per_s: 0 },
        reports: ReportStorePlan { bytes_max: 1 << 20, gather_bytes_max: 1 << 20, pages: 4 },
        trades_bytes_max: 1 << 20,
        feed: None,
        ring: RingPlan {
            gateway_to_sequencer: 256,
            control_to_sequencer: 8,
            sequencer_to_journal: 1_024,
            sequencer_to_executor: 1_024,
            executor_to_egress: 1_024,
            gateway_to_egress: 256,
            egress_to_gateway: 256,
        },
        ack: AckRule::Local,
        lease_ms: 0,
        members: Vec::new(),
    }
}

/// Negotiates session `n`.
pub(crate) fn negotiate(n: u64) -> Command {
    let body = NegotiateSession {
        uuid: uuid(n),
        conn: ConnId(n),
        timestamp: Nanos(1),
        key_id: 0,
        role: KeyRole::Trade,
        reserved: [0; 7],
    };
    Command::negotiate(SessionSlot::NONE, SeqNo(0), &body)
}

/// An order that the test machine answers with `reports` reports.
pub(crate) fn order(slot: u32, seq: u64, reports: u64) -> Command {
    let body = NewOrder::limit(
        ClOrdId(u64::from(slot) << 32 | seq),
        SymbolId(1),
        Side::Buy,
        Qty(reports),
        Price(1),
    );
    Command::new_order(SessionSlot(slot), SeqNo(seq), &body)
}

type ShadowOf = Shadow<Tally, MemoryReader, MemoryFiles, Plain>;

/// A journal on a simulated disk, a reference machine, and a shadow.
pub(crate) struct LogRig {
    pub(crate) plan: Plan,
    pub(crate) disk: MemoryDisk,
    journal: Journal<MemoryStore>,
    pub(crate) shadow: ShadowOf,
    /// The expected state: a machine that applied every record and was never restored.
    pub(crate) truth: Sessioned<Tally>,
    pub(crate) durable: Watermark,
    pub(crate) floor: Counter<SegmentNo>,
    pub(crate) shadowed: Watermark,
    pub(crate) snapshot: Watermark,
    pub(crate) asked: CounterWriter,
    pub(crate) news: Reader<ShadowNews>,
    pub(crate) fetches: Writer<Fetch>,
    pub(crate) fetched: Reader<Fetched>,
    records: Writer<LogRecord>,
    next: Index,
    pub(crate) now: Nanos,
}

impl LogRig {
    /// A rig on an empty disk.
    pub(crate) fn new(plan: Plan) -> Self {
        let disk = MemoryDisk::new(plan.journal.segment_bytes);
        disk.set_pace(Pace::AtOnce);
        Self::over(plan, disk, 1, None, Sessioned::new(&super::plan().session, Tally::default()))
    }

    /// A rig that continues the log on `disk`. The reference machine `truth` is passed in, not
    /// recovered.
    fn over(
        plan: Plan,
        disk: MemoryDisk,
        incarnation: u64,
        snapshot: Option<Index>,
        truth: Sessioned<Tally>,
    ) -> Self {
        let point = match snapshot {
            None => LogPoint::ORIGIN,
            Some(index) => {
                crate::snapshot::header(&mut disk.files(), index).expect("it is good").point
            }
        };
        let segment_bytes = plan.journal.segment_bytes;
        let scanned =
            recovery::scan(&mut disk.reader(), segment_bytes, &point, &mut |_| {}).unwrap();
        let start = scanned.start(incarnation).unwrap();
        let (durable_in, durable) = watermark(LogPosition::default());
        let (intake_in, _) = flag();
        let (floor_in, floor) = counter();
        let (records, records_out) = ring(1_024);
        let links = JournalLinks {
            records: records_out,
            commit: durable.clone(),
            floor: floor.clone(),
            durable: durable_in,
            intake: intake_in,
        };
        let store = disk.store(plan.journal.blocks_in_flight_max + 1, BLOCK_BYTES);
        let journal = Journal::new(&plan.journal, store, start, links);
        let (asked, asked_out) = counter();
        let (shadowed_in, shadowed) = watermark(LogPosition::default());
        let (snapshot_in, newest) = watermark(LogPosition::default());
        let (news_in, news) = ring(crate::NEWS_MAX);
        let (fetches, fetches_out) = ring(plan.reports.pages.next_power_of_two());
        let (fetched_in, fetched) = announced(ring(plan.reports.pages.next_power_of_two()));
        let links = ShadowLinks {
            durable: durable.clone(),
            commit: durable.clone(),
            truncation: None,
            floor: floor_in,
            asked: asked_out,
            fetches: fetches_out,
            fetched: fetched_in,
            shadowed: shadowed_in,
            snapshot: snapshot_in,
            news: news_in,
        };
        let ports = ShadowPorts { log: disk.reader(), files: disk.files(), codec: Plain };
        let shadow = Shadow::new(&plan, snapshot, Box::new(Tally::default), ports, links);
        let next = scanned.last.index.next();
        Self {
            plan,
            disk,
            journal,
            shadow,
            truth,
            durable,
            floor,
            shadowed,
            snapshot: newest,
            asked,
            news,
            fetches,
            fetched,
            records,
            next,
            now: Nanos(0),
        }
    }

    /// Simulates a host crash and a restart.
    pub(crate) fn restart(self, snapshot: Option<Index>) -> Self {
        let disk = self.disk.crash(1);
        self.restart_on(disk, snapshot)
    }

    /// As [`LogRig::restart`], on this disk.
    pub(crate) fn restart_on(self, disk: MemoryDisk, snapshot: Option<Index>) -> Self {
        let incarnation = self.next.0 + 10;
        disk.set_pace(Pace::AtOnce);
        Self::over(self.plan, disk, incarnation, snapshot, self.truth)
    }

    /// Where the next block goes.
    pub(crate) fn end(&self) -> Place {
        let segment_bytes = self.plan.journal.segment_bytes;
        let from = &LogPoint::ORIGIN;
        recovery::scan(&mut self.disk.reader(), segment_bytes, from, &mut |_| {}).unwrap().end
    }

    /// Logs a command.
    pub(crate) fn log(&mut self, command: Command) {
        let stamp = Stamp { index: self.next, term: Term(1), time: Nanos(self.next.0 * 1_000) };
        self.next = self.next.next();
        let record = LogRecord { stamp, command };
        self.truth.apply_whole(&record, &mut Discard);
        while !self.records.has_room(1) {
            self.journal();
        }
        self.records.push(record);
    }

    /// Runs the journal for enough duty cycles to become idle.
    pub(crate) fn journal(&mut self) {
        for _ in 0..50 {
            self.now.0 += 10_000;
            self.journal.duty_cycle(Now { mono: self.now, utc: self.now });
        }
        assert!(self.journal.fault().is_none());
    }

    /// Runs one duty cycle of the shadow.
    pub(crate) fn turn(&mut self) -> usize {
        self.shadow.duty_cycle(Now { mono: self.now, utc: self.now })
    }

    /// Runs until everything logged is durable and the shadow has applied it.
    pub(crate) fn settle(&mut self) {
        for _ in 0..10_000 {
            self.journal();
            let work = self.turn();
            if work == 0 && self.durable.read().index.next() == self.next {
                return;
            }
        }
        panic!("it never settles");
    }

    /// Takes the shadow's queued events.
    pub(crate) fn news(&mut self) -> Vec<ShadowNews> {
        core::iter::from_fn(|| self.news.pop()).collect()
    }
}
