---
# Kills the primary's process, and reports the outage that a client saw.
- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: [confirm, healthy]

- name: Run the drill
  hosts: "{{ groups.gavel_primary[0] | default('gavel[0]') }}"
  become: true
  any_errors_fatal: true
  tasks:
    - name: Kill the primary and measure
      ansible.builtin.import_role:
        name: gavel_cluster
        tasks_from: drill
