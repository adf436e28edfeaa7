---
- name: Start the node
  when: gavel_host.version != '' or not ansible_check_mode
  block:
    - name: Start the service
      ansible.builtin.systemd_service:
        name: gavel
        state: restarted
        enabled: true
        daemon_reload: true
  rescue:
    - name: Read the last messages of the node
      ansible.builtin.command: journalctl --unit gavel --lines 12 --output cat
      register: gavel_node_journal
      changed_when: false

    - name: Stop the playbook
      ansible.builtin.fail:
        msg: |-
          The node does not start. Correct the cause and run deploy.yml, or run rollback.yml.
          {{ gavel_node_journal.stdout }}
