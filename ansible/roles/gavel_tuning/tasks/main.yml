---
- name: Run the action {{ gavel_tuning_action }}
  ansible.builtin.include_tasks: "{{ gavel_tuning_action }}.yml"
  when: gavel_host.version != '' or not ansible_check_mode
