---
argument_specs:
  main:
    short_description: Install and configure one node
    options:
      gavel_node_config:
        type: dict
        description: >-
          Sections of gavel.toml, as `gaveld --print-config` lists them. The role sets addresses,
          paths and peers. With an interface in `xdp`, it also runs the AF_XDP loader.
      gavel_node_topology:
        type: raw
        description: A built-in topology, such as `appliance`, or a mapping with the keys of a topology file.
      gavel_node_archive_dir:
        type: str
        description: The folder of the order archive, as an absolute path. "off", in quotes, for no archive.
      gavel_node_backup_time:
        type: str
        description: When each host makes a backup in /var/backups/gavel, as systemd's OnCalendar.
      gavel_node_backups_kept:
        type: int
        description: How many of those backups a host keeps. With 0 it makes none.
      gavel_node_flags:
        type: list
        elements: str
        description: Further flags of gaveld, such as --require-tuning.
      gavel_node_packages_kept:
        type: int
        description: How many earlier packages stay on the host for rollback.yml.
