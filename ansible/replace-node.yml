---
# Rebuilds the node gavel_target from the others, on an erased disk or on a new machine with the
# same address.
- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: [target, confirm, resources, package, files]

- name: Check the other nodes
  hosts: "gavel:!{{ gavel_target | default('gavel', true) }}"
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check that they serve without the target
      ansible.builtin.import_role:
        name: gavel_cluster
        tasks_from: spare
      when: inventory_hostname == ansible_play_hosts[0]

- name: Rebuild the node
  hosts: "{{ gavel_target | default('!all', true) }}"
  become: true
  any_errors_fatal: true
  tasks:
    - name: Synchronise the clock
      ansible.builtin.import_role:
        name: gavel_time_sync

    - name: Install and configure the node
      ansible.builtin.import_role:
        name: gavel_node

    - name: Tune the host
      ansible.builtin.import_role:
        name: gavel_tuning

    - name: Empty it
      ansible.builtin.import_role:
        name: gavel_node
        tasks_from: empty

    - name: Start it
      ansible.builtin.import_role:
        name: gavel_node
        tasks_from: start

    - name: Wait until it has caught up
      ansible.builtin.import_role:
        name: gavel_cluster

- name: Update the FIX gateways
  ansible.builtin.import_playbook: plays/gateways.yml
