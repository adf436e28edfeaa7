---
# Stops the whole cluster. The primary goes first, while a majority can still commit its last
# orders.
- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: [confirm]

- name: Stop the nodes
  hosts: gavel_primary:gavel_standby:gavel_stopped
  serial: [1, 100%]
  become: true
  any_errors_fatal: true
  tasks:
    - name: Stop the node
      ansible.builtin.systemd_service:
        name: gavel
        state: stopped
      when: gavel_host.version != ''
