---
# Each variable is described in meta/argument_specs.yml.
gavel_monitoring_enabled: "{{ groups.get('monitoring', []) != [] }}"
gavel_monitoring_listen: 127.0.0.1:9090
gavel_monitoring_exporter_port: 9100
gavel_monitoring_interval: 5s
gavel_monitoring_retention: 30d
gavel_monitoring_alertmanager: {}
