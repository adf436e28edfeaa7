---
# Each variable is described in meta/argument_specs.yml.
gavel_support_since: 2 days ago
