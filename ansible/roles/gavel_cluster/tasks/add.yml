---
- name: Find the primary
  gavel_health:
    members: "{{ gavel_voters | reject('in', gavel_cluster_joining) }}"
    timeout_s: "{{ gavel_timeout_s }}"
  register: gavel_cluster_health

- name: Add the members
  ansible.builtin.command: >-
    gavel cluster add {{ gavel_data_dir | quote }} {{ item.id }} --role {{ item.role }}
    --address {{ item.address }} --orders {{ item.orders }} --wait {{ gavel_timeout_s }} --json
  delegate_to: "{{ gavel_cluster_health.primary }}"
  loop: "{{ gavel_cluster_joining }}"
  loop_control:
    label: "{{ item.host }}"
  register: gavel_cluster_added
  changed_when: gavel_cluster_added.rc == 0 and (gavel_cluster_added.stdout | from_json).changed
