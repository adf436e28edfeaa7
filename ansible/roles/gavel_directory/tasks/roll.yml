---
- name: Restart the node
  when:
    - not ansible_check_mode
    - gavel_directory_in_force.results[0].content | default('') | b64decode != gavel_directory_digests.started
  block:
    - name: Wait until the other nodes can do without it
      ansible.builtin.include_tasks: ready.yml
      vars:
        gavel_directory_awaited: "{{ gavel_directory_members | rejectattr('host', 'eq', inventory_hostname) | list }}"

    - name: Restart the service
      ansible.builtin.systemd_service:
        name: gavel-directory
        state: restarted

    - name: Note the restart
      ansible.builtin.copy:
        content: "{{ gavel_directory_digests.started }}"
        dest: "{{ gavel_directory_etc }}/started"
        mode: "0644"

- name: Wait until the node serves
  ansible.builtin.include_tasks: ready.yml
  vars:
    gavel_directory_awaited: ["{{ gavel_directory_self }}"]
  when: not ansible_check_mode
