---
- name: Check the confirmation
  ansible.builtin.fail:
    msg: >-
      This playbook interrupts trading or removes data. Confirm it with the cluster's name:
      -e gavel_confirm={{ gavel_cluster_name | quote }}
  when: gavel_confirm != gavel_cluster_name and not ansible_check_mode
