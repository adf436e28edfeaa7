---
- name: Take the lead from the target if it has it
  ansible.builtin.command:
    argv: [gavel, cluster, transfer, "{{ gavel_data_dir }}"]
  delegate_to: "{{ gavel_target }}"
  changed_when: true
  when: gavel_host.status.get('leader') == gavel_cluster_target.id

- name: Check that the other nodes are healthy
  gavel_health:
    members: "{{ gavel_others }}"
    timeout_s: "{{ gavel_preflight_timeout_s }}"
    whole_history: "{{ not gavel_accept_history_loss | default(false) | bool }}"
  register: gavel_cluster_health
  when: not (ansible_check_mode and gavel_host.status.get('leader') == gavel_cluster_target.id)
