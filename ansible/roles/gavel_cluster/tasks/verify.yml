---
- name: Verify the cluster
  ansible.builtin.import_tasks: main.yml

- name: Query a book through a client session
  ansible.builtin.command:
    argv: "{{ gavel_cluster_watch + ['--rate=20'] }}"
  register: gavel_cluster_probe
  changed_when: false

- name: Show the result
  ansible.builtin.debug:
    msg:
      primary: "{{ gavel_cluster_health.primary }}"
      versions: "{{ dict(groups.gavel | zip(groups.gavel | map('extract', hostvars, ['gavel_host', 'version']))) }}"
      verification: "{{ gavel_cluster_health.verification }}"
      queries_answered: "{{ (gavel_cluster_probe.stdout | from_json).answered }}"
  when: not ansible_check_mode
