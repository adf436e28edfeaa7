---
# One voter at each of three sites, with round trips of up to 44 ms. The cluster fails over between
# them by itself, and each order waits for one round trip.
gavel:
  hosts:
    host1: { ansible_host: 192.0.2.11, gavel_node_id: 1 }
    host2: { ansible_host: 192.0.2.12, gavel_node_id: 2 }
    host3: { ansible_host: 192.0.2.13, gavel_node_id: 3 }

# In production, give Prometheus a host of its own.
monitoring:
  hosts:
    host3:

all:
  vars:
    gavel_cluster_name: three-sites
    # gavel_package: /srv/gavel/gavel_VERSION_amd64.deb
    # gavel_time_sync_sources: [server ntp.example.com iburst]
    # Who gets the alerts. The value `none` sends no notification.
    # gavel_monitoring_alertmanager:
    #   route: { receiver: on-call, group_by: [cluster, alertname] }
    #   receivers: [{ name: on-call, webhook_configs: [{ url: "https://pager.example.com/gavel" }] }]
    gavel_node_config:
      cluster: { ack: quorum, lease_ms: 120, election_ms: 240 }
      symbol:
        - { id: 1, name: TEST, tick: "0.01", lot: 1, price_min: "0.01", price_max: "100000", qty_max: 1000000 }
