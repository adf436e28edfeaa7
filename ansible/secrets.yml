---
# Creates the cluster key, tokens and certificates that gavel_secrets_dir lacks. Contacts no host.
- name: Check the inventory
  ansible.builtin.import_playbook: plays/inventory.yml

- name: Create the secrets
  hosts: gavel[0]
  tasks:
    - name: Create what is missing
      ansible.builtin.import_role:
        name: gavel
        tasks_from: secrets
