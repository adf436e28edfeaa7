//! What the probe of each hot agent reads. All of this runs on hot threads.

use super::agent_probe::{Feed, Observer, Probe, probe};
use super::executor_queries::{self, Doorbell, Queries, Responder};
use super::executor_state_paging::{self, PageReader, Pager};
use super::latency::{self, Latency, Stamper};
use super::write_times::WriteTimes;
use crate::cluster::fail_stop::FailStop as Replicating;
use crate::disk::fail_stop::FailStop as Journaling;
use gavel_api::histogram::{BATCH, Histogram};
use gavel_book::Book;
use gavel_contract::LogStore;
use gavel_io::clock::SystemClock;
use gavel_io::tcp::{IngressCounters, TcpIngress};
use gavel_journal::JournalCounts;
use gavel_link::{Reader, Writer, ring};
use gavel_pipeline::{
    Egress, Executor, Gateway, GatewayCounts, Occupancy, ReportCounts, Sequencer,
};
use gavel_raft::Role;
use gavel_replication::traffic::Traffic;
use gavel_replication::{MemberStatus, ReplicatorCounts};
use gavel_session::reference_data::ChangeReceipt;
use gavel_tls::TlsIngress;
use gavel_types::{ConnId, Index, MoveCommand, Nanos, RulesVersion, Term};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};

/// The gateway's counters, its ring to the sequencer, its connections, and its port's counters.
type GatewaySample = (GatewayCounts, Occupancy, usize, IngressCounters);

/// One probe for each hot agent.
pub(crate) struct Probes {
    pub(crate) gateway: Probe<GatewayObserver, GatewaySample>,
    pub(crate) sequencer: Probe<SequencerObserver, (Index, [Occupancy; 2])>,
    pub(crate) journal: Probe<JournalObserver, JournalSample>,
    pub(crate) executor: Probe<ExecutorObserver, ExecutorSample>,
    pub(crate) egress: Probe<EgressObserver, (ReportCounts, u64)>,
    pub(crate) replicator: Probe<ReplicatorObserver, Option<ReplicatorSample>>,
}

/// The reading ends of the probes.
pub(crate) struct Readers {
    pub(super) gateway: Feed<GatewaySample>,
    pub(super) sequencer: Feed<(Index, [Occupancy; 2])>,
    pub(super) journal: Feed<JournalSample>,
    pub(crate) executor: Feed<ExecutorSample>,
    pub(super) egress: Feed<(ReportCounts, u64)>,
    pub(crate) replicator: Feed<Option<ReplicatorSample>>,
    pub(super) latency: Latency,
    pub(super) pages: Arc<PageReaders>,
    pub(crate) queries: Arc<Mutex<Queries>>,
    pub(crate) disconnects: Writer<ConnId>,
    /// Set to make the sequencer stop logging `[[hours]]`.
    pub(crate) is_founded: Arc<AtomicBool>,
    pub(crate) clock: SystemClock,
}

/// The ways to the executor's table rows. There are two, so that an emergency control never waits
/// behind a scan.
pub(super) struct PageReaders {
    pub(super) lookups: Mutex<PageReader>,
    pub(super) scans: Mutex<PageReader>,
    pub(super) rows_read: AtomicU64,
}

/// Creates all probes. Unless `is_on`, they still publish samples but do not time duty cycles or
/// requests.
pub(crate) fn probes(clock: &SystemClock, is_on: bool) -> (Probes, Readers) {
    let ([read, sequenced, matched, submitted, written, replicated, sent], latency) =
        latency::links(clock);
    let doorbell = Doorbell::default();
    let (lookups, lookup_reader) = executor_state_paging::links(&doorbell);
    let (scans, scan_reader) = executor_state_paging::links(&doorbell);
    let (responder, queries) = executor_queries::links(&doorbell);
    let (disconnects, requests) = ring(8);
    let journal = JournalObserver {
        submitted,
        stamper: written,
        clock: clock.clone(),
        writes: WriteTimes::new(),
        sample: JournalSample { batch_records: Histogram::new(BATCH), ..JournalSample::default() },
        block_seq: None,
    };
    let gateway = probe(GatewayObserver { stamper: read, disconnects: requests }, is_on);
    let is_founded = Arc::<AtomicBool>::default();
    let sequencer = probe(SequencerObserver(sequenced, Arc::clone(&is_founded)), is_on);
    let journal = probe(journal, is_on);
    let executor = ExecutorObserver { stamper: matched, doorbell, lookups, scans, responder };
    let executor = probe(executor, is_on);
    let egress = probe(EgressObserver(sent), is_on);
    let replicator = probe(ReplicatorObserver(replicated), is_on);
    let probes = Probes {
        gateway: gateway.0,
        sequencer: sequencer.0,
        journal: journal.0,
        executor: executor.0,
        egress: egress.0,
        replicator: replicator.0,
    };
    let readers = Readers {
        gateway: gateway.1,
        sequencer: sequencer.1,
        journal: journal.1,
        executor: executor.1,
        egress: egress.1,
        replicator: replicator.1,
        latency,
        pages: Arc::new(PageReaders {
            lookups: lookup_reader.into(),
            scans: scan_reader.into(),
            rows_read: 0.into(),
        }),
        queries: Arc::new(Mutex::new(queries)),
        disconnects,
        is_founded,
        clock: clock.clone(),
    };
    (probes, readers)
}

