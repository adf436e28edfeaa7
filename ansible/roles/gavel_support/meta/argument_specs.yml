---
argument_specs:
  main:
    short_description: Collect a support bundle
    options:
      gavel_support_since:
        type: str
        description: How far back the journal goes, in the form of `journalctl --since`.
