---
- name: Start the gateway
  block:
    - name: Start the service
      ansible.builtin.systemd_service:
        name: gavel-fix
        state: restarted
        enabled: true
        daemon_reload: true

    # The next host's gateway restarts only when this one can take its sessions.
    - name: Wait until it is ready
      ansible.builtin.uri:
        url: http://{{ gavel_fix_managed.metrics }}/readyz
        use_proxy: false
      register: gavel_fix_probe
      until: gavel_fix_probe.status == 200
      retries: 30
      delay: 1
  rescue:
    - name: Read the last messages of the gateway
      ansible.builtin.command: journalctl --unit gavel-fix --lines 12 --output cat
      register: gavel_fix_journal
      changed_when: false

    - name: Stop the playbook
      ansible.builtin.fail:
        msg: |-
          The FIX gateway does not become ready. Correct the cause and run deploy.yml.
          {{ gavel_fix_journal.stdout }}
