---
# Founds the cluster anew from gavel_backup_archive, on the old hosts or on fresh ones. Orders after
# the backup remain only in the data that is set aside, and in the archives' subfolders `undone-*`.
- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: [confirm, resources, package, files]

- name: Restore the cluster
  hosts: gavel
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check the archive's path
      ansible.builtin.fail:
        msg: Name an archive of backup.yml by its absolute path, with -e gavel_backup_archive=FILE.
      when: gavel_backup_archive is not abs or gavel_backup_archive is not file

    - name: Install and configure the node
      ansible.builtin.import_role:
        name: gavel_node

    - name: Prove the backup before any node stops
      ansible.builtin.import_role:
        name: gavel_backup
        tasks_from: stage
      when: inventory_hostname == gavel_voters[0].host and not ansible_check_mode

    - name: Stop unless the backup is good
      ansible.builtin.fail:
        msg: "{{ gavel_backup_archive }} cannot be restored. No node was stopped. Use another backup."
      when: hostvars[gavel_voters[0].host].gavel_backup_proof.rc | default(1) != 0 and not ansible_check_mode

    - name: Keep the venue's identity
      ansible.builtin.import_role:
        name: gavel_node
        tasks_from: keep_identity

    - name: Empty the node
      ansible.builtin.import_role:
        name: gavel_node
        tasks_from: empty

    - name: Restore on one node
      ansible.builtin.import_role:
        name: gavel_backup
        tasks_from: restore
      when: inventory_hostname == gavel_voters[0].host and not ansible_check_mode

    - name: Tune the host
      ansible.builtin.import_role:
        name: gavel_tuning

    - name: Start the node
      ansible.builtin.import_role:
        name: gavel_node
        tasks_from: start

- name: Wait for the cluster
  ansible.builtin.import_playbook: plays/join.yml
