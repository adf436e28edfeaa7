---
# Each variable is described in meta/argument_specs.yml.
gavel_fix_config: {}
