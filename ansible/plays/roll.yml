---
- name: Update the running nodes one at a time, the primary last
  hosts: gavel_standby:gavel_primary
  serial: 1
  become: true
  any_errors_fatal: true
  pre_tasks:
    # `gavel` of one release may not reach a node of another, so this comes before the package.
    - name: Take the lead from a node whose package will change
      ansible.builtin.include_role:
        name: gavel_node
        tasks_from: hand_over
      when: gavel_version not in ['', gavel_host.version]
  roles:
    - role: gavel_node
  tasks:
    - name: Tune the host
      ansible.builtin.include_role:
        name: gavel_tuning
      when: "'tuning' in gavel_steps"

    - name: Restart the node if it is out of date
      ansible.builtin.include_role:
        name: gavel_node
        tasks_from: restart
      when: >-
        'restart' in gavel_steps
        or gavel_version and (gavel_version != gavel_host.version or gavel_host.program_replaced)
        or 'files' in gavel_steps
        and (gavel_node_written is changed or gavel_node_digest != gavel_host.settings_digest
             or gavel_node_needs_loader != gavel_host.loader_enabled)
        or gavel_tuning_cpus | default({}) is changed
        or gavel_tuning_needs_reboot | default(false)

- name: Keep the identity that an upgraded venue has made
  ansible.builtin.import_playbook: identity.yml

- name: Update the FIX gateways
  ansible.builtin.import_playbook: gateways.yml
