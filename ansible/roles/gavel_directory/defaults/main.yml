---
# Each variable is described in meta/argument_specs.yml.
gavel_directory_name: directory
gavel_directory_client_port: 2379
gavel_directory_peer_port: 2380
gavel_directory_package: "{{ gavel_package | default('') }}"
gavel_directory_secrets_dir: "{{ hostvars[groups.gavel_directory[0]].inventory_dir }}/secrets/directory"
gavel_directory_users:
  - { name: root, role: admin }
  - { name: metrics, role: viewer }
gavel_directory_config: {}
gavel_directory_timeout_s: 600
