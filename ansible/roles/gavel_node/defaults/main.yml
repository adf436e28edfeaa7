---
# Each variable is described in meta/argument_specs.yml.
gavel_node_config: {}
gavel_node_topology: shared
gavel_node_archive_dir: "{{ gavel_node_config.archive.dir | default('/var/lib/gavel-archive') }}"
gavel_node_backup_time: "02:00"
gavel_node_backups_kept: 7
gavel_node_flags: []
gavel_node_packages_kept: 3
