---
- name: Take the lead from this node
  ansible.builtin.import_tasks: hand_over.yml

- name: Restart the node
  ansible.builtin.import_tasks: start.yml

- name: Wait until it has caught up and the digests are equal
  gavel_health:
    members: "{{ gavel_members }}"
    timeout_s: "{{ gavel_timeout_s }}"
    data_dir: "{{ gavel_data_dir if gavel_can_compare or inventory_hostname == ansible_play_hosts_all[-1] else omit }}"
  when: not ansible_check_mode
