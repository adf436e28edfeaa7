//! `/metrics`: a [`Status`] in Prometheus conventions.
//!
//! Invariants: counters are exported from 0, so that `increase()` sees their first step; no label
//! takes its values from clients, so the number of series is bounded.

mod archive;
mod feed;
mod kernel_bypass;
mod ledger;
mod precomputed_rates;
#[cfg(test)]
mod reference_doc;

pub(crate) use precomputed_rates::compat;

use crate::authenticated_request::{Call, Reply};
use crate::handler_state::Api;
use crate::health_rules::{self, ProbeKind};
use gavel_api::model::{Peer, Replication, Scope, Status};
use gavel_api::{Problem, Text};
use std::collections::BTreeSet;
use std::sync::atomic::Ordering::Relaxed;

fn reply(page: Text) -> Reply {
    Reply::new(200, "text/plain; version=0.0.4; charset=utf-8", page.into_string().into())
}

pub(crate) fn standard(api: &Api, call: &Call) -> Result<Reply, Problem> {
    let denied = api.denied.each_ref().map(|count| count.load(Relaxed));
    let mut status = api.node.status();
    // No other series names a firm or tells of money.
    if call.user.is_none() {
        status.venue.ledger.assets.clear();
    }
    Ok(reply(page(&status, denied)))
}

fn page(status: &Status, denied: [u64; 2]) -> Text {
    let mut page = Text::default();
    for section in [node, orders, tables, kernel_bypass::write, pipeline, storage, raft, host] {
        section(&mut page, status);
    }
    archive::write(&mut page, status);
    feed::write(&mut page, status);
    ledger::write(&mut page, &status.venue.ledger);
    peers(&mut page, &status.replication);
    page.counter("gavel_admin_denied_total", "Requests refused for their credentials or role.");
    for (reason, count) in ["unauthenticated", "forbidden"].into_iter().zip(denied) {
        page.labelled(&[("reason", reason)], count);
    }
    page
}

fn node(page: &mut Text, status: &Status) {
    page.gauge("gavel_build_info", "Always 1.").labelled(&[("version", &status.version)], 1);
    page.gauge("gavel_node_healthy", "1 if nothing critical is wrong.").flag(status.healthy);
    let is_ready = health_rules::failures(status, ProbeKind::Ready).is_empty();
    page.gauge("gavel_node_ready", "1 if /readyz answers 200.").flag(is_ready);
    page.gauge("gavel_node_problem", "1 for each current health issue.");
    let issues = status.issues.iter().map(|issue| (&issue.code, issue.severity));
    for (code, severity) in issues.collect::<BTreeSet<_>>() {
        page.labelled(&[("code", code), ("severity", severity.name())], 1);
    }
    page.gauge("gavel_maintenance", "1 in maintenance.").flag(status.maintenance);
}

fn orders(page: &mut Text, Status { totals, venue, rates, .. }: &Status) {
    page.counter("gavel_orders_total", "Requests answered as the primary.");
    for (result, counts) in [("accepted", &totals.accepted), ("rejected", &totals.rejected)] {
        for (kind, count) in counts {
            page.labelled(&[("type", kind), ("result", result)], count);
        }
    }
    page.counter("gavel_rejects_total", "Rejected requests.");
    for (reason, count) in &totals.reject_reasons {
        page.labelled(&[("reason", reason)], count);
    }
    page.counter("gavel_trades_total", "Trades reported as the primary.").value(totals.trades);
    page.counter("gavel_mass_quotes_total", "Mass quotes applied as the primary.")
        .value(totals.mass_quotes);
    page.counter("gavel_quote_rejects_total", "Refused sides of those mass quotes.")
        .value(totals.quote_rejects);
    page.gauge("gavel_accepting_orders", "0 while the venue is stopped or killed.")
        .flag(!venue.stopped && !venue.kill_switches.contains(&Scope::Venue {}));
    page.gauge("gavel_kill_switch_active", "Active kill switches.");
    for scope in ["venue", "firm", "member", "session", "symbol"] {
        let active = venue.kill_switches.iter().filter(|each| each.kind() == scope);
        page.labelled(&[("scope", scope)], active.count());
    }
    page.gauge("gavel_own_kill_switches", "Firms that have turned their own kill switch on.")
        .value(venue.own_kill_switches.len());
    page.gauge("gavel_quotes", "Live quotes and protected orders.").value(venue.quotes);
    page.gauge("gavel_protections_tripped", "Accounts whose market-maker protection has tripped.")
        .value(venue.tripped_accounts.len());
    page.gauge("gavel_symbols_halted", "Halted symbols, suspended ones apart.")
        .value(venue.halted.len());
    page.counter("gavel_clients_rolled_back_total", "Clients that were told of a rollback.")
        .value(venue.clients_rolled_back);
    page.gauge("gavel_sessions", "Known sessions.");
    page.labelled(&[("state", "connected")], venue.sessions_connected);
    page.labelled(&[("state", "disconnected")], venue.sessions_disconnected);
    page.gauge("gavel_book_orders", "Live orders.").value(venue.orders);
    page.gauge("gavel_book_orders_capacity", "The limit on live orders.").value(venue.orders_max);
    page.gauge("gavel_book_levels", "Price levels of all books.").value(venue.levels);
    page.gauge("gavel_message_capacity_used_ratio", "Share of admin.capacity_per_s in use.")
        .optional(rates.capacity_used_ratio);
    page.counter(
        "gavel_input_backlogs_total",
        "Times that a connection lost its place for its backlog.",
    )
    .value(totals.backlogs);
    page.counter("gavel_input_late_total", "Reads that came after a later arrival was sequenced.")
        .value(totals.late_arrivals);
    page.counter("gavel_input_card_timestamps_total", "Reads with the network card's timestamp.")
        .value(totals.card_timestamps);
    page.counter("gavel_net_receive_bytes_total", "Bytes from clients.")
        .value(totals.received_bytes);
    page.counter("gavel_net_transmit_bytes_total", "Bytes to clients.").value(totals.sent_bytes);
}

