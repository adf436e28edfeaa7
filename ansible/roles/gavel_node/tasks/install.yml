---
- name: Copy the package
  ansible.builtin.copy:
    src: "{{ gavel_package }}"
    dest: "{{ gavel_package_dir }}/"
    mode: "0644"
  diff: false
  when: "'package' in gavel_steps"

# In check mode the file has not been copied, and apt would fail on it.
- name: Install the package
  ansible.builtin.apt:
    deb: "{{ gavel_node_deb }}"
    allow_downgrade: true
  register: gavel_node_installed
  when: not ansible_check_mode

- name: Show the change of version
  ansible.builtin.debug:
    msg: "{{ gavel_host.version or 'not installed' }} -> {{ gavel_version }}"
  changed_when: true
  when: ansible_check_mode

- name: Remove old packages
  ansible.builtin.file:
    path: "{{ item.path }}"
    state: absent
  loop: "{{ (gavel_host.packages | reverse | list)[gavel_node_packages_kept | int :] }}"
  when: item.version not in [gavel_version, gavel_host.version]
