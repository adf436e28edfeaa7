---
- name: Ask which keys the installed gateway knows
  ansible.builtin.command: gavel fix serve --print-config
  register: gavel_fix_known
  changed_when: false
  failed_when: false
  check_mode: false
  when: gavel_fix_is_wanted

# An older release refuses the key, and a newer one needs it for Prometheus.
- name: Fit the metrics' setting to the release
  ansible.builtin.lineinfile:
    path: /etc/gavel/fix.toml
    regexp: ^"?open_metrics"? =
    line: open_metrics = {{ gavel_fix_config.open_metrics | default(true) | to_json }}
    insertafter: ^# Managed by Ansible
    state: "{{ 'present' if gavel_fix_open_metrics else 'absent' }}"
  when: gavel_fix_is_wanted and 'files' not in gavel_steps and gavel_version != ''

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
