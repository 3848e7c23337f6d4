# Automatic backups, which run in fleet-admin.
backup_parts = static_library('backup-parts', 'authority.c', 'command.c', 'copies.c', 'folder.c', 'plan.c', '../../../lib/tls/cipher.c',
  dependencies: openssl, link_with: [machine, backup, pki, model, unit, base], include_directories: root)
