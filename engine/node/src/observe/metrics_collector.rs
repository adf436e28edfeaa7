//! Collects the probes' samples and turns them into a [`Status`].
//!
//! Invariants: nothing here touches the data directory, so a slow disk cannot block the lock.
//! Not here: the health rules (gavel-admin), figures from files (host_metrics.rs).

use super::cluster_view::ClusterView;
use super::host_metrics;
use super::hot_thread_counters::Readers;
use crate::events::event;
use crate::start::Start;
use gavel_api::model::{
    AgentLoad, Rates, Replication, Ring, SharedTable, Status, Storage, TableUse, Totals, Venue,
    VenueSummary,
};
use gavel_link::Watermark;
use gavel_pipeline::Occupancy;
use gavel_types::{Index, Nanos, OrderRejectReason};
use gavel_venue::snake_case;
use std::cmp::Reverse;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, SystemTime};

/// An agent without a sample for this long is stalled.
pub(crate) const STALL: Duration = Duration::from_secs(2);
const RATE_INTERVAL_NS: u64 = 1_000_000_000;
const BUSIEST_SESSIONS: usize = 10;
const AGENTS: [&str; 6] = ["gateway", "sequencer", "journal", "executor", "egress", "replicator"];
const RINGS: [&str; 4] =
    ["gateway_to_sequencer", "sequencer_to_journal", "sequencer_to_executor", "executor_to_egress"];

/// Which hot agents have a probe.
#[derive(Clone, Copy)]
pub(crate) enum Agents {
    /// Every agent but the replicator.
    Single,
    /// Every agent.
    Member,
    /// Only the replicator, as on a directory node.
    Hosted,
}

pub(crate) struct Monitor {
    pub(crate) readers: Readers,
    /// The agents that have a probe, as indexes into [`AGENTS`].
    probed: std::ops::Range<usize>,
    applied: Watermark,
    cluster: ClusterView,
    /// Each ring's last sample, and the number of samples in which it was at least 7/8 full.
    rings: [(Occupancy, u64); RINGS.len()],
    /// The applied index when recovery ended.
    applied_at_start: Index,
    /// Rates are the difference of these two readings, the older first.
    readings: [Reading; 2],
}

/// The counters at one moment.
#[derive(Clone, Default)]
struct Reading {
    at: Nanos,
    totals: Totals,
    /// Time of the sample and busy time, for each agent.
    agents: [(Nanos, u64); AGENTS.len()],
    /// Number of log writes, and their total duration (ns).
    writes: (u64, u64),
    cpu_seconds: f64,
    io_wait_ticks: (u64, u64),
}

impl Monitor {
    pub(crate) fn new(readers: Readers, agents: Agents, applied: Watermark) -> Self {
        let probed = match agents {
            Agents::Single => 0..AGENTS.len() - 1,
            Agents::Member => 0..AGENTS.len(),
            Agents::Hosted => AGENTS.len() - 1..AGENTS.len(),
        };
        let applied_at_start = applied.read().index;
        let (cluster, rings, readings) = Default::default();
        let mut monitor =
            Self { readers, probed, applied, cluster, rings, applied_at_start, readings };
        let first = monitor.read(monitor.readers.clock.mono());
        monitor.readings.fill(first);
        monitor
    }

    pub(crate) fn drain(&mut self) {
        let Self { readers, rings, cluster, applied, .. } = self;
        let mut note = |nth: usize, ring: Occupancy| {
            rings[nth] =
                (ring, rings[nth].1 + u64::from(ring.used_slots * 8 >= ring.depth_slots * 7));
        };
        let before = readers.gateway.last.counts.0;
        readers.gateway.drain(|sample| note(0, sample.counts.1));
        if let slow @ 1.. = readers.gateway.last.counts.0.slow_readers - before.slow_readers {
            event!(
                SlowReader,
                "connections ended because their clients read too slowly: {slow}. They may return \
                 and catch up. If it recurs, check the client, or raise retransmit.lag_max_mib"
            );
        }
        readers
            .sequencer
            .drain(|sample| (1..).zip(sample.counts.1).for_each(|(nth, ring)| note(nth, ring)));
        readers.executor.drain(|sample| note(3, sample.counts.ring));
        readers.journal.drain(|_| ());
        readers.egress.drain(|_| ());
        readers.replicator.drain(|sample| {
            if let Some(counts) = &sample.counts {
                cluster.take(counts, sample.at, applied.read().index);
            }
        });
    }

    /// Called ten times a second.
    pub(crate) fn tick(&mut self, applied: Index, now: Nanos) {
        self.readers.latency.tick(applied, now);
        // Compute rates with the time at which the counters were sampled, not the current time.
        let sampled = self.readers.egress.last.at;
        let at = if now.since(sampled) < RATE_INTERVAL_NS { sampled } else { now };
        if at.since(self.readings[1].at) >= RATE_INTERVAL_NS {
            self.readings[0] = self.read(at);
            self.readings.swap(0, 1);
        }
    }

