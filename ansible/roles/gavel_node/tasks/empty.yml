---
- name: Stop the node
  ansible.builtin.systemd_service:
    name: gavel
    state: stopped
  when: gavel_host.version != ''

# The data directory may be a mount point, so its contents are moved and not the directory.
- name: Set its data aside in /var/backups/gavel
  ansible.builtin.shell:
    cmd: |
      set -e
      aside=$(mktemp -d "/var/backups/gavel/set-aside-$(date -u +%Y%m%dT%H%M%SZ)-XXX")
      find . -mindepth 1 -maxdepth 1 ! -name lost+found -exec mv -t "$aside" {} +
      rmdir --ignore-fail-on-non-empty "$aside"
    chdir: "{{ gavel_data_dir }}"
  changed_when: true
  when: gavel_host.has_data_dir
