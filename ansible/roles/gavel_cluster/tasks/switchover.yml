---
- name: Hand over the lead
  ansible.builtin.command: >-
    gavel cluster transfer {{ gavel_data_dir | quote }}
    {{ '--to ' ~ gavel_cluster_target.id if gavel_target else '' }}
  changed_when: true
  when: gavel_target != inventory_hostname

- name: Verify the cluster
  ansible.builtin.import_tasks: main.yml

- name: Show the primary
  ansible.builtin.debug:
    msg: "{{ gavel_cluster_health.primary }} is primary."
  when: not ansible_check_mode
