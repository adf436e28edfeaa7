---
- name: Start the node
  when: gavel_host.version != '' or not ansible_check_mode
  block:
    - name: Reboot the host with its new boot parameters
      ansible.builtin.reboot:
        reboot_timeout: 1800
      when: gavel_tuning_needs_reboot | default(false)

    # A loader that ends resets the connections of its node, so the node stops first.
    - name: Stop the node before its AF_XDP loader
      ansible.builtin.systemd_service:
        name: gavel
        state: stopped
      when: gavel_node_needs_loader or gavel_host.loader_enabled

    - name: Create the folder for the loader's settings
      ansible.builtin.file:
        path: /etc/systemd/system/gavel-xdp.service.d
        state: directory
        mode: "0755"
      when: gavel_node_needs_loader and gavel_host.kernel is version('6.1', '<')

    - name: Let the loader pass the BPF verifier of an old kernel
      ansible.builtin.copy:
        content: |
          # Managed by Ansible.
          [Service]
          CapabilityBoundingSet=CAP_PERFMON
          AmbientCapabilities=CAP_PERFMON
        dest: /etc/systemd/system/gavel-xdp.service.d/old-kernel.conf
        mode: "0644"
      when: gavel_node_needs_loader and gavel_host.kernel is version('6.1', '<')

    - name: Restart the AF_XDP loader, or disable it
      ansible.builtin.systemd_service:
        name: gavel-xdp
        state: "{{ 'restarted' if gavel_node_needs_loader else 'stopped' }}"
        enabled: "{{ gavel_node_needs_loader }}"
        daemon_reload: true
      when: gavel_node_needs_loader or gavel_host.loader_enabled

    - name: Remove the XDP programs of a loader that is disabled
      ansible.builtin.command: gaveld --config /etc/gavel/gavel.toml --xdp-detach
      changed_when: true
      when:
        - gavel_host.loader_enabled and not gavel_node_needs_loader
        - gavel_version | default(gavel_host.version, true) is not match('0\.[0-4]\.')

    # Nodes that all lack the file would make a new identity, which no firm trusts.
    - name: Put back the venue's identity
      ansible.builtin.copy:
        content: "{{ lookup('file', gavel_identity_file) | gavel_clean }}"
        dest: "{{ gavel_data_dir }}/identity.pem"
        owner: gavel
        group: gavel
        mode: "0600"
        force: false
      diff: false
      when: "'files' in gavel_steps and gavel_identity_file is file"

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
