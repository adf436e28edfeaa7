---
- name: Create the folders
  ansible.builtin.file:
    path: "{{ item }}"
    state: directory
    mode: "0755"
  loop:
    - "{{ gavel_fix_etc }}"
    - /etc/systemd/system/gavel-fix.service.d

- name: Write the secrets
  ansible.builtin.copy:
    content: "{{ gavel_fix_secrets[item] }}"
    dest: "{{ gavel_fix_etc }}/{{ item }}"
    owner: gavel-fix
    group: gavel-fix
    mode: "0600"
  diff: false
  loop: "{{ gavel_fix_secret_sources | list }}"

- name: Write the configuration
  ansible.builtin.copy:
    content: "{{ gavel_fix_open_metrics | combine(gavel_fix_settings) | gavel_to_toml }}"
    dest: /etc/gavel/fix.toml
    owner: root
    group: root
    mode: "0644"
    validate: gavel fix serve --check --config %s

- name: Write the unit's settings
  ansible.builtin.copy:
    content: |
      # Managed by Ansible.
      [Service]
      Environment=GAVEL_SETTINGS_DIGEST={{ gavel_fix_digest }}
    dest: /etc/systemd/system/gavel-fix.service.d/ansible.conf
    mode: "0644"
