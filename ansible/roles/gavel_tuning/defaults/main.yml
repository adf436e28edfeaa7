---
# Each variable is described in meta/argument_specs.yml.
gavel_tuning_action: apply
gavel_tuning_max_risk: medium
gavel_tuning_skip: []
gavel_tuning_with: []
gavel_tuning_cards: []
gavel_tuning_reboot: false
gavel_tuning_root: /
