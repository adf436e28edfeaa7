---
gavel_package_dir: /var/cache/gavel
gavel_identity_file: "{{ (gavel_secrets_dir ~ '/identity.pem') | expanduser }}"
gavel_identity_digest: >-
  {{ lookup('file', gavel_identity_file) | gavel_clean | trim | hash('sha256') if gavel_identity_file is file else '' }}
gavel_ports:
  orders: "{{ gavel_orders_port }}"
  replication: "{{ gavel_replication_port }}"
  admin: "{{ gavel_admin_port }}"
gavel_listed: "{{ groups.gavel | gavel_members(hostvars, gavel_ports) }}"
gavel_self: "{{ [inventory_hostname] | gavel_members(hostvars, gavel_ports) | first }}"
gavel_others: "{{ gavel_listed | rejectattr('host', 'eq', gavel_target) }}"
gavel_members: "{{ gavel_others if 'removal' in gavel_steps else gavel_listed }}"
gavel_voters: "{{ gavel_members | selectattr('role', 'eq', 'voter') }}"
gavel_feed: "{{ gavel_node_config.feed | default({}) }}"
# The version to install; empty where a playbook installs nothing.
gavel_version: >-
  {{ gavel_rollback_to if 'rollback' in gavel_steps
     else (gavel_package | basename).split('_')[1] if 'package' in gavel_steps else '' }}
# Digests can be compared only if every running node has a version that reports them.
gavel_can_compare: >-
  {{ groups.gavel | map('extract', hostvars) | selectattr('gavel_host.status.node', 'defined')
     | selectattr('gavel_host.status.verification', 'undefined') | list == [] }}
