---
- name: Check the inventory
  ansible.builtin.import_playbook: inventory.yml

# A node that is being removed may be unreachable.
- name: Check everything before the first change
  hosts: gavel{{ ':!' ~ gavel_target | default('') if 'removal' in gavel_steps | default([]) else '' }}
  become: true
  any_errors_fatal: true
  tasks:
    - name: Keep the steps for the plays that follow
      ansible.builtin.set_fact:
        gavel_steps: "{{ gavel_steps }}"

    - name: Run the checks
      ansible.builtin.import_role:
        name: gavel
        tasks_from: preflight
