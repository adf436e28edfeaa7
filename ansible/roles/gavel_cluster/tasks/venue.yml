---
- name: Check that there is a venue file
  ansible.builtin.fail:
    msg: "{{ gavel_cluster_venue_file }} cannot be read. Name the file with gavel_cluster_venue_file."
  when: lookup('ansible.builtin.file', gavel_cluster_venue_file, errors='ignore') is none

- name: Apply the venue file
  ansible.builtin.command:
    argv: >-
      {{ ['gavel', 'venue', 'apply', '-', '--json', '--reason=' ~ gavel_cluster_venue_reason,
          '--admin=https://' ~ gavel_self.admin, '--ca=/etc/gavel/ca.crt', '--token-file=/etc/gavel/admin.token']
         + (['--cancel-orders'] if gavel_cluster_venue_cancel_orders | bool else [])
         + (['--loosen'] if gavel_cluster_venue_loosen | bool else [])
         + (['--dry-run'] if ansible_check_mode else []) }}
    stdin: "{{ lookup('ansible.builtin.file', gavel_cluster_venue_file) }}"
  # A module writes its arguments to the host's journal, and the file has the hashes of FIX passwords.
  no_log: true
  check_mode: false
  register: gavel_cluster_venue
  changed_when: gavel_cluster_venue.rc == 0 and (gavel_cluster_venue.stdout | from_json).changed
  failed_when: false

- name: Say why the file is not applied
  ansible.builtin.fail:
    msg: >-
      {{ ['stdout', 'stderr', 'msg'] | select('in', gavel_cluster_venue) | map('extract', gavel_cluster_venue)
         | select | join('\n') }}
  when: gavel_cluster_venue.rc | default(1) != 0

- name: Show the changes
  ansible.builtin.debug:
    msg: "{{ (gavel_cluster_venue.stdout | from_json).changes }}"
