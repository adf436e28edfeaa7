---
# Each variable is described in meta/argument_specs.yml.
gavel_load_key: "{{ gavel_secrets_dir }}/load.key"
gavel_load_rate: 10000
gavel_load_seconds: 30
gavel_load_flags: []