pub(crate) struct GatewayObserver {
    stamper: Stamper,
    disconnects: Reader<ConnId>,
}

impl Observer<Gateway<TlsIngress<TcpIngress>>> for GatewayObserver {
    type Counts = GatewaySample;

    #[inline]
    fn after_cycle(&mut self, gateway: &Gateway<TlsIngress<TcpIngress>>, now: Nanos) {
        for run in gateway.waits() {
            self.stamper.read(run.commands, Nanos(now.0.saturating_sub(run.waited_ns)));
        }
        self.stamper.read(gateway.counts().commands, now);
    }

    fn sample(&mut self, gateway: &mut Gateway<TlsIngress<TcpIngress>>, _: Nanos) -> Self::Counts {
        self.stamper.refresh();
        if let Some(conn) = self.disconnects.pop() {
            gateway.disconnect(conn);
        }
        (
            gateway.counts(),
            gateway.occupancy(),
            gateway.connections(),
            gateway.port().transport().counters(),
        )
    }
}

pub(crate) struct SequencerObserver(Stamper, Arc<AtomicBool>);

impl Observer<Sequencer> for SequencerObserver {
    type Counts = (Index, [Occupancy; 2]);

    #[inline]
    fn after_cycle(&mut self, sequencer: &Sequencer, now: Nanos) {
        let (last, taken) = sequencer.progress();
        self.0.sequenced(last, taken, now);
    }

    fn sample(&mut self, sequencer: &mut Sequencer, _: Nanos) -> Self::Counts {
        self.0.refresh();
        if self.1.load(Relaxed) {
            sequencer.end_hours();
        }
        (sequencer.progress().0, sequencer.occupancy())
    }
}

#[derive(Clone, Copy, Default)]
pub(crate) struct JournalSample {
    pub(crate) counts: JournalCounts,
    pub(crate) durable: Index,
    pub(super) write_ns: Histogram,
    pub(super) batch_records: Histogram,
}

pub(crate) struct JournalObserver {
    submitted: Stamper,
    stamper: Stamper,
    clock: SystemClock,
    writes: WriteTimes,
    sample: JournalSample,
    /// The sequence number of the last durable block.
    block_seq: Option<u64>,
}

impl<S: LogStore> Observer<Journaling<S>> for JournalObserver {
    type Counts = JournalSample;

    #[inline]
    fn after_cycle(&mut self, journal: &Journaling<S>, now: Nanos) {
        let counts = journal.0.counts();
        let durable = journal.0.durable_mark();
        let before = self.block_seq.replace(durable.block_seq).unwrap_or(durable.block_seq);
        if before == durable.block_seq && counts.blocks == self.sample.counts.blocks {
            return;
        }
        let time = self.clock.mono();
        self.writes.on_durable(durable.block_seq - before, time, &mut self.sample.write_ns);
        let records = counts.records - self.sample.counts.records;
        if records > 0 {
            self.sample.batch_records.record(records, 1);
            self.writes.on_issued(counts.blocks, (now, time), &mut self.sample.write_ns);
        }
        self.sample.counts = counts;
        self.submitted.reached_at(journal.0.submitted(), now, time);
        self.stamper.reached_at(durable.position.index, now, time);
    }

    fn sample(&mut self, journal: &mut Journaling<S>, _: Nanos) -> JournalSample {
        self.stamper.refresh();
        self.submitted.refresh();
        let durable = journal.0.durable_mark().position.index;
        JournalSample { durable, ..self.sample }
    }
}

