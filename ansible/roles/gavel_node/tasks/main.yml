---
- name: Create the folders
  ansible.builtin.file:
    path: "{{ item }}"
    state: directory
    mode: "0755"
  loop:
    - "{{ gavel_package_dir }}"
    - /etc/systemd/system/gavel.service.d
  when: gavel_host.packages == [] or '/etc/systemd/system/gavel.service.d/ansible.conf' not in gavel_host.files

- name: Install the package
  ansible.builtin.import_tasks: install.yml
  when: gavel_version not in ['', gavel_host.version]

- name: Write the files
  ansible.builtin.import_tasks: configure.yml
  when: "'files' in gavel_steps"
