---
# Release 0.5.0 has no --open, and opens by default.
- name: Ask which flags the release knows
  ansible.builtin.command: gavel data restore --help
  register: gavel_backup_help
  changed_when: false

- name: Restore the backup
  ansible.builtin.command:
    argv: >-
      {{ ['gavel', 'data', 'restore', gavel_backup_folder.path, gavel_data_dir, '--json', '--as-venue']
      + (['--closed'] if gavel_start_closed | bool
         else ['--open'] | select('in', gavel_backup_help.stdout)) }}
  register: gavel_backup_restored
  changed_when: true

- name: Remove the unpacked backup
  ansible.builtin.file:
    path: "{{ gavel_backup_folder.path }}"
    state: absent

- name: Show the restored state
  ansible.builtin.debug:
    msg:
      state: "{{ 'digest {digest} at record {index}'.format(**gavel_backup_restored.stdout | from_json) }}"
      warnings: "{{ gavel_backup_restored.stderr_lines | select('search', 'WARNING') | list }}"

- name: Say when the venue opens
  ansible.builtin.debug:
    msg: >-
      {{ 'Nothing matches until `gavel venue open`.' if gavel_start_closed | bool
      else 'WARNING: the venue trades as soon as it starts, with orders that firms may have cancelled.' }}
