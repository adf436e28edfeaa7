---
# Adds the host gavel_target, which is in the inventory already. No other node restarts.
- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: [target, resources, package, files]

- name: Check the other nodes
  hosts: "gavel:!{{ gavel_target | default('gavel', true) }}"
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check that they are healthy
      ansible.builtin.import_role:
        name: gavel_cluster
        tasks_from: spare
      when: inventory_hostname == ansible_play_hosts[0] and gavel_target in groups.get('gavel_stopped', [])

- name: Set up the new node
  hosts: "{{ gavel_target | default('!all', true) }}"
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check that it has no log
      ansible.builtin.fail:
        msg: >-
          {{ gavel_data_dir }} holds a log, and a new member must start empty. Move the log away,
          or run start.yml if this node is a member already.
      when: gavel_host.configured != {} and not gavel_host.running

    - name: Synchronise the clock
      ansible.builtin.import_role:
        name: gavel_time_sync

    - name: Install and configure the node
      ansible.builtin.import_role:
        name: gavel_node

    - name: Tune the host
      ansible.builtin.import_role:
        name: gavel_tuning

    - name: Start it
      ansible.builtin.import_role:
        name: gavel_node
        tasks_from: start
      when: not gavel_host.running

    - name: Make it a member
      ansible.builtin.import_role:
        name: gavel_cluster
        tasks_from: add
      vars:
        gavel_cluster_joining: ["{{ gavel_self }}"]
      when: not ansible_check_mode

    - name: Wait for the cluster
      ansible.builtin.import_role:
        name: gavel_cluster

- name: Update the other nodes
  hosts: "gavel:!{{ gavel_target | default('gavel', true) }}"
  become: true
  any_errors_fatal: true
  tasks:
    - name: Write the new list of peers
      ansible.builtin.import_role:
        name: gavel_node
        tasks_from: configure

- name: Update the FIX gateways
  ansible.builtin.import_playbook: plays/gateways.yml
