---
# Runs the checks of site.yml and changes nothing.
- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: [resources, package, files]
