---
- name: Set up and start the nodes that do not run
  hosts: gavel_stopped
  become: true
  any_errors_fatal: true
  roles:
    - role: gavel_node
    - role: gavel_tuning
      when: "'tuning' in gavel_steps"
  tasks:
    - name: Start the node
      ansible.builtin.import_role:
        name: gavel_node
        tasks_from: start

- name: Complete the cluster
  ansible.builtin.import_playbook: join.yml
