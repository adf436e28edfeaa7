---
# Applies, checks or reverts the hosts' tuning (gavel_tuning_action), one host at a time.
- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: [tuning]

- name: Tune the hosts whose node does not run
  hosts: gavel_stopped
  become: true
  any_errors_fatal: true
  tasks:
    - name: Tune the host
      ansible.builtin.import_role:
        name: gavel_tuning

- name: Tune the other hosts
  ansible.builtin.import_playbook: plays/roll.yml
