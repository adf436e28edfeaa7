---
argument_specs:
  main:
    short_description: Synchronise the clock with chrony
    options:
      gavel_time_sync_sources:
        type: list
        elements: str
        description: >-
          Lines of chrony.conf, such as `server ADDRESS iburst` or `refclock PHC /dev/ptp0`. Without
          any, the host's time service is left alone.
      gavel_time_sync_set_clock:
        type: bool
        description: False only measures the offset, as is right in a container.
      gavel_time_sync_wait_s:
        type: int
        description: How long to wait for synchronisation; 0 does not wait.
