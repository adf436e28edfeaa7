---
# The members make the venue's TLS identity, and no backup holds it. An older release has none.
- name: Keep the venue's identity with the secrets
  when: gavel_identity_file is not file and not ansible_check_mode
  block:
    - name: Look for the venue's identity
      ansible.builtin.stat:
        path: "{{ gavel_data_dir }}/identity.pem"
      register: gavel_node_identity_file

    - name: Read the venue's identity
      ansible.builtin.slurp:
        src: "{{ gavel_data_dir }}/identity.pem"
      register: gavel_node_identity
      no_log: true
      when: gavel_node_identity_file.stat.exists

    - name: Write the venue's identity
      ansible.builtin.copy:
        content: "{{ gavel_node_identity.content | b64decode }}"
        dest: "{{ gavel_identity_file }}"
        mode: "0600"
        force: false
      diff: false
      delegate_to: localhost
      become: false
      throttle: 1
      when: gavel_node_identity_file.stat.exists and gavel_secrets_dir | expanduser is directory
