---
argument_specs:
  main:
    short_description: Measure the cluster's latency from a client host
    options:
      gavel_load_key:
        type: path
        description: A client key with the role trade, on the controller.
      gavel_load_rate:
        type: int
        description: Messages a second.
      gavel_load_seconds:
        type: float
        description: How long the run is measured.
      gavel_load_flags:
        type: list
        elements: str
        description: Further flags of `gavel-load run`, such as `--symbol=9`.
