---
- name: Check that the cluster can spare this node
  gavel_health:
    members: "{{ gavel_members }}"
    timeout_s: "{{ gavel_timeout_s }}"
  register: gavel_node_before
  when: not ansible_check_mode

- name: Hand over the lead
  ansible.builtin.command:
    argv: [gavel, cluster, transfer, "{{ gavel_data_dir }}"]
  changed_when: true
  when: gavel_node_before.get('primary') == inventory_hostname

- name: Restart the node
  ansible.builtin.import_tasks: start.yml

- name: Wait until it has caught up and the digests are equal
  gavel_health:
    members: "{{ gavel_members }}"
    timeout_s: "{{ gavel_timeout_s }}"
    data_dir: "{{ gavel_data_dir if gavel_can_compare or inventory_hostname == ansible_play_hosts_all[-1] else omit }}"
  when: not ansible_check_mode
