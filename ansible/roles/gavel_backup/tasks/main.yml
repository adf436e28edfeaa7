---
- name: Create a folder for the backup
  ansible.builtin.tempfile:
    path: /var/backups/gavel
    state: directory
  register: gavel_backup_folder

- name: Make, prove and fetch the backup
  block:
    - name: Make the backup
      ansible.builtin.command:
        argv: [gavel, data, backup, "{{ gavel_data_dir }}", "{{ gavel_backup_folder.path }}", --json]
      register: gavel_backup_made
      # Status 1: the node is cut off or behind. That is accepted of a node that was named.
      failed_when: gavel_backup_made.rc not in ([0, 1] if gavel_target | default('') else [0])
      changed_when: true

    - name: Prove that it restores
      ansible.builtin.command:
        argv: [gavel, data, restore, "{{ gavel_backup_folder.path }}", --check]
      changed_when: false

    - name: Name the archive
      ansible.builtin.set_fact:
        gavel_backup_file: "{{ gavel_backup_name or 'backup-' ~ now(true, '%Y%m%dT%H%M%SZ') }}.tar"

    - name: Fetch it
      ansible.builtin.import_role:
        name: gavel
        tasks_from: fetch
      vars:
        gavel_fetch_folder: "{{ gavel_backup_folder.path }}"
        gavel_fetch_as: "{{ gavel_backup_file }}"

    - name: Show the backup
      ansible.builtin.debug:
        msg:
          archive: "{{ gavel_artifacts_dir }}/{{ gavel_backup_file }}"
          state: "{{ 'digest {digest} at record {index}'.format(**gavel_backup_made.stdout | from_json) }}"
  always:
    - name: Remove the backup from the host
      ansible.builtin.file:
        path: "{{ gavel_backup_folder.path }}"
        state: absent
