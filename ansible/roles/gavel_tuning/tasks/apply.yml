---
- name: Install ethtool
  ansible.builtin.apt:
    name: ethtool
  when: gavel_tuning_cards != []

- name: Plan the tuning
  ansible.builtin.command:
    argv: "{{ gavel_tuning_command + ['plan', '--json'] }}"
  register: gavel_tuning_planned
  check_mode: false
  changed_when: false
  failed_when: gavel_tuning_planned.rc not in [0, 1, 3, 4]

- name: Show the plan
  ansible.builtin.debug:
    msg: |-
      {% for change in gavel_tuning_plan.changes %}
      {{ change.path }}: {{ change.from }} -> {{ change.to }}
      {% endfor %}
  changed_when: ansible_check_mode
  when: gavel_tuning_plan.changes != []

- name: Write the units that tune the host at boot
  ansible.builtin.template:
    src: "{{ item }}.j2"
    dest: /etc/systemd/system/{{ item }}
    mode: "0644"
  loop: "{{ ['gavel-tune.service'] + (['gavel.slice'] if gavel_tuning_has_slice else []) }}"
  register: gavel_tuning_units

- name: Give the node its CPUs
  ansible.builtin.template:
    src: tuning.conf.j2
    dest: "{{ gavel_tuning_drop_in }}"
    mode: "0644"
  register: gavel_tuning_cpus
  when: gavel_tuning_plan.isolated != '' or gavel_tuning_drop_in in gavel_host.files

- name: Apply the tuning
  ansible.builtin.systemd_service:
    name: gavel-tune
    state: "{{ 'restarted' if gavel_tuning_plan.changes or gavel_tuning_units is changed else 'started' }}"
    enabled: true
    daemon_reload: "{{ gavel_tuning_units is changed }}"
  when: not ansible_check_mode

- name: Update the boot loader
  ansible.builtin.command: update-grub
  changed_when: true
  when:
    - gavel_tuning_root == '/'
    - gavel_tuning_plan.changes | selectattr('path', 'search', 'grub.d') | list != []

- name: Find the knobs that wait for a reboot
  ansible.builtin.command:
    argv: "{{ gavel_tuning_command + ['check', '--json'] }}"
  register: gavel_tuning_checked
  changed_when: false
  failed_when: gavel_tuning_checked.rc not in [0, 1, 3, 4]
  when: gavel_tuning_reboot | bool and not ansible_check_mode

- name: Have the host rebooted before its node starts
  ansible.builtin.set_fact:
    gavel_tuning_needs_reboot: >-
      {{ 'after-reboot' in (gavel_tuning_checked.stdout | from_json).knobs | map(attribute='state') }}
  when: gavel_tuning_checked is not skipped

- name: Name the knobs that wait for a reboot
  ansible.builtin.debug:
    msg: "Not in force until the host boots with them: {{ gavel_tuning_waiting | join(', ') }}"
  when: gavel_tuning_waiting != [] and not gavel_tuning_needs_reboot | default(false)
  vars:
    gavel_tuning_waiting: >-
      {{ gavel_tuning_plan.knobs | selectattr('state', 'in', ['drift', 'after-reboot'])
         | map(attribute='name') | select('match', 'boot') }}
