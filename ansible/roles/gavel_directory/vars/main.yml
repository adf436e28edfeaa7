---
gavel_directory_etc: /etc/gavel/directory
gavel_directory_members: >-
  {{ groups.get('gavel_directory', [])
     | gavel_directory_nodes(hostvars, gavel_directory_client_port, gavel_directory_peer_port) }}
gavel_directory_self: "{{ gavel_directory_members | selectattr('host', 'eq', inventory_hostname) | first }}"
gavel_directory_accounts: "{{ gavel_directory_users | gavel_directory_logins(gavel_directory_etc) }}"
gavel_directory_password_users: "{{ gavel_directory_accounts | selectattr('token_file', 'defined') | list }}"

gavel_directory_managed:
  node:
    data_dir: /var/lib/gavel-directory
  orders:
    listen: "{{ gavel_directory_self.orders }}"
  cluster:
    name: "{{ gavel_directory_name }}"
    node: "{{ gavel_directory_self.id }}"
    key: "{{ gavel_directory_etc }}/cluster.key"
    peers: "{{ gavel_directory_members | gavel_peers(inventory_hostname) }}"
  directory_server:
    tls_cert: "{{ gavel_directory_etc }}/node.crt"
    tls_key: "{{ gavel_directory_etc }}/node.key"
    client_ca: "{{ gavel_directory_etc }}/ca.crt"
    users: "{{ gavel_directory_accounts }}"
gavel_directory_settings: "{{ gavel_directory_config | combine(gavel_directory_managed, recursive=true) }}"

# By their names on the host.
gavel_directory_secrets: >-
  {{ {'cluster.key': 'cluster.key', 'ca.crt': 'ca.crt',
      'node.crt': 'hosts/' ~ inventory_hostname ~ '.crt', 'node.key': 'hosts/' ~ inventory_hostname ~ '.key'}
     | combine(dict(gavel_directory_tokens | zip(gavel_directory_tokens | map('regex_replace', '^', 'users/')))) }}
gavel_directory_tokens: "{{ gavel_directory_password_users | map(attribute='token_file') | map('basename') | list }}"

# What needs a restart, and what a reload applies. Each digest is stored once it is in force, so the
# next run completes one that was interrupted.
gavel_directory_digests:
  started: >-
    {{ [gavel_directory_settings | dict2items | rejectattr('key', 'eq', 'directory_server') | list,
        gavel_directory_version.stdout] | to_json(sort_keys=true) | hash('sha256') }}
  reloaded: >-
    {{ [gavel_directory_settings.directory_server,
        query('file', *(gavel_directory_secrets.values() | map('regex_replace', '^', gavel_directory_secrets_dir ~ '/')))]
       | to_json(sort_keys=true) | hash('sha256') }}
