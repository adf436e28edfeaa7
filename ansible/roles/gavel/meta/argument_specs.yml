---
argument_specs:
  preflight:
    short_description: Variables that all roles share, and the checks before a change
    options:
      gavel_cluster_name:
        type: str
        required: true
        description: The cluster's name.
      gavel_node_id:
        type: int
        required: true
        description: The node's id, from 1 to 31.
      gavel_role:
        type: str
        choices: [voter, learner]
        description: A voter if unset. A learner copies the log and never votes.
      gavel_address:
        type: str
        description: The IP address for replication; ansible_host if unset.
      gavel_orders_address:
        type: str
        description: The IP address for clients; gavel_address if unset.
      gavel_admin_address:
        type: str
        description: The IP address of the admin API and the node exporter; gavel_address if unset.
      gavel_orders_port:
        type: int
        description: The port for clients, the same on all nodes.
      gavel_replication_port:
        type: int
        description: The TCP and UDP port between nodes, the same on all.
      gavel_admin_port:
        type: int
        description: The HTTPS port of the admin API, the same on all nodes.
      gavel_feed_address:
        type: str
        description: The IPv4 address for the feed's line A and its servers; gavel_orders_address if unset.
      gavel_feed_address_b:
        type: str
        description: The IPv4 address for the feed's line B; gavel_feed_address if unset.
      gavel_fix_enabled:
        type: bool
        description: Whether every node's host runs a FIX gateway.
      gavel_fix_address:
        type: str
        description: The IP address for FIX sessions; gavel_orders_address if unset.
      gavel_fix_port:
        type: int
        description: The port for FIX sessions, the same on all hosts.
      gavel_fix_metrics_port:
        type: int
        description: The HTTP port of the gateway's metrics, on gavel_admin_address.
      gavel_fix_key_id:
        type: int
        description: The id of the gateways' key. No entry of keys.toml may have it.
      gavel_package:
        type: str
        description: The absolute path of the .deb on the controller.
      gavel_data_dir:
        type: path
        description: The data directory, the same on all nodes.
      gavel_secrets_dir:
        type: path
        description: The folder of keys, tokens and certificates on the controller.
      gavel_artifacts_dir:
        type: path
        description: The folder on the controller for backups, drill reports and support bundles.
      gavel_free_mib_min:
        type: int
        description: Free space that the data directory must have.
      gavel_clock_offset_ms_max:
        type: float
        description: How far chrony may find a clock off.
      gavel_preflight_timeout_s:
        type: int
        description: How long the checks wait for a cluster that is not healthy.
      gavel_timeout_s:
        type: int
        description: How long a node may take to catch up.
      gavel_target:
        type: str
        description: The host that a playbook acts on. Give it with -e.
      gavel_confirm:
        type: str
        description: The cluster's name, for destructive playbooks. Give it with -e.
      gavel_start_closed:
        type: bool
        description: After restore.yml or switch-site.yml, nothing matches until `gavel venue open`.
      gavel_accept_history_loss:
        type: bool
        description: Go on although another member lacks stored reports or trades. Give it with -e.
      gavel_rollback_to:
        type: str
        description: The version that rollback.yml installs. Give it with -e.
      gavel_steps:
        type: list
        elements: str
        choices: [target, confirm, resources, healthy, package, rollback, files, tuning, restart, removal]
        description: >-
          Set by each playbook. Checks are target, confirm, resources (disks and clock) and healthy.
          Changes, each with its own checks, are package, rollback, files, tuning, restart and
          removal.
