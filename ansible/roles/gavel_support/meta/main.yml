---
dependencies:
  - role: gavel
