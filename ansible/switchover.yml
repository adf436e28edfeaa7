---
# Hands the lead to gavel_target, or to the standby with the longest log.
- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: [healthy]

- name: Switch over
  hosts: "{{ groups.gavel_primary[0] | default('gavel[0]') }}"
  become: true
  any_errors_fatal: true
  tasks:
    - name: Hand over the lead
      ansible.builtin.import_role:
        name: gavel_cluster
        tasks_from: switchover
