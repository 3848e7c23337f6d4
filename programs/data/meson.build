# Checks a unit's local data before it starts, which fleetd's sandbox cannot.
data_program = executable('fleet-data', 'folder.c', 'main.c', 'notes.c', 'unit.c',
  include_directories: root,
  link_with: [quadlet_parts, machine, host, unit, base],
  install: true,
  install_dir: guard_dir)
