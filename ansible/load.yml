---
# Runs gavel-load on a client host against the cluster, and fetches its report.
- name: Check the inventory
  ansible.builtin.import_playbook: plays/inventory.yml

- name: Check that the inventory has a client
  hosts: localhost
  any_errors_fatal: true
  tasks:
    - name: Check the group
      ansible.builtin.fail:
        msg: The group `gavel_load` needs exactly one host, from which the orders are sent.
      when: groups.get('gavel_load', []) | length != 1

- name: Measure the cluster
  hosts: gavel_load
  become: true
  roles:
    - role: gavel_load
