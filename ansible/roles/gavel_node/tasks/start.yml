---
- name: Start the node
  when: gavel_host.version != '' or not ansible_check_mode
  block:
    # A loader that ends resets the connections of its node, so the node stops first.
    - name: Stop the node before its AF_XDP loader
      ansible.builtin.systemd_service:
        name: gavel
        state: stopped
      when: gavel_node_needs_loader or gavel_host.loader_enabled

    - name: Restart the AF_XDP loader, or disable it
      ansible.builtin.systemd_service:
        name: gavel-xdp
        state: "{{ 'restarted' if gavel_node_needs_loader else 'stopped' }}"
        enabled: "{{ gavel_node_needs_loader }}"
        daemon_reload: true
      when: gavel_node_needs_loader or gavel_host.loader_enabled

    - name: Start the service
      ansible.builtin.systemd_service:
        name: gavel
        state: restarted
        enabled: true
        daemon_reload: true
  rescue:
    - name: Read the last messages of the node
      ansible.builtin.command: journalctl --unit gavel --unit gavel-xdp --lines 12 --output cat
      register: gavel_node_journal
      changed_when: false

    - name: Stop the playbook
      ansible.builtin.fail:
        msg: |-
          The node does not start. Correct the cause and run deploy.yml, or run rollback.yml.
          {{ gavel_node_journal.stdout }}