fn tables(page: &mut Text, Status { venue, .. }: &Status) {
    page.gauge("gavel_table_used", "Places in use of a table that all firms use.");
    for each in &venue.tables {
        page.labelled(&[("table", &each.table.name())], each.used);
    }
    page.gauge("gavel_table_capacity", "All places of a table that all firms use.");
    for each in &venue.tables {
        page.labelled(&[("table", &each.table.name())], each.capacity);
    }
}

fn pipeline(page: &mut Text, status: &Status) {
    page.histogram("gavel_order_latency_seconds", "Time from a request to its report; sampled.");
    for stage in &status.latency {
        page.buckets(&[("stage", &stage.stage)], &stage.histogram_ns, 1e9);
    }
    page.gauge("gavel_order_latency_quantile_seconds", "Latency in the last 10 to 20 s, or 0.");
    for stage in &status.latency {
        for (q, us) in [("0.5", stage.p50_us), ("0.99", stage.p99_us), ("0.999", stage.p999_us)] {
            page.labelled(&[("stage", &stage.stage), ("q", q)], us / 1e6);
        }
    }
    page.gauge("gavel_ring_occupancy_ratio", "Share of a ring's slots in use.");
    for ring in &status.rings {
        page.labelled(&[("ring", &ring.name)], ring.used_slots as f64 / ring.depth_slots as f64);
    }
    page.counter("gavel_ring_full_total", "Samples, 50 a second, with a ring 7/8 full or more.");
    for ring in &status.rings {
        page.labelled(&[("ring", &ring.name)], ring.full_samples);
    }
    page.gauge("gavel_thread_busy_ratio", "Share of time in rounds in which the agent had work.");
    for agent in &status.agents {
        page.labelled(&[("thread", &agent.thread), ("agent", &agent.agent)], agent.busy_ratio);
    }
}

fn storage(page: &mut Text, Status { storage, .. }: &Status) {
    page.histogram("gavel_wal_write_duration_seconds", "Durable writes of the log.").buckets(
        &[],
        &storage.write_ns,
        1e9,
    );
    page.histogram("gavel_wal_batch_records", "Records in a write of the log.").buckets(
        &[],
        &storage.batch_records,
        1.0,
    );
    page.counter("gavel_wal_durable_bytes_total", "Bytes written to the log.")
        .value(storage.written_bytes);
    page.gauge("gavel_intake_stopped", "1 while the disk is full.").flag(storage.intake_stopped);
    page.gauge("gavel_disk_free_bytes", "Room for the log.").value(storage.disk_free_bytes);
    page.gauge("gavel_disk_size_bytes", "Size of the log's file system.")
        .value(storage.disk_size_bytes);
    page.gauge("gavel_disk_in_memory", "1 if the log is on tmpfs or ramfs.")
        .flag(storage.in_memory);
    page.gauge("gavel_raft_log_bytes", "Size of the log's segments.").value(storage.log_bytes);
    page.gauge("gavel_raft_log_entries", "Records after the snapshot.").value(storage.log_entries);
    page.gauge("gavel_snapshot_interval_entries", "Records between two snapshots; 0 if off.")
        .value(storage.snapshot_interval_entries);
    page.gauge("gavel_shadow_lag_entries", "Committed records that the shadow has not applied.")
        .value(storage.shadow_lag_entries);
    page.counter("gavel_disk_damage_total", "Times that scrubbing found damage.")
        .value(storage.damage_found);
    page.gauge("gavel_snapshot_age_seconds", "Age of the newest snapshot.")
        .optional(storage.snapshot_age_seconds);
    page.gauge("gavel_backup_age_seconds", "Age of the newest backup.")
        .optional(storage.backup_age_seconds);
}

