---
- name: Read the state of the archive
  ansible.builtin.command:
    argv: "{{ ['gavel', 'status', '--json'] + gavel_node_admin_flags }}"
  register: gavel_node_status
  changed_when: false
  # Any health issue sets the exit status.
  failed_when: false
  until: gavel_node_continues_archive or gavel_node_may_refuse and gavel_node_refuses_archive
  retries: "{{ gavel_timeout_s }}"
  delay: 1
