---
- name: Apply the venue file
  ansible.builtin.command:
    argv: >-
      {{ ['gavel', 'venue', 'apply', '-', '--json', '--reason=' ~ gavel_cluster_venue_reason,
          '--admin=https://' ~ gavel_self.admin, '--ca=/etc/gavel/ca.crt', '--token-file=/etc/gavel/admin.token']
         + (['--cancel-orders'] if gavel_cluster_venue_cancel_orders | bool else [])
         + (['--dry-run'] if ansible_check_mode else []) }}
    stdin: "{{ lookup('ansible.builtin.file', gavel_cluster_venue_file) }}"
  check_mode: false
  register: gavel_cluster_venue
  changed_when: gavel_cluster_venue.rc == 0 and (gavel_cluster_venue.stdout | from_json).changed

- name: Show the changes
  ansible.builtin.debug:
    msg: "{{ (gavel_cluster_venue.stdout | from_json).changes }}"