fn raft(page: &mut Text, Status { replication: view, totals, .. }: &Status) {
    page.gauge("gavel_primary", "1 while this node serves clients.").flag(view.primary);
    page.gauge("gavel_raft_state", "1 for the current role. A single node is a leader.");
    let role = if view.cluster.is_some() { &view.role } else { "leader" };
    for state in ["leader", "follower", "candidate", "pre-candidate"] {
        page.labelled(&[("state", state)], u8::from(state == role));
    }
    page.gauge("gavel_raft_term", "The current Raft term.").value(view.term);
    page.gauge("gavel_raft_term_generation", "The term's generation.").value(view.term >> 32);
    page.gauge("gavel_raft_term_number", "The term's number in its generation.")
        .value(view.term as u32);
    page.gauge("gavel_raft_has_leader", "1 if a leader is known.").flag(view.has_leader());
    page.gauge("gavel_raft_voters", "Voting members.").value(view.voters);
    page.gauge("gavel_raft_voters_up", "Voters that answer the leader and can store records.")
        .optional(view.voters_up());
    page.gauge("gavel_raft_commit_index", "Last committed record.").value(view.commit_index);
    page.gauge("gavel_raft_applied_index", "Last applied record.").value(view.applied_index);
    page.gauge("gavel_replication_queue_capacity", "Records kept in memory for peers.")
        .value(view.queue_capacity);
    page.counter("gavel_replication_received_entries_total", "Records received from a leader.")
        .value(totals.received_entries);
    page.counter("gavel_replication_sent_bytes_total", "Bytes of the appends sent to peers.");
    page.labelled(&[("protocol", "tcp")], totals.append_stream_bytes);
    page.labelled(&[("protocol", "udp")], totals.append_datagram_bytes);
    page.counter("gavel_replication_timeouts_total", "Times that an append over UDP was overdue.")
        .value(totals.append_timeouts);
    page.counter("gavel_replication_applied_entries_total", "Records applied.")
        .value(totals.applied_entries);
    page.counter("gavel_failovers_total", "Unplanned takeovers by this node.")
        .value(totals.failovers);
    page.counter("gavel_ack_fallbacks_total", "Times local or memory fell back to quorum.")
        .value(totals.ack_fallbacks);
    page.counter("gavel_state_hash_mismatch_total", "Comparisons in which states differed.")
        .value(totals.state_hash_mismatches);
}

fn peers(page: &mut Text, view: &Replication) {
    let mut each = |name, help, value: &dyn Fn(&Peer) -> f64| {
        page.gauge(name, help);
        for peer in &view.peers {
            page.labelled(&[("peer", &peer.node.to_string())], value(peer));
        }
    };
    each("gavel_replication_peer_up", "1 if the peer answers.", &|peer| peer.reachable.into());
    each("gavel_replication_queue_entries", "Records that the peer has not received.", &|peer| {
        view.last_index.saturating_sub(peer.received_index) as f64
    });
    each("gavel_replication_lag_entries", "Records that are not on the peer's disk.", &|peer| {
        peer.lag_entries as f64
    });
    each(
        "gavel_replication_lag_seconds",
        "Age of the oldest record not on the peer's disk.",
        &|peer| peer.lag_seconds,
    );
    each(
        "gavel_last_heartbeat_timestamp_seconds",
        "When the peer was last heard, or 0.",
        &|peer| peer.last_heartbeat_time.unwrap_or_default(),
    );
    page.counter("gavel_replication_appends_total", "The peer's answers to appends.");
    for peer in &view.peers {
        for (result, count) in [("ok", peer.appends_ok), ("failed", peer.appends_failed)] {
            page.labelled(&[("peer", &peer.node.to_string()), ("result", result)], count);
        }
    }
}

fn host(page: &mut Text, Status { host, totals, .. }: &Status) {
    page.counter("process_cpu_seconds_total", "User and system CPU time.").value(host.cpu_seconds);
    page.gauge("process_resident_memory_bytes", "Resident memory.").value(host.resident_bytes);
    page.gauge("process_start_time_seconds", "When the node began to serve.")
        .value(host.start_time);
    page.gauge("gavel_hugepage_bytes", "Memory in huge pages at start.").value(host.hugepage_bytes);
    page.gauge("gavel_clock_synchronized", "1 if the kernel's clock is synchronised.")
        .flag(host.clock_synchronized);
    page.gauge("gavel_clock_offset_seconds", "Estimated distance from the time source.");
    if let Some(offset) = host.clock_offset_seconds {
        page.labelled(&[("source", "kernel")], offset);
    }
    page.gauge("gavel_tuning_knobs_wrong", "Host settings that are not tuned.")
        .optional(host.tuning_knobs_wrong);
    page.gauge(
        "gavel_tls_certificate_expiry_timestamp_seconds",
        "When the admin certificate expires.",
    )
    .optional(host.certificate_expiry_time);
    page.counter("gavel_log_events_dropped_total", "Events lost because their queue was full.")
        .value(totals.events_dropped);
    page.counter("gavel_executor_rows_read_total", "Table rows copied by the matching thread.")
        .value(totals.executor_rows_read);
}
