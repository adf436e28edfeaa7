---
# The files stay in the folder, which may be large or a mount point. Hosts that share it take turns,
# and only the first finds any.
- name: Set the order archive aside in its folder
  ansible.builtin.command:
    argv:
      - runuser
      - --user=gavel
      - --
      - sh
      - -s
      - "{{ gavel_node_settings.archive.dir if gavel_node_has_archive_dir else '/var/lib/gavel-archive' }}"
      - "{{ gavel_node_restored_index }}"
      - "{{ gavel_node_files_to_go }}"
    stdin: "{{ lookup('file', 'set_archive_aside.sh') }}"
  register: gavel_node_archive_aside
  changed_when: gavel_node_archive_aside.stdout != ''
  throttle: 1
