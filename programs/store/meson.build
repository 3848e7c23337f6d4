# `fleetd store`, which fleetd's main() runs in place of the daemon.
store_parts = static_library('store-parts', 'command.c', 'place.c', 'prepare.c',
  link_with: machine, include_directories: root)
