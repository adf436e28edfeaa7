---
- name: Check that the cluster can spare this node
  gavel_health:
    members: "{{ gavel_members }}"
    timeout_s: "{{ gavel_timeout_s }}"
  register: gavel_node_before
  when: not ansible_check_mode

# A node that runs another build than `gavel` hands over when it is stopped.
- name: Hand over the lead
  ansible.builtin.command:
    argv: [gavel, cluster, transfer, "{{ gavel_data_dir }}"]
  changed_when: true
  when:
    - gavel_node_before.get('primary') == inventory_hostname
    - not gavel_host.get('program_replaced')
    - gavel_node_installed | default({}) is not changed
