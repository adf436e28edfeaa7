---
argument_specs:
  main:
    short_description: Back up and restore
    options:
      gavel_backup_name:
        type: str
        description: The name of the new archive, without .tar; by default it has the time.
      gavel_backup_archive:
        type: str
        description: The absolute path on the controller of the archive to restore.
