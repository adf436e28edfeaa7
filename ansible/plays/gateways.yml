---
- name: Update the FIX gateways one at a time
  hosts: gavel
  serial: 1
  become: true
  any_errors_fatal: true
  tasks:
    - name: Update the gateway
      ansible.builtin.include_role:
        name: gavel_fix
      when:
        # The preflight checks do not read a host that is being removed.
        - gavel_host is defined
        - gavel_fix_enabled | default(false) | bool or gavel_host.gateway.enabled
