---
# Fetches diagnostics from every node that can be reached, healthy or not.
- name: Check the inventory
  ansible.builtin.import_playbook: plays/inventory.yml

- name: Collect support bundles
  hosts: gavel
  become: true
  roles:
    - role: gavel_support
