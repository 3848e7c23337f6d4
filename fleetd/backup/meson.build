# Automatic backups, which run in fleet-pki. daemon.c is part of fleetd.
backup_parts = static_library('backup-parts', 'authority.c', 'command.c', 'copies.c', 'folder.c', 'plan.c', 'self.c', '../../lib/tls/cipher.c',
  dependencies: openssl, link_with: [fleetd_parts, backup, pki, model, unit, base], include_directories: root)
