---
# Without this play, an inventory without nodes would match no host and report success.
- name: Check that the inventory has the nodes
  hosts: localhost
  any_errors_fatal: true
  tasks:
    - name: Check the group
      ansible.builtin.fail:
        msg: The inventory has no hosts in the group `gavel`. See inventories/three-nodes.
      when: not groups.get('gavel')

    - name: Check the target
      ansible.builtin.fail:
        msg: "Name the node with -e gavel_target=HOST, one of: {{ groups.gavel | join(', ') }}"
      when:
        - gavel_target is defined or 'target' in gavel_steps | default([])
        - gavel_target | default('') not in groups.gavel
