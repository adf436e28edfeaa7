---
- name: Check the inventory
  ansible.builtin.assert:
    that:
      - gavel_directory_members | length > 0
      - gavel_directory_members | map(attribute='id') | select | unique | length == gavel_directory_members | length
      - gavel_directory_users | length > 0
    fail_msg: >-
      The group gavel_directory needs hosts, each with a gavel_directory_node_id of its own, and
      gavel_directory_users needs a user. See inventories/directory.
    quiet: true

- name: Create the secrets that are missing
  ansible.builtin.command:
    argv: >-
      {{ ['sh', role_path ~ '/files/secrets.sh', gavel_directory_secrets_dir]
         + gavel_directory_members | gavel_directory_wanted(gavel_directory_accounts) }}
  register: gavel_directory_created
  changed_when: gavel_directory_created.stdout != ''
