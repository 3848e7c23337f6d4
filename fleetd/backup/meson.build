# Automatic backups, which run in fleet-pki.
backup_parts = static_library('backup-parts', 'authority.c', 'folder.c', '../../lib/tls/cipher.c',
  dependencies: openssl, link_with: [backup, pki, model, base], include_directories: root)
