---
gavel_monitoring_is_server: "{{ 'monitoring' in group_names }}"
# Debian uses one name for a package, its service and its file in /etc/default.
gavel_monitoring_services: >-
  {{ (['prometheus-node-exporter'] if 'gavel' in group_names else [])
     + (['prometheus', 'prometheus-alertmanager'] if gavel_monitoring_is_server else []) }}
gavel_monitoring_arguments:
  prometheus-node-exporter: >-
    --web.listen-address={{ gavel_self.admin_ip | gavel_endpoint(gavel_monitoring_exporter_port) }}
  prometheus: >-
    --web.listen-address={{ gavel_monitoring_listen }}
    --storage.tsdb.retention.time={{ gavel_monitoring_retention }}
  prometheus-alertmanager: --web.listen-address=127.0.0.1:9093 --cluster.listen-address=
gavel_monitoring_silent:
  route:
    receiver: none
    group_by: [cluster, alertname]
  receivers:
    - name: none
gavel_monitoring_files:
  gavel-ca.crt:
    content: "{{ lookup('file', gavel_secrets_dir ~ '/ca.crt') | gavel_clean }}"
  gavel.token:
    content: "{{ lookup('file', gavel_secrets_dir ~ '/metrics.token') | gavel_clean }}"
    secret: true
  gavel-alerts.yml:
    content: "{{ gavel_monitoring_rules.content | default('') | b64decode }}"
    validate: promtool check rules %s
  prometheus.yml:
    content: "{{ lookup('template', 'prometheus.yml.j2') }}"
    validate: promtool check config %s
  alertmanager.yml:
    content: >-
      {{ (gavel_monitoring_silent if gavel_monitoring_alertmanager == 'none' else gavel_monitoring_alertmanager)
         | to_nice_yaml }}
    validate: amtool check-config %s
    secret: true
