# In each test the alert fires for the cluster "fires", and not for "quiet", which is just inside the
# rule's bounds.
rule_files: [alerts.yml]
evaluation_interval: 30s
tests:
  - name: GavelNodeUnhealthy
    interval: 5s
    input_series:
      - series: 'gavel_node_healthy{job="gavel", cluster="fires"}'
        values: 0+0x120
      - series: 'gavel_node_healthy{job="gavel", cluster="quiet"}'
        values: 1+0x11 0
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelNodeUnhealthy", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelNodeUnhealthy, no answer
    interval: 5s
    input_series:
      - series: 'up{job="gavel", cluster="fires"}'
        values: 0+0x120
      - series: 'up{job="gavel", cluster="quiet"}'
        values: 1+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelNodeUnhealthy", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelFinding
    interval: 5s
    input_series:
      - series: 'gavel_node_problem{job="gavel", cluster="fires", code="removed", severity="critical"}'
        values: 1+0x120
      - series: 'gavel_node_problem{job="gavel", cluster="quiet", code="maintenance", severity="warning"}'
        values: 1+0x120
    promql_expr_test:
      - expr: count by (cluster, severity) (ALERTS{alertname="GavelFinding", alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{cluster="fires", severity="critical"}', value: 1}]

  - name: GavelFailover
    interval: 5s
    input_series:
      - series: 'gavel_failovers_total{job="gavel", cluster="fires"}'
        values: 0 0 1+0x20
      - series: 'gavel_failovers_total{job="gavel", cluster="quiet"}'
        values: 3+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelFailover", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelNoLeader
    interval: 5s
    input_series:
      - series: 'gavel_primary{job="gavel", cluster="fires"}'
        values: 0+0x120
      - series: 'gavel_primary{job="gavel", cluster="fires", instance="b"}'
        values: 0+0x120
      - series: 'gavel_primary{job="gavel", cluster="quiet"}'
        values: 1+0x120
      - series: 'gavel_primary{job="gavel", cluster="quiet", instance="b"}'
        values: 0+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelNoLeader", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelQuorumAtRisk
    interval: 5s
    input_series:
      - series: 'gavel_raft_voters{job="gavel", cluster="fires"}'
        values: 5+0x120
      - series: 'gavel_raft_voters_up{job="gavel", cluster="fires"}'
        values: 3+0x120
      - series: 'gavel_raft_voters{job="gavel", cluster="fires", instance="single"}'
        values: 1+0x120
      - series: 'gavel_raft_voters_up{job="gavel", cluster="fires", instance="single"}'
        values: 1+0x120
      - series: 'gavel_raft_voters{job="gavel", cluster="quiet"}'
        values: 5+0x120
      - series: 'gavel_raft_voters_up{job="gavel", cluster="quiet"}'
        values: 4+0x120
      - series: 'gavel_raft_voters{job="gavel", cluster="quiet", instance="single"}'
        values: 1+0x120
      - series: 'gavel_raft_voters_up{job="gavel", cluster="quiet", instance="single"}'
        values: 1+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelQuorumAtRisk", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelStateMismatch
    interval: 5s
    input_series:
      - series: 'gavel_state_hash_mismatch_total{job="gavel", cluster="fires"}'
        values: 0 0 1+0x20
      - series: 'gavel_state_hash_mismatch_total{job="gavel", cluster="quiet"}'
        values: 0+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelStateMismatch", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelReplicationQueueHigh
    interval: 5s
    input_series:
      - series: 'gavel_replication_queue_entries{job="gavel", cluster="fires", peer="2"}'
        values: 10001+0x120
      - series: 'gavel_replication_queue_entries{job="gavel", cluster="quiet", peer="2"}'
        values: 10000+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelReplicationQueueHigh", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelReplicationLagHigh
    interval: 5s
    input_series:
      - series: 'gavel_replication_lag_seconds{job="gavel", cluster="fires", peer="2"}'
        values: 1.01+0x120
      - series: 'gavel_replication_lag_seconds{job="gavel", cluster="quiet", peer="2"}'
        values: 1+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelReplicationLagHigh", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelTermChanged
    interval: 5s
    input_series:
      - series: 'gavel_raft_term{job="gavel", cluster="fires"}'
        values: 4 4 5+0x20
      - series: 'gavel_raft_term{job="gavel", cluster="quiet"}'
        values: 4+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelTermChanged", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelAverageLatencyHigh
    interval: 5s
    input_series:
      - series: 'gavel_order_latency_seconds_sum{job="gavel", cluster="fires", stage="total"}'
        values: 0+0.101x120
      - series: 'gavel_order_latency_seconds_count{job="gavel", cluster="fires", stage="total"}'
        values: 0+1000x120
      - series: 'gavel_order_latency_seconds_sum{job="gavel", cluster="quiet", stage="total"}'
        values: 0+0.099x120
      - series: 'gavel_order_latency_seconds_count{job="gavel", cluster="quiet", stage="total"}'
        values: 0+1000x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelAverageLatencyHigh", alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelLatencyBudgetBurning
    interval: 5s
    input_series:
      - series: 'gavel_order_latency_seconds_bucket{job="gavel", cluster="fires", stage="total", le="0.001"}'
        values: 0+989x120
      - series: 'gavel_order_latency_seconds_count{job="gavel", cluster="fires", stage="total"}'
        values: 0+1000x120
      - series: 'gavel_order_latency_seconds_bucket{job="gavel", cluster="quiet", stage="total", le="0.001"}'
        values: 0+991x120
      - series: 'gavel_order_latency_seconds_count{job="gavel", cluster="quiet", stage="total"}'
        values: 0+1000x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelLatencyBudgetBurning", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelLogWritesSlow
    interval: 5s
    input_series:
      - series: 'gavel_wal_write_duration_seconds_bucket{job="gavel", cluster="fires", le="0.001"}'
        values: 0+989x120
      - series: 'gavel_wal_write_duration_seconds_bucket{job="gavel", cluster="fires", le="0.01"}'
        values: 0+1000x120
      - series: 'gavel_wal_write_duration_seconds_bucket{job="gavel", cluster="fires", le="+Inf"}'
        values: 0+1000x120
      - series: 'gavel_wal_write_duration_seconds_bucket{job="gavel", cluster="quiet", le="0.001"}'
        values: 0+991x120
      - series: 'gavel_wal_write_duration_seconds_bucket{job="gavel", cluster="quiet", le="0.01"}'
        values: 0+1000x120
      - series: 'gavel_wal_write_duration_seconds_bucket{job="gavel", cluster="quiet", le="+Inf"}'
        values: 0+1000x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelLogWritesSlow", alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelRingFull
    interval: 5s
    input_series:
      - series: 'gavel_ring_full_total{job="gavel", cluster="fires", ring="r"}'
        values: 0+1x120
      - series: 'gavel_ring_full_total{job="gavel", cluster="quiet", ring="r"}'
        values: 0+0x40 9+0x20
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelRingFull", alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelCapacityHalfUsed
    interval: 5s
    input_series:
      - series: 'gavel_message_capacity_used_ratio{job="gavel", cluster="fires"}'
        values: 0.51+0x120
      - series: 'gavel_message_capacity_used_ratio{job="gavel", cluster="quiet"}'
        values: 0.5+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelCapacityHalfUsed", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelBookNearlyFull
    interval: 5s
    input_series:
      - series: 'gavel_book_orders{job="gavel", cluster="fires"}'
        values: 75+0x120
      - series: 'gavel_book_orders_capacity{job="gavel", cluster="fires"}'
        values: 100+0x120
      - series: 'gavel_book_orders{job="gavel", cluster="quiet"}'
        values: 74+0x120
      - series: 'gavel_book_orders_capacity{job="gavel", cluster="quiet"}'
        values: 100+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelBookNearlyFull", alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelTableNearlyFull
    interval: 5s
    input_series:
      - series: 'gavel_table_used{job="gavel", cluster="fires", table="positions"}'
        values: 75+0x120
      - series: 'gavel_table_capacity{job="gavel", cluster="fires", table="positions"}'
        values: 100+0x120
      - series: 'gavel_table_used{job="gavel", cluster="quiet", table="positions"}'
        values: 74+0x120
      - series: 'gavel_table_capacity{job="gavel", cluster="quiet", table="positions"}'
        values: 100+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelTableNearlyFull", alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelDiskFull
    interval: 5s
    input_series:
      - series: 'gavel_intake_stopped{job="gavel", cluster="fires"}'
        values: 1+0x120
      - series: 'gavel_intake_stopped{job="gavel", cluster="quiet"}'
        values: 0+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelDiskFull", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelDiskFillingUp
    interval: 5s
    input_series:
      - series: 'gavel_disk_free_bytes{job="gavel", cluster="fires"}'
        values: 2800-1x120
      - series: 'gavel_disk_size_bytes{job="gavel", cluster="fires"}'
        values: 10000+0x120
      - series: 'gavel_disk_free_bytes{job="gavel", cluster="quiet"}'
        values: 3100-1x120
      - series: 'gavel_disk_size_bytes{job="gavel", cluster="quiet"}'
        values: 10000+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelDiskFillingUp", alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelDiskDamage
    interval: 5s
    input_series:
      - series: 'gavel_disk_damage_total{job="gavel", cluster="fires"}'
        values: 0+0x10 1+0x110
      - series: 'gavel_disk_damage_total{job="gavel", cluster="quiet"}'
        values: 0+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelDiskDamage", alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelShadowBehind
    interval: 5s
    input_series:
      - series: 'gavel_shadow_lag_entries{job="gavel", cluster="fires"}'
        values: 1000001+0x120
      - series: 'gavel_shadow_lag_entries{job="gavel", cluster="quiet"}'
        values: 2000000+0x40 5+0x80
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelShadowBehind", alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelSnapshotOverdue
    interval: 5s
    input_series:
      - series: 'gavel_raft_log_entries{job="gavel", cluster="fires"}'
        values: 501+0x120
      - series: 'gavel_snapshot_interval_entries{job="gavel", cluster="fires"}'
        values: 100+0x120
      - series: 'gavel_raft_log_entries{job="gavel", cluster="quiet"}'
        values: 501+0x120
      - series: 'gavel_snapshot_interval_entries{job="gavel", cluster="quiet"}'
        values: 0+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelSnapshotOverdue", alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelBackupStale
    interval: 5s
    input_series:
      - series: 'gavel_build_info{job="gavel", cluster="fires"}'
        values: 1+0x120
      - series: 'gavel_backup_age_seconds{job="gavel", cluster="fires"}'
        values: 93601+0x120
      - series: 'gavel_build_info{job="gavel", cluster="quiet"}'
        values: 1+0x120
      - series: 'gavel_backup_age_seconds{job="gavel", cluster="quiet"}'
        values: 93600+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelBackupStale", alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelBackupStale, never made
    interval: 5s
    input_series:
      - series: 'gavel_build_info{job="gavel", cluster="fires"}'
        values: 1+0x120
      - series: 'gavel_build_info{job="gavel", cluster="quiet"}'
        values: 1+0x120
      - series: 'gavel_backup_age_seconds{job="gavel", cluster="quiet"}'
        values: 1+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelBackupStale", alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelClockOffsetHigh
    interval: 5s
    input_series:
      - series: 'gavel_clock_offset_seconds{job="gavel", cluster="fires"}'
        values: -0.000051+0x120
      - series: 'gavel_clock_offset_seconds{job="gavel", cluster="quiet"}'
        values: 0.00005+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelClockOffsetHigh", alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelClockOffsetCritical
    interval: 5s
    input_series:
      - series: 'gavel_clock_offset_seconds{job="gavel", cluster="fires"}'
        values: 0.000101+0x120
      - series: 'gavel_clock_offset_seconds{job="gavel", cluster="quiet"}'
        values: 0.0001+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelClockOffsetCritical", alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelClockUnsynchronized
    interval: 5s
    input_series:
      - series: 'gavel_clock_synchronized{job="gavel", cluster="fires"}'
        values: 0+0x120
      - series: 'gavel_clock_synchronized{job="gavel", cluster="quiet"}'
        values: 1+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelClockUnsynchronized", alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelCertificateExpiring
    interval: 5s
    input_series:
      - series: 'gavel_tls_certificate_expiry_timestamp_seconds{job="gavel", cluster="fires"}'
        values: 1209600+0x120
      - series: 'gavel_tls_certificate_expiry_timestamp_seconds{job="gavel", cluster="quiet"}'
        values: 1209700+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelCertificateExpiring", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelBypassOff
    interval: 5s
    input_series:
      - series: 'gavel_bypass_active{job="gavel", cluster="fires", interface="eth0"}'
        values: 0+0x120
      - series: 'gavel_bypass_active{job="gavel", cluster="quiet", interface="eth0"}'
        values: 1+0x11 0
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelBypassOff", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelArchiveFailing
    interval: 5s
    input_series:
      - series: 'gavel_archive_failing{job="gavel", cluster="fires"}'
        values: 1+0x120
      - series: 'gavel_archive_failing{job="gavel", cluster="quiet"}'
        values: 0+0x11 1
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelArchiveFailing", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelArchiveDiskLow
    interval: 5s
    input_series:
      - series: 'gavel_node_problem{job="gavel", cluster="fires", code="archive_disk_low"}'
        values: 1+0x120
      - series: 'gavel_node_problem{job="gavel", cluster="quiet", code="archive_failing"}'
        values: 1+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelArchiveDiskLow", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelArchiveStopsOrders
    interval: 5s
    input_series:
      - series: 'gavel_node_problem{job="gavel", cluster="fires", code="archive_stops_orders"}'
        values: 1+0x120
      - series: 'gavel_node_problem{job="gavel", cluster="quiet", code="archive_failing"}'
        values: 1+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelArchiveStopsOrders", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelArchiveGap
    interval: 5s
    input_series:
      - series: 'gavel_node_problem{job="gavel", cluster="fires", code="archive_gap"}'
        values: 1+0x120
      - series: 'gavel_node_problem{job="gavel", cluster="quiet", code="disk_low"}'
        values: 1+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelArchiveGap", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelTuningDrift
    interval: 5s
    input_series:
      - series: 'gavel_tuning_knobs_wrong{job="gavel", cluster="fires"}'
        values: 2 3+0x120
      - series: 'gavel_tuning_knobs_wrong{job="gavel", cluster="quiet"}'
        values: 2+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelTuningDrift", alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelEventsDropped
    interval: 5s
    input_series:
      - series: 'gavel_log_events_dropped_total{job="gavel", cluster="fires"}'
        values: 0 0 1+0x20
      - series: 'gavel_log_events_dropped_total{job="gavel", cluster="quiet"}'
        values: 3+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelEventsDropped", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelKillSwitchActive
    interval: 5s
    input_series:
      - series: 'gavel_kill_switch_active{job="gavel", cluster="fires", scope="venue"}'
        values: 1+0x120
      - series: 'gavel_kill_switch_active{job="gavel", cluster="quiet", scope="venue"}'
        values: 0+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelKillSwitchActive", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelSymbolHalted
    interval: 5s
    input_series:
      - series: 'gavel_symbols_halted{job="gavel", cluster="fires"}'
        values: 1+0x120
      - series: 'gavel_symbols_halted{job="gavel", cluster="quiet"}'
        values: 0+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelSymbolHalted", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelDeadMansSwitch
    interval: 5s
    input_series:
      - series: 'up{job="gavel", cluster="fires"}'
        values: 1+0x120
      - series: 'up{job="gavel", cluster="quiet"}'
        values: 1 1 stale
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelDeadMansSwitch", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelDirectoryDown
    interval: 5s
    input_series:
      - series: 'up{job="gavel-directory", cluster="fires"}'
        values: 0+0x120
      - series: 'up{job="gavel-directory", cluster="quiet"}'
        values: 1+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelDirectoryDown", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelDirectoryNoLeader
    interval: 5s
    input_series:
      - series: 'gavel_directory_has_leader{job="gavel-directory", cluster="fires"}'
        values: 0+0x120
      - series: 'gavel_directory_has_leader{job="gavel-directory", cluster="quiet"}'
        values: 1+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelDirectoryNoLeader", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelDirectoryFinding
    interval: 5s
    input_series:
      - series: 'gavel_directory_problem{job="gavel-directory", cluster="fires", code="port_unprotected"}'
        values: 1+0x120
      - series: 'gavel_directory_problem{job="gavel-directory", cluster="quiet", code="maintenance"}'
        values: 1+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelDirectoryFinding", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelDirectoryQuotaNearlyUsed
    interval: 5s
    input_series:
      - series: 'gavel_directory_live_bytes{job="gavel-directory", cluster="fires"}'
        values: 81+0x120
      - series: 'gavel_directory_live_bytes{job="gavel-directory", cluster="quiet"}'
        values: 80+0x120
      - series: 'gavel_directory_quota_bytes{job="gavel-directory", cluster="fires"}'
        values: 100+0x120
      - series: 'gavel_directory_quota_bytes{job="gavel-directory", cluster="quiet"}'
        values: 100+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelDirectoryQuotaNearlyUsed", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelDirectoryFull
    interval: 5s
    input_series:
      - series: 'gavel_directory_store_full{job="gavel-directory", cluster="fires"}'
        values: 1+0x120
      - series: 'gavel_directory_store_full{job="gavel-directory", cluster="quiet"}'
        values: 0+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelDirectoryFull", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelDirectoryErrors
    interval: 5s
    input_series:
      - series: 'gavel_directory_errors_total{job="gavel-directory", cluster="fires", code="Unavailable"}'
        values: 0+5x120
      - series: 'gavel_directory_errors_total{job="gavel-directory", cluster="quiet", code="Unavailable"}'
        values: 0+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelDirectoryErrors", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelDirectoryLoginsRefused
    interval: 5s
    input_series:
      - series: 'gavel_directory_errors_total{job="gavel-directory", cluster="fires", error="AuthFailed"}'
        values: 0+5x120
      - series: 'gavel_directory_errors_total{job="gavel-directory", cluster="quiet", error="AuthFailed"}'
        values: 0+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelDirectoryLoginsRefused", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelDirectorySlow
    interval: 5s
    input_series:
      - series: 'gavel_directory_request_duration_seconds_bucket{job="gavel-directory", cluster="fires", le="0.25"}'
        values: 0+90x120
      - series: 'gavel_directory_request_duration_seconds_bucket{job="gavel-directory", cluster="quiet", le="0.25"}'
        values: 0+100x120
      - series: 'gavel_directory_request_duration_seconds_bucket{job="gavel-directory", cluster="fires", le="0.5"}'
        values: 0+100x120
      - series: 'gavel_directory_request_duration_seconds_bucket{job="gavel-directory", cluster="quiet", le="0.5"}'
        values: 0+100x120
      - series: 'gavel_directory_request_duration_seconds_bucket{job="gavel-directory", cluster="fires", le="+Inf"}'
        values: 0+100x120
      - series: 'gavel_directory_request_duration_seconds_bucket{job="gavel-directory", cluster="quiet", le="+Inf"}'
        values: 0+100x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelDirectorySlow", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelDirectoryLagging
    interval: 5s
    input_series:
      - series: 'gavel_directory_peer_lag_records{job="gavel-directory", cluster="fires"}'
        values: 100001+0x120
      - series: 'gavel_directory_peer_lag_records{job="gavel-directory", cluster="quiet"}'
        values: 100000+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelDirectoryLagging", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelFeedNoSession
    interval: 5s
    input_series:
      - series: 'gavel_feed_session{job="gavel", cluster="fires", instance="1", channel="itch"}'
        values: 0+0x120
      - series: 'gavel_feed_session{job="gavel", cluster="quiet", instance="2", channel="itch"}'
        values: 0+0x120
      - series: 'gavel_primary{job="gavel", cluster="fires", instance="1"}'
        values: 1+0x120
      - series: 'gavel_primary{job="gavel", cluster="quiet", instance="2"}'
        values: 0+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelFeedNoSession", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelFeedLineFailing
    interval: 5s
    input_series:
      - series: 'gavel_feed_send_errors_total{job="gavel", cluster="fires", instance="1", line="a"}'
        values: 0+1x120
      - series: 'gavel_feed_send_errors_total{job="gavel", cluster="quiet", instance="2", line="a"}'
        values: 5+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelFeedLineFailing", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelFeedRecoveryRefused
    interval: 5s
    input_series:
      - series: 'gavel_feed_requests_total{job="gavel", cluster="fires", instance="1", outcome="limited"}'
        values: 0+6x120
      - series: 'gavel_feed_requests_total{job="gavel", cluster="quiet", instance="2", outcome="limited"}'
        values: 0+4x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelFeedRecoveryRefused", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelFeedSnapshotsFailing
    interval: 5s
    input_series:
      - series: 'gavel_feed_snapshots_total{job="gavel", cluster="fires", instance="1", outcome="failed"}'
        values: 0+1x120
      - series: 'gavel_feed_snapshots_total{job="gavel", cluster="quiet", instance="2", outcome="failed"}'
        values: 3+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelFeedSnapshotsFailing", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelFixDown
    interval: 5s
    input_series:
      - series: 'up{job="gavel-fix", cluster="fires", instance="1"}'
        values: 0+0x120
      - series: 'up{job="gavel-fix", cluster="quiet", instance="2"}'
        values: 1+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelFixDown", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelFixUnavailable
    interval: 5s
    input_series:
      - series: 'up{job="gavel-fix", cluster="fires", instance="1"}'
        values: 0+0x120
      - series: 'up{job="gavel-fix", cluster="quiet", instance="2"}'
        values: 1+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelFixUnavailable", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelFixCutOff
    interval: 5s
    input_series:
      - series: 'gavel_fix_sessions_without_primary{job="gavel-fix", cluster="fires", instance="1"}'
        values: 1+0x120
      - series: 'gavel_fix_sessions_without_primary{job="gavel-fix", cluster="quiet", instance="2"}'
        values: 1+0x3 0+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelFixCutOff", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelFixLogonsRefused
    interval: 5s
    input_series:
      - series: 'gavel_fix_logons_refused_total{job="gavel-fix", cluster="fires", instance="1", reason="password"}'
        values: 0+1x120
      - series: 'gavel_fix_logons_refused_total{job="gavel-fix", cluster="quiet", instance="2", reason="password"}'
        values: 4+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelFixLogonsRefused", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelFixConnectionsNearlyUsed
    interval: 5s
    input_series:
      - series: 'gavel_fix_connections{job="gavel-fix", cluster="fires", instance="1"}'
        values: 81+0x120
      - series: 'gavel_fix_connections{job="gavel-fix", cluster="quiet", instance="2"}'
        values: 80+0x120
      - series: 'gavel_fix_connections_max{job="gavel-fix", cluster="fires", instance="1"}'
        values: 100+0x120
      - series: 'gavel_fix_connections_max{job="gavel-fix", cluster="quiet", instance="2"}'
        values: 100+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelFixConnectionsNearlyUsed", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelFixHistoryLost
    interval: 5s
    input_series:
      - series: 'gavel_fix_history_lost_total{job="gavel-fix", cluster="fires", instance="1"}'
        values: 0 1+0x120
      - series: 'gavel_fix_history_lost_total{job="gavel-fix", cluster="quiet", instance="2"}'
        values: 1+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelFixHistoryLost", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelFixDropCopyStalled
    interval: 5s
    input_series:
      - series: 'gavel_fix_drop_copy_stalled{job="gavel-fix", cluster="fires", instance="1"}'
        values: 1+0x120
      - series: 'gavel_fix_drop_copy_stalled{job="gavel-fix", cluster="quiet", instance="2"}'
        values: 1+0x5 0+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelFixDropCopyStalled", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelFixMessageLogFailing
    interval: 5s
    input_series:
      - series: 'gavel_fix_log_errors_total{job="gavel-fix", cluster="fires", instance="1"}'
        values: 0+1x120
      - series: 'gavel_fix_log_errors_total{job="gavel-fix", cluster="quiet", instance="2"}'
        values: 1+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelFixMessageLogFailing", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelFixReloadFailed
    interval: 5s
    input_series:
      - series: 'gavel_fix_reload_failed{job="gavel-fix", cluster="fires", instance="1"}'
        values: 1+0x120
      - series: 'gavel_fix_reload_failed{job="gavel-fix", cluster="quiet", instance="2"}'
        values: 0+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelFixReloadFailed", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]

  - name: GavelFixCertificateExpiring
    interval: 5s
    input_series:
      - series: 'gavel_fix_certificate_expiry_timestamp_seconds{job="gavel-fix", cluster="fires", instance="1"}'
        values: 1209600+0x120
      - series: 'gavel_fix_certificate_expiry_timestamp_seconds{job="gavel-fix", cluster="quiet", instance="2"}'
        values: 1300000+0x120
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="GavelFixCertificateExpiring", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="fires"}', value: 1}]
