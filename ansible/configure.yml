---
# Writes configuration and secrets. Nodes restart one at a time; client keys need no restart.
- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: [resources, healthy, files]

- name: Update the nodes that run
  ansible.builtin.import_playbook: plays/roll.yml
