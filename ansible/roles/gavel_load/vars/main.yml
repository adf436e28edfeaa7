---
gavel_load_cluster: "{{ gavel_listed[0].cluster }}"
gavel_load_secrets:
  load.key: "{{ gavel_load_key }}"
  ca.crt: "{{ gavel_secrets_dir }}/ca.crt"
  metrics.token: "{{ gavel_secrets_dir }}/metrics.token"
# An older release has no fingerprint.
gavel_load_fingerprint: "{{ (gavel_load_status.stdout | from_json).order_port.fingerprint | default('', true) }}"
gavel_load_trust: >-
  {{ ['--fingerprint=' ~ gavel_load_fingerprint] if gavel_load_fingerprint and '--plaintext' not in gavel_load_flags else [] }}
gavel_load_command:
  - gavel-load
  - run
  - --connect={{ gavel_voters | map(attribute='orders') | join(',') }}
  - --key=load.key
  - --admin={{ gavel_voters | map(attribute='admin') | join(',') }}
  - --ca=ca.crt
  - --token-file=metrics.token
  - --rate={{ gavel_load_rate }}
  - --seconds={{ gavel_load_seconds }}
  - --out=report
  - --json
