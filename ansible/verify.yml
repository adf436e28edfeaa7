---
# Checks disks, clocks, health and digests, and queries a book through a client session.
- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: [resources, healthy]

- name: Verify the cluster
  hosts: "{{ groups.gavel_primary[0] | default('gavel[0]') }}"
  become: true
  any_errors_fatal: true
  tasks:
    - name: Run the probes
      ansible.builtin.import_role:
        name: gavel_cluster
        tasks_from: verify
