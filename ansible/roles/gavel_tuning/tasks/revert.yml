---
- name: Check that the node can start without tuning
  ansible.builtin.fail:
    msg: Remove --require-tuning from gavel_node_flags and run configure.yml first.
  when: "'--require-tuning' in gavel_node_flags | default([])"

- name: Revert the tuning
  ansible.builtin.command:
    argv: "{{ gavel_tuning_command + ['revert', '--json'] }}"
  register: gavel_tuning_reverted
  changed_when: gavel_tuning_reverted.stdout is search('"path"')
  failed_when: gavel_tuning_reverted.rc not in [0, 3]

- name: Update the boot loader
  ansible.builtin.command: update-grub
  changed_when: true
  when: gavel_tuning_root == '/' and gavel_tuning_reverted.rc == 3

# The node keeps its CPUAffinity=, which it needs as long as the kernel runs with isolcpus.
- name: Stop tuning at boot
  ansible.builtin.file:
    path: /etc/systemd/system/{{ item }}
    state: absent
  loop:
    - multi-user.target.wants/gavel-tune.service
    - gavel-tune.service
