---
- name: Check the inventory
  ansible.builtin.fail:
    msg: "{{ gavel_members | gavel_inventory_problems | join('\n') }}"
  when: gavel_members | gavel_inventory_problems | list != []

- name: Create the secrets that are missing
  ansible.builtin.command:
    argv: >-
      {{ ['sh', role_path ~ '/files/secrets.sh', gavel_secrets_dir, 'fix' if gavel_fix_enabled | bool else '-']
         + groups.gavel | zip(gavel_listed | map(attribute='admin_ip'), gavel_listed | map(attribute='fix_ip'))
           | flatten }}
  delegate_to: localhost
  register: gavel_created
  changed_when: gavel_created.stdout != ''
