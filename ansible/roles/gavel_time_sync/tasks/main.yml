---
- name: Synchronise the clock with chrony
  when: gavel_time_sync_sources != []
  block:
    # Not started by the package, which would use Debian's public time servers.
    - name: Install chrony
      ansible.builtin.apt:
        name: chrony
        install_recommends: false
        cache_valid_time: 86400
        policy_rc_d: 101

    - name: Configure chrony
      ansible.builtin.template:
        src: chrony.conf.j2
        dest: /etc/chrony/chrony.conf
        mode: "0644"
        validate: sh -c 'cat "$0" | chronyd -p -f /dev/stdin' %s
      register: gavel_time_sync_config

    - name: Let chrony only measure
      ansible.builtin.copy:
        src: measure-only.conf
        dest: /etc/systemd/system/chrony.service.d/
        mode: "0644"
      register: gavel_time_sync_measuring
      when: not gavel_time_sync_set_clock | bool

    - name: Let chrony set the clock
      ansible.builtin.file:
        path: /etc/systemd/system/chrony.service.d/measure-only.conf
        state: absent
      register: gavel_time_sync_setting
      when: gavel_time_sync_set_clock | bool

    - name: Run chrony
      ansible.builtin.systemd_service:
        name: chrony
        state: "{{ 'restarted' if gavel_time_sync_changed else 'started' }}"
        enabled: true
        daemon_reload: "{{ gavel_time_sync_changed }}"
      when: not ansible_check_mode
      vars:
        gavel_time_sync_changed: >-
          {{ gavel_time_sync_config is changed or gavel_time_sync_measuring is changed
             or gavel_time_sync_setting is changed }}

    - name: Wait until the clock is synchronised
      ansible.builtin.command: >-
        chronyc waitsync {{ gavel_time_sync_wait_s }} {{ gavel_clock_offset_ms_max | float / 1000 }} 0 1
      changed_when: false
      when: gavel_time_sync_wait_s | int > 0
