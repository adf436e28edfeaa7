# Prometheus alert rules. They expect the job "gavel", and a label `cluster` on each target.
# After a change: promtool test rules alerts_test.yml
groups:
  - name: gavel
    rules:
      - alert: GavelNodeUnhealthy
        expr: gavel_node_healthy == 0 or on (job, instance) up{job="gavel"} == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is unhealthy or does not answer"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelnodeunhealthy

      # Every finding that no operator has asked for and that has no alert of its own. It keeps its severity.
      - alert: GavelFinding
        expr: |
          gavel_node_problem{code!~"maintenance|orders_stopped|sessions_stopped|quorum_at_risk|state_mismatch|shadow_behind|peer_lagging|book_nearly_full|table_nearly_full|disk_full|certificate_expiring|kill_switch|bypass_off"} == 1
        for: 1m
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.code }}"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelfinding

      - alert: GavelFailover
        expr: increase(gavel_failovers_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} took over from a failed primary"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelfailover

      - alert: GavelNoLeader
        expr: max by (job, cluster) (gavel_primary) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.cluster }} serves orders"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelnoleader

      - alert: GavelQuorumAtRisk
        expr: |
          gavel_raft_voters_up < gavel_raft_voters
          and gavel_raft_voters_up <= floor(gavel_raft_voters / 2) + 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "One more failure stops {{ $labels.cluster }}"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelquorumatrisk

      - alert: GavelStateMismatch
        expr: increase(gavel_state_hash_mismatch_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Members of {{ $labels.cluster }} hold different states at the same record"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelstatemismatch

      - alert: GavelReplicationQueueHigh
        expr: gavel_replication_queue_entries > 10000
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} records wait for node {{ $labels.peer }} of {{ $labels.cluster }}"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelreplicationqueuehigh

      - alert: GavelReplicationLagHigh
        expr: gavel_replication_lag_seconds > 1
        for: 15s
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} of {{ $labels.cluster }} is {{ $value | humanizeDuration }} behind"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelreplicationlaghigh

      - alert: GavelTermChanged
        expr: changes(gavel_raft_term_number[5m]) > 0 or changes(gavel_raft_term[5m]) > 0
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} saw an election"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gaveltermchanged

      - alert: GavelAverageLatencyHigh
        expr: |
          rate(gavel_order_latency_seconds_sum{stage="total"}[1m])
          / (rate(gavel_order_latency_seconds_count{stage="total"}[1m]) > 0) > 100e-6
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Orders at {{ $labels.instance }} take {{ $value | humanizeDuration }} on average"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelaveragelatencyhigh

      - alert: GavelLatencyBudgetBurning
        expr: |
          rate(gavel_order_latency_seconds_bucket{stage="total", le="0.001"}[5m])
          / ignoring (le) rate(gavel_order_latency_seconds_count{stage="total"}[5m]) < 0.99
          and
          rate(gavel_order_latency_seconds_bucket{stage="total", le="0.001"}[1h])
          / ignoring (le) rate(gavel_order_latency_seconds_count{stage="total"}[1h]) < 0.99
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "More than 1% of the orders at {{ $labels.instance }} take over 1 ms"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavellatencybudgetburning

      - alert: GavelLogWritesSlow
        expr: histogram_quantile(0.99, rate(gavel_wal_write_duration_seconds_bucket[5m])) > 0.001
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The p99 of log writes at {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavellogwritesslow

      - alert: GavelRingFull
        expr: rate(gavel_ring_full_total[1m]) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Ring {{ $labels.ring }} at {{ $labels.instance }} is full again and again"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelringfull

      - alert: GavelCapacityHalfUsed
        expr: gavel_message_capacity_used_ratio > 0.5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its message capacity"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelcapacityhalfused

      - alert: GavelBookNearlyFull
        expr: gavel_book_orders / gavel_book_orders_capacity >= 0.75
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The book at {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelbooknearlyfull

      - alert: GavelTableNearlyFull
        expr: gavel_table_used{table!="orders"} / gavel_table_capacity >= 0.75
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The table {{ $labels.table }} at {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gaveltablenearlyfull

      - alert: GavelDiskFull
        expr: gavel_intake_stopped == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full, and it takes no orders"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gaveldiskfull

      - alert: GavelDiskFillingUp
        expr: |
          predict_linear(gavel_disk_free_bytes[1h], 4 * 3600) < 0
          and gavel_disk_free_bytes / gavel_disk_size_bytes < 0.4
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within four hours"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gaveldiskfillingup

      - alert: GavelDiskDamage
        expr: increase(gavel_disk_damage_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} found damage in its log or a snapshot"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gaveldiskdamage

      # The shadow has not come within a million records of the log for five minutes.
      - alert: GavelShadowBehind
        expr: gavel_shadow_lag_entries > 1000000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the shadow of {{ $labels.instance }} is {{ $value }} records behind"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelshadowbehind

      - alert: GavelSnapshotOverdue
        expr: gavel_raft_log_entries > 5 * (gavel_snapshot_interval_entries > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} records after its newest snapshot"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelsnapshotoverdue

      - alert: GavelBackupStale
        expr: |
          count by (job, cluster) (gavel_build_info)
          unless min by (job, cluster) (gavel_backup_age_seconds) <= 26 * 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }} has no backup from the last 26 hours"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelbackupstale

      - alert: GavelClockOffsetHigh
        expr: abs(gavel_clock_offset_seconds) > 50e-6
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelclockoffsethigh

      - alert: GavelClockOffsetCritical
        expr: abs(gavel_clock_offset_seconds) > 100e-6
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelclockoffsetcritical

      - alert: GavelClockUnsynchronized
        expr: gavel_clock_synchronized == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} has no time source"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelclockunsynchronized

      - alert: GavelCertificateExpiring
        expr: gavel_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The admin certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelcertificateexpiring

      - alert: GavelBypassOff
        expr: gavel_bypass_active == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not use AF_XDP on {{ $labels.interface }}"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelbypassoff

      - alert: GavelArchiveFailing
        expr: gavel_archive_failing == 1
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "The order archive of {{ $labels.instance }} cannot be written"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelarchivefailing

      - alert: GavelArchiveDiskLow
        expr: gavel_node_problem{code="archive_disk_low"} == 1
        labels: {severity: warning}
        annotations:
          summary: "The disk of the order archive of {{ $labels.instance }} is filling"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelarchivedisklow

      - alert: GavelArchiveStopsOrders
        expr: gavel_node_problem{code="archive_stops_orders"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} finds no member that can archive, so new orders are refused"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelarchivestopsorders

      - alert: GavelArchiveGap
        expr: gavel_node_problem{code="archive_gap"} == 1
        labels: {severity: warning}
        annotations:
          summary: "The order archive of {{ $labels.instance }} lacks records"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelarchivegap

      - alert: GavelTuningDrift
        expr: gavel_tuning_knobs_wrong > min_over_time(gavel_tuning_knobs_wrong[7d])
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Tuning of {{ $labels.instance }} has been undone"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gaveltuningdrift

      - alert: GavelEventsDropped
        expr: increase(gavel_log_events_dropped_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} dropped log events"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gaveleventsdropped

      - alert: GavelKillSwitchActive
        expr: gavel_kill_switch_active > 0
        labels: {severity: info}
        annotations:
          summary: "A kill switch of scope {{ $labels.scope }} is active in {{ $labels.cluster }}"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelkillswitchactive

      - alert: GavelSymbolHalted
        expr: max by (job, cluster) (gavel_symbols_halted) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} symbols are halted in {{ $labels.cluster }}"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelsymbolhalted

      - alert: GavelDeadMansSwitch
        expr: count by (job, cluster) (up{job="gavel"})
        labels: {severity: none}
        annotations:
          summary: "Prometheus is watching {{ $labels.cluster }}; this alert always fires"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gaveldeadmansswitch

  # They expect the job "gavel-directory".
  - name: gavel-directory
    rules:
      - alert: GavelDirectoryDown
        expr: up{job="gavel-directory"} == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gaveldirectorydown

      - alert: GavelDirectoryNoLeader
        expr: max by (job, cluster) (gavel_directory_has_leader) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "The directory {{ $labels.cluster }} has no leader"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gaveldirectorynoleader

      - alert: GavelDirectoryFinding
        expr: gavel_directory_problem{code!~"maintenance|no_leader|store_full|peer_lagging"} == 1
        for: 1m
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.code }}"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gaveldirectoryfinding

      - alert: GavelDirectoryQuotaNearlyUsed
        expr: gavel_directory_live_bytes / gavel_directory_quota_bytes > 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The directory {{ $labels.cluster }} uses over 80 % of its quota"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gaveldirectoryquotanearlyused

      - alert: GavelDirectoryFull
        expr: gavel_directory_store_full == 1
        labels: {severity: critical}
        annotations:
          summary: "The directory {{ $labels.cluster }} refuses puts and new leases"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gaveldirectoryfull

      - alert: GavelDirectoryErrors
        expr: sum by (job, cluster, instance, error) (rate(gavel_directory_errors_total{code=~"Unavailable|ResourceExhausted"}[1m])) > 0.1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} fails requests with {{ $labels.error }}"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gaveldirectoryerrors

      - alert: GavelDirectoryLoginsRefused
        expr: sum by (job, cluster, instance) (rate(gavel_directory_errors_total{error=~"AuthFailed|InvalidToken|UserEmpty|PermissionDenied|TlsRequired"}[1m])) > 0.1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps refusing clients for their credentials"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gaveldirectoryloginsrefused

      - alert: GavelDirectorySlow
        expr: histogram_quantile(0.99, rate(gavel_directory_request_duration_seconds_bucket[1m])) > 0.25
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Of the {{ $labels.kind }}s at {{ $labels.instance }}, one in a hundred takes over 250 ms"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gaveldirectoryslow

      - alert: GavelDirectoryLagging
        expr: gavel_directory_peer_lag_records > 100000 or gavel_directory_apply_lag_records > 100000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A node of the directory {{ $labels.cluster }} is far behind"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gaveldirectorylagging

  - name: gavel-feed
    rules:
      - alert: GavelFeedNoSession
        expr: gavel_feed_session == 0 and on (job, instance) gavel_primary == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The primary of {{ $labels.cluster }} publishes nothing on the channel {{ $labels.channel }}"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelfeednosession

      - alert: GavelFeedLineFailing
        expr: increase(gavel_feed_send_errors_total[1m]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot send on line {{ $labels.line }} of the channel {{ $labels.channel }}"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelfeedlinefailing

      - alert: GavelFeedRecoveryRefused
        expr: sum by (job, cluster, instance, channel, outcome) (rate(gavel_feed_requests_total{outcome=~"too_old|limited|refused"}[1m])) > 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer re-requests: {{ $labels.outcome }}"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelfeedrecoveryrefused

      - alert: GavelFeedSnapshotsFailing
        expr: sum by (job, cluster, instance, channel, outcome) (increase(gavel_feed_snapshots_total{outcome=~"refused|failed"}[5m])) > 10
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Subscribers get no snapshots from {{ $labels.instance }}: {{ $labels.outcome }}"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelfeedsnapshotsfailing

  - name: gavel-fix
    rules:
      - alert: GavelFixDown
        expr: up{job="gavel-fix"} == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "The FIX gateway of {{ $labels.instance }} does not answer"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelfixdown

      - alert: GavelFixUnavailable
        expr: max by (job, cluster) (up{job="gavel-fix"}) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "No FIX gateway of {{ $labels.cluster }} answers"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelfixunavailable

      - alert: GavelFixCutOff
        expr: gavel_fix_node_reachable == 0 or gavel_fix_sessions_without_primary > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The FIX gateway of {{ $labels.instance }} does not reach the venue"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelfixcutoff

      - alert: GavelFixLogonsRefused
        expr: sum by (job, cluster, instance, reason) (increase(gavel_fix_logons_refused_total[5m])) > 5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The FIX gateway of {{ $labels.instance }} keeps refusing logons: {{ $labels.reason }}"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelfixlogonsrefused

      - alert: GavelFixConnectionsNearlyUsed
        expr: gavel_fix_connections / gavel_fix_connections_max > 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The FIX gateway of {{ $labels.instance }} uses over 80 % of its connections"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelfixconnectionsnearlyused

      - alert: GavelFixHistoryLost
        expr: increase(gavel_fix_history_lost_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "A FIX session at {{ $labels.instance }} needed reports that the venue does not have any more"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelfixhistorylost

      - alert: GavelFixDropCopyStalled
        expr: gavel_fix_drop_copy_stalled > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A drop copy at {{ $labels.instance }} is not being fed"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelfixdropcopystalled

      - alert: GavelFixMessageLogFailing
        expr: increase(gavel_fix_log_errors_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The FIX gateway of {{ $labels.instance }} cannot write its message log"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelfixmessagelogfailing

      - alert: GavelFixReloadFailed
        expr: gavel_fix_reload_failed > 0
        labels: {severity: warning}
        annotations:
          summary: "The FIX gateway of {{ $labels.instance }} has refused its last reload"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelfixreloadfailed

      - alert: GavelFixCertificateExpiring
        expr: (gavel_fix_certificate_expiry_timestamp_seconds > 0) - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of the FIX gateway of {{ $labels.instance }} expires within 14 days"
          runbook_url: file:///usr/share/doc/gavel/docs/operating/monitoring.md#gavelfixcertificateexpiring
