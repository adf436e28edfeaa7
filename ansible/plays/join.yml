---
- name: Add the members that do not found the cluster, and wait for all
  hosts: gavel[0]
  become: true
  any_errors_fatal: true
  tasks:
    - name: Add the learners
      ansible.builtin.import_role:
        name: gavel_cluster
        tasks_from: add
      vars:
        gavel_cluster_joining: "{{ gavel_members | rejectattr('role', 'eq', 'voter') }}"
      when: gavel_cluster_joining != [] and not ansible_check_mode

    - name: Wait for the cluster
      ansible.builtin.import_role:
        name: gavel_cluster

- name: Keep the identity that a new venue has made
  ansible.builtin.import_playbook: identity.yml
