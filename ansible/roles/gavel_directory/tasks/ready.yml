---
- name: Ask for readiness over TLS
  ansible.builtin.uri:
    url: https://{{ item.orders }}/readyz
    ca_path: "{{ gavel_directory_etc }}/ca.crt"
    use_proxy: false
    return_content: true
  loop: "{{ gavel_directory_awaited }}"
  loop_control:
    label: "{{ item.host }}"
  register: gavel_directory_probe
  until: gavel_directory_probe.status == 200
  retries: "{{ gavel_directory_timeout_s }}"
  delay: 1
