---
# Sets up everything: clocks, package, configuration, tuning, cluster and monitoring.
- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: [resources, package, files, tuning]

- name: Synchronise the clocks
  ansible.builtin.import_playbook: time-sync.yml

- name: Start the nodes that do not run
  ansible.builtin.import_playbook: plays/start.yml

- name: Update the nodes that run
  ansible.builtin.import_playbook: plays/roll.yml

- name: Set up monitoring
  ansible.builtin.import_playbook: monitoring.yml
