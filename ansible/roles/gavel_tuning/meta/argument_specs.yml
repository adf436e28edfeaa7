---
argument_specs:
  main:
    short_description: Tune a host with gavel-tune
    options:
      gavel_tuning_action:
        type: str
        choices: [apply, check, revert]
        description: What to do. With revert in the inventory, site.yml leaves the hosts untuned.
      gavel_tuning_max_risk:
        type: str
        choices: [low, medium, high]
        description: Knobs of higher risk are left out.
      gavel_tuning_skip:
        type: list
        elements: str
        description: Knobs to leave out.
      gavel_tuning_with:
        type: list
        elements: str
        description: Knobs to set whatever their risk.
      gavel_tuning_cards:
        type: list
        elements: str
        description: Network cards to set with ethtool.
      gavel_tuning_reboot:
        type: bool
        description: Reboot a host whose boot parameters are not in force. Running nodes take turns.
      gavel_tuning_root:
        type: path
        description: A folder that stands for /, for tests in containers.
