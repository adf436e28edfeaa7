---
- name: Create the data directory
  ansible.builtin.file:
    path: "{{ gavel_data_dir }}"
    state: directory
    owner: gavel
    group: gavel
    mode: "0700"
  when: not gavel_host.running

- name: Look at the folder of the order archive
  ansible.builtin.stat:
    path: "{{ gavel_node_settings.archive.dir }}"
    follow: true
  register: gavel_node_archive_folder
  when: gavel_node_has_archive_dir

# A folder that members share through its group keeps its owner and mode. Otherwise the hosts would
# take it from each other, and a file server may refuse root the change.
- name: Create the folder of the order archive
  ansible.builtin.file:
    path: "{{ gavel_node_settings.archive.dir }}"
    state: directory
    owner: gavel
    group: gavel
    mode: "0750"
  when:
    - gavel_node_has_archive_dir
    - gavel_node_archive_folder.stat.mode | default('') is not match('[23].7')

- name: Create the folders for the settings of the daily backup
  ansible.builtin.file:
    path: /etc/systemd/system/{{ item }}.d
    state: directory
    mode: "0755"
  loop: "{{ gavel_node_backup_settings | list }}"

# A release without these units ignores the files.
- name: Schedule the daily backup
  ansible.builtin.copy:
    content: "# Managed by Ansible.\n{{ gavel_node_backup_settings[item] }}"
    dest: /etc/systemd/system/{{ item }}.d/ansible.conf
    mode: "0644"
  loop: "{{ gavel_node_backup_settings | list }}"
  register: gavel_node_scheduled

- name: Put the schedule in force  # noqa: no-handler
  ansible.builtin.systemd_service:
    daemon_reload: true
  when: gavel_node_scheduled is changed

- name: Write the secrets
  ansible.builtin.copy:
    content: "{{ gavel_node_secrets[item] }}"
    dest: "{{ item }}"
    owner: gavel
    group: gavel
    mode: "0600"
    validate: "{{ gavel_node_check_keys if item is search('keys.toml') else omit }}"
  diff: false
  loop: "{{ gavel_node_secrets | gavel_outdated(gavel_host.files, 'gavel', '0600') }}"
  register: gavel_node_written_secrets
  vars:
    gavel_node_check_keys: >-
      sh -c 'echo "sessions.keys = \"$0\"" >"$0.toml" && gaveld --check --config "$0.toml"' %s

- name: Reload the client keys
  ansible.builtin.systemd_service:
    name: gavel
    state: reloaded
  when:
    - gavel_host.running
    - "'/etc/gavel/keys.toml' in gavel_node_written_secrets.results | map(attribute='item')"

- name: Write the configuration
  ansible.builtin.copy:
    content: "{{ gavel_node_files[item] }}"
    dest: "{{ item }}"
    owner: root
    group: root
    mode: "0644"
    validate: "{{ gavel_node_checks[item | basename] | default(omit) }}"
  loop: "{{ gavel_node_files | gavel_outdated(gavel_host.files, 'root', '0644') }}"
  loop_control:
    break_when: gavel_node_written is failed
  register: gavel_node_written
  vars:
    # A gaveld that does not know the appliance refuses a topology whose CPUs are isolated, because a
    # login lacks them. gavel-tune checks a topology file against all CPUs that are online.
    gavel_node_checks:
      topology.toml: sh -c 'gavel-tune check --only boot.isolcpus --topology "$0"; [ $? != 2 ]' %s
      gavel.toml: gaveld --check {{ '' if gavel_node_is_appliance else '--topology shared' }} --config %s
