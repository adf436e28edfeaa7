---
argument_specs:
  main:
    short_description: Install, configure and start one node of the directory, with TLS and users
    options:
      gavel_directory_node_id:
        type: int
        required: true
        description: The host's id, from 1 to 31.
      gavel_directory_address:
        type: str
        description: The host's IP address, if it is not ansible_host.
      gavel_directory_name:
        type: str
        description: The name of the directory's cluster.
      gavel_directory_client_port:
        type: int
        description: The port of clients.
      gavel_directory_peer_port:
        type: int
        description: The port between nodes, TCP and UDP.
      gavel_directory_package:
        type: str
        description: The .deb on the controller; empty to keep what is installed. By default gavel_package.
      gavel_directory_secrets_dir:
        type: str
        description: The controller's folder for the cluster key, certificates and passwords.
      gavel_directory_users:
        type: list
        elements: dict
        description: >-
          Each user's name and role. It gets a password, or with `certificate: true` a client
          certificate.
      gavel_directory_config:
        type: dict
        description: >-
          Further sections of the configuration, such as directory_server with roles and quota_mib.
      gavel_directory_timeout_s:
        type: int
        description: Longest wait for a node to become ready.
