---
- name: Wait until all nodes are ready and the digests are equal
  gavel_health:
    members: "{{ gavel_members }}"
    timeout_s: "{{ gavel_timeout_s }}"
    data_dir: "{{ gavel_data_dir }}"
  register: gavel_cluster_health
  when: not ansible_check_mode
