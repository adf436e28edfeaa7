---
argument_specs:
  main:
    short_description: Prometheus, Alertmanager and the node exporter
    options:
      gavel_monitoring_enabled:
        type: bool
        description: By default true if the group `monitoring` has a host.
      gavel_monitoring_listen:
        type: str
        description: Where Prometheus listens. It has no authentication.
      gavel_monitoring_exporter_port:
        type: int
        description: The node exporter's port.
      gavel_monitoring_interval:
        type: str
        description: How often metrics are scraped and rules evaluated.
      gavel_monitoring_retention:
        type: str
        description: How long Prometheus keeps samples.
      gavel_monitoring_alertmanager:
        type: raw
        description: Alertmanager's whole configuration, with a receiver; or `none`, to send no notification.
