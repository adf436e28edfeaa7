---
# Gives the running nodes the controller's cluster.key in place of their own. No node restarts.
- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: [healthy]

- name: Let every node accept the old and the new key
  hosts: gavel
  become: true
  any_errors_fatal: true
  tasks:
    - name: Add the new key
      ansible.builtin.import_role:
        name: gavel_node
        tasks_from: cluster_key
      vars:
        gavel_node_keeps_old_key: true

- name: Withdraw the old key, one node at a time
  hosts: gavel_standby:gavel_primary
  serial: 1
  become: true
  any_errors_fatal: true
  tasks:
    - name: Keep only the new key
      ansible.builtin.import_role:
        name: gavel_node
        tasks_from: cluster_key
      vars:
        gavel_node_keeps_old_key: false

    - name: Wait until the cluster is healthy
      ansible.builtin.import_role:
        name: gavel_cluster
