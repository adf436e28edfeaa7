---
# Installs gavel_package on the standbys one at a time, hands over the lead, and upgrades the old
# primary last. The configuration stays as it is.
- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: [resources, healthy, package]

- name: Update the nodes that run
  ansible.builtin.import_playbook: plays/roll.yml