    /// True if every agent has been sampled at `time` or later.
    pub(crate) fn is_current(&self, time: Nanos) -> bool {
        self.agents()[self.probed.clone()].iter().all(|(at, _)| *at >= time)
    }

    /// An agent that was last sampled before `asked` counts as stalled.
    pub(crate) fn status(&self, start: &Start, venue: &Venue, asked: Nanos) -> Status {
        let journal = &self.readers.journal.last.counts;
        let ring = |(name, (ring, full_samples)): (&str, (Occupancy, u64))| Ring {
            name: name.into(),
            used_slots: ring.used_slots,
            depth_slots: ring.depth_slots,
            full_samples,
        };
        Status {
            replication: self.replication(start),
            venue: self.venue(start, venue),
            rates: self.rates(),
            totals: self.totals(),
            latency: self.readers.latency.report(),
            rings: RINGS.into_iter().zip(self.rings).map(ring).collect(),
            agents: self.probed.clone().map(|nth| self.load(start, nth, asked)).collect(),
            storage: Storage {
                written_bytes: journal.counts.bytes,
                write_ns: journal.write_ns,
                batch_records: journal.batch_records,
                ..Storage::default()
            },
            ..Status::default()
        }
    }

    pub(crate) fn replication(&self, start: &Start) -> Replication {
        let Readers { replicator, executor, journal, sequencer, clock, .. } = &self.readers;
        let applied_index = executor.last.counts.applied.0;
        let Some(cluster) = &start.settings.cluster else {
            let durable_index = journal.last.counts.durable.0;
            return Replication {
                role: "single".into(),
                term: executor.last.counts.term.0,
                term_text: executor.last.counts.term.to_string(),
                primary: true,
                ack: "local".into(),
                voters: 1,
                last_index: sequencer.last.counts.0.0,
                durable_index,
                commit_index: durable_index,
                applied_index,
                ..Replication::default()
            };
        };
        let Some(sample) = &replicator.last.counts else {
            return Replication { cluster: Some(cluster.name.clone()), ..Replication::default() };
        };
        let at = replicator.last.at;
        let unix = gavel_api::unix_seconds(SystemTime::now()) - clock.mono().since(at) as f64 / 1e9;
        Replication { applied_index, ..self.cluster.report(cluster, sample, (at, unix)) }
    }

    fn agents(&self) -> [(Nanos, u64); AGENTS.len()] {
        let Readers { gateway, sequencer, journal, executor, egress, replicator, .. } =
            &self.readers;
        [
            (gateway.last.at, gateway.last.busy_ns),
            (sequencer.last.at, sequencer.last.busy_ns),
            (journal.last.at, journal.last.busy_ns),
            (executor.last.at, executor.last.busy_ns),
            (egress.last.at, egress.last.busy_ns),
            (replicator.last.at, replicator.last.busy_ns),
        ]
    }

    fn load(&self, start: &Start, nth: usize, asked: Nanos) -> AgentLoad {
        let tile_of = |name| start.topology.tiles.iter().find(|tile| tile.agents.contains(&name));
        // An agent that no thread of the topology names (the replicator) runs on the sequencer's.
        let tile = tile_of(AGENTS[nth]).or_else(|| tile_of("sequencer"));
        let [old, new] = self.readings.each_ref().map(|reading| reading.agents[nth]);
        AgentLoad {
            agent: AGENTS[nth].into(),
            thread: tile.map(|tile| tile.name.clone()).unwrap_or_default(),
            busy_ratio: ratio(new.1 - old.1, new.0.since(old.0)),
            stalled: self.agents()[nth].0 < asked,
        }
    }

    fn venue(&self, start: &Start, venue: &Venue) -> VenueSummary {
        let mut sessions: Vec<_> = venue.sessions.iter().collect();
        sessions
            .sort_by_key(|session| (session.connection.is_none(), Reverse(session.messages_in)));
        let connected = sessions.partition_point(|session| session.connection.is_some());
        // A directory node has no tables of a venue.
        let connections = venue.tables.first().map(|_| TableUse {
            table: SharedTable::Connections,
            used: self.readers.gateway.last.counts.2 as u64,
            capacity: start.settings.plan.session.connections_max.into(),
            of: None,
        });
        VenueSummary {
            tables: connections.into_iter().chain(venue.tables.iter().cloned()).collect(),
            quotas: venue.quotas.clone(),
            quotas_undecided: venue.quotas_undecided,
            ledger: venue.ledger.clone(),
            stopped: venue.stopped,
            kill_switches: venue.kill_switches(),
            halted: venue.halted(),
            closed: venue.closed,
            quarantined: venue.quarantined.clone(),
            blocked_sessions: venue.blocked_sessions.clone(),
            clients_rolled_back: self.readers.executor.last.counts.clients_rolled_back,
            calls_overdue: venue.calls_overdue.clone(),
            disjoint_ranges: venue.disjoint_ranges.clone(),
            auctions_dropped: venue.auctions_dropped.clone(),
            quotes: venue.quotes,
            tripped_accounts: (venue.protections.iter())
                .filter_map(|(account, it)| it.tripped.then_some(*account))
                .collect(),
            own_kill_switches: venue.own_kill_switches.clone(),
            sessions_connected: connected,
            sessions_disconnected: sessions.len() - connected,
            sessions_stopped: sessions.iter().filter(|session| session.stopped).count(),
            firms_stopped: venue
                .blocked_firms
                .iter()
                .filter(|it| it.stopped)
                .map(|it| it.name.clone())
                .collect(),
            busiest_sessions: sessions.into_iter().take(BUSIEST_SESSIONS).cloned().collect(),
            orders: venue.symbols.iter().map(|symbol| u64::from(symbol.orders)).sum(),
            orders_max: start.settings.plan.book.orders_max.into(),
            levels: venue.symbols.iter().map(|symbol| u64::from(symbol.levels)).sum(),
        }
    }

