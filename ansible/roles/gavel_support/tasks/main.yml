---
- name: Collect the diagnostics
  ansible.builtin.script: collect.sh {{ gavel_data_dir | quote }} {{ gavel_support_since | quote }}
  register: gavel_support_collected

- name: Fetch the bundle
  when: not ansible_check_mode
  block:
    - name: Name the archive
      ansible.builtin.set_fact:
        gavel_support_file: support-{{ inventory_hostname }}-{{ now(true, '%Y%m%dT%H%M%SZ') }}.tar.gz

    - name: Fetch it
      ansible.builtin.import_role:
        name: gavel
        tasks_from: fetch
      vars:
        gavel_fetch_folder: "{{ gavel_support_collected.stdout_lines | last }}"
        gavel_fetch_as: "{{ gavel_support_file }}"

    - name: Show the bundle
      ansible.builtin.debug:
        msg: "{{ gavel_artifacts_dir }}/{{ gavel_support_file }}"
  always:
    - name: Remove it from the host
      ansible.builtin.file:
        path: "{{ gavel_support_collected.stdout_lines | last }}"
        state: absent
