---
# Makes a backup on a standby, proves it, and fetches it. With gavel_target, on that node in any
# state of the cluster.
- name: Check the inventory
  ansible.builtin.import_playbook: plays/inventory.yml

- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: [healthy]
  when: gavel_target | default('') == ''

- name: Back up
  hosts: "{{ gavel_target | default(groups.gavel_standby | default([]) | first, true) | default('!all', true) }}"
  become: true
  any_errors_fatal: true
  tasks:
    - name: Make the backup
      ansible.builtin.import_role:
        name: gavel_backup
      when: not ansible_check_mode
