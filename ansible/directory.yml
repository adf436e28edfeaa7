---
# Installs the directory with TLS and users on the group gavel_directory, and applies later changes.
- name: Check the inventory and create the secrets
  hosts: localhost
  any_errors_fatal: true
  tasks:
    - name: Create what is missing
      ansible.builtin.import_role:
        name: gavel_directory
        tasks_from: secrets

- name: Install, configure and start the nodes
  hosts: gavel_directory
  become: true
  any_errors_fatal: true
  roles:
    - role: gavel_directory

- name: Restart the nodes that need it, one at a time
  hosts: gavel_directory
  become: true
  any_errors_fatal: true
  serial: 1
  tasks:
    - name: Restart the node if it needs that
      ansible.builtin.import_role:
        name: gavel_directory
        tasks_from: roll
