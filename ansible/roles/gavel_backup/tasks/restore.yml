---
- name: Restore the backup
  ansible.builtin.command:
    argv: [gavel, restore, "{{ gavel_backup_folder.path }}", "{{ gavel_data_dir }}", --json]
  register: gavel_backup_restored
  changed_when: true

# This does what --as-venue does, which older releases lack.
- name: Declare the copy to be the venue
  ansible.builtin.file:
    path: "{{ gavel_data_dir }}/rehearsal"
    state: absent

- name: Remove the unpacked backup
  ansible.builtin.file:
    path: "{{ gavel_backup_folder.path }}"
    state: absent

- name: Show the restored state
  ansible.builtin.debug:
    msg:
      state: "{{ 'digest {digest} at record {index}'.format(**gavel_backup_restored.stdout | from_json) }}"
      warnings: "{{ gavel_backup_restored.stderr_lines | select('search', 'WARNING') | list }}"
