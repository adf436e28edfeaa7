---
# A node cannot continue an archive of another history, or one that ends before its log begins.
- name: Flush the archive by a snapshot
  ansible.builtin.command:
    argv: "{{ ['gavel', 'node', 'take-snapshot'] + gavel_node_admin_flags }}"
  changed_when: true

- name: Wait until the node has continued or refused its archive
  ansible.builtin.import_tasks: await_archive.yml
  vars:
    gavel_node_may_refuse: true

- name: Begin a new archive
  when: gavel_node_refuses_archive
  block:
    - name: Set the rest of the archive aside
      ansible.builtin.import_tasks: set_archive_aside.yml
      vars:
        gavel_node_files_to_go: all

    - name: Wait until the new archive has begun
      ansible.builtin.import_tasks: await_archive.yml
      vars:
        gavel_node_may_refuse: false
