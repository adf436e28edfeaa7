---
- name: Flush the archive by a snapshot
  ansible.builtin.command:
    argv: "{{ ['gavel', 'node', 'take-snapshot'] + gavel_node_admin_flags }}"
  changed_when: true

- name: Wait until the node has continued its archive
  ansible.builtin.command:
    argv: "{{ ['gavel', 'status', '--json'] + gavel_node_admin_flags }}"
  register: gavel_node_status
  changed_when: false
  # Any health issue sets the exit status.
  failed_when: false
  until: gavel_node_continues_archive
  retries: "{{ gavel_timeout_s }}"
  delay: 1
