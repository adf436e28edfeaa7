---
- name: Check that the directory has users
  ansible.builtin.fail:
    msg: A directory that serves other hosts needs users. List them in gavel_directory_users.
  when: gavel_directory_users | length == 0

- name: Install the package
  when: gavel_directory_package != ''
  block:
    - name: Copy the package
      ansible.builtin.copy:
        src: "{{ gavel_directory_package }}"
        dest: /var/cache/gavel/
        mode: "0644"
      diff: false

    # In check mode the file has not been copied, and apt would fail on it.
    - name: Install the copy
      ansible.builtin.apt:
        deb: /var/cache/gavel/{{ gavel_directory_package | basename }}
      when: not ansible_check_mode

- name: Read the installed version
  ansible.builtin.command: dpkg-query --show gavel
  register: gavel_directory_version
  changed_when: false
  check_mode: false
  failed_when: gavel_directory_version.rc != 0 and not ansible_check_mode

- name: Create the folder of the secrets
  ansible.builtin.file:
    path: "{{ gavel_directory_etc }}"
    state: directory
    owner: root
    group: gavel
    mode: "0750"

- name: Write the secrets
  ansible.builtin.copy:
    content: "{{ lookup('file', gavel_directory_secrets_dir ~ '/' ~ item.value) | gavel_clean }}"
    dest: "{{ gavel_directory_etc }}/{{ item.key }}"
    owner: gavel
    group: gavel
    mode: "0600"
  diff: false
  loop: "{{ gavel_directory_secrets | dict2items }}"

- name: Write the configuration
  ansible.builtin.copy:
    content: "{{ gavel_directory_settings | gavel_to_toml }}"
    dest: /etc/gavel/gavel-directory.toml
    owner: root
    group: root
    mode: "0644"
    validate: gavel directory serve --check --config %s

- name: Start the node if it does not run
  ansible.builtin.systemd_service:
    name: gavel-directory
    state: started
    enabled: true
    daemon_reload: true
  register: gavel_directory_service
  when: not ansible_check_mode

- name: Note what a node that has just started has in force
  ansible.builtin.copy:
    content: "{{ item.value }}"
    dest: "{{ gavel_directory_etc }}/{{ item.key }}"
    mode: "0644"
  loop: "{{ gavel_directory_digests | dict2items }}"
  when: not ansible_check_mode and gavel_directory_service.status.ActiveState != 'active'

- name: Read what is in force
  ansible.builtin.slurp:
    src: "{{ gavel_directory_etc }}/{{ item }}"
  loop: [started, reloaded]
  register: gavel_directory_in_force
  failed_when: false

# At once on all nodes, and before any restart: a withdrawn user must not wait for a roll.
- name: Reload users, certificates and quota
  when:
    - not ansible_check_mode
    - gavel_directory_in_force.results[1].content | default('') | b64decode != gavel_directory_digests.reloaded
  block:
    - name: Reload the node
      ansible.builtin.systemd_service:
        name: gavel-directory
        state: reloaded

    - name: Note the reload
      ansible.builtin.copy:
        content: "{{ gavel_directory_digests.reloaded }}"
        dest: "{{ gavel_directory_etc }}/reloaded"
        mode: "0644"
