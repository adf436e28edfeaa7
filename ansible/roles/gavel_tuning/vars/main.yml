---
gavel_tuning_command: >-
  {{ ['/usr/bin/gavel-tune', '--config=/etc/gavel/gavel.toml',
      '--root=' ~ gavel_tuning_root, '--max-risk=' ~ gavel_tuning_max_risk]
     + ['--skip='] | product(gavel_tuning_skip) | map('join') | list
     + ['--with='] | product(gavel_tuning_with) | map('join') | list
     + ['--card='] | product(gavel_tuning_cards) | map('join') | list }}
gavel_tuning_plan: "{{ gavel_tuning_planned.stdout | from_json }}"
gavel_tuning_has_slice: >-
  {{ gavel_tuning_plan.get('partition', '') != ''
     and 'cgroup.partition' in gavel_tuning_plan.knobs | map(attribute='name') }}
gavel_tuning_drop_in: /etc/systemd/system/gavel.service.d/tuning.conf
