---
# Restarts the nodes one at a time, the primary last.
- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: [resources, healthy, restart]

- name: Update the nodes that run
  ansible.builtin.import_playbook: plays/roll.yml
