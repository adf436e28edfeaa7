---
- name: Check that the cluster can spare the node
  ansible.builtin.import_tasks: spare.yml

- name: Remove the member
  ansible.builtin.command: >-
    gavel cluster remove {{ gavel_data_dir | quote }} {{ gavel_cluster_target.id }}
    --wait {{ gavel_timeout_s }} --json
  delegate_to: "{{ gavel_cluster_health.primary | default(inventory_hostname) }}"
  register: gavel_cluster_removed
  changed_when: gavel_cluster_removed.rc == 0 and (gavel_cluster_removed.stdout | from_json).changed
  when: not ansible_check_mode
