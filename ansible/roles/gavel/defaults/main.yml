---
# Each variable is described in meta/argument_specs.yml.
gavel_orders_port: 9010
gavel_replication_port: 9020
gavel_admin_port: 8080
gavel_fix_enabled: false
gavel_fix_port: 9880
gavel_fix_metrics_port: 9881
gavel_fix_key_id: 9880
gavel_package: ""
gavel_data_dir: /var/lib/gavel
gavel_secrets_dir: "{{ inventory_dir }}/secrets"
gavel_artifacts_dir: "{{ inventory_dir }}/artifacts"
gavel_free_mib_min: 2048
gavel_clock_offset_ms_max: 100
gavel_preflight_timeout_s: 10
gavel_timeout_s: 600
gavel_target: ""
gavel_confirm: ""
gavel_start_closed: true
gavel_accept_history_loss: false
gavel_rollback_to: ""
gavel_steps: []
