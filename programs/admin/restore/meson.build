# `fleetd restore`, and the search for a restored store, which run in fleet-admin.
restore_parts = static_library('restore-parts', 'command.c', 'contents.c', 'former.c', 'peers.c', 'succession.c',
  link_with: [join_parts, backup_parts, api, engine], include_directories: root)
