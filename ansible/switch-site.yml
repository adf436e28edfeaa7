---
# Makes gavel_target the venue after the main site is lost. No task runs on another host. The
# confirmation states that every voter is stopped for good. --check names the target's last record.
- name: Check the inventory
  ansible.builtin.import_playbook: plays/inventory.yml
  vars:
    gavel_steps: [target]

- name: Take the venue over
  hosts: "{{ gavel_target | default('!all', true) }}"
  become: true
  any_errors_fatal: true
  vars:
    gavel_switch_site: [runuser, -u, gavel, --, gavel, cluster, switch-site, "{{ gavel_data_dir }}"]
  tasks:
    - name: Look for an earlier run
      ansible.builtin.stat:
        path: "{{ gavel_data_dir }}/switch-site"
      register: gavel_site_switched

    - name: Leave the old cluster
      when: not gavel_site_switched.stat.exists
      block:
        - name: Read the last record
          ansible.builtin.command:
            argv: "{{ gavel_switch_site + ['--dry-run'] }}"
          register: gavel_last_record
          changed_when: false
          check_mode: false

        - name: Show the last record
          ansible.builtin.debug:
            msg: "{{ gavel_last_record.stdout_lines + gavel_last_record.stderr_lines }}"

        - name: Check the confirmation
          ansible.builtin.import_role:
            name: gavel
            tasks_from: confirm

        - name: Refuse while the main site serves
          ansible.builtin.fail:
            msg: "{{ gavel_last_record.stderr }}"
          when: "'would be refused' in gavel_last_record.stderr and not ansible_check_mode"

        # A release without --open opens by default.
        - name: Ask which flags the release knows
          ansible.builtin.command: gavel cluster switch-site --help
          register: gavel_switch_help
          changed_when: false
          check_mode: false

        - name: Stop the node
          ansible.builtin.systemd_service:
            name: gavel
            state: stopped

        - name: Make it the only voter
          ansible.builtin.command:
            argv: >-
              {{ gavel_switch_site + ['--name=' ~ gavel_confirm]
              + (['--closed'] if gavel_start_closed | default(true) | bool
                 else ['--open'] | select('in', gavel_switch_help.stdout)) }}
          register: gavel_site_switch
          changed_when: true

        - name: Show its warnings
          ansible.builtin.debug:
            msg: "{{ gavel_site_switch.stderr_lines }}"
          when: gavel_site_switch.stderr | default('') != ''

    - name: Start the node
      ansible.builtin.systemd_service:
        name: gavel
        state: started

    - name: Wait until it serves
      ansible.builtin.command:
        argv: [runuser, -u, gavel, --, gavel, cluster, status, "{{ gavel_data_dir }}"]
      register: gavel_serving
      until: gavel_serving.rc == 0
      retries: 120
      delay: 1
      changed_when: false
      when: not ansible_check_mode
