---
- name: Check the confirmation
  ansible.builtin.fail:
    msg: >-
      This playbook trades on the venue. Confirm it with the cluster's name:
      -e gavel_confirm={{ gavel_load_cluster | quote }}
  when: gavel_confirm != gavel_load_cluster and not ansible_check_mode

- name: Check the key
  ansible.builtin.fail:
    msg: >-
      {{ gavel_load_key }} is missing. In the folder of the secrets, run
      `gaveld --make-key load.key >> keys.toml`, give the entry a new id, and run configure.yml.
  when: gavel_load_key is not file

# Only the playbooks that roll the cluster change a node's package.
- name: Install the package
  when: gavel_package != '' and 'gavel' not in group_names
  block:
    - name: Copy the package
      ansible.builtin.copy:
        src: "{{ gavel_package }}"
        dest: "{{ gavel_package_dir }}/"
        mode: "0644"
      diff: false

    # In check mode the file has not been copied, and apt would fail on it.
    - name: Install the copy
      ansible.builtin.apt:
        deb: "{{ gavel_package_dir }}/{{ gavel_package | basename }}"
      when: not ansible_check_mode

- name: Create a folder for the run
  ansible.builtin.tempfile:
    path: /var/tmp
    state: directory
  register: gavel_load_folder

- name: Measure, and fetch the report
  when: not ansible_check_mode
  block:
    - name: Write the secrets
      ansible.builtin.copy:
        content: "{{ lookup('file', item.value) | gavel_clean }}"
        dest: "{{ gavel_load_folder.path }}/{{ item.key }}"
        mode: "0600"
      diff: false
      loop: "{{ gavel_load_secrets | dict2items }}"

    # The admin API's certificate vouches for the order port's. Status 1 is an unhealthy node.
    - name: Read the venue's fingerprint
      ansible.builtin.command:
        argv: [gavel, status, --json, "--admin=https://{{ gavel_voters[0].admin }}", --ca=ca.crt, --token-file=metrics.token]
        chdir: "{{ gavel_load_folder.path }}"
      register: gavel_load_status
      changed_when: false
      failed_when: gavel_load_status.rc not in [0, 1]

    # Status 1 is an invalid run, whose report says why.
    - name: Run gavel-load
      ansible.builtin.command:
        argv: "{{ gavel_load_command + gavel_load_trust + gavel_load_flags }}"
        chdir: "{{ gavel_load_folder.path }}"
      register: gavel_load_run
      changed_when: true
      failed_when: gavel_load_run.rc not in [0, 1]

    - name: Name the archive
      ansible.builtin.set_fact:
        gavel_load_file: load-{{ now(true, '%Y%m%dT%H%M%SZ') }}.tar.gz

    - name: Fetch the report
      ansible.builtin.import_role:
        name: gavel
        tasks_from: fetch
      vars:
        gavel_fetch_folder: "{{ gavel_load_folder.path }}/report"
        gavel_fetch_as: "{{ gavel_load_file }}"

    - name: Check that the run is valid
      ansible.builtin.assert:
        that: gavel_load_run.rc == 0
        success_msg: "{{ gavel_artifacts_dir }}/{{ gavel_load_file }}: {{ gavel_load_run.stdout }}"
        fail_msg: >-
          {{ gavel_artifacts_dir }}/{{ gavel_load_file }}: INVALID: {{ (gavel_load_run.stdout | from_json).why }}
  always:
    - name: Remove the folder with the secrets
      ansible.builtin.file:
        path: "{{ gavel_load_folder.path }}"
        state: absent
