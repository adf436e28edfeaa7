---
# Sets up the node exporter on the nodes, and Prometheus and Alertmanager on the group `monitoring`.
- name: Check the inventory
  ansible.builtin.import_playbook: plays/inventory.yml

- name: Set up monitoring
  hosts: gavel:monitoring
  become: true
  force_handlers: true
  roles:
    - role: gavel_monitoring
      when: gavel_monitoring_enabled | bool
