---
# Three voters at the main site. Two learners at the recovery site copy the log and delay no order.
gavel:
  children:
    main_site:
      hosts:
        host1: { ansible_host: 192.0.2.11, gavel_node_id: 1 }
        host2: { ansible_host: 192.0.2.12, gavel_node_id: 2 }
        host3: { ansible_host: 192.0.2.13, gavel_node_id: 3 }
    recovery_site:
      vars:
        gavel_role: learner
      hosts:
        host4: { ansible_host: 192.0.2.14, gavel_node_id: 4 }
        host5: { ansible_host: 192.0.2.15, gavel_node_id: 5 }

# In production, give Prometheus a host of its own.
monitoring:
  hosts:
    host3:

all:
  vars:
    gavel_cluster_name: two-sites
    # gavel_package: /srv/gavel/gavel_VERSION_amd64.deb
    # gavel_time_sync_sources: [server ntp.example.com iburst]
    # Who gets the alerts. The value `none` sends no notification.
    # gavel_monitoring_alertmanager:
    #   route: { receiver: on-call, group_by: [cluster, alertname] }
    #   receivers: [{ name: on-call, webhook_configs: [{ url: "https://pager.example.com/gavel" }] }]
    gavel_node_config:
      cluster: { ack: quorum }
      symbol:
        - { id: 1, name: TEST, tick: "0.01", lot: 1, price_min: "0.01", price_max: "100000", qty_max: 1000000 }
