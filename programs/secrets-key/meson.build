# `fleetd secrets-key`, which fleetd's main() runs in place of the daemon.
secrets_key_parts = static_library('secrets-key-parts', 'secrets-key.c', include_directories: root)
