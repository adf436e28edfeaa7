---
- name: Check the inventory, the secrets and the package
  ansible.builtin.fail:
    msg: "{{ gavel_problems | join('\n') }}"
  when: inventory_hostname == ansible_play_hosts[0] and gavel_problems != []
  vars:
    gavel_problems: >-
      {{ gavel_members | gavel_inventory_problems | list
         + (gavel_secrets_dir | gavel_secret_problems(ansible_play_hosts, gavel_fix_enabled | bool) | list
            + gavel_feed | gavel_feed_problems | list
            if 'files' in gavel_steps else [])
         + (gavel_package | gavel_package_problems | list if 'package' in gavel_steps else [])
         + (['This playbook needs all nodes. Run it without --limit.']
            if ansible_limit is defined else []) }}

- name: Require the name of the cluster
  ansible.builtin.import_tasks: confirm.yml
  when: "'confirm' in gavel_steps"

- name: Read the host
  gavel_node_info:
    data_dir: "{{ gavel_data_dir }}"
    package_dir: "{{ gavel_package_dir }}"
    version: "{{ gavel_version }}"
    listen: "{{ ['address', 'orders', 'admin'] | map('extract', gavel_self) }}"
    sent_at: "{{ now().timestamp() }}"
  register: gavel_host

- name: Check the host
  ansible.builtin.fail:
    msg: "{{ gavel_problems | join('\n') }}"
  when: gavel_problems != []
  vars:
    gavel_key: "{{ lookup('file', gavel_secrets_dir ~ '/cluster.key') | gavel_clean }}"
    gavel_problems: >-
      {{ gavel_host | gavel_identity_problems(gavel_self, gavel_data_dir) | list
         + gavel_host | gavel_membership_problems(gavel_listed, gavel_target) | list
         + gavel_host | gavel_version_problems(gavel_version, 'rollback' in gavel_steps) | list
         + (gavel_host | gavel_key_problems(gavel_key) | list if 'files' in gavel_steps else [])
         + (gavel_host | gavel_tls_problems(gavel_identity_digest) | list if 'files' in gavel_steps else [])
         + (gavel_host | gavel_resource_problems(
              gavel_data_dir, gavel_free_mib_min, gavel_clock_offset_ms_max) | list
            if 'resources' in gavel_steps else []) }}

- name: Check that the cluster is healthy
  gavel_health:
    members: "{{ gavel_listed }}"
    timeout_s: "{{ gavel_preflight_timeout_s }}"
    data_dir: "{{ gavel_data_dir if gavel_can_compare and not gavel_host.get('program_replaced') else omit }}"
  when: "'healthy' in gavel_steps and inventory_hostname == gavel_voters[0].host"

- name: Group the nodes by state
  ansible.builtin.group_by:
    key: >-
      gavel_{{ 'stopped' if not gavel_host.running
               else 'primary' if gavel_host.status.get('role') == 'leader' else 'standby' }}
  changed_when: false
