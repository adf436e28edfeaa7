---
gavel_cluster_watch:
  - gavel
  - lab
  - drill
  - watch
  - --json
  - --key=/etc/gavel/probe.key
  - --symbol={{ gavel_cluster_probe_symbol }}
  - --connect={{ gavel_voters | map(attribute='orders') | join(',') }}
gavel_cluster_target: "{{ gavel_listed | selectattr('host', 'eq', gavel_target) | first }}"
