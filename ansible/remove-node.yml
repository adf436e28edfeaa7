---
# Removes the host gavel_target, reachable or not. Its data stays, and its secrets go. Delete it
# from the inventory afterwards.
- name: Run the preflight checks
  ansible.builtin.import_playbook: plays/preflight.yml
  vars:
    gavel_steps: [target, confirm, removal, files]

- name: Remove the member
  hosts: "gavel:!{{ gavel_target | default('gavel', true) }}"
  become: true
  any_errors_fatal: true
  tasks:
    - name: Change the membership
      ansible.builtin.import_role:
        name: gavel_cluster
        tasks_from: remove
      when: inventory_hostname == ansible_play_hosts[0]

    - name: Write the new list of peers
      ansible.builtin.import_role:
        name: gavel_node
        tasks_from: configure

    - name: Wait for the cluster
      ansible.builtin.import_role:
        name: gavel_cluster
      when: inventory_hostname == ansible_play_hosts[0]

- name: Stop the removed node
  hosts: "{{ gavel_target | default('!all', true) }}"
  ignore_unreachable: true
  become: true
  any_errors_fatal: true
  tasks:
    - name: Stop it, and take its secrets
      ansible.builtin.import_role:
        name: gavel_node
        tasks_from: retire

- name: Update the FIX gateways
  ansible.builtin.import_playbook: plays/gateways.yml
