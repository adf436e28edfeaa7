---
# Starts the nodes that do not run, and waits for the cluster.
- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: []

- name: Start the nodes that do not run
  ansible.builtin.import_playbook: plays/start.yml
