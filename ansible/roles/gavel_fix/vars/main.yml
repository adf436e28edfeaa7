---
gavel_fix_etc: /etc/gavel/fix
gavel_fix_others: "{{ gavel_members | rejectattr('host', 'eq', inventory_hostname) }}"
gavel_fix_managed:
  listen: "{{ gavel_self.fix_ip | gavel_endpoint(gavel_fix_port) }}"
  metrics: "{{ gavel_self.admin_ip | gavel_endpoint(gavel_fix_metrics_port) }}"
  nodes: "{{ gavel_members | map(attribute='orders') }}"
  key: "{{ gavel_fix_etc }}/gateway.key"
  admin: "{{ ([gavel_self] + gavel_fix_others) | map(attribute='admin') | map('regex_replace', '^', 'https://') }}"
  admin_token_file: "{{ gavel_fix_etc }}/gateway.token"
  admin_ca: "{{ gavel_fix_etc }}/ca.crt"
  log_dir: /var/log/gavel-fix
gavel_fix_tls:
  tls_cert: "{{ gavel_fix_etc }}/tls.crt"
  tls_key: "{{ gavel_fix_etc }}/tls.key"
gavel_fix_has_client_ca: "{{ (gavel_secrets_dir ~ '/fix/client-ca.crt') | expanduser is file }}"
gavel_fix_client_ca: "{{ {'client_ca': gavel_fix_etc ~ '/client-ca.crt'} if gavel_fix_has_client_ca else {} }}"
gavel_fix_open_metrics: "{{ {'open_metrics': true} if 'open_metrics' in gavel_fix_known.stdout | default('') else {} }}"
gavel_fix_settings: "{{ gavel_fix_tls | combine(gavel_fix_client_ca, gavel_fix_config, gavel_fix_managed) }}"

# Their names on the host, and in the folder of secrets.
gavel_fix_secret_sources: >-
  {{ {'gateway.key': 'fix/gateway.key', 'gateway.token': 'fix/gateway.token', 'ca.crt': 'ca.crt',
      'tls.crt': 'fix/' ~ inventory_hostname ~ '.crt', 'tls.key': 'fix/' ~ inventory_hostname ~ '.key'}
     | combine({'client-ca.crt': 'fix/client-ca.crt'} if gavel_fix_has_client_ca else {}) }}
gavel_fix_secrets: >-
  {{ dict(gavel_fix_secret_sources
          | zip(query('file', *(gavel_fix_secret_sources.values() | map('regex_replace', '^', gavel_secrets_dir ~ '/')))
                | map('gavel_clean'))) }}

# Everything that needs a restart. The process carries this digest in its environment, so a run that
# was interrupted between writing the files and the restart is completed by the next one.
gavel_fix_digest: "{{ [gavel_fix_settings, gavel_fix_secrets] | to_json(sort_keys=true) | hash('sha256') }}"
gavel_fix_is_outdated: >-
  {{ not gavel_host.gateway.running or gavel_host.gateway.program_replaced
     or 'restart' in gavel_steps or gavel_version not in ['', gavel_host.version]
     or 'files' in gavel_steps and gavel_fix_digest != gavel_host.gateway.settings_digest }}
# A playbook that writes no files keeps a gateway on or off as it is.
gavel_fix_is_wanted: "{{ gavel_fix_enabled | bool if 'files' in gavel_steps else gavel_host.gateway.enabled }}"
