---
# Brings instruments, calendars, firms, keys and limits to what the file gavel_cluster_venue_file says.
# With --check it is a dry run.
- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: [healthy]

- name: Apply the venue file
  hosts: "{{ groups.gavel_primary[0] | default('gavel[0]') }}"
  become: true
  any_errors_fatal: true
  tasks:
    - name: Apply it at the primary
      ansible.builtin.import_role:
        name: gavel_cluster
        tasks_from: venue
