---
# Sets up chrony with gavel_time_sync_sources.
- name: Check the inventory
  ansible.builtin.import_playbook: plays/inventory.yml

- name: Synchronise the clocks
  hosts: gavel:monitoring
  become: true
  any_errors_fatal: true
  roles:
    - role: gavel_time_sync
