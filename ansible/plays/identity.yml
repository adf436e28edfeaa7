---
- name: Keep the venue's identity
  hosts: gavel[0]
  become: true
  any_errors_fatal: true
  tasks:
    - name: Fetch it if the secrets lack it
      ansible.builtin.import_role:
        name: gavel_node
        tasks_from: keep_identity
