---
- name: Check that the running version can change its key
  ansible.builtin.command:
    argv: "{{ gavel_node_reload + ['--dry-run'] }}"
  register: gavel_node_trial
  check_mode: false
  changed_when: false
  failed_when: "'Cluster keys accepted' not in gavel_node_trial.stdout"

- name: Read the node's keys
  ansible.builtin.slurp:
    src: /etc/gavel/cluster.key
  register: gavel_node_present_keys
  no_log: true

- name: Write the node's keys
  ansible.builtin.copy:
    content: >-
      {{ gavel_node_secrets['/etc/gavel/cluster.key']
         | gavel_with_old_key(gavel_node_present_keys.content | b64decode if gavel_node_keeps_old_key else '') }}
    dest: /etc/gavel/cluster.key
    owner: gavel
    group: gavel
    mode: "0600"
  diff: false
  register: gavel_node_written_keys

# Also if the file was right already: an interrupted run may have written it and not reloaded.
- name: Reload the node's keys
  ansible.builtin.command:
    argv: "{{ gavel_node_reload }}"
  changed_when: gavel_node_written_keys is changed