    fn totals(&self) -> Totals {
        let Readers { gateway, executor, egress, replicator, .. } = &self.readers;
        let (reports, sent_bytes) = &egress.last.counts;
        let by_type = |counts: [u64; 3]| {
            ["new", "cancel", "replace"].map(String::from).into_iter().zip(counts).collect()
        };
        let reasons = OrderRejectReason::ALL.iter();
        let reasons = reasons
            .map(|reason| (snake_case(reason), reports.rejected[usize::from(reason.code())]));
        let others = [
            ("cancel_reject".into(), reports.cancel_rejects + reports.replace_rejects),
            ("business_reject".into(), reports.business_rejects),
        ];
        let replicator = replicator.last.counts.as_ref();
        Totals {
            accepted: by_type([reports.new, reports.cancels, reports.replaces]),
            rejected: by_type([
                reports.rejected.iter().sum(),
                reports.cancel_rejects,
                reports.replace_rejects,
            ]),
            reject_reasons: reasons.chain(others).collect(),
            trades: reports.fills / 2,
            mass_quotes: reports.mass_quotes,
            quote_rejects: reports.quote_rejects,
            backlogs: gateway.last.counts.0.backlogs,
            late_arrivals: gateway.last.counts.0.late_arrivals,
            card_timestamps: gateway.last.counts.3.card_timestamps,
            received_bytes: gateway.last.counts.0.received_bytes,
            sent_bytes: *sent_bytes,
            received_entries: self.cluster.received_entries,
            append_stream_bytes: replicator.map_or(0, |sample| sample.traffic.stream_bytes),
            append_datagram_bytes: replicator.map_or(0, |sample| sample.traffic.datagram_bytes),
            append_timeouts: replicator.map_or(0, |sample| sample.traffic.loss_probes),
            applied_entries: executor.last.counts.applied.0.saturating_sub(self.applied_at_start.0),
            failovers: self.cluster.failovers,
            ack_fallbacks: replicator.map_or(0, |sample| sample.counts.falls),
            state_hash_mismatches: replicator.map_or(0, |last| last.status.verification.mismatches),
            events_dropped: crate::events::dropped(),
            executor_rows_read: self.readers.pages.rows_read.load(Relaxed),
        }
    }

    fn read(&self, at: Nanos) -> Reading {
        let writes = &self.readers.journal.last.counts.write_ns;
        Reading {
            at,
            totals: self.totals(),
            agents: self.agents(),
            writes: (writes.count, writes.sum),
            cpu_seconds: host_metrics::cpu_seconds(),
            io_wait_ticks: host_metrics::io_wait_ticks(),
        }
    }

    fn rates(&self) -> Rates {
        let [old, new] = &self.readings;
        let per_s = ratio(1_000_000_000, new.at.since(old.at));
        let grown = |of: fn(&Reading) -> u64| of(new).saturating_sub(of(old));
        let rate = |of: fn(&Totals) -> u64| (of(&new.totals) - of(&old.totals)) as f64 * per_s;
        Rates {
            orders_per_s: rate(|totals| {
                totals.accepted.values().chain(totals.rejected.values()).sum()
            }),
            trades_per_s: rate(|totals| totals.trades),
            rejects_per_s: rate(|totals| totals.reject_reasons.values().sum()),
            records_per_s: rate(|totals| totals.applied_entries),
            network_bytes_per_s: rate(|totals| totals.received_bytes + totals.sent_bytes),
            wal_write_us: ratio(grown(|at| at.writes.1), grown(|at| at.writes.0)) / 1e3,
            cpu_percent: (new.cpu_seconds - old.cpu_seconds).max(0.0) * per_s * 100.0,
            io_wait_percent: ratio(grown(|at| at.io_wait_ticks.0), grown(|at| at.io_wait_ticks.1))
                * 100.0,
            capacity_used_ratio: None,
        }
    }
}

fn ratio(part: u64, whole: u64) -> f64 {
    if whole == 0 { 0.0 } else { part as f64 / whole as f64 }
}
