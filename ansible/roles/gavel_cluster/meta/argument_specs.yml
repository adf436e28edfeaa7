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
      gavel_cluster_venue_file:
        type: str
        description: The venue file or table of instruments that venue.yml applies, in UTF-8, on the controller.
      gavel_cluster_venue_reason:
        type: str
        description: The reason that the audit trail keeps with that change.
      gavel_cluster_venue_cancel_orders:
        type: bool
        description: That change may cancel resting orders.
      gavel_cluster_venue_loosen:
        type: bool
        description: That change may replace or bring back a credential, widen a key, or loosen a limit.
  venue: *spec
  verify: *spec
  drill: *spec
