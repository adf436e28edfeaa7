---
- name: Kill the primary while a client sends queries
  ansible.builtin.command:
    argv: "{{ gavel_cluster_watch + ['--', 'systemctl', 'kill', '--kill-whom=main', '--signal=KILL', 'gavel'] }}"
  register: gavel_cluster_drill
  changed_when: true

- name: Wait until systemd has restarted it
  ansible.builtin.import_tasks: main.yml

- name: Report the drill
  when: not ansible_check_mode
  vars:
    gavel_cluster_report: >-
      {{ gavel_cluster_drill.stdout | from_json
         | combine({'killed': inventory_hostname, 'primary': gavel_cluster_health.primary}) }}
  block:
    - name: Create the folder on the controller
      ansible.builtin.file:
        path: "{{ gavel_artifacts_dir }}"
        state: directory
        mode: "0700"
      delegate_to: localhost
      become: false

    - name: Save the report
      ansible.builtin.copy:
        content: "{{ gavel_cluster_report | to_nice_json }}\n"
        dest: "{{ gavel_artifacts_dir }}/drill-{{ now(true, '%Y%m%dT%H%M%SZ') }}.json"
        mode: "0644"
      delegate_to: localhost
      become: false

    - name: Check the outage
      ansible.builtin.assert:
        that: gavel_cluster_report.outage_ms <= gavel_cluster_outage_ms_max | int
        success_msg: "{{ gavel_cluster_report | to_json }}"
        fail_msg: "The outage exceeds gavel_cluster_outage_ms_max: {{ gavel_cluster_report | to_json }}"
