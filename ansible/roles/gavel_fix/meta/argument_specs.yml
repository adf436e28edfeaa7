---
argument_specs:
  main:
    short_description: Run the FIX gateway of one node's host, or stop it
    options:
      gavel_fix_config:
        type: dict
        description: Keys of fix.toml. The role sets addresses, secrets and the folder of the message log.
