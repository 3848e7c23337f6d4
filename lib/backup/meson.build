# fleetd links only the first, which needs no OpenSSL.
backup_entry = static_library('backup-entry', 'entry.c', link_with: base, include_directories: root)
backup = static_library('backup', 'file.c', 'pages.c',
  dependencies: openssl, link_with: [backup_entry, base], include_directories: root)
