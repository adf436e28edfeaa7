---
- name: Create a folder for the backup
  ansible.builtin.tempfile:
    path: /var/backups/gavel
    state: directory
  register: gavel_backup_folder

- name: Unpack and prove the backup
  block:
    - name: Unpack it
      ansible.builtin.unarchive:
        src: "{{ gavel_backup_archive }}"
        dest: "{{ gavel_backup_folder.path }}"

    - name: Prove that it restores
      ansible.builtin.command:
        argv: [gavel, data, restore, "{{ gavel_backup_folder.path }}", --check]
      changed_when: false
      register: gavel_backup_proof
  rescue:
    - name: Remove it from the host
      ansible.builtin.file:
        path: "{{ gavel_backup_folder.path }}"
        state: absent
