---
- name: Restart the monitoring services
  ansible.builtin.systemd_service:
    name: "{{ item }}"
    state: restarted
  loop: "{{ gavel_monitoring_services }}"
  when: not ansible_check_mode
