---
gavel_node_deb: >-
  {{ (gavel_host.packages | selectattr('version', 'eq', gavel_version) | last).path
     if 'rollback' in gavel_steps else gavel_package_dir ~ '/' ~ gavel_package | basename }}

gavel_node_managed:
  node:
    data_dir: "{{ gavel_data_dir }}"
    topology: "{{ '/etc/gavel/topology.toml' if gavel_node_topology is mapping else gavel_node_topology }}"
  orders:
    listen: "{{ gavel_self.orders }}"
  sessions:
    keys: /etc/gavel/keys.toml
  cluster:
    name: "{{ gavel_cluster_name }}"
    node: "{{ gavel_self.id }}"
    key: /etc/gavel/cluster.key
  admin:
    listen: "{{ gavel_self.admin }}"
    tls_cert: /etc/gavel/admin.crt
    tls_key: /etc/gavel/admin.key
    open_probes: true
    backup_dir: /var/backups/gavel
    users:
      - { name: admin, role: admin, token_file: /etc/gavel/admin.token }
      - { name: metrics, role: viewer, token_file: /etc/gavel/metrics.token }
# With an empty folder the section is left out, and the package chooses.
gavel_node_archive: "{{ {'archive': {'dir': gavel_node_archive_dir}} if gavel_node_archive_dir else {} }}"
gavel_node_has_archive_dir: "{{ gavel_node_settings.archive.dir | default('') not in ['', 'off'] }}"
gavel_node_backup_settings:
  gavel-backup.service: |
    [Service]
    Environment="GAVEL_DATA_DIR={{ gavel_data_dir }}" GAVEL_BACKUPS_KEPT={{ gavel_node_backups_kept }}
  gavel-backup.timer: |
    [Timer]
    OnCalendar=
    OnCalendar={{ gavel_node_backup_time }}
gavel_node_gateway_user:
  admin:
    users:
      - { name: fix-gateway, role: gateway, token_file: /etc/gavel/gateway.token }
gavel_node_gateway_key: |
  [[key]]
  id = {{ gavel_fix_key_id }}
  name = "fix-gateway"
  role = "gateway"
  public_key = "{{ lookup('file', gavel_secrets_dir ~ '/fix/gateway.pub') | gavel_clean | trim }}"
# The gateways take snapshots of the feed for FIX market data.
gavel_node_gateway_networks:
  feed:
    networks: "{{ gavel_members | map(attribute='feed_ip') }}"
gavel_node_settings: >-
  {{ gavel_feed | gavel_feed_addresses(gavel_self)
     | combine(gavel_node_config, gavel_node_managed, gavel_node_archive,
               gavel_node_gateway_networks if gavel_fix_enabled | bool and gavel_feed.enabled | default(false) else {},
               gavel_node_gateway_user if gavel_fix_enabled | bool else {}, recursive=true, list_merge='append') }}
gavel_node_is_appliance: "{{ gavel_node_topology is string and gavel_node_topology is match('appliance') }}"
# A playbook that writes no files starts the node with the configuration that the host has.
gavel_node_needs_loader: >-
  {{ (gavel_node_config.xdp.orders | default('') != '' or gavel_node_config.xdp.peers | default('') != '')
     if 'files' in gavel_steps else gavel_host.loader_enabled }}
gavel_node_peers:
  cluster:
    peers: "{{ gavel_members | gavel_peers(inventory_hostname) }}"

gavel_node_reload: "{{ ['gavel', 'node', 'config', 'reload'] + gavel_node_admin_flags }}"
gavel_node_admin_flags:
  - --admin=https://{{ gavel_self.admin }}
  - --ca=/etc/gavel/ca.crt
  - --token-file=/etc/gavel/admin.token

gavel_node_secret_sources:
  /etc/gavel/cluster.key: "{{ gavel_secrets_dir }}/cluster.key"
  /etc/gavel/admin.token: "{{ gavel_secrets_dir }}/admin.token"
  /etc/gavel/metrics.token: "{{ gavel_secrets_dir }}/metrics.token"
  /etc/gavel/admin.crt: "{{ gavel_secrets_dir }}/hosts/{{ inventory_hostname }}.crt"
  /etc/gavel/admin.key: "{{ gavel_secrets_dir }}/hosts/{{ inventory_hostname }}.key"
  /etc/gavel/ca.crt: "{{ gavel_secrets_dir }}/ca.crt"
  /etc/gavel/probe.key: "{{ gavel_secrets_dir }}/probe.key"
  /etc/gavel/keys.toml: "{{ gavel_secrets_dir }}/keys.toml"
gavel_node_shared_secrets: >-
  {{ dict(gavel_node_secret_sources | zip(query('file', *gavel_node_secret_sources.values()) | map('gavel_clean'))) }}
gavel_node_gateway_secrets:
  /etc/gavel/gateway.token: "{{ lookup('file', gavel_secrets_dir ~ '/fix/gateway.token') | gavel_clean }}"
  /etc/gavel/keys.toml: "{{ gavel_node_shared_secrets['/etc/gavel/keys.toml'] ~ gavel_node_gateway_key }}"
gavel_node_secrets: >-
  {{ gavel_node_shared_secrets | combine(gavel_node_gateway_secrets if gavel_fix_enabled | bool else {}) }}
gavel_node_secrets_read_at_start:
  - /etc/gavel/admin.token
  - /etc/gavel/metrics.token
  - /etc/gavel/admin.crt

gavel_node_files:
  /etc/gavel/topology.toml: "{{ gavel_node_topology | gavel_to_toml if gavel_node_topology is mapping else '' }}"
  /etc/gavel/gavel.toml: "{{ gavel_node_settings | combine(gavel_node_peers, recursive=true) | gavel_to_toml }}"
  /etc/systemd/system/gavel.service.d/ansible.conf: "{{ lookup('template', 'service.conf.j2') }}"

# Everything that needs a restart. The process carries this digest in its environment, so a run that
# was interrupted between writing the files and the restart is completed by the next one.
gavel_node_digest: >-
  {{ ([gavel_node_settings, gavel_node_topology, gavel_node_flags,
      gavel_node_secrets_read_at_start | map('extract', gavel_node_secrets)]
     + ([gavel_node_secrets['/etc/gavel/gateway.token']] if gavel_fix_enabled | bool else []))
     | to_json(sort_keys=true) | hash('sha256') }}
