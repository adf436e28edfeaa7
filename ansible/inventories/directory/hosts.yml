---
# A directory of three nodes, for directory.yml. These hosts may run a matching cluster too.
gavel_directory:
  hosts:
    host1: { ansible_host: 192.0.2.11, gavel_directory_node_id: 1 }
    host2: { ansible_host: 192.0.2.12, gavel_directory_node_id: 2 }
    host3: { ansible_host: 192.0.2.13, gavel_directory_node_id: 3 }

all:
  vars:
    # gavel_package: /srv/gavel/gavel_VERSION_amd64.deb
    gavel_directory_users:
      - { name: root, role: admin }
      - { name: metrics, role: viewer }
      - { name: venue, role: venue }
    gavel_directory_config:
      directory_server:
        roles:
          - { name: venue, read: [/gavel/], write: [/gavel/clusters/, /gavel/admin/] }