#[derive(Clone, Copy, Default)]
pub(crate) struct ExecutorSample {
    pub(crate) applied: Index,
    pub(crate) term: Term,
    pub(crate) change: Option<ChangeReceipt>,
    pub(crate) has_reference_data: bool,
    /// The matching rules in force; 0 until the log names them.
    pub(crate) rules: RulesVersion,
    /// The revision at which the venue changed last.
    pub(crate) changed_at: u64,
    /// The revision at which an entry of the reference data changed last.
    pub(crate) entry_changed_at: u64,
    pub(crate) clients_rolled_back: u64,
    pub(crate) feed: gavel_session::FeedStatus,
    pub(crate) next_thaw: Option<(Nanos, MoveCommand)>,
    pub(crate) ring: Occupancy,
}

pub(crate) struct ExecutorObserver {
    stamper: Stamper,
    doorbell: Doorbell,
    lookups: Pager,
    scans: Pager,
    responder: Responder,
}

impl ExecutorObserver {
    /// Does one piece of what other threads have asked for, the most urgent first.
    #[cold]
    fn serve(&mut self, executor: &Executor<Book>) {
        let Self { doorbell, lookups, scans, responder, .. } = self;
        let machine = executor.machine();
        doorbell.set(false);
        if lookups.has_work() {
            lookups.advance(machine);
        } else if responder.is_asked() && executor.is_between_records() {
            responder.answer(machine);
        } else if responder.exporter.has_work() && executor.is_between_records() {
            responder.exporter.advance(machine);
        } else if scans.has_work() {
            scans.advance(machine);
        }
        if lookups.has_work()
            || responder.is_asked()
            || responder.exporter.has_work()
            || scans.has_work()
        {
            doorbell.set(true);
        }
    }
}

impl Observer<Executor<Book>> for ExecutorObserver {
    type Counts = ExecutorSample;
    /// Health issues and the sync thread need its answers too.
    const IS_NEEDED: bool = true;

    #[inline]
    fn after_cycle(&mut self, executor: &Executor<Book>, now: Nanos) {
        self.stamper.reached(executor.machine().applied(), now);
        if self.doorbell.is_set() {
            self.serve(executor);
        }
    }

    #[inline(always)]
    fn has_input(&self) -> bool {
        self.doorbell.is_set()
    }

    fn sample(&mut self, executor: &mut Executor<Book>, _: Nanos) -> ExecutorSample {
        self.stamper.refresh();
        let machine = executor.machine();
        ExecutorSample {
            applied: machine.applied(),
            term: machine.term_runs().last().map_or(Term(0), |run| run.term),
            change: machine.change_receipt(),
            // Until its first AdminStart record, a machine has the build's matching rules, not the
            // log's.
            has_reference_data: machine.has_reference_data() && machine.regime().has_limits(),
            rules: machine.regime().logged_rules(),
            changed_at: machine.changed_at().0,
            entry_changed_at: machine.changed_at().1,
            clients_rolled_back: machine.clients_rolled_back(),
            feed: machine.feed(),
            next_thaw: machine.next_thaw(),
            ring: executor.occupancy(),
        }
    }
}

pub(crate) struct EgressObserver(Stamper);

impl<P: gavel_contract::Egress> Observer<Egress<P>> for EgressObserver {
    type Counts = (ReportCounts, u64);

    #[inline]
    fn after_cycle(&mut self, egress: &Egress<P>, now: Nanos) {
        if let Some(records) = egress.released() {
            self.0.sent(records, now);
        }
    }

    fn sample(&mut self, egress: &mut Egress<P>, _: Nanos) -> Self::Counts {
        self.0.refresh();
        let (reports, sent_bytes) = egress.counts();
        (*reports, sent_bytes)
    }
}

#[derive(Clone, Copy)]
pub(crate) struct ReplicatorSample {
    pub(crate) status: MemberStatus,
    pub(crate) counts: ReplicatorCounts,
    pub(super) traffic: Traffic,
}

pub(crate) struct ReplicatorObserver(Stamper);

impl Observer<Replicating> for ReplicatorObserver {
    type Counts = Option<ReplicatorSample>;

    #[inline]
    fn after_cycle(&mut self, agent: &Replicating, now: Nanos) {
        self.0.set_standby(agent.0.raft().role() != Role::Leader);
        self.0.reached(agent.0.release_index(), now);
    }

    fn sample(&mut self, agent: &mut Replicating, _: Nanos) -> Self::Counts {
        self.0.refresh();
        let replicator = &agent.0;
        Some(ReplicatorSample {
            status: replicator.status(),
            counts: replicator.counts(),
            traffic: *replicator.traffic(),
        })
    }
}
