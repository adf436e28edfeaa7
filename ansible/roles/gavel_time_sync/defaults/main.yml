---
# Each variable is described in meta/argument_specs.yml.
gavel_time_sync_sources: []
gavel_time_sync_set_clock: true
gavel_time_sync_wait_s: 60
