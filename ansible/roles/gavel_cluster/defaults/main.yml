---
# Each variable is described in meta/argument_specs.yml.
gavel_cluster_probe_symbol: "{{ gavel_node_config.symbol[0].id | default(1) }}"
gavel_cluster_outage_ms_max: 1000
gavel_cluster_venue_file: "{{ inventory_dir }}/venue.toml"
gavel_cluster_venue_reason: venue.yml
gavel_cluster_venue_cancel_orders: false
gavel_cluster_venue_loosen: false
