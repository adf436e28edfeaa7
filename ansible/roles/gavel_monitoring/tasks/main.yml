---
- name: Check that alerts reach a receiver
  ansible.builtin.fail:
    msg: "{{ gavel_monitoring_alertmanager | gavel_alertmanager_problems | join }}"
  when: gavel_monitoring_is_server and gavel_monitoring_alertmanager | gavel_alertmanager_problems | list != []

# Not started by the packages, which would listen on every address.
- name: Install the packages
  ansible.builtin.apt:
    name: "{{ gavel_monitoring_services }}"
    install_recommends: false
    cache_valid_time: 86400
    policy_rc_d: 101

- name: Set the arguments of the services
  ansible.builtin.copy:
    content: |
      # Managed by Ansible.
      ARGS="{{ gavel_monitoring_arguments[item] }}"
    dest: /etc/default/{{ item }}
    mode: "0644"
  loop: "{{ gavel_monitoring_services }}"
  notify: Restart the monitoring services

- name: Configure Prometheus and Alertmanager
  when: gavel_monitoring_is_server
  block:
    - name: Read the alert rules of the installed Gavel
      ansible.builtin.slurp:
        src: /usr/share/gavel/monitoring/alerts.yml
      delegate_to: "{{ groups.gavel[0] }}"
      register: gavel_monitoring_rules
      failed_when: gavel_monitoring_rules.content is undefined and not ansible_check_mode

    - name: Write the files
      ansible.builtin.copy:
        content: "{{ gavel_monitoring_files[item].content }}"
        dest: /etc/prometheus/{{ item }}
        group: prometheus
        mode: "0640"
        validate: "{{ gavel_monitoring_files[item].validate | default(omit) }}"
      diff: "{{ ansible_diff_mode and 'secret' not in gavel_monitoring_files[item] }}"
      loop: "{{ gavel_monitoring_files | list }}"
      notify: Restart the monitoring services

- name: Restart what has changed
  ansible.builtin.meta: flush_handlers

- name: Run the services
  ansible.builtin.systemd_service:
    name: "{{ item }}"
    state: started
    enabled: true
  loop: "{{ gavel_monitoring_services }}"
  when: not ansible_check_mode
