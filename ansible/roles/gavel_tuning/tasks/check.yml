---
- name: Check the tuning
  ansible.builtin.command:
    argv: "{{ gavel_tuning_command + ['check'] }}"
  check_mode: false
  changed_when: false
