---
# Returns to the kept package with the version gavel_rollback_to, also after a failed upgrade.
- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: [rollback]

- name: Start the nodes that do not run
  ansible.builtin.import_playbook: plays/start.yml

- name: Update the nodes that run
  ansible.builtin.import_playbook: plays/roll.yml
