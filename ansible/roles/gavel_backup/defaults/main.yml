---
# Each variable is described in meta/argument_specs.yml.
gavel_backup_name: ""
gavel_backup_archive: ""
