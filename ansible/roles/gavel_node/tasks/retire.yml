---
- name: Stop the services, and the daily backup
  ansible.builtin.systemd_service:
    name: "{{ item }}"
    state: stopped
    enabled: "{{ omit if 'backup' in item else false }}"
  loop: [gavel-fix, gavel, gavel-backup.timer, gavel-backup.service]
  register: gavel_node_retired
  # An older release lacks some of these units.
  failed_when: gavel_node_retired is failed and 'Could not find' not in gavel_node_retired.msg

# With the cluster's key, the host could fetch the identity again.
- name: Delete the venue's identity, keys and tokens
  ansible.builtin.shell:
    cmd: >-
      rm -fv {{ gavel_data_dir | quote }}/identity.pem /var/backups/gavel/set-aside-*/identity.pem
      {{ gavel_node_secret_sources | join(' ') }} /etc/gavel/gateway.token
      /etc/gavel/fix/*.key /etc/gavel/fix/gateway.token
  register: gavel_node_erased
  changed_when: gavel_node_erased.stdout | default('') != ''
