---
- name: Restore the backup
  ansible.builtin.command:
    argv: >-
      {{ ['gavel', 'restore', gavel_backup_folder.path, gavel_data_dir, '--json']
      + (['--as-venue', '--closed'] if gavel_start_closed | bool else []) }}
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

- name: Warn that the venue opens at once
  ansible.builtin.debug:
    msg: >-
      WARNING: the venue trades as soon as it starts, with orders that firms may have cancelled.
      With -e gavel_start_closed=true it waits for `gavel venue open`.
  when: not gavel_start_closed | bool
