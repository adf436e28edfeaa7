---
- name: Write the files
  ansible.builtin.include_tasks: configure.yml
  when: gavel_fix_enabled | bool and 'files' in gavel_steps

- name: Restart the gateway if it is out of date
  ansible.builtin.include_tasks: start.yml
  when: gavel_fix_is_wanted and gavel_fix_is_outdated and not ansible_check_mode

- name: Stop and disable a gateway that is not wanted
  ansible.builtin.systemd_service:
    name: gavel-fix
    state: stopped
    enabled: false
  when: gavel_host.gateway.enabled and not gavel_fix_is_wanted
