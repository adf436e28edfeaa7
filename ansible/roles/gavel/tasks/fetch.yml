---
# With become, fetch holds the whole file in memory. The archive is handed to the login user instead.
- name: Create a folder for the archive
  ansible.builtin.tempfile:
    path: /var/tmp
    state: directory
  become: false
  register: gavel_outbox

- name: Bring the folder to the controller
  block:
    - name: Pack it
      ansible.builtin.shell:
        cmd: umask 022 && tar -caf {{ gavel_fetch_as | quote }} -C {{ gavel_fetch_folder | quote }} .
        chdir: "{{ gavel_outbox.path }}"
      changed_when: true

    - name: Create the folder on the controller
      ansible.builtin.file:
        path: "{{ gavel_artifacts_dir }}"
        state: directory
        mode: "0700"
      delegate_to: localhost
      become: false

    - name: Fetch it
      ansible.builtin.fetch:
        src: "{{ gavel_outbox.path }}/{{ gavel_fetch_as }}"
        dest: "{{ gavel_artifacts_dir }}/"
        flat: true
      become: false
  always:
    - name: Remove the archive from the host
      ansible.builtin.file:
        path: "{{ gavel_outbox.path }}"
        state: absent
