---
argument_specs:
  main: &spec
    short_description: Verify the cluster, change its members, move its lead
    options:
      gavel_cluster_probe_symbol:
        type: int
        description: The symbol that verify.yml and failover-drill.yml query.
      gavel_cluster_outage_ms_max:
        type: int
        description: The longest outage with which a drill passes.
  verify: *spec
  drill: *spec
