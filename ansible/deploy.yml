---
# Installs gavel_package and the configuration, and starts or restarts the nodes as needed.
- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: [resources, package, files]

- name: Start the nodes that do not run
  ansible.builtin.import_playbook: plays/start.yml

- name: Update the nodes that run
  ansible.builtin.import_playbook: plays/roll.yml
